/** What `acquire`, `hold` and `release` report while members of the store fail, in virtual time. */
import { describe, expect, it } from 'vitest'
import { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { lazyStore } from '../../../src/distributed/store/client/lazy-store.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { Fence, type Lease, type LeaseOptions, Leases } from '../../../src/distributed/store/lease/index.ts'
import { OperationKind } from '../../../src/distributed/store/protocol/store-types.ts'
import { StackError } from '../../../src/stack/base/errors.ts'
import { memberConfig, place, Site, text } from '../site.ts'
import { eachHasThreeStores, leader, router, store, world } from '../three-stores.ts'

const ROLLED_BACK = { reason: 'rolled-back', mayHaveRun: false }
const UNKNOWN = { reason: 'release-unknown', mayHaveRun: true }
const SAVEPOINT = { savepoint: true, ttlMs: 3_000 }

describe('a replicated store', () => {
  eachHasThreeStores()

  const leases = (client = store): Leases => new Leases(client, router.runtime)
  const data = async (): Promise<string | null> => text((await world.until(store.get('data')))?.value)
  async function down(): Promise<void> {
    for (const member of [1, 2, 3]) await world.kill(`n${member}`)
  }
  async function up(): Promise<void> {
    for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  }
  /** @returns the error, and the virtual time that it took */
  async function failure(call: Promise<unknown>): Promise<[error: unknown, ms: number]> {
    const start = world.nowMs
    const error = await world.until(call.then(() => null).catch(error => error))
    return [error, world.nowMs - start]
  }

  it('a release whose leader dies at any moment reports what happened', async () => {
    for (const ms of [0, 0.5, 2, 8]) {
      const first = await leader()
      const lease = await world.until(leases().acquire('job', { savepoint: true }))
      await world.until(lease.store.put('data', `${ms}`))
      const released = lease.release()
      await world.run(ms)
      await world.kill(first)
      await world.until(released)
      expect(await data()).toBe(`${ms}`)
      expect(await world.until(Promise.resolve(store.api.release(lease.holder)))).toBe('')
      await world.start(memberConfig(Number(first.slice(1))))
    }
  })

  it('the next leader keeps the place of a removed entry', async () => {
    const holder = await world.until(leases().acquire('job', { ttlMs: 6_000 }))
    await world.until(store.remove((await world.until(store.list('lease/'))).values[0]!.key))
    await world.kill(await leader())
    await expect(world.until(holder.store.put('data', 'x'))).rejects.toMatchObject({ reason: 'lease-lost' })
    const next = leases().acquire('job')
    expect(await world.until(next.then(() => holder.signal.aborted))).toBe(true)
  })

  it('hold returns within the TTL while the store is down', async () => {
    const held = world.delay(1_000)
    const own = new Error('own')
    const holds = [
      leases().hold('a', () => held.then(() => 'done'), { ttlMs: 3_000 }),
      leases().hold('b', () => held, SAVEPOINT),
      leases().hold('c', () => held.then(() => Promise.reject(own)), SAVEPOINT),
    ]
    await world.run(500)
    await down()
    const start = world.nowMs
    expect(await world.until(Promise.allSettled(holds))).toMatchObject([
      { value: 'done' },
      { reason: UNKNOWN },
      { reason: own },
    ])
    expect(world.nowMs - start).toBeLessThan(3_600)
    await up()
  })

  it('waitMs and signal hold while the store is down, and leave nothing behind', async () => {
    const holder = await world.until(leases().acquire('job', { ttlMs: 60_000 }))
    const waiting = leases().acquire('job', { waitMs: 4_000 })
    await world.run(500)
    await down()
    const late = lazyStore(router, place(1), () => {})
    expect(await failure(waiting)).toEqual([expect.any(StackError), expect.closeTo(3_500, -3)])
    for (const client of [store, late]) {
      for (const waitMs of [0, 500, 5_000]) {
        const [error, ms] = await failure(leases(client).acquire('job', { waitMs }))
        expect([error, ms]).toMatchObject([
          { code: 'ERR_TIMED_OUT', mayHaveRun: false },
          expect.closeTo(waitMs || 2_000, -2),
        ])
      }
      const stop = new AbortController()
      void world.delay(500).then(() => stop.abort('enough'))
      expect(await failure(leases(client).acquire('job', { signal: stop.signal }))).toEqual([
        'enough',
        expect.closeTo(500, -1),
      ])
    }
    await up()
    await world.run(15_000)
    expect((await world.until(store.list('lease/'))).values).toMatchObject([{ lease: holder.holder.lease }])
    // The holder's lease, and its client's session.
    expect((await world.until(Promise.resolve(store.api.status()))).leases).toBe(2n)
    await world.until(late.close())
  })

  it('an acquire whose grant got no answer is not done', async () => {
    const hasty = await world.until(connectStore(router, { ...place(1), timeoutMs: 300 }))
    hasty.api.grant = () => Promise.reject(new StackError('ERR_CONN_RESET', 'lost', { mayHaveRun: true }))
    const [error] = await failure(leases(hasty).acquire('job', { waitMs: 1_000 }))
    expect(error).toMatchObject({ code: 'ERR_CONN_RESET', mayHaveRun: false })
    await world.until(hasty.close())
  })

  it('without limits, acquire outwaits an outage, but not a closed client', async () => {
    const hasty = await world.until(connectStore(router, { ...place(1), timeoutMs: 1_000 }))
    await down()
    const acquired = leases(hasty).acquire('job')
    await world.run(100_000)
    await up()
    await world.until((await world.until(acquired)).store.put('data', 'mine'))
    const waiting = leases(hasty).acquire('job')
    await world.run(100)
    const closed = hasty.close()
    expect((await failure(waiting))[0]).toBeInstanceOf(StackError)
    await world.until(closed)
  })
})

describe('one store', () => {
  async function begin(options: LeaseOptions = SAVEPOINT) {
    const site = new Site()
    await site.open()
    const { world, client } = site
    await world.until(client.put('data', 'old'))
    const hold = (act: (lease: Lease) => Promise<unknown>) =>
      world.until(
        new Leases(client, site.time).hold(
          'job',
          lease => lease.store.put('data', 'new').then(() => act(lease)),
          options,
        ),
      )
    const data = async () => text((await world.until(site.client.get('data')))?.value)
    return { site, api: client.api, hold, data }
  }
  const lost = (): StackError => new StackError('ERR_CONN_RESET', 'the reply is lost', { mayHaveRun: true })

  it('a function that throws rolls back, and its error is kept', async () => {
    const { hold, data } = await begin()
    await expect(hold(() => Promise.reject(new Error('own')))).rejects.toThrow('own')
    expect(await data()).toBe('old')
  })

  it('a revoked lease is reported as rolled back, also by a second release', async () => {
    const { site, hold, data } = await begin()
    const held = hold(async lease => {
      await site.store.revoke(lease.holder.lease)
      await expect(lease.release()).rejects.toMatchObject(ROLLED_BACK)
    })
    await expect(held).rejects.toMatchObject(ROLLED_BACK)
    expect(await data()).toBe('old')
  })

  it('a release from a listener of the signal is the same commit', async () => {
    const { hold, data } = await begin()
    let again: Promise<void> | undefined
    await hold(async lease => lease.signal.addEventListener('abort', () => (again = lease.release())))
    await expect(again).resolves.toBeUndefined()
    expect(await data()).toBe('new')
  })

  it('a lease that has expired only for its holder is rolled back', async () => {
    const { site, api, hold, data } = await begin()
    api.renew = ({ lease }) => Promise.reject(site.store.leasesById.renew(lease))
    const held = hold(async lease => {
      await site.world.delay(4_000)
      expect([lease.signal.aborted, site.store.leasesById.timeToLive(lease.holder.lease) !== null]).toEqual([
        true,
        true,
      ])
    })
    await expect(held).rejects.toMatchObject(ROLLED_BACK)
    expect(await data()).toBe('old')
  })

  it.each([true, false])(
    'a release is sent again after a restart from a snapshot; committed: %s',
    async commits => {
      const { site, api, data } = await begin()
      const { release } = api
      api.isAway = () => true
      api.release = async holder => {
        api.release = release
        await (commits ? site.store.release(holder) : site.store.revoke(holder.lease))
        await site.store.save()
        await site.store.close()
        throw lost()
      }
      const leases = new Leases(site.client, site.time)
      const lease = await site.world.until(leases.acquire('job', SAVEPOINT))
      await site.world.until(lease.store.put('data', 'new'))
      const outcome = lease.release().catch(error => error)
      await site.world.run(100)
      await site.open()
      expect(await site.world.until(outcome)).toEqual(
        commits ? undefined : expect.objectContaining(ROLLED_BACK),
      )
      expect(await data()).toBe(commits ? 'new' : 'old')
    },
  )

  it('a store that keeps no outcomes leaves a repeated release unknown', async () => {
    const { api, hold } = await begin()
    api.isAway = error => (error as StackError).code === 'ERR_CONN_RESET'
    api.release = () => {
      api.release = () => 'lease-lost'
      throw lost()
    }
    await expect(hold(async () => {})).rejects.toMatchObject(UNKNOWN)
  })

  it('without a savepoint, a failed release does not fail hold', async () => {
    const { api, hold } = await begin({})
    api.release = () => Promise.reject(lost())
    expect(await hold(async () => 'done')).toBe('done')
  })

  it('waitMs: 0 gets a free lease from a distant store with a slow disk', async () => {
    const { site, api } = await begin()
    const slow =
      <A, R>(call: (argument: A) => R, ms: (argument: A) => number) =>
      async (argument: A): Promise<Awaited<R>> => {
        await site.world.delay(ms(argument))
        return await call.call(api, argument)
      }
    const far = Object.assign(Object.create(api), {
      grant: slow(api.grant, () => 3_000),
      txn: slow(api.txn, ({ txn }) => (txn.success[0]!.kind === OperationKind.PUT ? 3_000 : 1_200)),
    })
    const leases = new Leases(new StoreClient(far), site.time)
    expect((await site.world.until(leases.acquire('job', { waitMs: 0 }))).signal.aborted).toBe(false)
    await expect(site.world.until(leases.acquire('job', { waitMs: 0 }))).rejects.toMatchObject({
      code: 'ERR_BUSY',
    })
  })
})

it('a Fence converts safe integers and decimal text, and refuses the rest', () => {
  const fence = new Fence('9')
  fence.admit('10')
  for (const old of ['9', 9, 9n]) expect(() => fence.admit(old)).toThrow('another holder')
  const bad = [null, '', ' 11', '0x20', '1e3', '11n', '-1', 11.5, 2 ** 53, Number.NaN, true, [11], {}]
  const refusal = expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' })
  for (const token of [undefined, ...bad]) expect(() => fence.admit(token as never)).toThrow(refusal)
  for (const token of bad) expect(() => new Fence(token as never)).toThrow(refusal)
  expect(fence.newest).toBe(10n)
  fence.admit('9007199254740993')
  expect(fence.newest).toBe(2n ** 53n + 1n)
})

it.each([-1n, -1])('a Fence may start at %s, for "none seen yet"', none => {
  const fence = new Fence(none)
  expect(fence.newest).toBe(-1n)
  fence.admit(0n)
  expect(() => fence.admit(none)).toThrow('another holder')
})
