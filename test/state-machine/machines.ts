/** Correct state machines of different makes, with the arguments for their check. */
import { defineStateMachine, Table } from '../../src/distributed/state-machine/index.ts'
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

interface Account {
  cents: number
}

const bankCommands = {
  /** It throws halfway if the payee has no account. */
  transfer(
    state: { accounts: Table<number, Account>; transfers: number },
    { from, to }: { from: number; to: number },
  ): number {
    state.transfers++
    const payer = state.accounts.get(from)!
    payer.cents -= 10
    const payee = state.accounts.get(to)
    if (payee === undefined) throw new Error(`there is no account ${to}`)
    payee.cents += 10
    return payer.cents
  },
}

const firstBank = defineStateMachine({
  name: 'bank',
  initial: () => ({
    accounts: new Table([0, 1, 2].map(id => [id, { cents: 100 }] as const)) as Table<number, Account>,
    transfers: 0,
  }),
  commands: {
    ...bankCommands,
    lend({ accounts }, { id, forMs }: { id: number; forMs: number }, { schedule }) {
      schedule('repay', id, { afterMs: forMs })
      if (!accounts.has(id)) throw new Error(`there is no account ${id}`)
      return (accounts.get(id)!.cents += 50)
    },
    repay: ({ accounts }, id: number) => (accounts.get(id)!.cents -= 50),
  },
  queries: { balance: ({ accounts }, id: number) => accounts.get(id)?.cents },
})

/** It has a table, commands that throw halfway, scheduled commands, and a former version whose schedule it takes over. */
export const bank = defineStateMachine({
  name: 'bank',
  version: 2,
  initial: () => ({ ...firstBank.initial(), openedAt: new Table<number, number>() }),
  commands: {
    ...firstBank.commands,
    open({ accounts, openedAt }, id: number, { nowMs }) {
      openedAt.set(id, nowMs)
      if (accounts.has(id)) throw new Error(`the account ${id} exists`)
      accounts.set(id, { cents: 0 })
    },
  },
  queries: firstBank.queries,
  upgrade: { from: firstBank, migrate: former => ({ ...former, openedAt: new Table<number, number>() }) },
})

export const bankCalls: StateMachineArguments<typeof bank> = {
  transfer: random => ({ from: random.below(3), to: random.below(5) }),
  lend: random => ({ id: random.below(5), forMs: random.below(2_000) }),
  repay: null,
  open: random => random.below(8),
  balance: random => random.below(5),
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
