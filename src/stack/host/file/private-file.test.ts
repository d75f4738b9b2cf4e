import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { chownToSudoUser, openPrivateFile, writePrivateFile } from './write-file.ts'

const SECRET = Buffer.from('secret')
let folder = ''
const at = (name: string): string => join(folder, name)
const modeOf = (name: string): number => fs.statSync(at(name)).mode & 0o777

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'putnext-private-'))
})
afterEach(() => {
  vi.unstubAllEnvs()
  fs.rmSync(folder, { recursive: true })
})

it('a reader that has the old file open sees nothing new', () => {
  fs.writeFileSync(at('old'), 'public', { mode: 0o644 })
  const reader = fs.openSync(at('old'), 'r')
  writePrivateFile(at('old'), SECRET)
  expect([modeOf('old'), `${fs.readFileSync(at('old'))}`, `${fs.readFileSync(reader)}`]).toEqual([
    0o600,
    'secret',
    'public',
  ])
  fs.closeSync(reader)
  expect(() => openPrivateFile(at('old'), 'wx')).toThrow(expect.objectContaining({ code: 'EEXIST' }))
})

it('follows a link, and leaves a device as it is', () => {
  fs.writeFileSync(at('real'), 'a longer text', { mode: 0o644 })
  fs.symlinkSync('real', at('link'))
  writePrivateFile(at('link'), SECRET)
  expect([modeOf('real'), `${fs.readFileSync(at('real'))}`]).toEqual([0o600, 'secret'])
  const { mode } = fs.statSync('/dev/null')
  writePrivateFile('/dev/null', SECRET)
  expect(fs.statSync('/dev/null').mode).toBe(mode)
})

it('under sudo, new files belong to the user who typed it, and the target of a link does not', ({ skip }) => {
  fs.writeFileSync(at('foreign'), '')
  try {
    // An ordinary user can be only one of the two.
    for (const id of [1_234, 4_321]) fs.chownSync(at('foreign'), id, id)
  } catch {
    skip('needs root')
  }
  vi.stubEnv('SUDO_UID', '1234').stubEnv('SUDO_GID', '1235')
  fs.mkdirSync(at('backup/inner'), { recursive: true })
  fs.symlinkSync('../foreign', at('backup/link'))
  writePrivateFile(at('new'), SECRET)
  writePrivateFile(at('backup/link'), SECRET)
  chownToSudoUser(at('backup'))
  const owners = ['new', 'backup', 'backup/inner', 'foreign'].map(name => fs.statSync(at(name)))
  expect(owners.map(({ uid, gid }) => `${uid}:${gid}`)).toEqual([...Array(3).fill('1234:1235'), '4321:4321'])
})
