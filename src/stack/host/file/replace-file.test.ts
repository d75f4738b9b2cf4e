import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { bundled } from '../../../../test/support/bundled.ts'
import { missing, titleWithSkipReason } from '../testing/requirements.ts'
import { replaceFile, replaceFiles } from './write-file.ts'

let folder: string
const path = (name: string): string => join(folder, name)
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'putnext-replace-'))
  fs.writeFileSync(path('key'), 'old')
  fs.chmodSync(path('key'), 0o660)
})
afterEach(() => fs.rmSync(folder, { recursive: true }))

it('a full disk is named, and no file of the set changes', () => {
  const replace = () =>
    replaceFiles([
      [path('key'), 'new', 0o600],
      ['/dev/full', 'certificate'],
    ])
  expect(replace).toThrow(expect.objectContaining({ code: 'ERR_DISK_FULL' }))
  expect(fs.readdirSync(folder)).toEqual(['key'])
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('old')
})

it("a user's file keeps its mode, and a link to it stays a link", () => {
  fs.symlinkSync('key', path('link'))
  replaceFile(path('link'), 'new')
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('new')
  expect(fs.statSync(path('key')).mode & 0o777).toBe(0o660)
})

it('a file with a mode of its own is not written through a link', () => {
  fs.symlinkSync('key', path('link'))
  replaceFile(path('link'), 'secret', 0o600)
  expect(fs.readFileSync(path('key'), 'utf8')).toBe('old')
  expect(fs.lstatSync(path('link')).mode & 0o777).toBe(0o600)
})

it('follows links to a file that does not exist yet, and refuses a loop', () => {
  fs.mkdirSync(path('a/b'), { recursive: true })
  fs.symlinkSync('a/b', path('short'))
  fs.symlinkSync('../new', path('a/b/link'))
  fs.symlinkSync(path('short/link'), path('first'))
  replaceFile(path('first'), 'new')
  expect(fs.readFileSync(path('a/new'), 'utf8')).toBe('new')
  fs.symlinkSync('loop', path('loop'))
  expect(() => replaceFile(path('loop'), '')).toThrow('ELOOP')
})

it('writes a file whose name has the greatest length', () => {
  replaceFile(path('x'.repeat(255)), 'new')
  expect(fs.readFileSync(path('x'.repeat(255)), 'utf8')).toBe('new')
})

const noMounts = missing('namespaces')

it.skipIf(noMounts !== '')(
  titleWithSkipReason('overwrites a mounted file, unless its disk is full', noMounts),
  async () => {
    const program = `${await bundled(join(import.meta.dirname, 'write-file.ts'))}
    replaceFile('key', 'secret', 0o600)
    replaceFile('closed/file', 'n')
    try { replaceFile('key', 'x'.repeat(1e6)) } catch (error) { console.log(error.code) }`
    const script = `mkdir small closed; touch closed/file; mount -t tmpfs -o size=256k none small
    echo old | tee small/a > small/b; mount --bind small/a key
    mount --bind -o ro closed closed; mount --bind small/b closed/file
    "$0" --input-type=module -e "$1"; stat -c %a key; cat small/a small/b`
    const args = ['--mount', 'sh', '-ec', script, process.execPath, program]
    const ended = spawnSync('unshare', args, { cwd: folder, encoding: 'utf8' })
    expect(ended).toMatchObject({ stdout: 'ERR_DISK_FULL\n600\nsecretn', stderr: '' })
    expect(fs.readdirSync(folder)).toEqual(['closed', 'key', 'small'])
  },
)
