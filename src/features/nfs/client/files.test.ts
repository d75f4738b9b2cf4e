// @module-tag long
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Served } from '../../../../test/support/nfs/served.ts'
import { HANG_MS, until } from '../../../../test/support/until.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Files } from './index.ts'

const MIB = 1024 * 1024

let served: Served
let files: Files

beforeEach(async () => {
  served = await Served.start()
  files = await served.connect()
})
afterEach(() => served.end())

const text = async (path: string): Promise<string> => Buffer.from(await files.read(path)).toString()

describe('nfs-client/files', () => {
  it('writes and reads whole files, from 0 bytes to more than a READ and a WRITE take', async () => {
    for (const size of [0, 1, MIB, 5 * MIB + 3]) {
      const bytes = Buffer.alloc(size, 'abcdefg')
      await files.write('a', bytes)
      expect(Buffer.compare(readFileSync(served.path('a')), bytes)).toBe(0)
      expect(Buffer.compare(await files.read('a'), bytes)).toBe(0)
    }
    expect(Buffer.from(await files.read('a', { start: MIB - 1, end: MIB + 3 })).toString()).toBe('defg')
    expect(readdirSync(served.directory)).toEqual(
      expect.not.arrayContaining([expect.stringMatching(/^\.putnext-[0-9a-f]/)]),
    )
  })

  it('hands over what came without a copy; who leaves early keeps no memory', async () => {
    writeFileSync(served.path('a'), Buffer.alloc(8 * MIB, 'x'))
    const copied = (): number =>
      Object.values(served.node.runtime.arena.copies).reduce((sum, { bytes }) => sum + bytes, 0)
    await files.stat('a')
    const before = copied()
    let bytes = 0
    for await (const view of files.chunks('a')) {
      bytes += view.length
      view.free()
      if (bytes >= 3 * MIB) break
    }
    expect(copied() - before).toBeLessThan(16_384)
  })

  it('paths begin with the export, or where the client was told; links are followed within the export', async () => {
    mkdirSync(served.path('d/e'), { recursive: true })
    writeFileSync(served.path('d/a'), 'one')
    symlinkSync('../a', served.path('d/e/l'))
    symlinkSync('/etc/hostname', served.path('out'))
    symlinkSync('round', served.path('round'))
    expect([
      await text('d/a'),
      await text('/data/d/./a'),
      await text('d/e/l'),
      await text('d/e/../a'),
    ]).toEqual(Array(4).fill('one'))
    expect(await files.readlink('d/e/l')).toBe('../a')
    expect((await files.linkStat('d/e/l')).type).toBe('link')
    const below = await served.connect({}, 'nfs://127.0.0.1:2049/data/d')
    expect(Buffer.from(await below.read('a')).toString()).toBe('one')
    await expect(files.read('out')).rejects.toThrow('leads out of the export')
    await expect(files.read('../a')).rejects.toThrow('leads out of the export')
    await expect(files.read('round')).rejects.toThrow('more than 40 symbolic links')
  })

  it('says so if its own stack has ended, and not that the server is silent', async () => {
    const { runtime } = served.node
    await files.list('')
    await served.stop()
    runtime.gone = new StackError('ERR_CONN_RESET', 'the node ended')
    await expect(files.stat('a')).rejects.toThrow('cannot be asked any more: the node ended')
    runtime.gone = null
  })

  it('makes, lists, renames and removes; names are UTF-8', async () => {
    await files.mkdir('dé')
    await files.write('dé/ü', 'x', 0o600)
    await files.symlink('ü', 'dé/l')
    await files.writeAt('dé/ü', 3, Buffer.from('yz'))
    await files.truncate('dé/ü', 4)
    expect((await files.list('dé')).map(({ name, type, size }) => [name, type, size])).toEqual([
      ['l', 'link', 2],
      ['ü', 'file', 4],
    ])
    expect(statSync(served.path('dé/ü')).mode & 0o777).toBe(0o600)
    expect(await text('dé/ü')).toBe('x\0\0y')
    await files.rename('dé/ü', 'b')
    await expect(files.remove('dé')).rejects.toMatchObject({ status: 'NFS3ERR_NOTEMPTY', code: 'ERR_BUSY' })
    expect(await files.removeTree('dé')).toBe(2)
    await files.remove('b')
    expect((await files.list('')).length).toBe(0)
  })

  it('names that are no UTF-8 are found as they are listed, unless several look the same', async () => {
    const raw = (name: string): Buffer =>
      Buffer.concat([Buffer.from(`${served.directory}/`), Buffer.from(name, 'latin1')])
    writeFileSync(raw('caf\xe9'), 'coffee')
    const name = (await files.list(''))[0]!.name
    expect(name).toBe('caf\ufffd')
    expect(await text(name)).toBe('coffee')
    await files.write(name, 'tea')
    expect(readFileSync(raw('caf\xe9'), 'utf8')).toBe('tea')
    writeFileSync(raw('caf\xea'), '')
    await expect(files.read(name)).rejects.toMatchObject({ code: 'ERR_CONFLICT' })
    rmSync(raw('caf\xea'))
    await files.remove(name)
    expect(await files.list('')).toEqual([])
  })

  it('a file is made where a link leads; a slash at the end means a directory', async () => {
    mkdirSync(served.path('d'))
    symlinkSync('new', served.path('d/l'))
    symlinkSync('d/l', served.path('l'))
    symlinkSync('/etc/new', served.path('out'))
    await files.write('l', 'x')
    expect(readFileSync(served.path('d/new'), 'utf8')).toBe('x')
    await expect(files.write('out', 'x')).rejects.toThrow('leads out of the export')
    await expect(files.read('d/new/')).rejects.toMatchObject({ status: 'NFS3ERR_NOTDIR' })
    await expect(files.write('y/', 'x')).rejects.toMatchObject({ status: 'NFS3ERR_ISDIR' })
    await expect(files.write('nix/y', 'x')).rejects.toThrow('the directory that it is to be in is not there')
  })

  it('who waits for a lock of somebody else hears of it', async () => {
    const told: unknown[] = []
    served.isLocked = true
    const hasty = await served.connect({ patienceMs: HANG_MS })
    // Two refusals use up the patience, but no single call times out.
    served.onChange = () => served.skip(HANG_MS / 2)
    await expect(hasty.write('a', 'x')).rejects.toThrow('it is locked')
    served.onChange = () => {}
    const patient = await served.connect({
      onWaiting: reason => {
        told.push(reason)
        served.isLocked = false
      },
    })
    await patient.write('a', 'x')
    expect(told).toEqual(['busy', null])
  })

  it('a directory of 3,000 names is whole', async () => {
    for (let i = 0; i < 3_000; i++) writeFileSync(served.path(`file-with-a-long-name-${i}`), '')
    expect(new Set((await files.list('')).map(({ name }) => name)).size).toBe(3_000)
  })

  it('what the server refuses has its word and a path', async () => {
    await files.mkdir('d')
    const refused = (status: string) => expect.objectContaining({ name: 'FilesError', status })
    await expect(files.read('nix')).rejects.toEqual(refused('NFS3ERR_NOENT'))
    await expect(files.read('d')).rejects.toEqual(refused('NFS3ERR_ISDIR'))
    await expect(files.write('d', 'x')).rejects.toEqual(refused('NFS3ERR_ISDIR'))
    await expect(files.mkdir('d')).rejects.toEqual(refused('NFS3ERR_EXIST'))
    await expect(files.write('x'.repeat(256), 'x')).rejects.toEqual(refused('NFS3ERR_NAMETOOLONG'))
    await expect(files.rename('d', '/other/d')).rejects.toEqual(refused('NFS3ERR_XDEV'))
    await expect(files.read('/nix/a')).rejects.toMatchObject({
      code: 'ERR_NOT_FOUND',
      hint: 'it exports /data, /other',
    })
    const nobody = await served.connect({ uid: 4_711, gid: 4_711 })
    await expect(nobody.write('a', 'x')).rejects.toMatchObject({ code: 'ERR_ACCESS' })
  })

  it('a source that fails leaves nothing, and what was there before', async () => {
    await files.write('a', 'before')
    async function* failing(): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(2 * MIB)
      throw new Error('the source failed')
    }
    await expect(files.write('a', failing())).rejects.toThrow('the source failed')
    expect(await text('a')).toBe('before')
    expect(await files.list('')).toHaveLength(1)
  })

  it('a server that is away comes back: the caller is told, and the file is right', async () => {
    const told: unknown[] = []
    const patient = await served.connect({ onWaiting: reason => told.push(reason) })
    const block = Buffer.alloc(MIB, 'abcdefg')
    async function* source(): AsyncGenerator<Uint8Array> {
      for (let i = 0; i < 6; i++) {
        if (i === 3) {
          await served.stop()
          const back = () => told.length > 0 && served.serve()
          const timer = setInterval(() => back() && clearInterval(timer), 50)
        }
        yield block
      }
    }
    await patient.write('a', source())
    expect(told).toEqual(['away', null])
    expect(Buffer.compare(readFileSync(served.path('a')), Buffer.concat(Array(6).fill(block)))).toBe(0)
  })

  it('what a client began while the server went away is removed when that is back', async () => {
    async function* cutOff(): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(MIB)
      await served.stop()
      yield Buffer.alloc(MIB)
    }
    await expect(served.hurry(files.write('a', cutOff()))).rejects.toMatchObject({ code: 'ERR_TIMED_OUT' })
    const drafts = (): string[] =>
      readdirSync(served.directory).filter(name => /^\.putnext-[0-9a-f]{16}$/.test(name))
    expect(drafts().length).toBe(1)
    await served.serve()
    await until(() =>
      files.write('b', 'x').then(
        () => true,
        () => false,
      ),
    )
    expect(drafts()).toEqual([])
  })

  it('an export that is taken away while somebody writes: the file stays as it was, and he hears why', async () => {
    writeFileSync(served.path('a'), 'old')
    async function* overtaken(): AsyncGenerator<Uint8Array> {
      yield Buffer.alloc(MIB)
      await served.stop()
      await served.serve(['other'])
      yield Buffer.alloc(MIB)
    }
    await expect(files.write('a', overtaken())).rejects.toMatchObject({ status: 'NFS3ERR_STALE' })
    await expect(files.write('a', 'new')).rejects.toThrow('/data/a is in no export of 127.0.0.1')
    expect(readFileSync(served.path('a'), 'utf8')).toBe('old')
  })

  it('nobody is waited for longer than the patience, or after the caller has enough', async () => {
    const hasty = await served.connect({ patienceMs: 20_000 })
    const ended = new AbortController()
    const patient = await served.connect({ signal: ended.signal })
    await hasty.stat('')
    await patient.stat('')
    await served.stop()
    await expect(served.hurry(hasty.stat(''))).rejects.toMatchObject({
      code: 'ERR_TIMED_OUT',
      message: expect.stringContaining('did not answer for 20 s'),
    })
    const waiting = patient.stat('')
    ended.abort()
    await expect(waiting).rejects.toMatchObject({ code: 'ERR_CONN_ABORTED' })
    await expect(served.connect()).rejects.toThrow('the file server at 127.0.0.1 cannot be reached')
  })

  it('a directory that was exported anew is mounted again', async () => {
    await files.write('a', 'one')
    await served.stop()
    rmSync(served.directory, { recursive: true })
    mkdirSync(served.directory)
    writeFileSync(served.path('a'), 'two')
    await served.serve()
    expect(await text('a')).toBe('two')
  })
})
