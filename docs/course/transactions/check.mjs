import { ok } from 'node:assert/strict'
import { startLab } from 'putnext/sim'
import { connectStore } from 'putnext/store'

export const labs = {
  'two-phase': '../../examples/labs/commit.yaml',
  'three-phase': '../../examples/labs/three-phase.yaml',
}
export const opening = { filter: { kinds: ['transaction', 'fault', 'finding'] } }

const BANKS = ['north', 'south']

/** Starts a shop and two banks that have 100 each. */
async function openBanks() {
  const bank = { services: { store: { directory: 'data' } } }
  const { world, lab } = await startLab({
    defaults: { link: { impair: { delay: '10ms' } } },
    nodes: { north: bank, south: bank, shop: {} },
    links: ['shop -- north', 'shop -- south', 'north -- south'],
  })
  const connect = from =>
    world.until(
      Promise.all(BANKS.map(address => connectStore(lab.node(from), { address: addressOf(address) }))),
    )
  const addressOf = name => `10.77.${BANKS.indexOf(name) + 1}.2`
  const auditor = await connect('south')
  for (const store of auditor) await world.until(store.put('balance', '100'))
  const balances = async () => {
    const found = await world.until(Promise.all(auditor.map(store => store.get('balance'))))
    return found.map(({ value }) => Number(Buffer.from(value).toString()))
  }
  return { world, lab, connect, balances }
}

export const checks = {
  'a transfer moves the money, if it is there': async ({ transfer }) => {
    const { world, connect, balances } = await openBanks()
    const stores = await connect('shop')
    ok((await world.until(transfer(...stores, 30))) === true, 'a transfer of 30 out of 100 must return true')
    ok((await world.until(transfer(...stores, 71))) === false, 'a transfer of 71 out of 70 must return false')
    ok((await world.until(transfer(...stores, 70))) === true, 'a transfer of 70 out of 70 must return true')
    const [north, south] = await balances()
    ok(north === 0 && south === 200, `the banks have ${north} and ${south}, and should have 0 and 200`)
  },

  'transfers at the same time spend no money twice': async ({ transfer }) => {
    const { world, connect, balances } = await openBanks()
    const stores = await connect('shop')
    const answers = await world.until(Promise.all([40, 40, 40].map(amount => transfer(...stores, amount))))
    const [north, south] = await balances()
    const paid = answers.filter(Boolean).length
    ok(
      paid === 2 && north === 20 && south === 180,
      `${paid} of three transfers of 40 out of 100 were made, and the banks have ${north} and ${south}: ` +
        'read both balances inside the transactions, so that the commit notices a change',
    )
  },

  'a deposit during a transfer is not lost': async ({ transfer }) => {
    const { world, connect, balances } = await openBanks()
    const stores = await connect('shop')
    const add = async txn => txn.put('balance', `${Number(Buffer.from(await txn.get('balance'))) + 1}`)
    let total = 200
    for (const [at, bank] of BANKS.entries()) {
      const counter = (await connect(bank))[at]
      for (const afterMs of [20, 40]) {
        const deposit = world.delay(afterMs).then(() => counter.transact(add))
        await world.until(Promise.all([transfer(...stores, 10), deposit]))
        const [north, south] = await balances()
        ok(
          north + south === ++total,
          `your transfer wrote over a deposit at ${bank}: read its balance inside the transaction`,
        )
      }
    }
  },

  'a power loss at any moment leaves all of a transfer, or none': async ({ transfer }) => {
    const { world, lab, connect, balances } = await openBanks()
    let hasEnded = false
    // Each round trip takes 20 ms: try the gaps between them, until one transfer ends before the power does.
    for (let afterMs = 15; !hasEnded && afterMs < 1_000; afterMs += 20) {
      let isOn = true
      const failure = transfer(...(await connect('shop')), 1).then(
        () => void (hasEnded = isOn),
        error => (isOn ? error : undefined),
      )
      await world.run(afterMs)
      isOn = false
      await lab.killNode('shop')
      const error = await Promise.race([failure, undefined])
      if (error !== undefined) throw error
      await lab.startNode('shop')
      await world.run(1_000)
      const [north, south] = await balances()
      ok(
        north + south === 200,
        `the shop lost its power after ${afterMs} ms, and the banks have ${north} + ${south}, not 200: ` +
          'both changes must be in one commit',
      )
    }
  },
}
