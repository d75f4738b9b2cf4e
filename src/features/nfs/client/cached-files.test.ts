// @module-tag long
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { lose, refuse } from '../../../../test/support/nfs/faulty-calls.ts'
import { Served } from '../../../../test/support/nfs/served.ts'
import { HANG_MS, until } from '../../../../test/support/until.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { ChangeFiles } from './change-files.ts'
import { CachedFiles, type CachedFilesOptions, type Conflict, type Files } from './index.ts'

let served: Served
let files: CachedFiles
let other: Files
let conflicts: Conflict[]
/** The folder of changes that wait. */
let unsent: string

beforeEach(async () => {
  served = await Served.start()
  // The client's patience thus ends only while the server is away.
  void served.hurry(new Promise<void>(resolve => onTestFinished(() => resolve())))
  conflicts = []
  unsent = mkdtempSync(join(tmpdir(), 'putnext-unsent-'))
  files = await connect()
  other = await served.connect()
})
afterEach(async () => {
  await files.close().catch(() => {})
  await served.end()
  rmSync(unsent, { recursive: true })
})

const connect = (options: Partial<CachedFilesOptions> = {}): Promise<CachedFiles> =>
  CachedFiles.connect(served.node, 'nfs://127.0.0.1/data', {
    uid: 0,
    gid: 0,
    patienceMs: HANG_MS,
    directory: unsent,
    onConflict: conflict => conflicts.push(conflict),
    ...options,
  })
/** Leaves a change in the folder, as a program does that ends while the server is away. */
async function leave(...changes: readonly (readonly [path: string, text: string])[]): Promise<void> {
  await files.close()
  for (const [path, text] of changes) {
    const ended = await ChangeFiles.open(unsent, 'nfs://127.0.0.1/data')
    await ended.put({ path, base: null, bytes: Buffer.from(text) })
    await ended.close()
  }
}
const text = async (path: string, from: Pick<Files, 'read'> = files): Promise<string> =>
  Buffer.from(await from.read(path)).toString()
/** Calls that the server had of NFS. */
const asked = (): number =>
  served
    .server!.rpc.describe()
    .filter(({ name }) => name.startsWith('NFS'))
    .reduce((sum, { counters }) => sum + counters.calls, 0)

