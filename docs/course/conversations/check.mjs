import { ok } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { createSocket } from 'putnext/dgram'
import { startLab } from 'putnext/sim'

export const labs = {
  eavesdropper: '../../examples/labs/attacks/1-eavesdropper.yaml',
  replay: '../../examples/labs/attacks/2-replay.yaml',
}
export const opening = { filter: { kinds: ['call', 'trust', 'service', 'fault', 'finding'] } }

const PORT = 7_000
const ORDERS = ['pay 10 to the baker', 'pay 20 to the grocer', 'pay 10 to the baker']

/**
 * Alice sends her orders over UDP through Mallory, who passes on the datagrams that `meddle` returns for each.
 * @returns the texts that the bank accepts
 */
async function accepted({ makeSender, makeReceiver }, meddle) {
  const { world, lab } = await startLab({
    nodes: { alice: {}, mallory: {}, bank: {} },
    links: ['alice -- mallory', 'mallory -- bank'],
  })
  const [alice, mallory, bank] = lab.names.map(name => createSocket(lab.node(name), 'udp4').bind(PORT))
  const key = randomBytes(32)
  const [seal, open] = [makeSender(key), makeReceiver(key)]
  const [recorded, arrived] = [[], []]
  mallory.on('message', datagram => {
    recorded.push(datagram)
    for (const one of meddle(datagram, recorded)) mallory.send(one, PORT, '10.77.3.2')
  })
  bank.on('message', datagram => arrived.push(datagram))
  for (const order of ORDERS) {
    alice.send(seal(order), PORT, '10.77.2.2')
    await world.run(10)
  }
  return arrived.flatMap(datagram => open(datagram) ?? []).map(String)
}

function expectOrders(got, wanted, advice) {
  const [a, b] = [got, wanted].map(texts => JSON.stringify(texts))
  ok(a === b, `the bank accepted ${a}, and should have ${b}: ${advice}`)
}

function changed(datagram, at, mask) {
  const copy = Buffer.from(datagram)
  copy[at] ^= mask
  return copy
}

export const checks = {
  'orders arrive, also after one was lost': async exercise => {
    const got = await accepted(exercise, (datagram, recorded) => (recorded.length === 2 ? [] : [datagram]))
    expectOrders(got, [ORDERS[0], ORDERS[2]], 'the second datagram was lost, and the third is a new order')
  },

  'a changed order is dropped': async exercise => {
    // Without the key, one bit turns the encrypted "1" into a "9".
    const got = await accepted(exercise, datagram => [changed(datagram, 12 + 'pay '.length, 8)])
    expectOrders(got, [], 'encryption hides a text, and only the tag shows a change')
  },

  'a repeated order counts once': async exercise => {
    const got = await accepted(exercise, (datagram, recorded) => [datagram, ...recorded])
    expectOrders(got, ORDERS, 'a copy has a good tag, so look at its number')
  },

  'made-up datagrams do not end the conversation': async exercise => {
    const forged = datagram => [datagram.subarray(0, 5), changed(datagram, 8, 0x7f), datagram]
    expectOrders(
      await accepted(exercise, forged),
      ORDERS,
      'believe a number only after its tag has been checked',
    )
  },
}
