/** Mistakes planted in state machines. Each line that the check must name ends in a comment with the mistake's name. */
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { describe, expect, it } from 'vitest'
import { defineStateMachine, type StateMachine, Table } from '../../src/distributed/state-machine/index.ts'
import { checkStateMachine } from '../../src/entry/testing.ts'
import type { Random } from '../../src/stack/base/prng.ts'

const LINES = readFileSync(new URL(import.meta.url), 'utf8').split('\n')
const place = (mark: string): string =>
  `check-mistakes.test.ts:${LINES.findIndex(line => line.endsWith(`// ${mark}`)) + 1})`

const add = (random: Random): number => 1 + random.below(5)
const json = {
  encode: (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value)),
  decode: (bytes: Uint8Array) => JSON.parse(Buffer.from(bytes).toString()),
}
const counter = {
  name: 'mine',
  initial: () => ({ sum: 0 }),
  commands: { add: (state: { sum: number }, count: number) => (state.sum += count) },
}

async function failureOf(machine: StateMachine, options: object = { calls: { add } }): Promise<string> {
  const error = await checkStateMachine(machine, { seeds: 1, ...options }).then(
    () => expect.unreachable('the check has passed'),
    error => error,
  )
  expect(error.code, error.stack).toBe('ERR_MODULE_FAULT')
  return error.message
}

describe("the host's clock and random numbers", () => {
  const READS: Record<string, () => unknown> = {
    'Date.now()': () => Date.now(), // Date.now()
    'new Date()': () => new Date(), // new Date()
    'performance.now()': () => performance.now(), // performance.now()
    'Math.random()': () => Math.random(), // Math.random()
    'crypto.randomUUID()': () => crypto.randomUUID(), // crypto.randomUUID()
  }

  it.each(Object.entries(READS))('%s in a command, a query and initial', async (call, read) => {
    const initial = () => ({ sum: 0, value: read() })
    for (const [who, change] of [
      ['the command stamp', { commands: { ...counter.commands, stamp: () => void read() } }],
      ['the query stamp', { queries: { stamp: () => read() } }],
      ['initial', { initial }],
    ] as const) {
      const message = await failureOf(defineStateMachine({ ...counter, ...change }))
      expect(message).toContain(`mine: ${who} calls ${call}`)
      expect(message).toContain(place(call))
    }
  })

  it.each<[string, string, () => unknown]>([
    ['calls setTimeout()', 'schedule(', () => setTimeout(() => {}, 5)], // calls setTimeout()
    ['calls setInterval()', 'schedule(', () => setInterval(() => {}, 5)], // calls setInterval()
    ['calls setImmediate()', 'schedule(', () => setImmediate(() => {})], // calls setImmediate()
    ['reads process.pid', 'as the argument', () => process.pid], // reads process.pid
    ['reads process.env', 'as the argument', () => process.env['TZ']], // reads process.env
    ['calls os.hostname()', 'as the argument', () => hostname()], // calls os.hostname()
    ['calls Temporal.Now.instant()', 'nowMs', () => Temporal.Now.instant()], // calls Temporal.Now.instant()
  ])('names a command that %s', async (text, hint, read) => {
    const before = [setTimeout, Object.getOwnPropertyDescriptor(process, 'env')]
    const commands = { ...counter.commands, stamp: () => void read() }
    const message = await failureOf(defineStateMachine({ ...counter, commands }))
    for (const part of [`the command stamp ${text}`, hint, place(text)]) expect(message).toContain(part)
    expect([setTimeout, Object.getOwnPropertyDescriptor(process, 'env')]).toEqual(before)
  })

  it('runs scheduled commands, and compares what is scheduled', async () => {
    let calls = 0
    const scheduling = (name: string, afterMs: () => number) =>
      defineStateMachine({
        ...counter,
        commands: {
          add: (_state, count: number, { schedule }) => schedule(name, count, { afterMs: afterMs() }),
          later: (_state, count: number) => count * Math.random(),
        },
      })
    const options = { calls: { add, later: null } }
    for (const [machine, text] of [
      [scheduling('later', () => 5), 'the command later calls Math.random()'],
      [scheduling('latter', () => 5), 'add cannot schedule: schedule(): mine has no command "latter"'],
      [scheduling('later', () => ++calls), 'after 2 ms, where it first scheduled the command later('],
    ] as const)
      expect(await failureOf(machine, options)).toContain(text)
  })

  it('sees an import from node:crypto, and puts all functions back', async () => {
    const real = [Date, Date.now, Math.random, performance.now, randomUUID, new Date().constructor]
    const machine = defineStateMachine({ ...counter, queries: { id: () => randomUUID() } })
    expect(await failureOf(machine)).toContain('the query id calls crypto.randomUUID()')
    expect([Date, Date.now, Math.random, performance.now, randomUUID, new Date().constructor]).toEqual(real)
  })

  it('names local time, and lets UTC pass', async () => {
    const dated = (dayOf: (date: Date) => number) =>
      defineStateMachine({
        name: 'mine',
        initial: () => ({ days: new Map<number, Date>() }),
        commands: {
          stamp: (state, _: undefined, { nowMs }) =>
            void state.days.set(dayOf(new Date(nowMs)), new Date(nowMs)),
        },
      })
    const options = { calls: { stamp: () => undefined }, seeds: 1 }
    expect(
      await failureOf(
        dated(date => date.getDay()),
        options,
      ),
    ).toContain("date.getDay(), which depends on each member's time zone")
    await checkStateMachine(
      dated(date => date.getUTCDay()),
      options,
    )
  })

  it('in the drawing of arguments, where they would spoil the seed', async () => {
    const message = await failureOf(defineStateMachine(counter), { calls: { add: () => Math.random() } })
    expect(message).toContain('calls.add calls Math.random()')
  })
})

