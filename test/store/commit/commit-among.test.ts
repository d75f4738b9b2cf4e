/** Transactions that stores decide among themselves. */
import { expect, it } from 'vitest'
import type { StorePeer } from '../../../src/distributed/store/commit/store-peer.ts'
import { commitAmong, type Share } from '../../../src/distributed/store/commit/together.ts'
import { OpenStage } from '../../../src/distributed/store/protocol/store-types.ts'
import { text } from '../site.ts'
import { StoreGroup, wrapped } from '../store-group.ts'

const NAMES = ['a', 'b', 'c'] as const
type Protocol = Parameters<typeof commitAmong>[0]

/** Writes a key on each store. */
function writeAll(group: StoreGroup, value: string, protocol: Protocol = 'e3pc'): Promise<void> {
  const shares = NAMES.map((name): Share => {
    const { client } = group.at(name)
    const txn = client.begin()
    txn.put('k', value)
    return [client, txn]
  })
  return commitAmong(protocol, ...(shares as [Share, Share]))
}

const valueOn = async (group: StoreGroup, name: string): Promise<string | null> =>
  text((await group.world.until(group.at(name).client.get('k')))?.value)
const valuesOf = async (group: StoreGroup): Promise<(string | null)[]> => {
  const values = []
  for (const name of NAMES) values.push(await valueOn(group, name))
  return values
}
async function lookFor(group: StoreGroup, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    await group.look()
    await group.world.run(900)
  }
}

it.each(['e3pc', 'three-phase'] as const)('%s: all stores change, or none if one cannot', async protocol => {
  const group = await StoreGroup.open(...NAMES)
  await group.world.until(writeAll(group, 'x', protocol))
  await lookFor(group, 2)
  expect(await valuesOf(group)).toEqual(['x', 'x', 'x'])
  expect(NAMES.flatMap(name => group.at(name).service.openTxns())).toEqual([])
  expect(NAMES.flatMap(name => group.at(name).store.joint.sites)).toEqual([])

  const stale = group.at('c').client.begin()
  await group.world.until(stale.get('k'))
  await group.world.until(group.at('c').client.put('k', 'faster'))
  const other = group.at('a').client.begin()
  other.put('k', 'y')
  stale.put('k', 'y')
  const shares: [Share, Share] = [
    [group.at('a').client, other],
    [group.at('c').client, stale],
  ]
  await expect(group.world.until(commitAmong(protocol, ...shares))).rejects.toMatchObject({
    code: 'ERR_CONFLICT',
  })
  await lookFor(group, 2)
  expect(await valuesOf(group)).toEqual(['x', 'x', 'faster'])
})

it('E3PC: whichever store dies after whichever message, the others decide, and it does the same when it is back', async () => {
  const outcomes = new Set<string | null>()
  for (let count = 1; count <= 9; count++)
    for (const victim of NAMES) {
      const group = await StoreGroup.open(...NAMES)
      let left = count
      group.between = (_, peer): StorePeer => ({
        ...wrapped(peer),
        site: message => {
          if (--left === 0) {
            group.unreachable.add(victim)
            group.at(victim).store.abandon()
          }
          if (group.unreachable.has(NAMES[message.to]!)) throw new Error('dead')
          return peer.site(message)
        },
      })
      void writeAll(group, 'x').catch(() => {})
      await lookFor(group, 12)
      const others = NAMES.filter(name => name !== victim)
      const [value, same] = [await valueOn(group, others[0]!), await valueOn(group, others[1]!)]
      expect(same, `${victim} dies at message ${count}`).toBe(value)
      outcomes.add(value)
      group.unreachable.clear()
      await group.start(victim)
      await lookFor(group, 4)
      expect(await valuesOf(group), `${victim} is back, message ${count}`).toEqual([value, value, value])
      expect(NAMES.flatMap(name => group.at(name).store.joint.sites)).toEqual([])
    }
  expect(outcomes).toEqual(new Set([null, 'x']))
})

it('E3PC without a majority waits, and says so; a person may decide, and is contradicted if the others come back', async () => {
  const group = await StoreGroup.open(...NAMES)
  // b and c say yes, and hear nothing more.
  group.between = (_, peer): StorePeer => ({
    ...wrapped(peer),
    site: message => {
      if (message.body.kind === 'prepare') throw new Error('lost')
      return peer.site(message)
    },
  })
  const refused = expect(group.world.until(writeAll(group, 'x'))).rejects.toMatchObject({
    code: 'ERR_TIMED_OUT',
  })
  await refused
  for (const name of ['a', 'b']) group.unreachable.add(name)
  const { service, store } = group.at('c')
  await lookFor(group, 3)
  const [open] = service.openTxns()
  expect(open).toMatchObject({
    ...{ stage: OpenStage.IN_DOUBT, keys: ['k'], coordinator: { name: 'a, b, c' } },
    evidence: 'a majority of these stores decides',
  })
  const resolve = { id: open!.id, participant: store.cluster, isCommitted: false, byHand: true }
  expect(await group.world.until(service.decide(resolve))).toBe('')
  expect(await valueOn(group, 'c')).toBe(null)
  group.unreachable.clear()
  group.between = (_, peer) => peer
  await lookFor(group, 6)
  expect([await valueOn(group, 'a'), await valueOn(group, 'b')]).toEqual(['x', 'x'])
  expect(service.openTxns()).toMatchObject([{ stage: OpenStage.CONTRADICTED, isCommitted: false }])
})

it.each(NAMES)(
  'E3PC: what a person commits on %s is compared with what the others do, and they stop asking',
  async by => {
    const group = await StoreGroup.open(...NAMES)
    // All say yes, and nobody hears it: the others will abort.
    group.between = (_, peer): StorePeer => ({
      ...wrapped(peer),
      site: message => {
        if (message.body.kind !== 'vote?') throw new Error('lost')
        return peer.site(message)
      },
    })
    void writeAll(group, 'x').catch(() => {})
    await group.world.run(200)
    const { service, store } = group.at(by)
    const [open] = service.openTxns()
    const id = open!.id
    const resolve = { id, participant: store.cluster, isCommitted: true, byHand: true }
    expect(await group.world.until(service.decide(resolve))).toBe('')
    expect(service.openTxns()).toMatchObject([{ evidence: 'these stores have not said what they decided' }])
    group.between = (_, peer) => peer
    await lookFor(group, 12)
    expect(await valuesOf(group)).toEqual(NAMES.map(name => (name === by ? 'x' : null)))
    expect(service.openTxns()).toMatchObject([
      { stage: OpenStage.CONTRADICTED, isCommitted: true, evidence: 'the others aborted it' },
    ])
    expect(NAMES.flatMap(name => group.at(name).store.joint.sites)).toEqual([])
  },
)
