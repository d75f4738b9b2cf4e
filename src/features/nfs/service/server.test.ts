// @module-tag long
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type FileClient, FileSite, NOTHING_SET } from '../../../../test/support/nfs/file-site.ts'
import { until } from '../../../../test/support/until.ts'
import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { Createmode3, type NfsFh3, Nfsstat3 as S, StableHow } from './protocol/nfs3-types.ts'

const MIB = 1024 * 1024
const isRoot = process.getuid?.() === 0

let site: FileSite
let client: FileClient
let root: NfsFh3

async function begin(options: object = {}): Promise<void> {
  site = new FileSite(options)
  await site.start()
  client = await site.client()
  root = await site.root(client)
}

const pathOf = (name: string): string => join(site.directory, name)

async function handleOf(name: string, dir = root, from = client): Promise<NfsFh3> {
  const answer = await from.nfs.lookup({ what: { dir, name } })
  if (answer.status !== S.NFS3_OK) throw new Error(`lookup ${name}: ${answer.status}`)
  return answer.resok.object
}

const lookup = async (name: string, dir = root, from = client): Promise<number> =>
  (await from.nfs.lookup({ what: { dir, name } })).status

function writeArgs(file: NfsFh3, bytes: Uint8Array, offset = 0, stable: StableHow = StableHow.UNSTABLE) {
  return { file, offset, count: bytes.length, stable, data: XdrOpaque.of(bytes) }
}

async function readAll(file: NfsFh3, offset = 0, count = MIB): Promise<Uint8Array> {
  const answer = await client.nfs.read({ file, offset, count })
  if (answer.status !== S.NFS3_OK) throw new Error(`read: ${answer.status}`)
  const bytes = answer.resok.data.toBytes()
  answer.resok.data.free()
  return bytes
}

const guarded = { mode: Createmode3.GUARDED, objAttributes: NOTHING_SET } as const

