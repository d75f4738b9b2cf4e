// @module-tag long
import {
  appendFileSync,
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { refuse } from '../../../../test/support/nfs/faulty-calls.ts'
import { Served } from '../../../../test/support/nfs/served.ts'
import { type CopyOptions, type CopyPlace, copyFiles, type Files } from './index.ts'

const MIB = 1024 * 1024
const isRoot = process.getuid!() === 0
/** Only root can give a file away. */
const OWNER = isRoot ? [4_711, 4_712] : [process.getuid!(), process.getgid!()]

let served: Served
let files: Files

beforeAll(async () => {
  served = await Served.start()
  files = await served.connect()
})
afterAll(() => served.end())
beforeEach(() => {
  for (const name of ['from', 'to']) {
    rmSync(at(name), { recursive: true, force: true })
    mkdirSync(at(name))
  }
  writeFileSync(at('from/a'), 'new', { mode: 0o644 })
})

const at = (name: string): string => served.path(name)

function secret(name: string, mode = 0o660): void {
  writeFileSync(at(name), 'old')
  chownSync(at(name), OWNER[0]!, OWNER[1]!)
  chmodSync(at(name), mode)
}

function state(name: string): unknown[] {
  const { mode, uid, gid } = statSync(at(name))
  return [readFileSync(at(name), 'utf8'), mode & 0o7777, uid, gid]
}

const here = (path: string): CopyPlace => `${served.directory}/${path}`
const existing = (path: string): CopyPlace => ({ files, path })

describe.each([
  ['to a server', here, existing],
  ['from a server', existing, here],
  ['between servers', existing, existing],
] as const)('nfs-client: a copy %s', (_, source, target) => {
  const copy = (from: string, to: string, options: CopyOptions = {}) =>
    copyFiles(source(from), target(to), { recursive: true, ...options })

  describe.each([
    ['from/a', 'to/a'],
    ['from/a', 'to'],
    ['from/.', 'to'],
  ])('of %s to %s', (from, to) => {
    it('keeps the mode and owner of the file that it replaces', async () => {
      secret('to/a')
      await copy(from, to)
      expect(state('to/a')).toEqual(['new', 0o660, ...OWNER])
    })

    it('writes through a symbolic link', async () => {
      secret('to/real', 0o400)
      symlinkSync('real', at('to/a'))
      await copy(from, to)
      expect([lstatSync(at('to/a')).isSymbolicLink(), ...state('to/real')]).toEqual([
        true,
        'new',
        0o400,
        ...OWNER,
      ])
    })

    it('refuses a dangling link', async () => {
      symlinkSync('real', at('to/a'))
      await expect(copy(from, to)).rejects.toThrow('is a symbolic link to a file that does not exist')
    })
  })

  it('sets the mode of the original with preserve', async () => {
    secret('to/a')
    chmodSync(at('from/a'), 0o604)
    await copy('from/a', 'to', { preserve: true })
    expect(state('to/a')).toEqual(['new', 0o604, ...OWNER])
  })

  /** Copies a file of 8 MiB, which changes after its first bytes are read. */
  function copyDuring(change: () => void): Promise<unknown> {
    writeFileSync(at('from/a'), Buffer.alloc(8 * MIB, 'x'))
    utimesSync(at('from/a'), 1, 1)
    secret('to/a')
    let calls = 0
    return copy('from/a', 'to', { onProgress: () => calls++ === 0 && change() })
  }

  it.each([
    ['truncated', () => truncateSync(at('from/a'), 7 * MIB)],
    ['overwritten', () => writeFileSync(at('from/a'), Buffer.alloc(8 * MIB, 'y'), { flag: 'r+' })],
    ['rewritten with more bytes', () => writeFileSync(at('from/a'), Buffer.alloc(9 * MIB, 'y'))],
  ])('fails if its source is %s meanwhile', async (_, change) => {
    await expect(copyDuring(change)).rejects.toMatchObject({ code: 'ERR_CONFLICT', mayHaveRun: false })
    expect(readFileSync(at('to/a'), 'utf8')).toBe('old')
  })

  it.each([
    ['appended to', () => appendFileSync(at('from/a'), 'x')],
    ['renamed', () => renameSync(at('from/a'), at('from/b'))],
  ])('succeeds if its source is %s meanwhile', async (_, change) => {
    await copyDuring(change)
    expect(
      readFileSync(at('to/a'))
        .subarray(0, 8 * MIB)
        .equals(Buffer.alloc(8 * MIB, 'x')),
    ).toBe(true)
  })
})

describe('nfs-client: copies', () => {
  it('a link in a local directory leads no file out of it', async () => {
    secret('outside')
    symlinkSync('../outside', at('to/a'))
    await expect(copyFiles(existing('from/.'), at('to'), { recursive: true })).rejects.toThrow('leads out of')
    expect(state('outside')[0]).toBe('old')
  })

  it('write() keeps the owner too', async () => {
    secret('to/a', 0o6750)
    await files.write('to/a', 'new')
    expect(state('to/a')).toEqual(['new', 0o6750, ...OWNER])
  })

  it('a user who may not keep the owner keeps the group, and drops set-user-ID', async ({ skip }) => {
    if (!isRoot) skip('needs root')
    secret('to/a', 0o4664)
    for (const name of ['', 'to']) chmodSync(at(name), 0o777)
    const member = await served.connect({ uid: 5_000, gid: 5_000, gids: [4_712] })
    await member.write('to/a', 'new')
    expect(state('to/a')).toEqual(['new', 0o664, 5_000, 4_712])
  })

  it('a copy that ends halfway says that it has changed files', async () => {
    refuse('write', 'NFS3ERR_NOSPC')
    const copying = copyFiles(at('from'), existing('to'), { recursive: true })
    await expect(copying).rejects.toMatchObject({ code: 'ERR_DISK_FULL', mayHaveRun: true })
  })
})
