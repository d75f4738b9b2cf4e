/** Transactions over several stores, on nodes that lose their power in the middle. */
import { describe, expect, it } from 'vitest'
import type { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import type { Transaction } from '../../../src/distributed/store/client/transaction.ts'
import {
  commitAmong,
  commitTogether,
  type Share,
  transactTogether,
} from '../../../src/distributed/store/commit/together.ts'
import type { Node } from '../../../src/entry/node.ts'
import { World } from '../../../src/entry/sim.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { seedsOf } from '../../support/run-size.ts'
import { routerConfig, storeConfig, text } from '../site.ts'

const ACCOUNTS = 4
const START = 100

type Commit = (...shares: [Share, Share, ...Share[]]) => Promise<void>

/** Nodes with a store each, and another one whose programs move money between two of them. */
class Bank {
  readonly world: World
  readonly random: Prng
  caller!: Node
  stores: StoreClient[] = []
  private readonly numbers: readonly number[]
  private readonly commit: Commit

  constructor(seed: number, size = 2, commit: Commit = commitTogether) {
    this.numbers = Array.from({ length: size }, (_, i) => i + 1)
    this.commit = commit
    this.world = new World({ seed })
    this.random = new Prng(seed)
  }

  async open(): Promise<void> {
    const { world } = this
    for (const number of this.numbers) await world.start(storeConfig(number))
    this.caller = await world.start(routerConfig(this.numbers.length))
    for (const number of this.numbers)
      this.stores.push(await world.until(connectStore(this.caller, { address: `10.0.${number}.2` })))
    for (const store of this.stores)
      for (let i = 0; i < ACCOUNTS; i++) await world.until(store.put(`account${i}`, `${START}`))
  }

  async transfer(): Promise<void> {
    const { random } = this
    const [from, to, ...witnesses] = random.below(2) === 0 ? this.stores : [...this.stores].reverse()
    const [source, target] = [await from!.begin(), await to!.begin()]
    const [fromKey, toKey] = [`account${random.below(ACCOUNTS)}`, `account${random.below(ACCOUNTS)}`]
    const amount = 1 + random.below(10)
    source.put(fromKey, `${Number(text(await source.get(fromKey))) - amount}`)
    target.put(toKey, `${Number(text(await target.get(toKey))) + amount}`)
    const others = witnesses.map((store): Share => [store, store.begin()])
    await this.commit([from!, source], [to!, target], ...others)
  }

  async total(): Promise<number> {
    let total = 0
    for (const store of this.stores)
      for (const { value } of (await store.list('account')).values) total += Number(text(value))
    return total
  }
}

/** Moves money while the nodes lose their power, one after the other. @returns how often it was moved */
async function storm(bank: Bank): Promise<number> {
  await bank.open()
  const { world, random } = bank
  let [done, isOver] = [0, false]
  const client = async (): Promise<void> => {
    for (; !isOver; await world.delay(5 + random.below(20)))
      try {
        await bank.transfer()
        done++
      } catch {}
  }
  const clients = Array.from({ length: 4 }, client)
  for (let crash = 0; crash < 4; crash++) {
    await world.run(200 + random.below(1_000))
    const name = `n${1 + random.below(bank.stores.length)}`
    await world.losePower(name)
    await world.run(random.below(1_000))
    await world.start(storeConfig(Number(name[1])))
  }
  isOver = true
  await world.until(Promise.all(clients))
  // What was not decided is found out.
  await world.run(10_000)
  expect(await world.until(bank.total())).toBe(bank.stores.length * ACCOUNTS * START)
  for (const store of bank.stores) await world.until(store.close())
  await world.end()
  return done
}

describe('store/commit: nobody loses money, whoever loses its power', () => {
  it.each(seedsOf(3))('two-phase commit, seed %i', async seed => {
    expect(await storm(new Bank(seed))).toBeGreaterThan(20)
  })

  it.each(seedsOf(2))('E3PC, seed %i', async seed => {
    const commit: Commit = (...shares) => commitAmong('e3pc', ...shares)
    expect(await storm(new Bank(seed, 3, commit))).toBeGreaterThan(20)
  })

  it('transactTogether: one after the other never fails, and of several at once each is done once', async () => {
    const bank = new Bank(1)
    await bank.open()
    const { world, stores } = bank
    const add = async (txn: Transaction, amount: number): Promise<void> =>
      txn.put('account0', `${Number(text(await txn.get('account0'))) + amount}`)
    let attempts = 0
    const move = () =>
      transactTogether([stores[0]!, stores[1]!], async (debit, credit) => {
        attempts++
        await add(debit, -1)
        await add(credit, 1)
      })
    // The other store may hear of a commit after the program does.
    for (let i = 0; i < 5; i++) await world.until(move())
    expect(attempts).toBe(5)
    await world.until(Promise.all(Array.from({ length: 5 }, move)))
    const balances = stores.map(async store => text((await store.get('account0'))?.value))
    expect(await world.until(Promise.all(balances))).toEqual([`${START - 10}`, `${START + 10}`])
    for (const store of stores) await world.until(store.close())
    await world.end()
  })
})
