// @module-tag long
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { RpcClient, sysAuth } from '../../../distributed/rpc/index.ts'
import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { connectStore, connectToStore } from '../../../distributed/store/client/remote.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { Wires } from '../../../node/links/wires.ts'
import type { Instant } from '../../../stack/base/time.ts'
import { lockFile } from '../client/lock-file.ts'
import { MountV3Client } from './protocol/mount3-types.ts'
import { NfsV3Client, Nfsstat3 as S } from './protocol/nfs3-types.ts'

let directory: string
let keeper: Node
const files = new Map<number, Node>()
const clients: RpcClient[] = []

/** Node 1 and 2 have a wire to the node of the store, each. */
async function begin(): Promise<void> {
  directory = mkdtempSync(join(tmpdir(), 'putnext-shared-'))
  mkdirSync(join(directory, 'files'))
  writeFileSync(join(directory, 'files/a'), 'hello')
  const wires = new Wires()
  const link = (side: number, host: number) => ({
    ...{ name: `w${side}`, driver: 'wire', wire: `to${side}`, addresses: [`10.0.${side}.${host}/24`] },
  })
  const start = (config: object) =>
    Node.start(checkNodeConfig({ version: 1, from: 'anyone', arena: { size: '32MiB' }, ...config }), {
      ...{ wires, directory },
    })
  keeper = await start({
    name: 'keeper',
    links: [link(1, 1), link(2, 1)],
    services: { store: { directory: 'store' } },
  })
  for (const side of [1, 2]) {
    const exports = { data: { directory: 'files', squash: 'none', insecure: true } }
    const nfs = { exports, store: `10.0.${side}.1` }
    files.set(side, await start({ name: `n${side}`, links: [link(side, 2)], services: { nfs } }))
  }
}

async function clientOf(side: number, machineName = 'here', from = keeper) {
  const credentials = sysAuth({ stamp: 1, machineName, uid: 0, gid: 0, gids: [] })
  const endpoint = { address: `10.0.${side}.2`, port: 2_049, transport: 'tcp' } as const
  const rpc = await RpcClient.connect(from, { ...endpoint, credentials })
  clients.push(rpc)
  return { nfs: new NfsV3Client(rpc), mount: new MountV3Client(rpc) }
}

/** Which of the two answers. */
async function serving(): Promise<number> {
  let found = 0
  await until(async () => {
    for (const side of files.keys()) if ((await clientOf(side).catch(() => null)) !== null) found = side
    return found > 0
  })
  return found
}

