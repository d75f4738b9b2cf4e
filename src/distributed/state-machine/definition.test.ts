import { describe, expect, expectTypeOf, it } from 'vitest'
import {
  defineStateMachine,
  isStateMachine,
  type StateMachine,
  type StateMachineCalls,
  type StateMachineChange,
} from './definition.ts'

const tickets = defineStateMachine({
  name: 'tickets',
  initial: () => ({ sold: 0, last: 0 }),
  commands: {
    buy: (state, count: number) => (state.sold += count),
    reset(state) {
      state.sold = 0
    },
    stamp: (state, _, { nowMs }) => (state.last = nowMs),
    give: (state, count = 1) => (state.sold += count) > 0,
    note: (_state, text?: string) => text,
  },
  queries: { sold: state => state.sold, exceeds: (state, limit: number) => state.sold > limit },
})

describe('the types of a state machine', () => {
  type Options = { signal: AbortSignal }
  type Client = StateMachineCalls<typeof tickets, Options>

  it('give a client a method for each command and query', () => {
    expectTypeOf<keyof Client>().toEqualTypeOf<
      'buy' | 'reset' | 'stamp' | 'give' | 'note' | 'sold' | 'exceeds'
    >()
    expectTypeOf<Client['buy']>().toEqualTypeOf<(argument: number, options?: Options) => Promise<number>>()
    expectTypeOf<Client['reset']>().toEqualTypeOf<
      (argument?: undefined, options?: Options) => Promise<void>
    >()
    expectTypeOf<Client['stamp']>().toEqualTypeOf<
      (argument?: undefined, options?: Options) => Promise<number>
    >()
    expectTypeOf<Client['note']>().toEqualTypeOf<
      (argument?: string, options?: Options) => Promise<string | undefined>
    >()
    expectTypeOf<Client['give']>().toEqualTypeOf<(argument?: number, options?: Options) => Promise<boolean>>()
    expectTypeOf<Client['exceeds']>().toEqualTypeOf<
      (argument: number, options?: Options & StateMachineChange<boolean>) => Promise<boolean>
    >()
    expectTypeOf(tickets).toExtend<StateMachine>()
    expect(isStateMachine(tickets)).toBe(true)
  })

  it('follow the state through an upgrade and a snapshot', () => {
    const next = defineStateMachine({
      name: 'tickets',
      version: 2,
      initial: () => ({ sold: 0n }),
      commands: { buy: (state, count: bigint) => (state.sold += count) },
      snapshot: {
        *save(state) {
          yield Buffer.from(String(state.sold))
        },
        restore: ([part]) => ({ sold: BigInt(Buffer.from(part!).toString()) }),
      },
      upgrade: { from: tickets, migrate: former => ({ sold: BigInt(former.sold) }) },
    })
    expectTypeOf<keyof StateMachineCalls<typeof next, Options>>().toEqualTypeOf<'buy'>()
    expectTypeOf(next.initial).returns.toEqualTypeOf<{ sold: bigint }>()
    expect(next).toMatchObject({ version: 2, queries: {} })
    defineStateMachine({
      name: 'tickets',
      version: 2,
      initial: () => ({ sold: 0, more: 0 }),
      // @ts-expect-error: the state has no such field
      commands: { buy: state => state.slod },
      // @ts-expect-error: the new field is missing
      upgrade: { from: tickets, migrate: former => ({ sold: former.sold }) },
    })
  })
})

describe('defineStateMachine', () => {
  const add = (): void => {}
  it.each<[object, string]>([
    [{ name: 'My Tickets' }, 'bad state machine name'],
    [{ querys: {} }, 'unknown key "querys"; did you mean "queries"?'],
    [{ initial: undefined }, 'lacks the function "initial"'],
    [{ initial: { sold: 0 } }, '"initial" must be a function'],
    [{ initial: async () => ({}) }, 'remove "async" from "initial"'],
    [{ commands: {} }, '"commands" must be a plain object of functions'],
    [
      {
        commands: new (class {
          add(): void {}
        })(),
      },
      '"commands" must be a plain object',
    ],
    [{ queries: [add] }, '"queries" must be a plain object'],
    [{ commands: { add: 1 } }, '"commands.add" must be a function, not 1'],
    [{ commands: { async add() {} } }, 'remove "async" from "commands.add"'],
    [{ queries: { *all() {} } }, '"queries.all" is a generator'],
    [{ commands: { add(_s: 0, _a: 0, _b: 0, _c: 0) {} } }, '"commands.add" has too many parameters'],
    [
      { queries: { at(_s: 0, _a: 0, _b: 0) {} } },
      'it gets (state, argument); pass several values as one object',
    ],
    [{ queries: { add } }, '"add" is both a command and a query'],
    ...['close', 'then', 'toString', 'constructor', '__proto__'].map((name): [object, string] => [
      { commands: { [name]: add } },
      `rename "commands.${name}"`,
    ]),
    [{ commands: { ['a'.repeat(65)]: add } }, 'to 64 characters'],
    [{ version: '2' }, '"version" must be a whole number'],
    [{ version: 0 }, '"version" must be a whole number'],
    [{ codec: { encode: add } }, '"codec.decode" must be a function'],
    [{ snapshot: { save: add, restor: add } }, 'unknown key "snapshot.restor"; did you mean "restore"?'],
    [{ snapshot: { async *save() {}, restore: add } }, 'remove "async" from "snapshot.save"'],
    [{ upgrade: { from: 1, migrate: add } }, '"upgrade.from" must be the former version'],
    [{ upgrade: { from: tickets, migrate: add } }, 'write version: 2'],
    [{ name: 'seats', version: 2, upgrade: { from: tickets, migrate: add } }, 'the name cannot change'],
  ])('refuses %o', (change, message) => {
    const definition = { name: 'tickets', initial: () => ({}), commands: { add }, ...change }
    expect(() => defineStateMachine(definition)).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_ARGUMENT', message: expect.stringContaining(message) }),
    )
  })

  it('accepts a copy of a definition with changes', () => {
    expect(
      defineStateMachine({ ...tickets, version: 3, upgrade: { from: tickets, migrate: old => old } }).version,
    ).toBe(3)
  })
})