describe('a variable of the module', () => {
  it('that makes copies differ', async () => {
    let next = 0
    const machine = defineStateMachine({
      ...counter,
      commands: {
        add: (state, _: number) => (state.sum = ++next), // counts outside
      },
    })
    const message = await failureOf(machine)
    expect(message).toMatch(/command add\(\d\) depends on something outside the state.*returns 2.*returned 1/)
    expect(message).toContain(place('counts outside'))
  })

  it('that all simulated members share, so that they agree', async () => {
    let last = 0
    const machine = defineStateMachine({
      ...counter,
      commands: {
        add: (_, count: number) => (last = count), // sets outside
      },
      queries: { last: () => last },
    })
    const message = await failureOf(machine)
    expect(message).toMatch(/the query last\(\) depends on .* variable of the module that add changes/)
    expect(message).toContain(place('sets outside'))
  })

  it('that a command puts into the state', async () => {
    const empty: number[] = []
    const machine = defineStateMachine({
      name: 'mine',
      initial: () => ({ list: [] as number[] }),
      commands: {
        add: (state, count: number) => void state.list.push(count),
        clear: state => void (state.list = empty),
      },
    })
    expect(await failureOf(machine)).toMatch(/add\(\d\) changes an object that all copies.*state.list\[0\]/)
  })
})

it('a query that writes', async () => {
  const machine = defineStateMachine({
    name: 'mine',
    initial: () => ({ list: [] as number[] }),
    commands: { add: (state, count: number) => state.list.push(count) },
    queries: {
      least: state => state.list.sort()[0], // sorts
    },
  })
  const message = await failureOf(machine)
  expect(message).toMatch(/the query least\(\) changes the state.*state\.list\[\d\] is/)
  expect(message).toContain(place('sorts'))
})

it('a command that changes a growing state and then throws, with a seed that repeats it', async () => {
  const machine = defineStateMachine({
    name: 'mine',
    initial: () => ({ sum: 0, sales: [] as number[] }),
    commands: {
      add(state, count: number) {
        state.sum += count
        if (state.sum > 100) throw new Error('sold out') // throws late
        state.sales.push(count)
      },
    },
  })
  const message = await failureOf(machine, { calls: { add }, seeds: [7, 8] })
  expect(message).toMatch(/command add\(\d\) changes the state and then throws Error: sold out.*state\.sum/)
  expect(message).toMatch(/at most 64 KiB outside tables, and state\.sales grows/)
  expect(message).toContain(place('throws late'))
  expect(message).toContain('PUTNEXT_SEED=7, or pass seeds: [7]')
  expect(await failureOf(machine, { calls: { add }, seeds: [7] })).toBe(message)
})

describe('a command that changes the state and then throws', () => {
  const selling = (padBytes: number, note: (count: number) => unknown = count => count) =>
    defineStateMachine({
      name: 'mine',
      initial: () => ({ sum: 0, sales: new Table<number, unknown>(), pad: 'x'.repeat(padBytes) }),
      commands: {
        add({ sales }, count: number) {
          sales.set(sales.size, note(count))
        },
        sell(state, count: number) {
          state.sales.set(state.sales.size, (state.sum += count))
          if (state.sum % 3 === 0) throw new Error('unlucky')
        },
      },
      queries: { whole: state => (state.sum > 0 && state.sum % 3 === 0 ? { half: Symbol() } : true) },
    })
  const calls = { add, sell: add }

  it('passes if only tables grow', () => checkStateMachine(selling(0), { seeds: 1, calls }))

  it('fails if the state is large from the start', async () => {
    expect(await failureOf(selling(70_000), { calls })).toMatch(/sell\(\d\) changes.*this state is larger/)
  })

  it('fails if it is a row that cannot be stored', async () => {
    const message = await failureOf(
      selling(0, count => ({ get: () => count })),
      { calls },
    )
    expect(message).toMatch(/a Table cannot hold the row with the key \d+: row\.get is a function/)
  })
})

