// @module-tag long
/** Each call ends as done, not done or unknown, and says which. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { intercept, lose, refuse } from '../../../../test/support/nfs/faulty-calls.ts'
import { Served } from '../../../../test/support/nfs/served.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { fileCalls } from '../../../stack/host/file/calls.ts'
import { CallTarget } from '../service/site.ts'
import { copyFiles, type Files } from './index.ts'

const MIB = 1024 * 1024

let served: Served
let files: Files

beforeAll(async () => {
  served = await Served.start()
  files = await served.connect()
})
afterAll(() => served.end())
beforeEach(() => {
  for (const name of names()) rmSync(at(name), { recursive: true })
  writeFileSync(at('order'), 'first')
  mkdirSync(at('empty'))
})

const at = (name: string): string => served.path(name)
const text = (name: string): string => readFileSync(at(name), 'utf8')
const names = (): string[] =>
  readdirSync(served.directory)
    .filter(name => !name.startsWith('.putnext-nfs'))
    .sort()
const outcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    (error: StackError) => (error.mayHaveRun ? 'unknown' : 'not done'),
  )

/** Each change, the name that it makes or takes away, and the same change by another client. */
const CHANGES = [
  ['rename', () => files.rename('order', 'mine'), 'order', () => renameSync(at('order'), at('theirs'))],
  ['rename', () => files.rename('order', 'taken'), 'order', () => renameSync(at('order'), at('taken'))],
  ['remove', () => files.remove('order'), 'order', () => rmSync(at('order'))],
  ['rmdir', () => files.remove('empty'), 'empty', () => rmSync(at('empty'), { recursive: true })],
  ['mkdir', () => files.mkdir('lock'), 'lock', () => mkdirSync(at('lock'))],
  ['symlink', () => files.symlink('order', 'lock'), 'lock', () => symlinkSync('order', at('lock'))],
] as const

describe.each(CHANGES)('nfs-client: %s', (procedure, change, name, rival) => {
  it('is sent again if the call was lost', async () => {
    const before = existsSync(at(name))
    lose(procedure, 'call')
    expect([await outcome(change()), existsSync(at(name))]).toEqual(['done', !before])
  })

  it('is not reported as done if another client made the change', async () => {
    lose(procedure, 'call', rival)
    await expect(change()).rejects.toMatchObject({ code: 'ERR_CONN_RESET', mayHaveRun: true })
  })

  it('is not reported as refused if its answer was lost', async () => {
    lose(procedure, 'answer')
    expect(await outcome(change())).toBe('unknown')
  })

  it('is not done if it is refused at once', async () => {
    rival()
    expect(await outcome(change())).toBe('not done')
  })
})

describe('nfs-client: outcomes', () => {
  it.each(CHANGES.slice(0, 3))(
    'a repeated %s spares the next file of that name',
    async (procedure, change) => {
      lose(procedure, 'answer', () => writeFileSync(at('order'), 'second'))
      expect([await outcome(change()), text('order')]).toEqual(['unknown', 'second'])
    },
  )

  it('a server that stays away leaves a sent change unknown', async () => {
    onTestFinished(() => served.serve())
    lose('rename', 'answer', () => served.stop())
    const renaming = served.hurry(files.rename('order', 'mine'))
    await expect(renaming).rejects.toMatchObject({ code: 'ERR_TIMED_OUT', mayHaveRun: true })
  })

  it('an abort after a lost call is unknown', async () => {
    const ended = new AbortController()
    const own = await served.connect({ signal: ended.signal })
    lose('mkdir', 'answer', () => ended.abort())
    expect(await outcome(own.mkdir('lock'))).toBe('unknown')
  })

  it.each(['create', 'write', 'commit', 'rename'] as const)(
    'write() survives a lost answer to %s',
    async procedure => {
      lose(procedure, 'answer')
      await files.write('order', 'new')
      expect([text('order'), names()]).toEqual(['new', ['empty', 'order']])
    },
  )

  it('write() does not take a deleted draft for a renamed one', async () => {
    lose('rename', 'call', () => rmSync(at(names()[0]!)))
    expect([await outcome(files.write('order', 'new')), text('order')]).toEqual(['unknown', 'first'])
  })

  it('write() is not done if its draft is still there', async () => {
    lose('rename', 'call', () => {
      rmSync(at('order'))
      mkdirSync(at('order'))
    })
    await expect(files.write('order', 'new')).rejects.toMatchObject({
      status: 'NFS3ERR_ISDIR',
      mayHaveRun: false,
    })
  })

  it.each(['mkdir', 'symlink', 'rename'] as const)('a copy survives a lost answer to %s', async procedure => {
    symlinkSync('../order', at('empty/link'))
    lose(procedure, 'answer')
    const copied = await copyFiles(at('empty'), { files, path: 'copy' }, { recursive: true })
    expect([copied.failed, readdirSync(at('copy')), text('copy/link')]).toEqual([[], ['link'], 'first'])
  })

  it('removeTree() survives a lost answer, and says if it has removed a part', async () => {
    for (const name of ['a', 'b']) writeFileSync(at(`empty/${name}`), '')
    lose('remove', 'answer')
    const allow = refuse('rmdir', 'NFS3ERR_ACCES')
    await expect(files.removeTree('empty')).rejects.toMatchObject({
      status: 'NFS3ERR_ACCES',
      mayHaveRun: true,
    })
    expect(await outcome(files.removeTree('empty'))).toBe('not done')
    allow()
    expect(await files.removeTree('empty')).toBe(1)
  })

  it('writeAt() says if it has written a part', async () => {
    const allow = refuse('write', 'NFS3ERR_NOSPC')
    expect(await outcome(files.writeAt('order', 5, Buffer.from('more')))).toBe('not done')
    allow()
    refuse('commit', 'NFS3ERR_NOSPC')
    expect(await outcome(files.writeAt('order', 5, Buffer.from('more')))).toBe('unknown')
  })

  it('a server that cannot sync a change does not make the client repeat it', async () => {
    const { open } = fileCalls
    const spy = vi.spyOn(fileCalls, 'open').mockImplementation((...args) => {
      const isSync = args[2] === '' && existsSync(at('mine'))
      if (!isSync) return open(...args)
      throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
    })
    onTestFinished(() => spy.mockRestore())
    await expect(files.rename('order', 'mine')).rejects.toMatchObject({
      status: 'NFS3ERR_IO',
      mayHaveRun: true,
    })
  })

  it('a file that is truncated while it is read does not just end', async () => {
    writeFileSync(at('order'), Buffer.alloc(8 * MIB))
    const readAll = async (): Promise<void> => {
      for await (const view of files.chunks('order')) {
        view.free()
        truncateSync(at('order'), MIB)
      }
    }
    await expect(readAll()).rejects.toThrow('it was truncated while it was read')
  })

  it('a listing that stops before its end is an error', async () => {
    const resok = { reply: { entries: [], eof: false }, cookieverf: new Uint8Array(8) }
    intercept('readdirplus', async () => ({ status: 0, resok }))
    await expect(files.list('')).rejects.toThrow('did not list the directory to its end')
  })

  it('the server does not leave a file that it cannot reach out of a listing', async () => {
    const failure = Object.assign(new Error('I/O error'), { code: 'EIO' })
    const spy = vi.spyOn(CallTarget.prototype, 'lookUp').mockRejectedValue(failure)
    onTestFinished(() => spy.mockRestore())
    await expect(files.list('')).rejects.toMatchObject({ status: 'NFS3ERR_IO' })
  })
})
