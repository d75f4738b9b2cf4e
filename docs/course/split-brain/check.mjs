import { ok } from 'node:assert/strict'
import { startLab } from 'putnext/sim'
import { connectStore } from 'putnext/store'

export const labs = {
  tickets: '../../examples/labs/split-brain.yaml',
  device: '../../examples/labs/dying-device.yaml',
}
export const opening = { filter: { kinds: ['election', 'vote', 'service', 'fault', 'finding'] } }

const NODES = ['n1', 'n2', 'n3', 'n4']
const addressOf = name => `10.77.${[...NODES, 'device'].indexOf(name) + 1}.2`

/** The device is a store, in which the first side to ask writes its names. */
async function reserveFor(node, side) {
  const store = await connectStore(node, { address: addressOf('device'), timeoutMs: 1_000 })
  return store.transact(async txn => {
    const owner = await txn.get('owner')
    if (owner === null) txn.put('owner', side)
    return owner === null || Buffer.from(owner).toString() === side
  })
}

/** Cuts the sides off from each other, and from `dead` nodes. Then all decide, in order. @returns those that go on */
async function survivors({ mayGoOn }, sides, dead = []) {
  const members = [...sides.flat(), ...dead.filter(name => name !== 'device')].sort()
  const all = [...NODES, 'device']
  const { world, lab } = await startLab({
    nodes: { n1: {}, n2: {}, n3: {}, n4: {}, device: { services: { store: { directory: 'data' } } } },
    links: all.flatMap((one, at) => all.slice(at + 1).map(other => `${one} -- ${other}`)),
  })
  for (const name of dead) await lab.killNode(name)
  for (const one of sides[0])
    for (const other of sides[1] ?? []) lab.setLink([one, other].sort().join('--'), 'down')
  const going = []
  for (const name of sides.flat()) {
    const node = lab.node(name)
    const ping = (to, sequence) =>
      node.network.ping({ address: addressOf(to), sequence, bytes: 8, timeoutMs: 500 })
    const answers = await world.until(Promise.all(members.map(ping)))
    const reachable = members.filter((_, at) => answers[at].kind === 'reply')
    const reserve = () => reserveFor(node, reachable.join())
    if (await world.until(Promise.resolve(mayGoOn({ members, reachable, reserve })))) going.push(name)
  }
  return going.join(', ') || 'none'
}

export const checks = {
  'a majority goes on, and a minority stops': async exercise => {
    const going = await survivors(exercise, [['n1'], ['n2', 'n3']])
    ok(
      going === 'n2, n3',
      `n1 is cut off from n2 and n3, and asks first. These go on: ${going}. Only a majority may`,
    )
  },

  'a majority needs no device': async exercise => {
    const going = await survivors(exercise, [['n1', 'n2']], ['device']).catch(error => error.message)
    ok(
      going === 'n1, n2',
      `only the device is dead, so both nodes should go on without asking it; got: ${going}`,
    )
  },

  'one of two equal halves goes on': async exercise => {
    const going = await survivors(exercise, [NODES.slice(2), NODES.slice(0, 2)])
    ok(
      going === 'n3, n4',
      `four nodes are cut in halves, and n3 asks first. These go on: ${going}. Let the device decide`,
    )
  },

  'one of two nodes outlives the other': async exercise => {
    const going = await survivors(exercise, [['n2']], ['n1'])
    ok(going === 'n2', 'n1 is dead, and n2 stopped too: with the device, half of the nodes are enough')
  },

  'a half without the device stops': async exercise => {
    const going = await survivors(exercise, [['n1'], ['n2']], ['device']).catch(error => error.message)
    ok(
      going === 'none',
      `two nodes reach neither each other nor the device, so both must return false; got: ${going}`,
    )
  },
}