describe('a snapshot', () => {
  const withSnapshot = (pick: (state: { sum: number; at: Date | null }) => object) =>
    defineStateMachine({
      name: 'mine',
      initial: () => ({ sum: 0, at: null as Date | null }),
      commands: {
        add: (state, count: number, { nowMs }) =>
          void Object.assign(state, { sum: count, at: new Date(nowMs) }),
      },
      snapshot: {
        save: state => [json.encode(pick(state))], // saves
        restore: ([part]) => ({ sum: 0, ...json.decode(part!) }),
      },
    })

  it('that omits a field', async () => {
    const message = await failureOf(withSnapshot(({ at }) => ({ at })))
    expect(message).toMatch(
      /snapshot does not restore the state after the command add.*state\.sum is 0 instead/,
    )
    expect(message).toContain(place('saves'))
  })

  it('that changes a type', async () => {
    expect(await failureOf(withSnapshot(state => state))).toContain('state.at is a string instead of a Date')
  })

  it('that omits what only later behaviour shows', async () => {
    class Sum {
      #sum = 0
      add(count: number): number {
        return (this.#sum += count)
      }
    }
    const machine = defineStateMachine({
      name: 'mine',
      initial: () => new Sum(),
      commands: { add: (state, count: number) => state.add(count) },
      snapshot: { save: () => [], restore: () => new Sum() },
    })
    expect(await failureOf(machine)).toMatch(/add\(\d\) behaves differently on a state that was restored/)
  })

  it('that cannot hold the state', async () => {
    const commands = { add: (state: object, count: number) => void Object.assign(state, { f: () => count }) }
    const message = await failureOf(defineStateMachine({ ...counter, commands }))
    expect(message).toMatch(/cannot be saved after the command add\(\d\): state\.f/)
  })
})

it('a codec that does not give back what it got', async () => {
  const queries = { sums: (state: { sum: number }) => ({ all: new Set([state.sum]) }) }
  const message = await failureOf(defineStateMachine({ ...counter, queries, codec: json }))
  expect(message).toContain('the codec changes the result of sums: result.all is an Object instead of a Set')
})

describe('migrate', () => {
  type Order = { count: number; tags: string[] }
  type State = { orders: Order[]; sum: number }
  const from = defineStateMachine({
    name: 'mine',
    initial: () => ({ orders: [] as { count: number }[] }),
    commands: { add: (state, count: number) => state.orders.push({ count }) },
  })
  const tagged = (orders: object[]) => orders.map(order => ({ ...order, tags: [] }))

  it.each<[string, (old: { orders: object[] }) => unknown]>([
    ['after migrate, state.sum is missing', old => ({ orders: tagged(old.orders) })],
    ['after migrate, state.sum is a string', old => ({ orders: tagged(old.orders), sum: '0' })],
    ['after migrate, the command tag() throws TypeError', old => ({ ...old, sum: 0 })],
    ['migrate calls Date.now()', old => ({ orders: tagged(old.orders), sum: Date.now() })],
    ['migrate fails', () => undefined],
  ])('%s', async (text, migrate) => {
    const machine = defineStateMachine({
      name: 'mine',
      version: 2,
      initial: (): State => ({ orders: [], sum: 0 }),
      commands: {
        add: (state, count: number) => state.orders.push({ count, tags: [] }),
        tag: state => state.orders[0]?.tags.push('first'),
      },
      upgrade: { from, migrate: migrate as () => State },
    })
    expect(await failureOf(machine)).toContain(text)
  })
})

it('a command that does not end', async () => {
  const machine = defineStateMachine({
    ...counter,
    commands: {
      add(state, count: number) {
        while (count > 0) state.sum++
      },
    },
  })
  const { now } = Date
  expect(await failureOf(machine, { calls: { add }, timeoutMs: 500 })).toContain('do not end within 0.5 s')
  expect(Date.now).toBe(now)
})

describe('what is not checked is said:', () => {
  it('a command without arguments', async () => {
    expect(await failureOf(defineStateMachine(counter), {})).toContain('no arguments are given for add')
  })

  it('a command that only throws', async () => {
    const never = (): never => {
      throw new Error('no such order')
    }
    const message = await failureOf(
      defineStateMachine({ ...counter, commands: { ...counter.commands, never } }),
    )
    expect(message).toMatch(/never threw in all its \d+ calls.*no such order/)
  })
})

it.each([
  [{ calls: { ad: add } }, 'calls.ad is no command or query; did you mean "add"'],
  [{ calls: { add: 3 } }, 'write add: () => 3'],
  [{ calls: { add: null } }, 'nothing would be checked'],
  [{ seeds: 0 }, 'give a number of seeds'],
  [{ seeds: [] }, 'give a number of seeds'],
  [{ seed: 1 }, 'has no option "seed"'],
  [{ formerCalls: {} }, 'has no upgrade'],
])('refuses %o', async (options, text) => {
  await expect(checkStateMachine(defineStateMachine(counter), options as never)).rejects.toThrow(text)
})