describe('nfs-client/cached-files', () => {
  it('reads from the cache while it has a lease, and sees the change of another client at once', async () => {
    await other.mkdir('d')
    await other.write('d/a', 'one')
    expect(await text('d/a')).toBe('one')
    const before = asked()
    for (let i = 0; i < 10; i++) expect(await text('d/a')).toBe('one')
    expect(asked()).toBe(before)
    for (const change of ['two', 'three']) {
      await other.write('d/a', change)
      expect(await text('d/a')).toBe(change)
    }
    await other.writeAt('d/a', 0, Buffer.from('T'))
    expect(await text('d/a')).toBe('Three')
    await other.rename('d', 'e')
    await expect(files.read('d/a')).rejects.toMatchObject({ status: 'NFS3ERR_NOENT' })
    expect(await files.write('e/a', 'mine')).toBe(true)
    expect(await text('e/a')).toBe('mine')
  })

  it('a change waits until the leases of a silent client have ended', async () => {
    await other.write('a', 'one')
    await text('a')
    files.files.close() // as a program that died
    await other.write('a', 'two')
    expect(await text('a', other)).toBe('two')
  })

  it('works on while the server is away; what nobody else touched is written when it is back', async () => {
    await other.write('a', 'one')
    await text('a')
    await served.stop()
    expect(await text('a')).toBe('one')
    expect(await files.write('a', 'two')).toBe(false)
    expect(await files.write('a', 'three')).toBe(false)
    expect(await files.write('new', 'x')).toBe(false)
    expect([await text('a'), files.waiting]).toEqual(['three', ['a', 'new']])
    await served.serve()
    await files.synced()
    expect([readFileSync(served.path('a'), 'utf8'), readFileSync(served.path('new'), 'utf8')]).toEqual([
      'three',
      'x',
    ])
    expect(conflicts).toEqual([])
  })

  it("what this client has written itself is nobody else's change, and can be read while the server is away", async () => {
    for (const path of ['a', 'b']) expect(await files.write(path, 'one')).toBe(true)
    await served.stop()
    expect([await text('a'), await text('b')]).toEqual(['one', 'one'])
    expect(await files.write('a', 'two')).toBe(false)
    // As if the server had taken it, and the answer had been lost.
    writeFileSync(served.path('a'), 'two')
    for (const path of ['a', 'b']) expect(await files.write(path, 'three')).toBe(false)
    await served.serve()
    await files.synced()
    expect([conflicts, await text('a', other), await text('b', other)]).toEqual([[], 'three', 'three'])
  })

  it('a program that goes on writing while the server comes back has no conflict with itself', async () => {
    await files.write('a', 'one')
    await served.stop()
    await files.write('a', 'two')
    await served.serve()
    // The server has it, and the folder of changes does not know yet.
    while (files.waiting.length > 0) await new Promise(resolve => setImmediate(resolve))
    await files.write('a', 'three')
    await files.synced()
    expect([conflicts, await text('a', other)]).toEqual([[], 'three'])
  })

  it('knows what it has written after the cache had no more room for it', async () => {
    await files.close()
    files = await connect({ cacheBytes: 1 })
    await files.write('a', 'one')
    await served.stop()
    await files.write('a', 'two')
    await served.serve()
    await files.synced()
    expect([conflicts, await text('a', other)]).toEqual([[], 'two'])
  })

  it('a file that somebody else changed meanwhile keeps both versions, and the program hears of it', async () => {
    await other.write('a', 'one')
    await text('a')
    await served.stop()
    await files.write('a', 'mine')
    await files.write('b', 'mine too')
    writeFileSync(served.path('a'), 'theirs')
    writeFileSync(served.path('b'), 'theirs too')
    await served.serve()
    await files.synced()
    expect(conflicts.map(({ path, error }) => [path, error])).toEqual([
      ['a', null],
      ['b', null],
    ])
    expect([await text('a'), await text(conflicts[0]!.copy!), await text('b')]).toEqual([
      'theirs',
      'mine',
      'theirs too',
    ])
    expect(readdirSync(served.directory).filter(name => name.includes('conflict'))).toHaveLength(2)
  })

  it('what is written while a conflict is being told is in conflict, too', async () => {
    await other.write('a', 'one')
    await text('a')
    await served.stop()
    await files.write('a', 'mine')
    writeFileSync(served.path('a'), 'theirs')
    const write = files.files.write.bind(files.files)
    files.files.write = async (path, ...more) => {
      // It fails as long as the server is not quite back.
      await write(path, ...more)
      files.files.write = write
      await files.write('a', 'mine, newer')
    }
    await served.serve()
    await files.synced()
    expect(await text('a', other)).toBe('theirs')
    expect(conflicts.map(({ bytes }) => Buffer.from(bytes).toString())).toEqual(['mine', 'mine, newer'])
  })

  it('a program that ends meanwhile leaves its changes to the next one, which finds conflicts, too', async () => {
    await other.write('a', 'one')
    await text('a')
    await served.stop()
    for (const path of ['a', 'b']) expect(await files.write(path, `my ${path}`)).toBe(false)
    await files.close()
    expect(readdirSync(unsent)).toHaveLength(2)
    writeFileSync(served.path('a'), 'theirs')
    await served.serve()
    files = await connect()
    expect(files.waiting).toEqual(expect.arrayContaining(['a', 'b']))
    await files.synced()
    expect([await text('a'), await text('b'), await text(conflicts[0]!.copy!)]).toEqual([
      'theirs',
      'my b',
      'my a',
    ])
    expect([conflicts.length, readdirSync(unsent).filter(name => name.endsWith('.change'))]).toEqual([1, []])
  })

  it.each([
    ['write', 'NFS3ERR_NOSPC'],
    ['commit', 'NFS3ERR_DQUOT'],
    ['create', 'NFS3ERR_ROFS'],
    ['lookup', 'NFS3ERR_ACCES'],
    ['rename', 'NFS3ERR_IO'],
  ] as const)(
    'a change stays queued while %s gets %s, also for the next program',
    async (procedure, status) => {
      await leave(['a', 'mine'])
      const allow = refuse(procedure, status)
      for (const programs of [1, 2]) {
        if (programs === 2) await files.close()
        files = await connect()
        for (let times = 0; times < 2; times++) await expect(files.synced()).rejects.toMatchObject({ status })
        expect([files.waiting, await text('a'), conflicts.length]).toEqual([['a'], 'mine', programs])
      }
      allow()
      await files.synced()
      expect([files.waiting, await text('a', other)]).toEqual([[], 'mine'])
    },
  )

  it('a refused change holds up no other file, and is sent again unasked', async () => {
    await leave(['d/a', 'one'], ['b', 'two'])
    files = await connect()
    await expect(files.synced()).rejects.toMatchObject({ status: 'NFS3ERR_NOENT' })
    expect([await files.write('c', 'three'), await files.write('d/a', 'newer'), files.waiting]).toEqual([
      true,
      false,
      ['d/a'],
    ])
    await until(() => conflicts.length === 2)
    await other.mkdir('d')
    await until(() => files.waiting.length === 0)
    expect([await text('d/a', other), await text('b', other)]).toEqual(['newer', 'two'])
  })

  it('a handler that throws loses nothing, and stops nothing', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    await leave(['a', 'mine'], ['d/b', 'refused'], ['c', 'fine'])
    writeFileSync(served.path('a'), 'theirs')
    const onConflict = (conflict: Conflict): void => {
      conflicts.push(conflict)
      throw new Error('a bug')
    }
    files = await connect({ onConflict })
    await expect(files.synced()).rejects.toMatchObject({ status: 'NFS3ERR_NOENT' })
    const { copy } = conflicts.find(({ path }) => path === 'a')!
    expect([files.waiting, await text(copy!), await text('c', other)]).toEqual([['d/b'], 'mine', 'fine'])
    expect(warn).toHaveBeenCalledTimes(2)
  })

  it('keeps the changes of two ended programs to one file', async () => {
    await leave(['a', 'one'], ['a', 'two'])
    files = await connect()
    await files.synced()
    expect([await text('a'), await text(conflicts[0]!.copy!)].sort()).toEqual(['one', 'two'])
  })

  it('a write that the local disk refuses leaves the queued one, and is never sent', async () => {
    await leave(['d/a', 'kept'])
    files = await connect()
    const full = vi
      .spyOn(ChangeFiles.prototype, 'put')
      .mockRejectedValue(new StackError('ERR_DISK_FULL', 'full'))
    onTestFinished(() => full.mockRestore())
    const writes = await Promise.allSettled(['two', 'three'].map(each => files.write('d/a', each)))
    expect(writes).toMatchObject(Array(2).fill({ reason: { code: 'ERR_DISK_FULL', mayHaveRun: false } }))
    await other.mkdir('d')
    await files.synced()
    expect(await text('d/a', other)).toBe('kept')
  })

  it('a queued change whose draft is deleted during a lost call is sent again', async () => {
    await leave(['a', 'mine'])
    const draft = (): string =>
      readdirSync(served.directory).find(name => /^\.putnext-[0-9a-f]{16}$/.test(name))!
    lose('rename', 'call', () => rmSync(served.path(draft())))
    files = await connect()
    await files.synced()
    expect([await text('a', other), conflicts]).toEqual(['mine', []])
  })

  it('keeps the mode of a file, and gives it to a conflicting version', async () => {
    await leave(['a', 'mine'])
    await other.write('a', 'one', 0o600)
    files = await connect()
    await files.synced()
    await files.write('a', 'two')
    for (const path of ['a', conflicts[0]!.copy!]) expect((await other.stat(path)).mode).toBe(0o600)
  })

  it('a damaged change stays where it is', async () => {
    await served.stop()
    await files.write('a', 'x')
    await files.close()
    const [name] = readdirSync(unsent)
    appendFileSync(join(unsent, name!), 'y')
    await served.serve()
    await expect(connect()).rejects.toMatchObject({ code: 'ERR_DAMAGED' })
    expect(readdirSync(unsent)).toEqual([name])
  })

  it('changes that wait are bounded', async () => {
    await served.stop()
    await files.write('a', 'x')
    await expect(files.write('b', new Uint8Array(64 * 1024 * 1024))).rejects.toMatchObject({
      code: 'ERR_NO_BUFFERS',
    })
  })
})
