/** What a store promises to its clients, whether it is one of our own or kept in a cluster of etcd: both do the same. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { remove as removal, unchanged, valueBetween } from '../../../src/distributed/cluster/steps.ts'
import { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { Fence, Leases } from '../../../src/distributed/store/lease/index.ts'
import { FULL_RANGE } from '../../../src/distributed/store/protocol/requests.ts'
import {
  type ChangesOfRevision,
  type Compare,
  CompareTarget,
  Comparison,
  type Operation,
  OperationKind,
  type Put,
  type Range,
  SortOrder,
  SortTarget,
} from '../../../src/distributed/store/protocol/store-types.ts'
import { StoreServer } from '../../../src/distributed/store/server/server.ts'
import { connectEtcd } from '../../../src/features/store/service/etcd-client/connect.ts'
import { EtcdStoreServer } from '../../../src/features/store/service/etcd-client/store-server.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { HostMachine } from '../../../src/stack/machine/host.ts'
import { Etcd } from '../../support/etcd.ts'
import { freePort } from '../../support/free-port.ts'
import { HANG_MS, until } from '../../support/until.ts'

interface Subject {
  readonly connect: () => Promise<StoreClient>
  readonly end: () => Promise<void>
}

const host = kernelHost({})
afterAll(() => host.close())

async function ownStore(): Promise<Subject> {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-store-'))
  const { disk } = new HostMachine().beginLife()
  const port = await freePort()
  const server = await StoreServer.start(host, { disk, directory: join(folder, 'data'), name: 'n1', port })
  return {
    connect: () => connectStore(host, { address: '127.0.0.1', port }),
    end: async () => {
      await server.close()
      rmSync(folder, { recursive: true })
    },
  }
}

async function etcdStore(): Promise<Subject> {
  const etcd = await Etcd.start()
  return { connect: () => connectEtcd(host, etcd.url), end: () => etcd.end() }
}

/** As a node with `services: {store: etcd://…}` serves it. */
async function servedEtcdStore(): Promise<Subject> {
  const [etcd, port] = [await Etcd.start(), await freePort()]
  const server = await EtcdStoreServer.start(host, { url: etcd.url, port })
  return {
    connect: () => connectStore(host, { address: '127.0.0.1', port }),
    end: async () => {
      await server.close()
      await etcd.end()
    },
  }
}

const noEtcd = findProgram(['etcd']) === null ? 'no etcd' : ''
const SUBJECTS = [
  ['a store of our own', '', ownStore],
  ['etcd', noEtcd, etcdStore],
  ['etcd, served by a node', noEtcd, servedEtcdStore],
] as const

const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString()
const put = (key: string, value: string, more: Partial<Put> = {}): Operation => ({
  kind: OperationKind.PUT,
  put: {
    ...{ key, value: Buffer.from(value), lease: 0n },
    ...{ previous: false, keepValue: false, keepLease: false, ...more },
  },
})
const remove = (key: string, end = ''): Operation => ({
  kind: OperationKind.REMOVE,
  remove: { key, end, previous: true },
})
const range = (more: Partial<Range>): Operation => ({
  kind: OperationKind.RANGE,
  range: { ...FULL_RANGE, ...more },
})
const compare = (key: string, target: CompareTarget, result: Comparison, than: bigint | string): Compare => ({
  ...{ key, end: '', target, result },
  ...{
    number: typeof than === 'bigint' ? than : 0n,
    value: Buffer.from(typeof than === 'string' ? than : ''),
  },
})
const { EQUAL, GREATER, LESS, NOT_EQUAL } = Comparison

