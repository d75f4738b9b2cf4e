// Two versions of a state machine, and a group of one member that runs it.
import { checkNodeConfig, Node } from 'putnext/node'
import { connectStateMachine, defineStateMachine, startStateMachine } from 'putnext/state-machine'

const commands = {
  add(state, value, { nowMs, random }) {
    return state.items.push({ value, nowMs, random: random() })
  },
  refuse() {
    throw Object.assign(new RangeError('on purpose'), { code: 'SOLD_OUT' })
  },
}
const queries = { all: state => state }

export const first = defineStateMachine({ name: 'list', initial: () => ({ items: [] }), commands, queries })

export const second = defineStateMachine({
  name: 'list',
  version: 2,
  upgrade: { from: first, migrate: old => ({ ...old, migratedAt: old.items.length }) },
  initial: () => ({ items: [], migratedAt: 0 }),
  commands,
  queries,
})

/** The first version after an edit that changes the effect of a command. */
export const edited = defineStateMachine({
  name: 'list',
  initial: () => ({ items: [] }),
  commands: { ...commands, add: state => state.items.push(null) },
  queries,
})

const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
node.loop.hold()
const members = ['127.0.0.1']

export const start = (machine, directory) =>
  startStateMachine(node, machine, { directory, members, electionMs: 100 })

export const connect = machine => connectStateMachine(node, machine, { members })
