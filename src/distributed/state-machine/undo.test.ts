import { describe, expect, it } from 'vitest'
import { Prng } from '../../stack/base/prng.ts'
import { ManualClock, milliseconds } from '../../stack/base/time.ts'
import { encodeArgument, readReply } from './calls.ts'
import { commandContext } from './context.ts'
import { defineStateMachine, type StateMachine } from './definition.ts'
import type { CommandInput } from './executed-commands.ts'
import { runCommand } from './run.ts'
import { computeDigest, frozenState, initialState, restoreState } from './state.ts'
import { Table } from './table/table.ts'
import { Undo } from './undo.ts'

class Member<State> {
  readonly machine: StateMachine
  readonly undo: Undo
  state: State

  constructor(machine: StateMachine<State, object, object>, from?: Member<State>, clock = new ManualClock()) {
    this.machine = machine as StateMachine
    const state = from
      ? restoreState(this.machine, frozenState(this.machine, from.state))
      : initialState(this.machine)
    this.state = state as State
    this.undo = new Undo(this.machine, this, clock, from && { ...from.undo.saved })
  }

  get hash(): number {
    return computeDigest(this.machine, this.state).hash
  }

  execute({ name, argument, nowMs, seed }: CommandInput): Uint8Array {
    const context = commandContext(nowMs, seed, () => {})
    return runCommand(this.machine, this.state, name, argument, context)
  }

  /** @returns the result, or the error's message */
  call(name: string, value?: unknown, format = 2): unknown {
    const { machine } = this
    const argument = encodeArgument(machine, name, value)
    const command = { name, argument, nowMs: 0, seed: 1, waitingCount: 0, waitingBytes: 0 }
    const reply = this.undo.timed(() => this.undo.run(command, format))
    try {
      return readReply(machine, reply)
    } catch (error) {
      return (error as Error).message
    }
  }
}

interface Padded {
  count: number
  pad: string
}

let runs = 0

const bank = defineStateMachine({
  name: 'bank',
  initial: () => ({
    total: 0,
    pad: '',
    accounts: new Map([['a', { sum: 100 }]]),
    log: new Table<number, unknown>(),
  }),
  commands: {
    pay(state, { amount, fails }: { amount: number; fails?: boolean }) {
      runs++
      state.accounts.get('a')!.sum -= amount
      state.total += amount
      if (amount === 7) state.log = new Table(state.log)
      if (state.log.size > 5) state.log.delete(state.log.keys().next().value!)
      state.log.set(state.total, { amount })
      if (fails) throw new Error('halfway')
      return state.total
    },
    fill(state, count: number) {
      runs++
      for (let left = count; left > 0; left--) state.log.set(++state.total, 0)
    },
    pad: (state, length: number) => void (state.pad = 'x'.repeat(length)),
    keepFunction: state => void state.log.set(++state.total, { run() {} }),
    overflow(state) {
      const descend = (): never => {
        state.log.delete(state.total - 2)
        state.log.set(++state.total, 0)
        return descend()
      }
      descend()
    },
  },
})