describe('nfs/server: files', () => {
  beforeEach(() => begin())
  afterEach(() => site.end())

  it('reads and writes a mebibyte at once, without a copy in user space on the way in and out of the file', async () => {
    const bytes = Buffer.alloc(MIB, 'abcdefg')
    const made = await client.nfs.create({ where: { dir: root, name: 'a' }, how: guarded })
    expect(made.status).toBe(S.NFS3_OK)
    const file = await handleOf('a')
    const copied = (): number =>
      Object.values(site.node.runtime.arena.copies).reduce((sum, { bytes: some }) => sum + some, 0)
    const before = copied()
    const written = await client.nfs.write(writeArgs(file, bytes))
    expect(written).toMatchObject({ status: S.NFS3_OK, resok: { count: MIB, committed: StableHow.UNSTABLE } })
    const answer = await client.nfs.read({ file, offset: 0, count: MIB })
    if (answer.status !== S.NFS3_OK) throw new Error(`${answer.status}`)
    expect(answer.resok).toMatchObject({ count: MIB, eof: true })
    // Headers, handles and attributes.
    expect(copied() - before).toBeLessThan(4_096)
    expect(Buffer.compare(answer.resok.data.toBytes(), bytes)).toBe(0)
    answer.resok.data.free()
    expect(Buffer.compare(readFileSync(pathOf('a')), bytes)).toBe(0)
  })

  it('what is read ahead is what the file has when it is asked for', async () => {
    writeFileSync(pathOf('a'), Buffer.alloc(3 * MIB, 'a'))
    const file = await handleOf('a')
    const first = async (offset: number): Promise<string> =>
      String.fromCharCode((await readAll(file, offset))[0]!)
    expect([await first(0), await first(MIB)]).toEqual(['a', 'a'])
    await client.nfs.write(writeArgs(file, Buffer.from('b'), 2 * MIB))
    expect(await first(2 * MIB)).toBe('b')
    await first(0)
    expect((await readAll(file, MIB, 2 * MIB)).length).toBe(MIB)
  })

  it('says truthfully what is on stable storage, and the verifier changes in each life', async () => {
    writeFileSync(pathOf('a'), '')
    const file = await handleOf('a')
    const verifiers = new Set<string>()
    for (const stable of [StableHow.UNSTABLE, StableHow.DATA_SYNC, StableHow.FILE_SYNC]) {
      const answer = await client.nfs.write(writeArgs(file, Buffer.from('x'), 0, stable))
      if (answer.status !== S.NFS3_OK) throw new Error(`${answer.status}`)
      expect(answer.resok.committed).toBe(stable)
      verifiers.add(Buffer.from(answer.resok.verf).toString('hex'))
    }
    const commit = async (): Promise<string> => {
      const answer = await client.nfs.commit({ file, offset: 0, count: 0 })
      if (answer.status !== S.NFS3_OK) throw new Error(`${answer.status}`)
      return Buffer.from(answer.resok.verf).toString('hex')
    }
    verifiers.add(await commit())
    expect(verifiers.size).toBe(1)
    await site.stop()
    await site.start()
    client = await site.client()
    // The handle is as good as before.
    expect(verifiers.has(await commit())).toBe(false)
  })

  it('a handle survives a rename, a restart and both; it is stale when the file is gone, or another one has its name', async () => {
    mkdirSync(pathOf('d/e'), { recursive: true })
    writeFileSync(pathOf('d/e/a'), 'one')
    const file = await handleOf('a', await handleOf('e', await handleOf('d')))
    const again = async (): Promise<string> => Buffer.from(await readAll(file)).toString()
    renameSync(pathOf('d/e/a'), pathOf('b'))
    expect(await again()).toBe('one')
    await client.nfs.rename({ from: { dir: root, name: 'b' }, to: { dir: root, name: 'c' } })
    expect(await again()).toBe('one')
    await site.stop()
    await site.start()
    client = await site.client()
    expect(await again()).toBe('one')
    await client.nfs.remove({ object: { dir: root, name: 'c' } })
    writeFileSync(pathOf('c'), 'two')
    expect(await client.nfs.getattr({ object: file })).toEqual({ status: S.NFS3ERR_STALE })
  })

  it('refuses handles that it did not make', async () => {
    writeFileSync(pathOf('a'), '')
    const { data } = await handleOf('a')
    for (let at = 0; at < data.length; at++) {
      const forged = data.slice()
      forged[at]! ^= 1
      const { status } = await client.nfs.getattr({ object: { data: forged } })
      expect([S.NFS3ERR_BADHANDLE, S.NFS3ERR_STALE]).toContain(status)
    }
    for (const size of [0, 4, 63, 64])
      expect((await client.nfs.getattr({ object: { data: new Uint8Array(size) } })).status).toBe(
        S.NFS3ERR_BADHANDLE,
      )
  })

  it('no name and no symbolic link leads out of the export', async () => {
    symlinkSync('/etc', pathOf('out'))
    const out = await handleOf('out')
    expect(await lookup('passwd', out)).toBe(S.NFS3ERR_NOTDIR)
    expect(await client.nfs.readlink({ symlink: out })).toMatchObject({ resok: { data: '/etc' } })
    for (const name of ['../etc', 'a/b', '', 'a\0b']) expect(await lookup(name)).toBe(S.NFS3ERR_ACCES)
    expect(await lookup('x'.repeat(256))).toBe(S.NFS3ERR_NAMETOOLONG)
    expect(await handleOf('..')).toEqual(root)
    const { fhsStatus } = await client.mount.mnt('/data/out')
    expect(fhsStatus).toBe(S.NFS3ERR_ACCES)
    expect((await client.mount.mnt('/else')).fhsStatus).toBe(S.NFS3ERR_NOENT)
    expect(await lookup('.putnext-nfs-key')).toBe(S.NFS3ERR_NOENT)
  })

  it('a directory is mounted through symbolic links that stay in the export', async () => {
    mkdirSync(pathOf('d/e'), { recursive: true })
    symlinkSync('../d/./e', pathOf('d/l'))
    symlinkSync('d', pathOf('s'))
    symlinkSync('round', pathOf('round'))
    symlinkSync('../../etc', pathOf('up'))
    const mounted = async (path: string): Promise<unknown> => {
      const answer = await client.mount.mnt(path)
      return answer.fhsStatus === 0 ? Buffer.from(answer.mountinfo.fhandle) : answer.fhsStatus
    }
    expect(await mounted('/data/s/l')).toEqual(await mounted('/data/d/e'))
    expect(await mounted('/data/d/e')).toBeInstanceOf(Buffer)
    for (const path of ['round', 'up', '..']) expect(await mounted(`/data/${path}`)).toBe(S.NFS3ERR_ACCES)
  })

  it('makes, lists and removes files of every kind, with names of any bytes', async () => {
    const where = (name: string) => ({ dir: root, name })
    const name = 'gr\xfc\xdfe'
    expect((await client.nfs.create({ where: where(name), how: guarded })).status).toBe(S.NFS3_OK)
    expect((await client.nfs.create({ where: where(name), how: guarded })).status).toBe(S.NFS3ERR_EXIST)
    expect((await client.nfs.mkdir({ where: where('d'), attributes: NOTHING_SET })).status).toBe(S.NFS3_OK)
    const symlink = { symlinkAttributes: NOTHING_SET, symlinkData: '../x' }
    expect((await client.nfs.symlink({ where: where('s'), symlink })).status).toBe(S.NFS3_OK)
    const link = { file: await handleOf(name), link: where('hard') }
    expect(await client.nfs.link(link)).toMatchObject({
      status: S.NFS3_OK,
      resok: { fileAttributes: { attributes: { nlink: 2 } } },
    })
    const what = { type: 7, pipeAttributes: NOTHING_SET } as const
    expect((await client.nfs.mknod({ where: where('p'), what })).status).toBe(S.NFS3_OK)
    expect(statSync(pathOf('p')).isFIFO()).toBe(true)
    const list = await client.nfs.readdir({
      dir: root,
      cookie: 0n,
      cookieverf: new Uint8Array(8),
      count: 4_096,
    })
    if (list.status !== S.NFS3_OK) throw new Error(`${list.status}`)
    expect(list.resok.reply.entries.map(entry => entry.name).toSorted()).toEqual(
      ['.', '..', name, 'd', 's', 'p', 'hard'].toSorted(),
    )
    expect((await client.nfs.remove({ object: where('d') })).status).toBe(S.NFS3ERR_ISDIR)
    expect((await client.nfs.rmdir({ object: where('s') })).status).toBe(S.NFS3ERR_NOTDIR)
    writeFileSync(pathOf('d/x'), '')
    expect((await client.nfs.rmdir({ object: where('d') })).status).toBe(S.NFS3ERR_NOTEMPTY)
    rmSync(pathOf('d/x'))
    expect((await client.nfs.rmdir({ object: where('d') })).status).toBe(S.NFS3_OK)
    expect((await client.nfs.remove({ object: where(name) })).status).toBe(S.NFS3_OK)
    expect((await client.nfs.remove({ object: where(name) })).status).toBe(S.NFS3ERR_NOENT)
    expect(
      readdirSync(site.directory)
        .filter(each => !each.startsWith('.putnext-'))
        .toSorted(),
    ).toEqual(['hard', 'p', 's'])
  })

  it('an exclusive create that comes again, after a restart too, finds its own file and no other', async () => {
    const verf = Buffer.from('deadbeef12345678', 'hex')
    const make = async (own: Uint8Array): Promise<number> =>
      (
        await client.nfs.create({
          where: { dir: root, name: 'x' },
          how: { mode: Createmode3.EXCLUSIVE, verf: own },
        })
      ).status
    expect(await make(verf)).toBe(S.NFS3_OK)
    await site.stop()
    await site.start()
    client = await site.client()
    expect(await make(verf)).toBe(S.NFS3_OK)
    expect(await make(Buffer.alloc(8, 1))).toBe(S.NFS3ERR_EXIST)
  })

  it('a long directory comes in parts, each name once, whatever comes and goes between them', async () => {
    for (let i = 0; i < 500; i++) writeFileSync(pathOf(`file${i}`), '')
    const names: string[] = []
    let cookie = 0n
    for (let eof = false; !eof;) {
      const asked = { dir: root, cookie, cookieverf: new Uint8Array(8), dircount: 1_024, maxcount: 8_192 }
      const answer = await client.nfs.readdirplus(asked)
      if (answer.status !== S.NFS3_OK) throw new Error(`${answer.status}`)
      const { entries } = answer.resok.reply
      for (const { name, nameHandle, nameAttributes } of entries) {
        names.push(name)
        expect([nameHandle.handleFollows, nameAttributes.attributesFollow]).toEqual([true, true])
      }
      cookie = entries.at(-1)!.cookie
      eof = answer.resok.reply.eof
      if (names.length < 300) writeFileSync(pathOf(`new${names.length}`), '')
    }
    const old = names.filter(name => name.startsWith('file'))
    expect([old.length, new Set(names).size]).toEqual([500, names.length])
    const small = { dir: root, cookie: 0n, cookieverf: new Uint8Array(8), count: 16 }
    expect((await client.nfs.readdir(small)).status).toBe(S.NFS3ERR_TOOSMALL)
  })

  it('sets attributes in the order of chmod and touch, and holds a guard', async () => {
    writeFileSync(pathOf('a'), 'hello')
    const object = await handleOf('a')
    const mtime = { seconds: 1_700_000_000, nseconds: 123_456_000 }
    const newAttributes = {
      ...NOTHING_SET,
      mode: { setIt: true, mode: 0o4751 },
      size: { setIt: true, size: 2 },
      mtime: { setIt: 2, mtime },
    } as const
    const answer = await client.nfs.setattr({ object, newAttributes, guard: { check: false } })
    expect(answer).toMatchObject({
      status: S.NFS3_OK,
      resok: {
        objWcc: {
          before: { attributes: { size: 5 } },
          after: { attributes: { mode: 0o4751, size: 2, mtime } },
        },
      },
    })
    const guard = { check: true, objCtime: { seconds: 1, nseconds: 1 } } as const
    expect((await client.nfs.setattr({ object, newAttributes, guard })).status).toBe(S.NFS3ERR_NOT_SYNC)
  })

  it('a removed export is stale', async () => {
    // The server may be writing there who has called: then the directory is not empty after all, and all of it is removed again.
    await until(() => {
      try {
        rmSync(site.directory, { recursive: true, force: true })
        return true
      } catch {
        return false
      }
    })
    expect((await client.nfs.getattr({ object: root })).status).toBe(S.NFS3ERR_STALE)
    expect((await client.mount.mnt('/data')).fhsStatus).not.toBe(S.NFS3_OK)
    mkdirSync(site.directory)
  })
})