describe('nfs/shared-server', () => {
  beforeEach(begin)
  afterEach(async () => {
    for (const client of clients.splice(0)) await client.close()
    for (const node of files.values()) await node.close()
    files.clear()
    await keeper.close()
    rmSync(directory, { recursive: true })
  })

  it('one serves; when it ends the other one does, and handles stay good', async () => {
    const first = await serving()
    const other = 3 - first
    await expect(clientOf(other)).rejects.toThrow()
    const mounted = await (await clientOf(first)).mount.mnt('/data')
    if (mounted.fhsStatus !== 0) throw new Error(`${mounted.fhsStatus}`)
    await files.get(first)!.close()
    files.delete(first)
    expect(await serving()).toBe(other)
    const { nfs } = await clientOf(other)
    const found = await nfs.lookup({ what: { dir: { data: mounted.mountinfo.fhandle }, name: 'a' } })
    expect(found.status).toBe(S.NFS3_OK)
  })

  it('who loses its turn says so, and another one serves', async () => {
    const first = await serving()
    const { client, callLeader: ask } = await connectToStore(keeper, { address: '127.0.0.1' })
    const { values: inLine } = await client.list('lease/nfs%2Ffiles/')
    const holder = inLine.reduce((a, b) => (a.createRevision < b.createRevision ? a : b))
    await ask(api => api.revoke(holder.lease))
    const told = (side: number, event: string) =>
      files
        .get(side)!
        .events.since()
        .filter(({ name }) => name === event)
    await until(() => told(first, 'nfs.turn-lost').length > 0)
    expect(told(first, 'nfs.turn-lost')[0]!.text).toBe(
      'this node does not serve files any more: the lease has ended: the store has ended it',
    )
    await until(() => told(3 - first, 'nfs.serving').length > 0)
    expect(told(3 - first, 'nfs.turn-lost')).toEqual([])
    await client.close()
  })

  it.each(['machine', 'address'])(
    'what is locked by %s only its holder changes, until the lease ends',
    async by => {
      const side = await serving()
      const [mine, other] = [await clientOf(side, 'mine'), await clientOf(side, 'other', files.get(side))]
      const mounted = await mine.mount.mnt('/data')
      if (mounted.fhsStatus !== 0) throw new Error(`${mounted.fhsStatus}`)
      const dir = { data: mounted.mountinfo.fhandle }
      const found = await mine.nfs.lookup({ what: { dir, name: 'a' } })
      if (found.status !== S.NFS3_OK) throw new Error(`${found.status}`)
      const file = found.resok.object
      const write = async ({ nfs }: typeof mine, text: string): Promise<number> =>
        (
          await nfs.write({
            file,
            offset: 0,
            count: text.length,
            stable: 2,
            data: XdrOpaque.of(Buffer.from(text)),
          })
        ).status
      const store = await connectStore(keeper, { address: '127.0.0.1' })
      const lease = await lockFile(
        store,
        keeper.runtime,
        'data/a',
        by === 'machine' ? { machine: 'mine' } : { address: `::ffff:10.0.${side}.1` },
      )
      expect([await write(other, 'other'), await write(mine, 'MINE!')]).toEqual([
        S.NFS3ERR_JUKEBOX,
        S.NFS3_OK,
      ])
      expect((await other.nfs.remove({ object: { dir, name: 'a' } })).status).toBe(S.NFS3ERR_JUKEBOX)
      expect(readFileSync(join(directory, 'files/a'), 'utf8')).toBe('MINE!')
      await expect(lockFile(store, keeper.runtime, 'data/a', { address: 'n1' })).rejects.toThrow(
        'is not an address',
      )
      await lease.release()
      await until(async () => (await write(other, 'other')) === S.NFS3_OK)
      await store.close()
    },
  )

  it('who locks a file for an address from which nobody has called hears who has', async () => {
    const side = await serving()
    const { mount } = await clientOf(side)
    await mount.mnt('/data')
    const store = await connectStore(keeper, { address: '127.0.0.1' })
    const told: unknown[] = []
    for (const host of [9, 1]) {
      const address = `10.0.${side}.${host}`
      const onStranger = (callers: readonly string[]): number => told.push([address, callers])
      await (await lockFile(store, keeper.runtime, 'data/a', { address, onStranger })).release()
    }
    expect(told).toEqual([[`10.0.${side}.9`, [`10.0.${side}.1`]]])
    await store.close()
  })

  it('who locks a file that no server exports hears of it', async () => {
    await serving()
    const store = await connectStore(keeper, { address: '127.0.0.1' })
    const { clock, timers } = keeper.runtime
    let lateUs = 0
    const time = { clock: { ...clock, now: () => (clock.now() + lateUs) as Instant }, timers }
    const locking = lockFile(store, time, 'daat/a', { machine: 'mine', ttlMs: 60_000 })
    setTimeout(() => {
      lateUs = 31_000_000
    }, 100)
    await expect(locking).rejects.toThrow('no file server has locked daat/a')
    await store.close()
  })

  it('a lock holds the folders above its file where they are, too', async () => {
    const [mine, other] = await Promise.all(
      ['mine', 'other'].map(async name => clientOf(await serving(), name)),
    )
    const mounted = await mine!.mount.mnt('/data')
    if (mounted.fhsStatus !== 0) throw new Error(`${mounted.fhsStatus}`)
    const dir = { data: mounted.mountinfo.fhandle }
    mkdirSync(join(directory, 'files/above/sub'), { recursive: true })
    writeFileSync(join(directory, 'files/above/sub/f'), '')
    mkdirSync(join(directory, 'files/free'))
    const store = await connectStore(keeper, { address: '127.0.0.1' })
    const lease = await lockFile(store, keeper.runtime, 'data/above/sub/f', { machine: 'mine' })
    const move = async ({ nfs }: typeof mine & {}, from: string, to: string): Promise<number> =>
      (await nfs.rename({ from: { dir, name: from }, to: { dir, name: to } })).status
    expect([
      await move(other!, 'above', 'elsewhere'),
      await move(other!, 'free', 'above'),
      await move(other!, 'free', 'other'),
      await move(mine!, 'above', 'elsewhere'),
    ]).toEqual([S.NFS3ERR_JUKEBOX, S.NFS3ERR_JUKEBOX, S.NFS3_OK, S.NFS3_OK])
    await lease.release()
    await store.close()
  })
})
