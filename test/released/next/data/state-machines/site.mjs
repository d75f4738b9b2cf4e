// Two versions of a state machine with tables and scheduled commands, and a group of one member that runs it.
import { checkNodeConfig, Node } from 'putnext/node'
import { connectStateMachine, defineStateMachine, startStateMachine, Table } from 'putnext/state-machine'

const commands = {
  put({ rows }, [key, value], { nowMs, random }) {
    rows.set(key, { value, nowMs, random: random(), edits: 0 })
  },
  edit: ({ rows }, key) => ++rows.get(key).edits,
  remove: ({ rows }, key) => rows.delete(key),
  refuse(state) {
    state.rows.set('undone', {})
    state.notes.push('undone')
    throw Object.assign(new RangeError('on purpose'), { code: 'SOLD_OUT', left: 0 })
  },
  remind(_state, { text, minutes }, { schedule }) {
    schedule('ring', { text }, { afterMs: minutes * 60_000 })
  },
  ring({ nested: { rung } }, { text }) {
    rung.set(rung.size, text)
  },
}
const queries = {
  all: ({ rows, nested, ...rest }) => ({ ...rest, rows: [...rows], rung: [...nested.rung.values()] }),
}
const initial = () => ({ notes: ['outside the tables'], rows: new Table(), nested: { rung: new Table() } })

export const first = defineStateMachine({ name: 'diary', initial, commands, queries })

export const second = defineStateMachine({
  name: 'diary',
  version: 2,
  upgrade: { from: first, migrate: old => ({ ...old, migratedRows: old.rows.size }) },
  initial: () => ({ ...initial(), migratedRows: 0 }),
  commands,
  queries,
})

/** The first version after an edit that changes only a row of a table, and no result. */
export const edited = defineStateMachine({
  name: 'diary',
  initial,
  commands: { ...commands, put: ({ rows }, [key]) => void rows.set(key, { edits: 0 }) },
  queries,
})

export const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
node.loop.hold()
export const address = '127.0.0.1'

export const start = (machine, directory) =>
  startStateMachine(node, machine, { directory, members: [address], electionMs: 100 })

export const connect = machine => connectStateMachine(node, machine, { members: [address] })