describe.each(SUBJECTS)('%s', (name, reason, begin) => {
  describe.skipIf(reason !== '')(titleWithSkipReason('does what a store promises', reason), () => {
    let subject: Subject
    let store: StoreClient
    let other: StoreClient
    beforeAll(async () => {
      subject = await begin()
      store = await subject.connect()
      other = await subject.connect()
    })
    afterAll(async () => {
      await store?.close()
      await other?.close()
      await subject?.end()
    })
    const keysOf = async (prefix: string, more?: Partial<Range>): Promise<string[]> =>
      (await other.list(prefix, more)).values.map(({ key }) => key.slice(prefix.length))

    if (name === 'etcd')
      it('a backup learns that no savepoint is open', async () => {
        expect(await store.api.savepoints!([])).toMatchObject({ refusal: '', savepoints: [], more: false })
      })

    it('keys: what they are, since when, and how often they changed', async () => {
      const first = await store.put('a/k', 'one')
      expect(await other.get('a/k')).toMatchObject({ createRevision: first, modRevision: first, changes: 1n })
      const second = await store.put('a/k', new Uint8Array([0, 255, 10]))
      expect(second).toBe(first + 1n)
      const found = (await other.get('a/k'))!
      expect(found).toMatchObject({ createRevision: first, modRevision: second, changes: 2n, lease: 0n })
      expect([...found.value]).toEqual([0, 255, 10])
      expect(text((await other.get('a/k', first))?.value)).toBe('one')
      expect(await store.remove('a/k')).toBe(true)
      expect(await store.remove('a/k')).toBe(false)
      expect(await other.get('a/k')).toBe(null)
      expect((await other.look({ key: 'a/k' })).revision).toBeGreaterThan(second)
    })

    it('transactions: comparisons choose what is done, and all of it has one revision', async () => {
      const revision = await store.put('b/k', 'm')
      const holds = async (...compares: Compare[]): Promise<boolean> => {
        const done = await store.txn({ compares, success: [range({ key: 'b/k' })], failure: [] })
        return done.result.succeeded
      }
      const { COMPARE_CHANGES, COMPARE_CREATE, COMPARE_LEASE, COMPARE_MOD, COMPARE_VALUE } = CompareTarget
      expect(await holds(compare('b/k', COMPARE_VALUE, EQUAL, 'm'))).toBe(true)
      expect(await holds(compare('b/k', COMPARE_VALUE, LESS, 'm'))).toBe(false)
      expect(await holds(compare('b/k', COMPARE_MOD, EQUAL, revision))).toBe(true)
      expect(await holds(compare('b/k', COMPARE_MOD, GREATER, revision))).toBe(false)
      expect(await holds(compare('b/k', COMPARE_CHANGES, NOT_EQUAL, 1n))).toBe(false)
      expect(await holds(compare('b/k', COMPARE_LEASE, EQUAL, 0n))).toBe(true)
      expect(await holds(compare('b/none', COMPARE_CREATE, EQUAL, 0n))).toBe(true)
      expect(await holds(compare('b/none', COMPARE_VALUE, NOT_EQUAL, 'm'))).toBe(false)
      expect(await holds({ ...compare('b/', COMPARE_CREATE, EQUAL, 0n), end: 'b0' })).toBe(false)

      const nested = {
        compares: [compare('b/k', COMPARE_VALUE, EQUAL, 'no')],
        success: [],
        failure: [put('b/n', '2')],
      }
      const done = await store.txn({
        compares: [],
        success: [
          put('b/k', 'n', { previous: true }),
          { kind: OperationKind.TXN, txn: nested },
          range({ key: 'b/', end: 'b0' }),
          remove('b/other'),
        ],
        failure: [],
      })
      expect(done.revision).toBe(revision + 1n)
      const [changed, inner, seen, removed] = done.result.results
      expect(changed).toMatchObject({ put: { previous: { modRevision: revision } } })
      expect(inner).toMatchObject({ txn: { succeeded: false } })
      expect(seen).toMatchObject({ range: { values: [{ key: 'b/k' }, { key: 'b/n' }] } })
      expect(removed).toMatchObject({ remove: { removed: 0n, previous: [] } })
      const undone = await store.txn({
        compares: [compare('b/k', COMPARE_VALUE, EQUAL, 'x')],
        success: [put('b/k', 'y')],
        failure: [],
      })
      expect(undone.result).toEqual({ succeeded: false, results: [] })
      expect((await other.get('b/k'))!.modRevision).toBe(done.revision)
    })

    it('what cannot be done is refused with its reason, and nothing of it happens', async () => {
      const { revision } = await store.look({ key: 'c/k' })
      const refused = (...success: Operation[]) =>
        expect(store.txn({ compares: [], success: [put('c/k', ''), ...success], failure: [] })).rejects
      await refused(put('c/k', '2')).toMatchObject({ reason: 'key-twice' })
      await refused(remove('c/', 'c0')).toMatchObject({ reason: 'key-twice' })
      await refused(put('', '')).toMatchObject({ reason: 'key-empty' })
      await refused(put('c/l', '', { lease: 77n })).toMatchObject({ reason: 'lease-missing' })
      await refused(put('c/l', '', { keepValue: true })).toMatchObject({ reason: 'key-missing' })
      await expect(store.get('c/k', revision + 1_000n)).rejects.toMatchObject({ reason: 'future' })
      expect(await store.look({ key: 'c/k' })).toMatchObject({ revision, range: { values: [] } })
    })

    it('ranges: sorted, limited, filtered, and as long as they are', async () => {
      const puts = [...'dbca'].map(key => () => store.put(`d/${key}`, key === 'b' ? 'z' : key))
      const revisions: bigint[] = []
      for (const one of puts) revisions.push(await one())
      expect(await keysOf('d/')).toEqual(['a', 'b', 'c', 'd'])
      const { SORT_ASCENDING: ascending, SORT_DESCENDING: descending } = SortOrder
      expect(await keysOf('d/', { order: descending })).toEqual(['d', 'c', 'b', 'a'])
      expect(await keysOf('d/', { order: ascending, target: SortTarget.SORT_CREATE })).toEqual([...'dbca'])
      expect(await keysOf('d/', { order: descending, target: SortTarget.SORT_VALUE, limit: 2n })).toEqual([
        'b',
        'd',
      ])
      expect(await keysOf('d/', { minModRevision: revisions[2]! })).toEqual(['a', 'c'])
      expect(await keysOf('d/', { revision: revisions[1]! })).toEqual(['b', 'd'])
      expect(await store.list('d/', { limit: 3n })).toMatchObject({ more: true, count: 4n })
      expect(await store.list('d/', { countOnly: true })).toMatchObject({ values: [], count: 4n })
      expect((await store.list('d/', { keysOnly: true })).values[1]).toMatchObject({
        value: new Uint8Array(0),
      })
      for (let i = 0; i < 11; i++) {
        const success = Array.from({ length: 100 }, (_, k) => put(`e/${i}/${k}`, 'x'.repeat(200)))
        await store.txn({ compares: [], success, failure: [] })
      }
      const all = await store.list('e/')
      expect([all.values.length, all.more, all.count]).toEqual([1_100, false, 1_100n])
      expect(new Set(all.values.map(({ key }) => key)).size).toBe(1_100)
      const everything = await store.list('')
      expect(everything.values.every(({ key }) => /^[\w/]+$/.test(key))).toBe(true)
    })

    it('transactions of several steps fail if somebody changed what they read', async () => {
      await store.put('f/a', '1')
      await store.put('f/b', '1')
      const meanwhile = async (read: string, act: () => Promise<unknown>): Promise<unknown> => {
        const txn = store.begin()
        if (read.endsWith('/')) await txn.list(read)
        else await txn.get(read)
        txn.put('f-result', read)
        await act()
        return txn.commit().then(
          () => 'done',
          error => error.reason,
        )
      }
      expect(await meanwhile('f/a', () => other.put('f/b', '2'))).toBe('done')
      expect(await meanwhile('f/a', () => other.put('f/a', '2'))).toBe('conflict')
      expect(await meanwhile('f/', () => other.put('f/c', '2'))).toBe('conflict')
      expect(await meanwhile('f/', () => other.remove('f/a'))).toBe('conflict')
      expect(await meanwhile('f/a', () => other.put('f/a', '3'))).toBe('conflict')
      expect(await meanwhile('f/none', async () => {})).toBe('done')
      const add = (client: StoreClient) =>
        client.transact(async txn =>
          txn.put('f/sum', `${Number(text((await txn.get('f/sum')) ?? undefined)) + 1}`),
        )
      await Promise.all([store, other, store, other, store].map(add))
      expect(text((await store.get('f/sum'))?.value)).toBe('5')
    })

    it('leases: what belongs to one ends with it', async () => {
      const short = await store.grant({ ttlMs: 1_000, savepoint: false })
      const long = await store.grant({ ttlMs: 60_000, savepoint: false })
      await store.put('g/short', '', { lease: short.lease })
      await store.put('g/long', '', { lease: long.lease, holder: long })
      await store.put('g/moved', '', { lease: short.lease })
      await store.put('g/moved', '')
      expect(await store.api.renew(long)).toBeGreaterThan(50_000)
      expect(await store.api.renew({ ...long, cookie: new Uint8Array(16) })).toBe(0)
      await until(async () => (await other.get('g/short')) === null, 'the end of a lease')
      expect(await keysOf('g/')).toEqual(['long', 'moved'])
      expect(await store.api.renew(short)).toBe(0)
      await expect(store.put('g/late', '', { holder: short })).rejects.toMatchObject({ reason: 'lease-lost' })
      await expect(store.under(short).remove('g/long')).rejects.toMatchObject({ reason: 'lease-lost' })
      expect(await store.api.release(long)).toBe('')
      expect(await store.api.release(long)).toBe('lease-lost')
      expect(await keysOf('g/')).toEqual(['moved'])
    })

    it('locks: one holder at a time, in turn; who had it before changes nothing', async () => {
      const [mine, theirs] = [store, other].map(client => new Leases(client, host.runtime)) as [
        Leases,
        Leases,
      ]
      const first = await mine.acquire('printer', { ttlMs: HANG_MS })
      await expect(theirs.acquire('printer', { waitMs: 0 })).rejects.toMatchObject({ code: 'ERR_BUSY' })
      await first.store.put('h/by', 'first')
      const waiting = theirs.acquire('printer', { ttlMs: HANG_MS })
      await until(async () => (await store.list('lease/printer/')).values.length === 2, 'somebody in line')
      await first.release()
      const second = await waiting
      await expect(first.store.put('h/by', 'first')).rejects.toMatchObject({ reason: 'lease-lost' })
      await second.store.put('h/by', 'second')
      const fence = new Fence()
      fence.admit(second.number)
      expect(() => fence.admit(first.number)).toThrow('another holder has had it since')
      await second.release()
      expect(text((await store.get('h/by'))?.value)).toBe('second')
    })

    it('locks: a holder whose key is removed or overwritten ends before the next begins', async () => {
      const displace = async (name: string, write: (key: string) => Promise<unknown>): Promise<void> => {
        await store.put(`lease/${name}/foreign`, '')
        const first = await new Leases(store, host.runtime).acquire(name, { ttlMs: 3_000 })
        const stopped = once(first.signal, 'abort')
        await write((await other.list(`lease/${name}/`)).values.find(({ lease }) => lease !== 0n)!.key)
        const second = new Leases(other, host.runtime).acquire(name)
        expect(await Promise.race([stopped.then(() => 'first'), second.then(() => 'second')])).toBe('first')
        await expect(first.store.put('h/by', 'first')).rejects.toMatchObject({ reason: 'lease-lost' })
        await first.release()
        await (await second).release()
      }
      await Promise.all([
        displace('removed', key => other.remove(key)),
        displace('overwritten', key => other.put(key, 'x')),
      ])
    })

    it('a fence: changes and both branches of a transaction work behind it, and none once it has fallen', async () => {
      const grant = await store.grant({ ttlMs: 60_000, savepoint: false })
      const compares = valueBetween('fence/owner', Uint8Array.of(1), Uint8Array.of(2))
      const fenced = StoreClient.fenced(store, grant, { compares, hasEnded: () => false, message: 'fenced' })
      const otherwise = { compares: [unchanged('fence/k', 0n)], success: [], failure: [removal('fence/k')] }
      await other.put('fence/owner', Uint8Array.of(1, 255))
      await fenced.transact(async txn => txn.put('fence/k', `${await txn.get('fence/k')}`))
      const { result } = await fenced.txn(otherwise)
      expect(result).toMatchObject({ succeeded: false, results: [{ remove: { removed: 1n } }] })
      await fenced.put('fence/k', 'kept')
      for (const fall of [
        () => other.put('fence/owner', Uint8Array.of(2, 0)),
        () => other.remove('fence/owner'),
      ]) {
        await fall()
        for (const write of [() => fenced.put('fence/k', 'late'), () => fenced.txn(otherwise)])
          await expect(write()).rejects.toMatchObject({ reason: 'lease-lost', message: 'fenced' })
      }
      expect(`${Buffer.from((await other.get('fence/k'))!.value)}`).toBe('kept')
      await store.api.release(grant)
    })

    it('watches: all changes from a revision on, in order, and how far it has come', async () => {
      const first = await store.put('i/a', '1')
      await store.txn({
        compares: [],
        success: [put('i/b', '2'), remove('i/a'), put('j/c', '')],
        failure: [],
      })
      const seen: ChangesOfRevision[] = []
      const watch = async (): Promise<void> => {
        for await (const told of other.watch('i/', first, { progressMs: 300 })) {
          seen.push(told)
          if (told.changes.length === 0 && seen.length > 3) return
        }
      }
      const watching = watch()
      await until(() => seen.length >= 2, 'what was before')
      const last = await store.put('i/b', '3')
      await until(() => seen.some(({ revision }) => revision === last), 'what came then')
      const quiet = await store.put('j/quiet', '')
      await watching
      const changes = seen.filter(told => told.changes.length > 0)
      expect(changes.map(({ revision }) => revision)).toEqual([first, first + 1n, last])
      expect(changes[1]!.changes).toMatchObject([
        { now: { key: 'i/b', changes: 1n }, before: null },
        {
          now: { key: 'i/a', changes: 0n, createRevision: 0n, modRevision: first + 1n },
          before: { key: 'i/a' },
        },
      ])
      expect(changes[2]!.changes).toMatchObject([
        { now: { changes: 2n }, before: { modRevision: first + 1n } },
      ])
      expect(seen.at(-1)!.revision).toBeGreaterThanOrEqual(last)
      expect(seen.at(-1)!.revision).toBeLessThanOrEqual(quiet + 1n)
    })

    it('a watch tells much that happened before, in pieces', async () => {
      const since = (await store.look({ key: 'k/' })).revision + 1n
      const value = 'x'.repeat(100_000)
      for (let i = 0; i < 8; i++)
        await store.txn({
          compares: [],
          success: [put(`k/${i}`, value), put(`k/${i}b`, value), put(`k/${i}c`, value)],
          failure: [],
        })
      const seen: string[] = []
      for await (const { changes } of other.watch('k/', since)) {
        seen.push(changes.map(({ now }) => now.key.slice(2)).join())
        if (seen.length === 8) break
      }
      expect(seen).toEqual(Array.from({ length: 8 }, (_, i) => `${i},${i}b,${i}c`))
    })

    it('compaction: what was before is refused, with the revision that is known', async () => {
      const first = await store.put('l/k', '1')
      const second = await store.put('l/k', '2')
      await store.put('l/k', '3')
      expect(await store.api.compact(second)).toBe('')
      const refusal = { reason: 'compacted', revision: second }
      await expect(other.get('l/k', first)).rejects.toMatchObject(refusal)
      await expect(other.watch('l/', first).next()).rejects.toMatchObject(refusal)
      expect(await store.api.compact(first)).toBe(`compacted ${second}`)
      expect(await store.api.compact(second + 1_000n)).toBe('future')
      expect(text((await other.get('l/k', second))?.value)).toBe('2')
      const quiet = await store.api.changes({ key: 'none', end: '', since: second + 1n, skip: 0, waitMs: 10 })
      expect(quiet).toMatchObject({ isTold: true, told: { revisions: [] } })
      const { compacted, revision, keys } = await store.api.status()
      expect(compacted).toBe(second)
      expect(revision).toBeGreaterThan(second)
      expect(keys).toBe(BigInt((await store.list('')).values.length))
    })

    it.runIf(name !== 'a store of our own')(
      titleWithSkipReason(
        'what etcd cannot do is refused by name',
        name !== 'a store of our own' ? '' : 'only for etcd',
      ),
      async () => {
        await expect(store.grant({ ttlMs: 1_000, savepoint: true })).rejects.toMatchObject({
          reason: 'etcd-savepoint',
        })
        const many = Array.from({ length: 200 }, (_, i) => put(`m/${i}`, ''))
        const tooMany = store.txn({ compares: [], success: many, failure: [] })
        await expect(tooMany).rejects.toMatchObject({ reason: 'etcd-operations' })
        await expect(store.put('\xff\xffx', '')).resolves.toBeGreaterThan(0n)
        await expect(store.put(Buffer.from([255, 255, 1]), '')).rejects.toMatchObject({ reason: 'etcd-key' })
      },
    )
  })
})
