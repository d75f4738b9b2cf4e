/** A lease has one holder, whatever happens to its keys. */
import { beforeEach, describe, expect, it } from 'vitest'
import { XdrBytes } from '../../../src/distributed/rpc/xdr/bytes.ts'
import { transactTogether } from '../../../src/distributed/store/commit/together.ts'
import { type Lease, type LeaseOptions, Leases } from '../../../src/distributed/store/lease/index.ts'
import { LEASE_ENDS_LEVEL } from '../../../src/distributed/store/protocol/levels.ts'
import { FULL_RANGE } from '../../../src/distributed/store/protocol/requests.ts'
import {
  CompareTarget,
  Comparison,
  OperationKind,
  PartKind,
  SortOrder,
  SortTarget,
  savedPartXdr,
} from '../../../src/distributed/store/protocol/store-types.ts'
import { savedParts } from '../../../src/distributed/store/state/saved.ts'
import { StoreState } from '../../../src/distributed/store/state/state.ts'
import { createTimers } from '../../../src/stack/machine/deadline.ts'
import { Site, text } from '../site.ts'
import { StoreGroup } from '../store-group.ts'

const TTL_MS = 3_000

class Elsewhere extends Leases {
  protected override readonly root = 'our/locks/'
}

let site: Site
beforeEach(async () => {
  site = new Site()
  await site.open()
})

const until = <T>(promise: Promise<T>): Promise<T> => site.world.until(promise)
const acquire = (options: LeaseOptions = {}, Kind = Leases): Promise<Lease> =>
  new Kind(site.client, site.time).acquire('job', { ttlMs: TTL_MS, ...options })
const keysOf = (lease: Lease): string[] => [...site.store.leasesById.logged(lease.holder.lease)!.keys]

/** Checks that the successor starts after the holder's signal, and soon after the holder's lease has expired. */
async function succeeds(holder: Lease, successor: Promise<Lease>): Promise<void> {
  const start = site.world.nowMs
  expect(await until(successor.then(() => holder.signal.aborted))).toBe(true)
  expect(site.world.nowMs - start).toBeLessThan(TTL_MS + 500)
}

const WRITES: Record<string, (key: string) => Promise<unknown>> = {
  remove: key => site.client.remove(key),
  'range remove': key =>
    site.client.txn({
      compares: [],
      success: [
        { kind: OperationKind.REMOVE, remove: { key: key.slice(0, -1), end: `${key}~`, previous: false } },
      ],
      failure: [],
    }),
  'put without a lease': key => site.client.put(key, 'x'),
  'put with another lease': async key =>
    site.client.put(key, '', { lease: (await site.client.grant({ ttlMs: 1e6, savepoint: false })).lease }),
  'a removal that a savepoint rolls back': async key => {
    const other = await new Leases(site.client, site.time).acquire('other', { savepoint: true })
    await other.store.transact(txn => txn.remove(key))
    await other.abandon()
  },
}

describe.each(Object.entries(WRITES))('%s', (_, write) => {
  it.each([
    ['waited before', true, Leases],
    ['arrives later', false, Leases],
    ['waited under another root', true, Elsewhere],
  ])('ends the lease; the successor %s', async (_, isEarly, Kind) => {
    const holder = await until(acquire({ savepoint: true }, Kind))
    const [key] = keysOf(holder)
    await until(holder.store.put('data', 'half'))
    const early = isEarly ? acquire({}, Kind) : null
    await site.world.run(100)
    await until(write(key!))
    await expect(until(holder.store.put('data', 'more'))).rejects.toMatchObject({ reason: 'lease-lost' })
    expect(site.store.renew(holder.holder)).toBeNull()
    await succeeds(holder, early ?? acquire({}, Kind))
    expect(await until(site.client.get('data'))).toBeNull()
  })

  it('sends a waiter to the end of the queue, and the one behind it does not pass the holder', async () => {
    const holder = await until(acquire())
    const order: string[] = []
    const turn = (name: string) =>
      new Leases(site.client, site.time).hold('job', async () => void order.push(name), { ttlMs: TTL_MS })
    const first = turn('first')
    await site.world.run(100)
    const { values } = await until(site.client.list('lease/job/'))
    const second = turn('second')
    await site.world.run(100)
    await until(write(values.find(({ lease }) => lease !== holder.holder.lease)!.key))
    await site.world.run(3 * TTL_MS)
    expect([order, holder.signal.aborted]).toEqual([[], false])
    await until(holder.release())
    await until(Promise.all([first, second]))
    expect(order).toEqual(['second', 'first'])
  })
})

it('a release of the displaced holder lets the successor in at once, and does not commit', async () => {
  const holder = await until(acquire({ savepoint: true, ttlMs: 1e6 }))
  await until(holder.store.put('data', 'half'))
  const [key] = keysOf(holder)
  await until(site.client.remove(key!))
  expect(site.store.leases().leases.flatMap(({ keys }) => keys)).toEqual([key])
  const successor = acquire()
  await expect(until(holder.release())).rejects.toMatchObject({ reason: 'rolled-back', mayHaveRun: false })
  await succeeds(holder, successor)
  expect(await until(site.client.get('data'))).toBeNull()
})

it('foreign keys in the queue, a new value of an entry, and the removal of other keys change nothing', async () => {
  await until(site.client.put('lease/job/note', 'x'))
  await until(site.client.put('lease/job/0123456789abcdef', ''))
  const holder = await until(acquire({ waitMs: 0 }))
  const { lease } = holder.holder
  await until(site.client.put(keysOf(holder)[0]!, 'new value', { lease }))
  const own = `workers/${lease.toString(16).padStart(16, '0')}`
  await until(site.client.put(own, '', { lease }))
  await until(site.client.remove(own))
  await expect(until(acquire({ waitMs: 3 * TTL_MS }))).rejects.toMatchObject({ code: 'ERR_BUSY' })
  await until(holder.store.put('data', 'mine'))
  await until(holder.release())
  await until(acquire({ waitMs: 0 }))
  expect(text((await until(site.client.get('lease/job/note')))?.value)).toBe('x')
})