describe('a command that throws', () => {
  it('leaves the state as if it had never been called, also on a member that was restored', () => {
    const random = new Prng(1)
    const [member, spared] = [new Member(bank), new Member(bank)]
    let restored = new Member(bank)
    for (let step = 0; step < 1_500; step++) {
      const call = { amount: 1 + random.below(9), fails: random.below(step < 500 ? 3 : 200) === 0 }
      const due = call.fails ? 'halfway' : spared.call('pay', call)
      expect([member.call('pay', call), restored.call('pay', call)]).toEqual([due, due])
      expect([member.hash, restored.hash]).toEqual([spared.hash, spared.hash])
      if (step % 97 === 0) restored = new Member(bank, member)
    }
    expect(member.state).toEqual(spared.state)
  })

  it.each([
    ['overflow', 'Maximum call stack size exceeded'],
    ['keepFunction', 'row.run is a function'],
  ])('is undone after %s', (name, message) => {
    const member = new Member(bank)
    for (const amount of [1, 1, 1]) member.call('pay', { amount })
    const before = new Member(bank, member)
    expect(member.call(name)).toContain(message)
    expect([member.state, member.hash]).toEqual([before.state, before.hash])
  })

  it("is undone through the machine's own snapshot", () => {
    class Sum {
      #value: number
      constructor(value: number) {
        this.#value = value
      }
      add = (amount: number): number => (this.#value += amount)
    }
    const member = new Member(
      defineStateMachine({
        name: 'sum',
        initial: () => new Sum(0),
        commands: {
          add(sum, amount: number) {
            if (sum.add(amount) > 10) throw new Error('too much')
            return sum.add(0)
          },
        },
        snapshot: { save: sum => [Uint8Array.of(sum.add(0))], restore: ([part]) => new Sum(part![0]!) },
      }),
    )
    expect([4, 20, 30, 5, 2, 1].map(amount => member.call('add', amount))).toEqual([
      4,
      'too much',
      'too much',
      9,
      'too much',
      10,
    ])
  })

  it('keeps its changes in format 1, as old logs expect', () => {
    const member = new Member(bank)
    member.call('pay', { amount: 10, fails: true }, 1)
    expect(member.state.accounts.get('a')).toEqual({ sum: 90 })
  })

  it('makes no command run a third time', () => {
    const member = new Member(bank)
    runs = 0
    for (let step = 0; step < 100; step++) member.call('pay', { amount: 1, fails: step >= 20 })
    expect(runs).toBe(120)
  })

  it('makes no commands run again that have written many rows', () => {
    const member = new Member(bank)
    runs = 0
    for (let step = 0; step < 10; step++) member.call('fill', 500)
    member.call('pay', { amount: 1, fails: true })
    expect([runs, member.state.total, member.state.log.size]).toEqual([11, 5_000, 5_000])
  })

  it('repeats only brief work, and ends as on a member whose commands took no time', () => {
    const clock = new ManualClock()
    const slow = defineStateMachine({
      name: 'slow',
      initial: () => ({ count: 0, kept: null as unknown, rows: new Table<number, number>() }),
      commands: {
        work(state, fails: boolean) {
          clock.advance(milliseconds(4))
          state.rows.set(++state.count, 0)
          if (fails) throw new Error('halfway')
        },
        spoil: state => void (state.kept = () => {}),
      },
    })
    const [member, fast] = [new Member(slow, undefined, clock), new Member(slow)]
    for (let step = 0; step < 101; step++) for (const one of [member, fast]) one.call('work', false)
    const before = clock.now()
    member.call('work', true)
    expect(clock.now() - before).toBeLessThanOrEqual(milliseconds(16))
    fast.call('work', true)
    // A state that cannot be copied is still undone.
    for (const one of [member, fast]) {
      one.call('spoil')
      for (let step = 0; step < 10; step++) one.call('work', step === 9)
      expect([one.state.count, one.state.rows.size]).toEqual([110, 110])
    }
    expect(member.undo.saved).toEqual(fast.undo.saved)
  })

  it.each([
    ['plain', undefined],
    [
      'saved by its own snapshot',
      {
        save: (state: Padded) => [Buffer.from(JSON.stringify(state))],
        restore: ([part]: readonly Uint8Array[]): Padded => JSON.parse(Buffer.from(part!).toString()),
      },
    ],
  ])('goes back to the former copy if the state, %s, has become too large for a new one', (_, snapshot) => {
    const clock = new ManualClock()
    const growing = defineStateMachine({
      name: 'growing',
      initial: (): Padded => ({ count: 0, pad: '' }),
      commands: {
        pad(state, length: number) {
          runs++
          clock.advance(milliseconds(20))
          state.count++
          state.pad = 'x'.repeat(length)
        },
        spoil(state) {
          state.count = -1
          throw new Error('halfway')
        },
      },
      ...(snapshot && { snapshot }),
    })
    const member = new Member(growing, undefined, clock)
    for (const length of [1, 2, 70_000, 70_001]) member.call('pad', length)
    runs = 0
    expect(member.call('spoil')).toBe('halfway')
    // The last copy that fitted was taken before the third command.
    expect([runs, member.state.count, member.state.pad.length]).toEqual([2, 4, 70_001])
  })

  it.each([
    ['from rows', () => new Table([['a', { sum: 1 }]]), true],
    ['and filled', () => new Table<string, unknown>().set('b', 2).set('a', { sum: 1 }), true],
    [
      'with a row that is not plain',
      () => new Table<string, unknown>().set('a', { sum: 1 }).set('c', Math.abs),
      false,
    ],
  ])('keeps the rows of a table that it made %s, if the state is large', (_, make, throws) => {
    const member = new Member(
      defineStateMachine({
        name: 'large',
        initial: () => ({ pad: 'x'.repeat(70_000), rows: new Table<string, unknown>([['old', 0]]) }),
        commands: {
          replace(state) {
            state.rows = make()
            state.rows.delete('b')
            if (throws) throw new Error('halfway')
          },
          spoil({ rows }) {
            rows.clear()
            throw new Error('halfway')
          },
        },
      }),
    )
    for (const name of ['replace', 'spoil']) {
      expect(member.call(name)).toBeTypeOf('string')
      expect([...member.state.rows]).toEqual([['a', { sum: 1 }]])
      expect(new Member(member.machine as never, member).hash).toBe(member.hash)
    }
  })

  it('is undone only in tables while the state is large, from the same command on all members', () => {
    const member = new Member(bank)
    const isUndone = (one: typeof member): boolean => {
      const { total } = one.state
      one.call('pay', { amount: 1, fails: true })
      return one.state.total === total
    }
    member.call('pad', 70_000)
    const restored = new Member(bank, member)
    for (const one of [member, restored]) {
      expect([isUndone(one), isUndone(one), one.state.log.size]).toEqual([true, false, 0])
      one.call('pad', 0)
      for (let step = 0; step < 4_096; step++) one.call('pad', 0)
      expect(isUndone(one)).toBe(true)
    }
  })
})
