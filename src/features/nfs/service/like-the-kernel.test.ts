// @module-tag long
/** What the calls of `as-local.test.ts` do not reach: handles, open files, snapshots, datagrams. */

import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { setAcl } from '../../../../test/support/nfs/acl.ts'
import { FileSite, NOTHING_SET } from '../../../../test/support/nfs/file-site.ts'
import { ok, PathCalls } from '../../../../test/support/nfs/path-calls.ts'
import { until } from '../../../../test/support/until.ts'
import { SipHash } from '../../../stack/base/siphash.ts'
import { kernelHandleOf } from '../../../stack/host/file/calls.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { exportIdOf, HandleMaker, nameHint } from './handle.ts'
import { type NfsFh3, TimeHow } from './protocol/nfs3-types.ts'

let site: FileSite
let root: NfsFh3
const pathOf = (name: string): string => join(site.directory, name)

async function as(
  uid: number,
  gids: readonly number[] = [],
  transport: 'tcp' | 'udp' = 'tcp',
): Promise<PathCalls> {
  const client = await site.client(uid, uid, gids, transport)
  root = await site.root(client)
  return new PathCalls(client.nfs, root)
}

async function begin(options: object = {}, prepare = (): void => {}): Promise<PathCalls> {
  site = new FileSite(options)
  fs.chmodSync(site.directory, 0o777)
  prepare()
  await site.start()
  return as(0)
}

/** A handle as the releases up to 0.2.0 made it. */
function formerHandle(path: string): NfsFh3 {
  const hints = path === '' ? [] : path.split('/').map(nameHint)
  const { ino, birthtimeNs } = fs.statSync(pathOf(path), { bigint: true })
  const wordsOf = (bytes: Buffer): Int32Array =>
    Int32Array.from({ length: bytes.length / 4 }, (_, i) => bytes.readInt32BE(4 * i))
  const data = Buffer.alloc(28 + 4 * Math.ceil(hints.length / 4))
  data.set([1, hints.length])
  data.writeInt32BE(exportIdOf('data'), 4)
  data.writeBigUInt64BE(ino, 8)
  data.writeInt32BE(Number(BigInt.asIntN(32, birthtimeNs ^ (birthtimeNs >> 32n))), 16)
  data.set(hints, 20)
  const hash = new SipHash(wordsOf(fs.readFileSync(pathOf('.putnext-nfs-key'))))
  data.writeInt32BE(hash.hash(wordsOf(data), data.length / 4 - 2), data.length - 8)
  data.writeInt32BE(hash.high, data.length - 4)
  return { data }
}

