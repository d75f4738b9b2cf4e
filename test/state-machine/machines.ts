/** Correct state machines of different makes, with the arguments for their check. */
import { defineStateMachine } from '../../src/distributed/state-machine/index.ts'
import type { StateMachineArguments } from '../../src/entry/testing.ts'

/** It uses the time and random numbers, and its commands may throw. */
export const raffle = defineStateMachine({
  name: 'raffle',
  initial: () => ({ entries: new Map<string, Date>(), winners: [] as string[] }),
  commands: {
    enter(state, name: string, { nowMs }) {
      if (state.entries.has(name)) throw new Error(`${name} has entered`)
      state.entries.set(name, new Date(nowMs))
    },
    draw(state, _: undefined, { random }) {
      const winner = [...state.entries.keys()][Math.floor(random() * state.entries.size)]
      if (winner === undefined) throw new Error('nobody has entered')
      state.entries.delete(winner)
      state.winners.push(winner)
      return winner
    },
  },
  queries: {
    since: (state, name: string) => state.entries.get(name),
    winners: state => state.winners.length,
  },
})

export const raffleCalls: StateMachineArguments<typeof raffle> = {
  enter: random => `p${random.below(20)}`,
  draw: () => undefined,
  since: (_, state) => [...state.entries.keys()][0] ?? 'nobody',
}

class Money {
  readonly cents: number
  constructor(cents: number) {
    this.cents = cents
  }
}

class Till {
  #cents: number
  constructor(cents: number) {
    this.#cents = cents
  }
  add({ cents }: Money): Money {
    this.#cents += cents
    return this.total()
  }
  total(): Money {
    return new Money(this.#cents)
  }
}

const encode = (money: Money): Uint8Array => Buffer.from(`${money.cents}`)
const decode = (bytes: Uint8Array): Money => new Money(Number(Buffer.from(bytes).toString()))

const firstTill = defineStateMachine({
  name: 'till',
  initial: () => ({ dollars: 0 }),
  commands: { pay: (state, dollars: number) => (state.dollars += dollars) },
})

/** It has classes, a codec, a snapshot of its own and a former version. */
export const till = defineStateMachine({
  name: 'till',
  version: 2,
  initial: () => new Till(0),
  commands: { add: (state, money: Money) => state.add(money) },
  queries: { total: state => state.total() },
  codec: { encode, decode },
  snapshot: { save: state => [encode(state.total())], restore: ([part]) => new Till(decode(part!).cents) },
  upgrade: { from: firstTill, migrate: ({ dollars }) => new Till(100 * dollars) },
})

export const tillCalls: StateMachineArguments<typeof till> = { add: random => new Money(random.below(500)) }
