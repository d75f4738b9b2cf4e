// @module-tag short
/** Two-phase commit, message by message: what is late, lost or repeated, and what a person decides. */
import { describe, expect, it } from 'vitest'
import { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { commitTogether, transactTogether } from '../../../src/distributed/store/commit/together.ts'
import { OpenStage, type Prepare } from '../../../src/distributed/store/protocol/store-types.ts'
import { text } from '../site.ts'
import { StoreGroup, wrapped } from '../store-group.ts'

/** Writes a key on each store. */
async function writeAll(group: StoreGroup, value: string, ...names: [string, ...string[]]): Promise<void> {
  const shares = []
  for (const name of names) {
    const { client } = group.at(name)
    const txn = await client.begin()
    txn.put('k', value)
    shares.push([client, txn] as const)
  }
  await commitTogether(...(shares as [(typeof shares)[0], ...typeof shares]))
}

const valueOn = async (group: StoreGroup, name: string): Promise<string | null> =>
  text((await group.world.until(group.at(name).client.get('k')))?.value)

/** The coordinator dies before it decides: `b` has said yes. */
async function inDoubt(): Promise<StoreGroup> {
  const group = await StoreGroup.open('a', 'b')
  await group.world.until(writeAll(group, 'old', 'a', 'b'))
  group.between = (_, peer) => ({
    ...wrapped(peer),
    prepare: async prepare => {
      await peer.prepare(prepare)
      group.unreachable.add('a')
      group.at('a').store.abandon()
      return new Promise(() => {})
    },
  })
  void writeAll(group, 'new', 'a', 'b')
  await group.world.run(100)
  group.between = (_, peer) => peer
  return group
}

describe('store/commit: two-phase', () => {
  it('the record of a commit goes once all have heard it; until then it is told again', async () => {
    const group = await StoreGroup.open('a', 'b', 'c')
    let isDeaf = true
    group.between = (name, peer) => ({
      ...wrapped(peer),
      decide: decide => {
        if (name === 'c' && isDeaf) throw new Error('lost')
        return peer.decide(decide)
      },
    })
    await group.world.until(writeAll(group, 'x', 'a', 'b', 'c'))
    await group.look()
    expect(await group.openTxns('a')).toMatchObject([
      { stage: OpenStage.NOTIFYING, isCommitted: true, evidence: 'not confirmed by c (c:1)' },
    ])
    isDeaf = false
    await group.look()
    expect(await group.openTxns('a')).toEqual([])
    expect([await valueOn(group, 'b'), await valueOn(group, 'c')]).toEqual(['x', 'x'])
  })

  it('a store named twice, and a lease whose changes may be undone, are refused before anything is done', async () => {
    const group = await StoreGroup.open('a', 'b')
    const { world } = group
    await expect(world.until(writeAll(group, 'x', 'a', 'b', 'b'))).rejects.toMatchObject({
      reason: 'store-twice',
    })
    await expect(world.until(writeAll(group, 'x', 'a', 'a'))).rejects.toMatchObject({ reason: 'store-twice' })
    const under = async (name: string): Promise<void> => {
      const holder = await group.at(name).client.grant({ ttlMs: 10_000, savepoint: true })
      const shares = ['a', 'b'].map(of => {
        const { client } = group.at(of)
        const txn = client.begin(of === name ? holder : null)
        txn.put('k', 'x')
        return [client, txn] as const
      })
      await commitTogether(shares[0]!, shares[1]!)
    }
    for (const name of ['a', 'b'])
      await expect(world.until(under(name))).rejects.toMatchObject({ reason: 'savepoint-shared' })
    expect([await valueOn(group, 'a'), await valueOn(group, 'b')]).toEqual([null, null])
  })

  it('a store that others could not reach at its address is refused before anything is done', async () => {
    const group = await StoreGroup.open('a', 'b')
    const { client } = group.at('a')
    const here = new StoreClient(client.api, { ...client.place!, address: '127.0.0.1' })
    const both = transactTogether([here, group.at('b').client], (one, other) => {
      one.put('k', 'x')
      other.put('k', 'x')
    })
    await expect(group.world.until(both)).rejects.toThrow('other stores cannot reach "a" at 127.0.0.1')
  })

  it('two transactions of which each reads what the other one changes are not both done', async () => {
    const group = await StoreGroup.open('a', 'b')
    const cross = async (writer: string, reader: string): Promise<boolean> => {
      const [own, other] = [group.at(writer).client, group.at(reader).client]
      const [change, look] = [await own.begin(), await other.begin()]
      change.put('k', String((await look.get('k')) === null))
      return commitTogether([own, change], [other, look]).then(
        () => true,
        () => false,
      )
    }
    const done = await group.world.until(Promise.all([cross('a', 'b'), cross('b', 'a')]))
    expect(done).not.toEqual([true, true])
    expect(await group.world.until(cross('a', 'b'))).toBe(true)
    await group.look()
    expect(await group.openTxns('a')).toEqual([])
  })

  it('a vote that does not arrive counts as a no', async () => {
    const group = await StoreGroup.open('a', 'b', 'c')
    group.unreachable.add('c')
    await expect(group.world.until(writeAll(group, 'x', 'a', 'b', 'c'))).rejects.toMatchObject({
      mayHaveRun: false,
    })
    group.unreachable.clear()
    await group.look()
    for (const name of ['a', 'b', 'c']) expect(await valueOn(group, name)).toBeNull()
  })

  it('a participant that asks while another vote is due keeps its part', async () => {
    const group = await StoreGroup.open('a', 'b', 'c')
    group.between = (name, peer) => ({
      ...wrapped(peer),
      prepare: prepare => group.world.delay(name === 'c' ? 1_000 : 0).then(() => peer.prepare(prepare)),
    })
    const committed = writeAll(group, 'x', 'a', 'b', 'c')
    await group.world.run(100)
    await group.look()
    await group.world.until(committed)
    for (const name of ['a', 'b', 'c']) expect(await valueOn(group, name)).toBe('x')
  })

  it('two transactions that lock the same keys in opposite orders do not wait for each other', async () => {
    const group = await StoreGroup.open('a', 'b', 'c', 'd')
    // The transaction of a reaches c first, and that of b reaches d first.
    group.between = (name, peer) => ({
      ...wrapped(peer),
      prepare: async prepare => {
        if ((prepare.coordinator.name === 'a') === (name === 'd')) await group.world.delay(50)
        return peer.prepare(prepare)
      },
    })
    const both = Promise.allSettled(['a', 'b'].map(first => writeAll(group, first, first, 'c', 'd')))
    const busy = { reason: { code: 'ERR_BUSY', mayHaveRun: false } }
    expect(await group.world.until(both, 1_000)).toMatchObject([busy, busy])
    await group.look()
    await group.world.until(writeAll(group, 'again', 'a', 'c', 'd'))
  })

  it('a change that meets a locked key is done at once if the decision comes with the same flush', async () => {
    const group = await inDoubt()
    const { client, store } = group.at('b')
    const [{ id, participant }] = store.joint.prepared as [Prepare]
    const put = client.put('k', 'later')
    const deciding = store.joint.decide({ id, participant, isCommitted: true, byHand: false })
    await group.world.run(100)
    expect(await valueOn(group, 'b')).toBe('later')
    await Promise.all([put, deciding])
  })

  it('a coordinator that dies after it locked its own part frees it when it is back', async () => {
    const group = await StoreGroup.open('a', 'b')
    group.between = (_, peer) => ({
      ...wrapped(peer),
      check: () => {
        group.at('a').store.abandon()
        return new Promise(() => {})
      },
    })
    const [own, other] = [group.at('a').client, group.at('b').client]
    const [change, look] = [own.begin(), other.begin()]
    change.put('k', 'new')
    await group.world.until(look.get('k'))
    void commitTogether([own, change], [other, look])
    await group.world.run(100)
    const { service, client } = await group.start('a')
    expect(service.openTxns()).toMatchObject([{ stage: OpenStage.IN_DOUBT, coordinator: { name: 'a' } }])
    await group.look()
    expect(service.openTxns()).toEqual([])
    expect(await group.world.until(client.get('k'))).toBe(null)
  })

  it('a question that comes again after the decision changes nothing, and locks nothing', async () => {
    const group = await StoreGroup.open('a', 'b')
    const asked: Prepare[] = []
    group.between = (_, peer) => ({
      ...wrapped(peer),
      prepare: prepare => {
        asked.push(prepare)
        return peer.prepare(prepare)
      },
    })
    await group.world.until(writeAll(group, 'first', 'a', 'b'))
    await group.look()
    await group.world.until(group.at('b').client.put('k', 'later'))
    const { service } = group.at('b')
    expect(await group.world.until(service.prepare(asked[0]!))).toBe('decided')
    // Over a restart, too.
    const again = await group.restart('b')
    expect(await group.world.until(again.service.prepare(asked[0]!))).toBe('decided')
    // An abort may overtake the question.
    const late = { ...asked[0]!, id: new Uint8Array(16).fill(9) }
    const abort = { id: late.id, participant: late.participant, isCommitted: false, byHand: false }
    expect(await group.world.until(again.service.decide(abort))).toBe('')
    expect(await group.world.until(again.service.prepare(late))).toBe('decided')
    await group.look()
    expect(await valueOn(group, 'b')).toBe('later')
  })

  it('a lease is checked at the question, by the clock; what expires later aborts nothing', async () => {
    const group = await StoreGroup.open('a', 'b')
    const { service, client, store } = group.at('b')
    const grant = await group.world.until(client.grant({ ttlMs: 50, savepoint: false }))
    const change = async (value: string) => {
      const txn = await client.begin(grant)
      txn.put('k', value)
      return txn.finish()
    }
    const coordinator = group.at('a').client.place!
    const ask = async (fill: number) => ({
      ...{ id: new Uint8Array(16).fill(fill), participant: store.cluster, coordinator, others: [], atMs: 0 },
      change: await group.world.until(change(`${fill}`)),
    })
    const [early, late] = [await ask(1), await ask(2)]
    expect(await group.world.until(service.prepare(early))).toBe('')
    await group.world.run(60)
    expect(await group.world.until(service.prepare(late))).toBe('lease-lost')
    expect(await group.world.until(service.check(late))).toBe('lease-lost')
    // Asked again, it says the same as before.
    expect(await group.world.until(service.prepare(early))).toBe('')
    const commit = { id: early.id, participant: store.cluster, isCommitted: true, byHand: false }
    expect(await group.world.until(service.decide(commit))).toBe('')
    expect(await valueOn(group, 'b')).toBe('1')
  })

  it('readers wait for the decision; after 8 seconds they are told that nobody knows it', async () => {
    const group = await inDoubt()
    const { client } = group.at('b')
    const read = client.get('k').then(value => text(value?.value))
    const refused = expect(read).rejects.toMatchObject({
      code: 'ERR_BUSY',
      hint: expect.stringContaining('txn list'),
    })
    await group.world.run(7_900)
    const second = client.get('k').then(value => text(value?.value))
    await group.world.run(200)
    await refused
    group.unreachable.clear()
    await group.start('a')
    await group.look()
    expect(await group.world.until(second)).toBe('old')
    expect(await valueOn(group, 'a')).toBe('old')
  })

  it('doubt survives a restart, with its locks, age and evidence', async () => {
    const group = await inDoubt()
    const { service } = await group.restart('b')
    await group.world.run(5_000)
    await group.look()
    const [open, ...more] = service.openTxns()
    expect(more).toEqual([])
    expect(open).toMatchObject({
      ...{ stage: OpenStage.IN_DOUBT, coordinator: { name: 'a' }, keys: ['k'], keyCount: 1 },
      evidence: 'the coordinator could not be asked: a is down',
    })
    expect(open!.ageMs).toBeGreaterThan(5_000)
    expect(open!.ageMs).toBeLessThan(6_000)
    await expect(group.world.until(group.at('b').client.put('k', 'z'))).rejects.toMatchObject({
      reason: 'locked',
    })
  })

  it('a participant that misses the decision learns it from the others, if the coordinator is gone', async () => {
    const group = await StoreGroup.open('a', 'b', 'c')
    group.between = (name, peer) => ({
      ...wrapped(peer),
      decide: decide => {
        if (name === 'c') throw new Error('lost')
        return peer.decide(decide)
      },
    })
    await group.world.until(writeAll(group, 'new', 'a', 'b', 'c'))
    await group.world.run(100)
    group.unreachable.add('a')
    group.at('a').store.abandon()
    await group.restart('c')
    expect(await group.openTxns('c')).toHaveLength(1)
    await group.look()
    expect(await group.openTxns('c')).toEqual([])
    expect(await valueOn(group, 'c')).toBe('new')
  })

  it("another store at the coordinator's address decides nothing", async () => {
    const group = await inDoubt()
    group.unreachable.clear()
    await group.start('x', 'a')
    await group.look()
    expect(await group.openTxns('b')).toMatchObject([
      { stage: OpenStage.IN_DOUBT, evidence: "another store answers at the coordinator's address" },
    ])
  })

  it('what a person decided stays in the list until the coordinator says the same, or for ever if it does not', async () => {
    const group = await inDoubt()
    const { store, service } = group.at('b')
    const { id } = service.openTxns()[0]!
    const resolve = { id, participant: store.cluster, isCommitted: true, byHand: true }
    expect(await group.world.until(service.decide(resolve))).toBe('')
    expect(await group.world.until(service.decide(resolve))).toBe('not-in-doubt')
    expect(await valueOn(group, 'b')).toBe('new')
    await group.restart('b')
    expect(await group.openTxns('b')).toMatchObject([{ stage: OpenStage.DECIDED_BY_HAND, isCommitted: true }])
    group.unreachable.clear()
    await group.start('a')
    await group.look()
    expect(await group.openTxns('b')).toMatchObject([
      { stage: OpenStage.CONTRADICTED, isCommitted: true, evidence: 'the coordinator aborted it' },
    ])
    expect([await valueOn(group, 'a'), await valueOn(group, 'b')]).toEqual(['old', 'new'])
  })
})