describe.runIf(process.getuid?.() === 0)(
  titleWithSkipReason('nfs/server: like the kernel', process.getuid?.() === 0 ? '' : 'not root'),
  () => {
    afterEach(() => site.end())

    it('a key that another user knows does not make handles for files outside the export', async () => {
      const secret = Buffer.alloc(16, 7)
      const calls = await begin({}, () => {
        fs.writeFileSync(pathOf('.putnext-nfs-key'), secret, { mode: 0o600 })
        fs.chownSync(pathOf('.putnext-nfs-key'), 1000, 1000)
      })
      const outside = `${site.directory}.outside`
      fs.mkdirSync(outside)
      onTestFinished(() => fs.rmSync(outside, { recursive: true }))
      fs.writeFileSync(join(outside, 'a'), 'private')
      // Of a file with two names, the kernel cannot say whether one is inside the export.
      fs.linkSync(join(outside, 'a'), join(outside, 'b'))
      const fd = fs.openSync(join(outside, 'a'), 'r')
      const kernel = kernelHandleOf(fd)
      fs.closeSync(fd)
      const rootKey = Buffer.from(root.data).toString('latin1', 8, 20)
      const maker = new HandleMaker(exportIdOf('data'), secret, rootKey)
      expect(maker.read(root.data)).not.toBeNull()
      const data = maker.make({ key: 'x'.repeat(12), isFrozen: false, kernel, hints: [] })
      await expect(calls.read({ data })).rejects.toThrow('ESTALE')
    })

    it('does not write its own files through symbolic links', async () => {
      await begin({}, () => {
        fs.writeFileSync(pathOf('victim'), 'whole')
        fs.symlinkSync('victim', pathOf('.putnext-nfs-key.clients.tmp'))
      })
      await until(() => fs.existsSync(pathOf('.putnext-nfs-key.clients')), 'the list of clients')
      expect(fs.readFileSync(pathOf('victim'), 'latin1')).toBe('whole')
    })

    it('handles of format 1 still lead to their files, also after a rename, and never to a successor', async () => {
      const calls = await begin()
      fs.mkdirSync(pathOf('d'))
      for (const name of ['d/a', 'b']) fs.writeFileSync(pathOf(name), name)
      const [top, a, b] = [formerHandle(''), formerHandle('d/a'), formerHandle('b')]
      expect(await calls.read(await new PathCalls(calls.nfs, top).handleOf('b'))).toBe('b')
      await calls.write(a, 'D')
      fs.renameSync(pathOf('d/a'), pathOf('moved'))
      expect(await calls.read(a)).toBe('D/a')
      fs.writeFileSync(pathOf('new'), 'successor')
      fs.renameSync(pathOf('new'), pathOf('b'))
      await expect(calls.read(b)).rejects.toThrow('ESTALE')
    })

    it('a file or directory that is moved out of the export is stale', async () => {
      site = new FileSite()
      fs.mkdirSync(pathOf('in/d'), { recursive: true })
      fs.writeFileSync(pathOf('in/a'), 'a')
      await site.start({ exports: { data: { directory: pathOf('in'), squash: 'none', insecure: true } } })
      const calls = await as(0)
      const [dir, file] = [await calls.handleOf('d'), await calls.handleOf('a')]
      for (const name of ['a', 'd']) fs.renameSync(pathOf(`in/${name}`), pathOf(name))
      await expect(calls.read(file)).rejects.toThrow('ESTALE')
      await expect(ok(calls.nfs.lookup({ what: { dir, name: '..' } }))).rejects.toThrow('ESTALE')
    })

    it('a symbolic link that replaces a file or directory between two calls is not followed', async () => {
      site = new FileSite()
      for (const folder of ['in', 'out']) {
        fs.mkdirSync(pathOf(`${folder}/d`), { recursive: true })
        for (const name of ['a', 'd/b']) fs.writeFileSync(pathOf(`${folder}/${name}`), folder)
      }
      await site.start({ exports: { data: { directory: pathOf('in'), squash: 'none', insecure: true } } })
      const calls = await as(0)
      const [a, dir, b] = [await calls.handleOf('a'), await calls.handleOf('d'), await calls.handleOf('d/b')]
      for (const name of ['a', 'd']) {
        fs.renameSync(pathOf(`in/${name}`), pathOf(`in/${name}-moved`))
        fs.symlinkSync(pathOf(`out/${name}`), pathOf(`in/${name}`))
      }
      for (const file of [a, b]) await calls.write(file, 'IN')
      await ok(calls.nfs.mkdir({ where: { dir, name: 'new' }, attributes: NOTHING_SET }))
      const texts = ['in/a-moved', 'in/d-moved/b', 'out/a', 'out/d/b'].map(name =>
        fs.readFileSync(pathOf(name), 'utf8'),
      )
      expect(texts).toEqual(['IN', 'IN', 'out', 'out'])
      expect(fs.readdirSync(pathOf('out/d'))).toEqual(['b'])
    })

    it('a program can be run as soon as it is written, and the server keeps no file open', async () => {
      const calls = await begin()
      fs.writeFileSync(pathOf('program'), '', { mode: 0o755 })
      await calls.write(await calls.handleOf('program'), '#!/bin/sh\necho runs\n')
      expect(execFileSync(pathOf('program'), { encoding: 'utf8' })).toBe('runs\n')
      const listing = { dir: root, cookie: 0n, cookieverf: new Uint8Array(8), dircount: 0, maxcount: 4_096 }
      await ok(calls.nfs.readdirplus(listing))
      await calls.read(await calls.handleOf('program'))
      const open = fs
        .readdirSync('/proc/self/fd')
        .map(fd => fs.statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false }))
      const { ino, dev } = fs.statSync(pathOf('program'))
      expect(open.filter(stats => stats?.ino === ino && stats.dev === dev)).toEqual([])
    })

    it('one time is set to the nanosecond and leaves the other alone, also of a symbolic link', async () => {
      const calls = await begin()
      fs.writeFileSync(pathOf('a'), '')
      fs.symlinkSync('a', pathOf('link'))
      for (const name of ['a', 'link']) {
        const file = await calls.handleOf(name)
        const setIt = TimeHow.SET_TO_CLIENT_TIME
        await calls.set(file, { atime: { setIt, atime: { seconds: name.length, nseconds: 123_456_789 } } })
        await calls.set(file, { mtime: { setIt, mtime: { seconds: 9, nseconds: 1 } } })
      }
      const timesOf = (name: string) => fs.lstatSync(pathOf(name), { bigint: true })
      expect(timesOf('a')).toMatchObject({ atimeNs: 1_123_456_789n, mtimeNs: 9_000_000_001n })
      expect(timesOf('link')).toMatchObject({ atimeNs: 4_123_456_789n, mtimeNs: 9_000_000_001n })
    })

    it('a listing gives no handles to a user who may not enter the directory; user -1 is not root', async () => {
      const calls = await begin()
      fs.mkdirSync(pathOf('d'), 0o744)
      fs.writeFileSync(pathOf('d/a'), 'secret', { mode: 0o600 })
      const asked = {
        dir: await calls.handleOf('d'),
        cookie: 0n,
        cookieverf: new Uint8Array(8),
        dircount: 0,
        maxcount: 4_096,
      }
      const { entries } = (await ok((await as(1_000)).nfs.readdirplus(asked))).reply
      expect(entries.at(-1)).toMatchObject({ name: 'a', nameHandle: { handleFollows: false } })
      await expect((await as(0xffff_ffff)).read(await calls.handleOf('d/a'))).rejects.toThrow('EACCES')
    })

    it('.snapshots is an ordinary name in an export without snapshots', async () => {
      const calls = await begin()
      const make = (call: string, path: string): Promise<string> =>
        calls.make({ call, path, uid: 0, gids: [], other: '', a: 0o755, b: 0 })
      expect([await make('mkdir', './.snapshots'), await make('create', '.snapshots/a')]).toEqual([
        'done',
        'done',
      ])
      const { reply } = await ok(
        calls.nfs.readdir({ dir: root, cookie: 0n, cookieverf: new Uint8Array(8), count: 4_096 }),
      )
      expect(reply.entries.map(({ name }) => name)).toContain('.snapshots')
      expect([await make('unlink', '.snapshots/a'), await make('rmdir', './.snapshots')]).toEqual([
        'done',
        'done',
      ])
    })

    it('a snapshot keeps access control lists: the group does not get what one user may do', async () => {
      await begin({ snapshots: { every: '1h', keep: 1 } }, () => {
        fs.writeFileSync(pathOf('a'), 'for 1001')
        fs.chownSync(pathOf('a'), 0, 3_000)
        setAcl(pathOf('a'), 'access', 1_001, 0o4, 0)
      })
      const taken = (): string | undefined =>
        fs.existsSync(pathOf('.snapshots'))
          ? fs.readdirSync(pathOf('.snapshots')).find(name => name[0] !== '.')
          : undefined
      await until(() => taken() !== undefined, 'the first snapshot')
      const [named, member] = [await as(1_001), await as(1_000, [3_000])]
      const copy = await named.handleOf(`.snapshots/${taken()}/a`)
      expect(await named.read(copy)).toBe('for 1001')
      await expect(member.read(copy)).rejects.toThrow('EACCES')
    })

    it('over UDP, sizes and answers fit into a datagram', async () => {
      await begin()
      fs.writeFileSync(pathOf('large'), Buffer.alloc(200_000))
      for (let i = 0; i < 400; i++) fs.linkSync(pathOf('large'), pathOf(`${i}`.padEnd(200, 'x')))
      const calls = await as(0, [], 'udp')
      const { nfs } = calls
      expect(await ok(nfs.fsinfo({ fsroot: root }))).toMatchObject({
        rtmax: 32_768,
        wtmax: 32_768,
        dtpref: 32_768,
      })
      const file = await calls.handleOf('large')
      expect(await calls.write(file, 'x'.repeat(32_768))).toBe(32_768)
      const { data, count } = await ok(nfs.read({ file, offset: 0, count: 200_000 }))
      data.free()
      expect(count).toBe(32_768)
      const { reply } = await ok(
        nfs.readdir({ dir: root, cookie: 0n, cookieverf: new Uint8Array(8), count: 1_000_000 }),
      )
      expect(reply.eof).toBe(false)
    })

    it('only root makes devices', async () => {
      const { nfs } = await begin()
      const device = { devAttributes: NOTHING_SET, spec: { specdata1: 1, specdata2: 3 } }
      const asked = { where: { dir: root, name: 'null' }, what: { type: 4, device } } as const
      await expect(ok((await as(1_000)).nfs.mknod(asked))).rejects.toThrow('EPERM')
      await ok(nfs.mknod(asked))
      expect(fs.statSync(pathOf('null')).rdev).toBe(fs.statSync('/dev/null').rdev)
    })
  },
)