it("a lease that is known by its id alone, as in etcd's locks, outlives the removal of its key", async () => {
  const { lease } = await until(site.store.grant({ ttlMs: TTL_MS, savepoint: false }, 0x7000000000000001n))
  await until(site.client.put('lease/job/7000000000000001', '', { lease }))
  await until(site.client.remove('lease/job/7000000000000001'))
  expect(site.store.leasesById.renew(lease)).toBe(TTL_MS)
})

it.each([
  ['remove', false],
  ['put without a lease', false],
  ['remove', true],
])('renewals by id do not block the queue after a %s; savepoint: %s', async (write, savepoint) => {
  const holder = await until(acquire({ savepoint }))
  await until(WRITES[write]!(keysOf(holder)[0]!))
  let wasAborted: boolean | null = null
  void acquire().then(() => (wasAborted = holder.signal.aborted))
  for (let i = 0; i < 5; i++) {
    expect(site.store.leasesById.renew(holder.holder.lease)).toBe(savepoint ? null : TTL_MS)
    await site.world.run(TTL_MS / 3)
  }
  expect(wasAborted).toBe(true)
  await expect(until(holder.store.put('data', 'x'))).rejects.toMatchObject({ reason: 'lease-lost' })
})

it("others read a savepoint's uncommitted values, and their writes are refused", async () => {
  const holder = await until(acquire({ savepoint: true }))
  await until(holder.store.put('data', 'half'))
  expect(text((await until(site.client.get('data')))?.value)).toBe('half')
  await expect(until(site.client.put('data', 'x'))).rejects.toMatchObject({ code: 'ERR_BUSY' })
})

it.each(['its log', 'a snapshot', 'a compacted snapshot'])(
  'a store that restarts from %s remembers',
  async from => {
    const holder = await until(acquire())
    await until(site.client.remove(keysOf(holder)[0]!))
    const revision = await until(site.client.put('later', ''))
    if (from === 'a compacted snapshot') await until(site.store.compact(revision))
    if (from !== 'its log') await until(site.store.save())
    await until(site.store.close())
    await site.open()
    expect(site.store.renew(holder.holder)).toBeNull()
    await succeeds(holder, acquire())
  },
)

it('a snapshot for members of an older version has no new parts, and still shows the removal', async () => {
  const holder = await until(acquire())
  await until(site.client.remove(keysOf(holder)[0]!))
  const { state } = site.store as unknown as { state: StoreState }
  const restored = new StoreState()
  for (const bytes of savedParts(state.save(), null, LEASE_ENDS_LEVEL - 1)) {
    const part = new XdrBytes().decode(savedPartXdr, bytes.slice())
    expect(part.kind).toBeLessThanOrEqual(PartKind.SAVED_AUTH)
    restored.load(part)
  }
  expect(restored.leases.queues.save()).toMatchObject([{ lease: holder.holder.lease, number: holder.number }])
})

it('a holder notices the removal even if the store goes on renewing, as older ones do', async () => {
  const holder = await until(acquire())
  site.client.api.renew = ({ lease }) => site.store.leasesById.renew(lease) ?? 0
  await until(site.client.remove(keysOf(holder)[0]!))
  await site.world.run(TTL_MS / 2)
  expect(holder.signal.aborted).toBe(true)
})

it('a transaction over several stores ends the lease too', async () => {
  const group = await StoreGroup.open('a', 'b')
  const { world } = group
  const [a, b] = [group.at('a').client, group.at('b').client]
  const machine = world.machine('b')
  const leases = new Leases(b, { clock: machine.clock, timers: createTimers(machine) })
  const holder = await world.until(leases.acquire('job'))
  const { values } = await world.until(b.list('lease/'))
  await world.until(
    transactTogether([a, b], (left, right) => {
      left.put('k', '')
      right.remove(values[0]!.key)
    }),
  )
  expect(await world.until(leases.acquire('job').then(() => holder.signal.aborted))).toBe(true)
})

it('the question of released clients is answered by leases', async () => {
  const holder = await until(acquire())
  const [removed] = keysOf(holder)
  await until(site.client.remove(removed!))
  const { lease } = await until(site.client.grant({ ttlMs: TTL_MS, savepoint: false }))
  const key = `lease/job/${lease.toString(16).padStart(16, '0')}`
  const number = await until(site.client.put(key, '', { lease }))
  const range = {
    ...FULL_RANGE,
    ...{ key: 'lease/job/', end: 'lease/job0', keysOnly: true, maxCreateRevision: number - 1n, limit: 1n },
    ...{ order: SortOrder.SORT_DESCENDING, target: SortTarget.SORT_CREATE },
  }
  const isInLine = { key, end: '', target: CompareTarget.COMPARE_CREATE, number, result: Comparison.EQUAL }
  const compares = [{ ...isInLine, value: new Uint8Array(0) }]
  const ask = async (more: object) => {
    const success = [{ kind: OperationKind.RANGE, range: { ...range, ...more } } as const]
    return (await until(site.client.txn({ compares, success, failure: [] }))).result.results
  }
  expect(await ask({})).toMatchObject([{ range: { values: [{ key: removed }] } }])
  expect(await ask({ limit: 2n })).toMatchObject([{ range: { values: [] } }])
})