describe('nfs/server: who may do what', () => {
  afterEach(() => site.end())

  it.runIf(isRoot)(
    titleWithSkipReason('looks at the mode bits of who calls, and root is nobody', isRoot ? '' : 'not root'),
    async () => {
      await begin({ squash: 'root' })
      chmodSync(site.directory, 0o755)
      const [owner, other] = [await site.client(1_000), await site.client(1_001)]
      writeFileSync(pathOf('secret'), 'x', { mode: 0o600 })
      chownSync(pathOf('secret'), 1_000, 1_000)
      const file = await handleOf('secret')
      const read = async ({ nfs }: FileClient): Promise<number> => {
        const answer = await nfs.read({ file, offset: 0, count: 10 })
        if (answer.status === S.NFS3_OK) answer.resok.data.free()
        return answer.status
      }
      expect([await read(owner), await read(other), await read(client)]).toEqual([
        S.NFS3_OK,
        S.NFS3ERR_ACCES,
        S.NFS3ERR_ACCES,
      ])
      const create = async ({ nfs }: FileClient): Promise<number> =>
        (await nfs.create({ where: { dir: root, name: 'new' }, how: guarded })).status
      expect(await create(owner)).toBe(S.NFS3ERR_ACCES)
      chmodSync(site.directory, 0o777)
      expect(await create(owner)).toBe(S.NFS3_OK)
      expect(statSync(pathOf('new')).uid).toBe(1_000)
      const away = { ...NOTHING_SET, uid: { setIt: true, uid: 0 } } as const
      const setattr = { object: await handleOf('new'), newAttributes: away, guard: { check: false } } as const
      expect((await owner.nfs.setattr(setattr)).status).toBe(S.NFS3ERR_PERM)
    },
  )

  it.runIf(isRoot)(
    titleWithSkipReason('everybody is nobody where all are squashed', isRoot ? '' : 'not root'),
    async () => {
      await begin({ squash: 'all' })
      chmodSync(site.directory, 0o777)
      const owner = await site.client(1_000)
      writeFileSync(pathOf('secret'), 'x', { mode: 0o600 })
      chownSync(pathOf('secret'), 1_000, 1_000)
      const file = await handleOf('secret')
      for (const [at, { nfs }] of [client, owner].entries()) {
        expect((await nfs.read({ file, offset: 0, count: 10 })).status).toBe(S.NFS3ERR_ACCES)
        expect((await nfs.create({ where: { dir: root, name: `${at}` }, how: guarded })).status).toBe(
          S.NFS3_OK,
        )
        expect(statSync(pathOf(`${at}`))).toMatchObject({ uid: 65_534, gid: 65_534 })
      }
    },
  )

  it('what is read-only stays as it is', async () => {
    await begin({ readOnly: true })
    writeFileSync(pathOf('a'), 'x')
    const file = await handleOf('a')
    const statuses = [
      await client.nfs.write(writeArgs(file, Buffer.from('y'))),
      await client.nfs.create({ where: { dir: root, name: 'b' }, how: guarded }),
      await client.nfs.remove({ object: { dir: root, name: 'a' } }),
      await client.nfs.setattr({ object: file, newAttributes: NOTHING_SET, guard: { check: false } }),
    ].map(({ status }) => status)
    expect(statuses).toEqual(statuses.map(() => S.NFS3ERR_ROFS))
    expect(Buffer.from(await readAll(file)).toString()).toBe('x')
  })

  it('only the hosts that it names may use an export', async () => {
    site = new FileSite({ hosts: ['10.0.0.0/8'] })
    await site.start()
    client = await site.client()
    expect((await client.mount.mnt('/data')).fhsStatus).toBe(S.NFS3ERR_ACCES)
    expect(await client.mount.export()).toEqual([{ exDir: '/data', exGroups: [{ grName: '10.0.0.0/8' }] }])
  })

  it.each([
    [undefined, ['localhost']],
    [['10.0.0.0/8'], ['10.0.0.0/8']],
    [['default', '10.0.0.0/8'], ['10.0.0.0/8']],
    ['anyone', []],
  ] as const)('with from: %j, an export without hosts is listed for %j', async (from, names) => {
    site = new FileSite()
    await site.start(from === undefined ? {} : { from })
    client = await site.client()
    expect((await client.mount.export())[0]!.exGroups.map(({ grName }) => grName)).toEqual(names)
  })

  it('a handle from before does not help a host that may no longer use the export', async () => {
    await begin()
    writeFileSync(pathOf('a'), 'x')
    const file = await handleOf('a')
    await site.stop()
    await site.start({
      exports: { data: { directory: site.directory, squash: 'none', hosts: ['10.0.0.0/8'] } },
    })
    client = await site.client()
    const statuses = [
      await client.nfs.getattr({ object: file }),
      await client.nfs.read({ file, offset: 0, count: 1 }),
      await client.nfs.write(writeArgs(file, Buffer.from('y'))),
      await client.nfs.lookup({ what: { dir: root, name: 'a' } }),
    ].map(({ status }) => status)
    expect(statuses).toEqual(statuses.map(() => S.NFS3ERR_ACCES))
    expect(readFileSync(pathOf('a'), 'utf8')).toBe('x')
  })
})
