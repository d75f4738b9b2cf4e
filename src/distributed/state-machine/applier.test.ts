// @module-tag long
import { describe, expect, it } from 'vitest'
import { Applier } from './applier.ts'
import { encodeArgument, hashOfReply, isExpired, readReply, thrownReply } from './calls.ts'
import { LOG_FORMAT } from './capabilities.ts'
import { commandContext } from './context.ts'
import { defineStateMachine, type StateMachine } from './definition.ts'
import {
  callsEntry,
  capabilitiesEntry,
  closeEntry,
  leadEntry,
  openEntry,
  trialEntry,
  upgradeEntry,
} from './entries.ts'
import { OPEN_CALLS_MAX, SESSION_IDLE_MS, SESSIONS_MAX, VALUE_BYTES_MAX } from './limits.ts'
import { lookAhead } from './look-ahead.ts'

const SESSION = 2

/** Members that apply one log. The first one leads. */
class Group {
  readonly log: Uint8Array[] = []
  members: Applier[]
  machine: StateMachine
  nowMs = 1_000
  private number = 0

  constructor(machine: StateMachine, others = [machine, machine], version = machine.version) {
    this.machine = machine
    this.members = [machine, ...others].map(one => new Applier(one))
    this.lead(version)
    this.commit(openEntry(this.nowMs, SESSION))
  }

  get leader(): Applier {
    return this.members[0]!
  }

  get faults(): (string | undefined)[] {
    return this.members.map(member => member.fault?.kind)
  }

  lead(version: number): void {
    this.commit(leadEntry(this.nowMs, this.machine.name, version, 77n))
  }

  commit(entry: Uint8Array): Uint8Array[][] {
    const index = this.log.push(entry)
    return this.members.map(member => member.apply(index, entry))[0]!
  }

  send(name: string, value: unknown, number: number, firstOpen = number, session = SESSION): Uint8Array {
    const calls = [{ number, name, argument: encodeArgument(this.machine, name, value) }]
    return this.commit(
      callsEntry(this.nowMs, [{ session, version: this.machine.version, firstOpen, calls }]),
    )[0]![0]!
  }

  call(name: string, value?: unknown): unknown {
    return readReply(this.machine, this.send(name, value, ++this.number))
  }

  query(name: string, value?: unknown): unknown {
    const { machine } = this
    return readReply(machine, this.leader.query(name, encodeArgument(machine, name, value), machine.version))
  }

  /** @returns whether a comparison was due */
  compare(reporters = this.members, afterMs = 1_000): boolean {
    this.nowMs += afterMs
    const checkpoint = this.leader.checkpointEntry(this.nowMs)
    if (checkpoint === null) return false
    this.commit(checkpoint)
    const reports = reporters.flatMap(member => member.report(this.log.length) ?? [])
    const verdict = this.leader.verdictEntry(reports, this.members.length)
    if (verdict !== null) this.commit(verdict)
    return true
  }

  /** Starts a member again from the whole log. */
  replay(machine: StateMachine): Applier {
    const member = new Applier(machine)
    for (const [i, entry] of this.log.entries()) member.apply(i + 1, entry)
    return member
  }

  /** Starts a member from the leader's snapshot. */
  restored(machine = this.machine): Applier {
    const member = new Applier(machine)
    member.restore(this.leader.snapshot().parts)
    return member
  }
}

const failure = (fields: object, message = ''): unknown =>
  expect.objectContaining({ ...fields, message: expect.stringContaining(message) })

/** Stands for a clock: each reading differs. */
let ticks = 0

/** @param stamp - gives the time that commands use @param seatCount - sets the state's size */
const ticketsWith = (stamp: (nowMs: number) => number, seatCount = 0) =>
  defineStateMachine({
    name: 'tickets',
    initial: () => ({
      sold: 0,
      last: 0,
      kept: null as unknown,
      seats: Array.from({ length: seatCount }, () => ({})),
    }),
    commands: {
      buy: (state, count: number) => (state.sold += count),
      stamp(state, _, { nowMs }) {
        state.last = stamp(nowMs)
      },
      time: (_state, _, { nowMs }) => stamp(nowMs),
      draw: (_state, _, { random }) => random(),
      pad: (_state, length: number) => Buffer.alloc(length),
      keep(state, isPlain: boolean) {
        state.kept = isPlain ? null : { at: [new URL('http://example.com')] }
      },
    },
    queries: { sold: state => state.sold, take: state => state.sold++ },
  })
const tickets = ticketsWith(nowMs => nowMs)
const unsteady = ticketsWith(() => ++ticks)

describe('a command', () => {
  it('gets a time that never goes back, and the same random numbers on each member', () => {
    const group = new Group(tickets)
    group.members[1] = group.restored()
    group.nowMs = 500
    expect(group.call('time')).toBe(1_000)
    expect(new Set([group.call('draw'), group.call('draw')]).size).toBe(2)
    group.members[2] = group.restored()
    group.call('draw')
    group.compare()
    expect(group.faults).toEqual([undefined, undefined, undefined])
  })

  const failing = (action: () => unknown): Group =>
    new Group(defineStateMachine({ ...tickets, commands: { act: action }, queries: { read: action } }))
  const throwing = (thrown: unknown) => () => {
    throw thrown
  }

  it("is compared without its error's other properties, as in the logs that exist", () => {
    const hashOf = (more: object) =>
      hashOfReply(thrownReply(Object.assign(new Error('no \ud800'), { code: 7, ...more }), true))
    expect(hashOf({ details: [1] })).toBe(hashOf({}))
    expect(hashOf({ code: 8 })).not.toBe(hashOf({}))
  })

  it.each<[() => unknown, object, string]>([
    [
      throwing(Object.assign(new RangeError('sold out'), { code: 'SOLD' })),
      { name: 'RangeError', code: 'SOLD' },
      'sold out',
    ],
    [
      throwing(
        Object.assign(new Error('too few'), {
          retry() {},
          large: Buffer.alloc(100_000),
          outcome: 'forged',
          details: { left: 2n, seats: new Set(['a']) },
        }),
      ),
      { details: { left: 2n, seats: new Set(['a']) } },
      'too few',
    ],
    [throwing('no'), { name: 'Error' }, 'no'],
    [throwing(undefined), { name: 'Error' }, 'undefined'],
    [throwing({ left: 0 }), { name: 'Error' }, '{"left":0}'],
    [throwing({ left: 0n }), { name: 'Error' }, 'cannot be shown'],
    [throwing(new Error('x'.repeat(2 * VALUE_BYTES_MAX))), { name: 'Error' }, 'xxx'],
    [() => Promise.reject(new Error('late')), { code: 'ERR_BAD_ARGUMENT' }, 'returned a Promise'],
    [
      () => ({ next() {} }),
      { code: 'ERR_BAD_ARGUMENT' },
      'ran, but its result cannot be encoded: result.next is a function',
    ],
    [() => Buffer.alloc(VALUE_BYTES_MAX), { code: 'ERR_MSG_TOO_LONG' }, 'its result exceeds 1'],
  ])('that fails is done, and the group goes on: %#', (action, fields, message) => {
    const group = failing(action)
    expect(() => group.call('act')).toThrow(
      failure({ ...fields, mayHaveRun: true, outcome: 'answered' }, message),
    )
    expect(() => group.query('read')).toThrow(failure({ ...fields, mayHaveRun: false }, message))
    group.compare()
    expect(group.faults).toEqual([undefined, undefined, undefined])
  })

  it('fails if it takes its context for a second argument', () => {
    const book = (_: unknown, room: string, slot: unknown): string => `${room}@${slot}`
    const group = new Group(defineStateMachine({ ...tickets, commands: { book } }))
    expect(() => group.call('book', 'a')).toThrow('is its context, not a second argument')
  })

  it.each(['toString', 'sold', 'byu'])('is refused if its name is %s', name => {
    expect(() => new Group(tickets).call(name)).toThrow(
      failure({ code: 'ERR_NOT_FOUND', outcome: 'refused' }),
    )
  })

  it('is refused if its argument cannot be encoded or decoded', () => {
    expect(() => encodeArgument(tickets, 'buy', [/a/])).toThrow(
      'tickets.buy cannot be encoded: argument[0] is an',
    )
    const group = new Group(tickets)
    const calls = [{ number: 1, name: 'buy', argument: Uint8Array.of(0xff) }]
    const [replies] = group.commit(callsEntry(0, [{ session: SESSION, version: 1, firstOpen: 1, calls }]))
    expect(() => readReply(tickets, replies![0]!)).toThrow(
      failure({ mayHaveRun: false }, 'cannot be decoded'),
    )
  })

  it("goes through the user's codec", () => {
    const group = new Group(
      defineStateMachine({
        ...tickets,
        commands: { next: (_state, url: URL) => new URL('b', url), nothing() {} },
        codec: {
          encode: (url: URL) => Buffer.from(url.href),
          decode: bytes => new URL(String(Buffer.from(bytes))),
        },
      }),
    )
    expect(group.call('next', new URL('http://example.com/a'))).toEqual(new URL('http://example.com/b'))
    expect(group.call('nothing')).toBeUndefined()
  })
})

describe('a session', () => {
  const bytesOf = ({ leader }: Group): number => Buffer.concat([...leader.snapshot().parts]).length

  it('answers a retry with the first reply, also after a snapshot', () => {
    const group = new Group(tickets)
    group.send('buy', 2, 1, 1)
    group.send('buy', 3, 2, 1)
    group.members[0] = group.restored()
    expect([1, 2].map(number => readReply(tickets, group.send('buy', 9, number, 1)))).toEqual([2, 5])
    expect(group.query('sold')).toBe(5)
  })

  it('never runs a call that its client has finished or given up', () => {
    const group = new Group(tickets)
    group.send('buy', 1, 1)
    group.send('buy', 1, 3)
    expect([1, 2].map(number => isExpired(group.send('buy', 1, number)))).toEqual([true, true])
    expect(() => readReply(tickets, group.send('buy', 1, 3 + OPEN_CALLS_MAX, 3))).toThrow(
      failure({ code: 'ERR_BUSY' }),
    )
    expect(group.query('sold')).toBe(2)
  })

  it('never runs a delayed call after a later one', () => {
    const group = new Group(tickets)
    for (const number of [1, 3, 2]) group.send('buy', number, number, 1)
    expect(group.query('sold')).toBe(4)
  })

  it.each<[string, (group: Group) => unknown]>([
    ['is closed', group => group.commit(closeEntry(SESSION))],
    ['is idle', group => (group.nowMs += SESSION_IDLE_MS)],
    [
      'is displaced',
      group => Array.from({ length: SESSIONS_MAX }, (_, i) => group.commit(openEntry(0, 10 + i))),
    ],
  ])('leaves a retry unknown once it %s', (_, end) => {
    const group = new Group(tickets, [])
    group.send('buy', 1, 1)
    end(group)
    expect(() => readReply(tickets, group.send('buy', 1, 1))).toThrow(
      failure({ outcome: 'unknown' }, 'session has ended'),
    )
    expect(group.query('sold')).toBe(1)
  })

  it('needs no more memory after many calls', () => {
    const group = new Group(tickets, [])
    for (let i = 0; i < 2_000; i++) group.call('buy', 1)
    group.compare()
    expect(bytesOf(group)).toBeLessThan(300)
  })

  it('forgets replies beyond the limit, but not that their calls ran', () => {
    const group = new Group(tickets, [])
    const pad = (number: number): Uint8Array => group.send('pad', VALUE_BYTES_MAX - 8, number, 1)
    expect(Array.from({ length: 66 }, (_, i) => pad(i + 1)).some(isExpired)).toBe(false)
    expect([1, 66].map(pad).map(isExpired)).toEqual([false, true])
  })
})

describe('the comparison', () => {
  it('stops only the member that differs, at the exact command of a small state', () => {
    const group = new Group(tickets, [tickets, unsteady])
    for (const name of ['buy', 'draw', 'stamp', 'buy']) group.call(name, 1)
    group.compare()
    expect(group.faults).toEqual([undefined, undefined, 'differs'])
    expect(group.members[2]!.fault!.error.message).toMatch(
      /at fault is "stamp" \(entry 5\)\. The state differs after it$/,
    )
    expect(() => group.members[2]!.snapshot()).toThrow('differs from the majority')
  })

  it('keeps a member stopped whose results differ, and lets it give no answer', () => {
    const group = new Group(unsteady, [tickets, tickets])
    group.call('time')
    group.compare()
    expect(() => group.call('buy', 1)).toThrow(
      failure({ mayHaveRun: true }, '"time" (entry 3). The result of it differs'),
    )
    group.compare()
    expect(() => group.query('sold')).toThrow(failure({ code: 'ERR_MODULE_FAULT', mayHaveRun: false }))
  })

  it('names a query that writes', () => {
    const group = new Group(tickets)
    group.query('sold')
    group.compare()
    expect(group.compare()).toBe(false)
    group.query('take')
    group.compare()
    expect(group.faults).toEqual(['differs', undefined, undefined])
    expect(group.leader.fault!.error.message).toMatch(
      /No command ran.*A query may have changed the state: .* "take"$/,
    )
  })

  it('names an initial state that differs', () => {
    const group = new Group(
      defineStateMachine({ ...tickets, initial: () => ({ ...tickets.initial(), last: ++ticks }) }),
    )
    group.compare()
    expect(group.leader.fault!.error.message).toContain('"initial" (entry 1)')
  })

  it('finds a difference on a member that replays the log, or restores a snapshot before the verdict', () => {
    const group = new Group(tickets)
    group.call('buy', 1)
    group.commit(group.leader.checkpointEntry(2_000)!)
    const reports = group.members.map(member => member.report(4)!)
    group.members[2] = group.restored(unsteady)
    expect(group.members[2].report(4)).toEqual(reports[0])
    group.call('stamp')
    group.commit(group.leader.verdictEntry(reports, 3)!)
    group.nowMs = 2_000
    expect(group.faults).toEqual([undefined, undefined, undefined])
    group.compare(group.members.slice(0, 2))
    for (const member of [group.members[2], group.replay(unsteady)])
      expect(member.fault!.error.message).toContain('"stamp" (entry 5)')
  })

  it.each(['stamp', 'time'])(
    'stops all after %s has no majority, until all restart with mended code',
    name => {
      const group = new Group(unsteady)
      group.call(name)
      const taken = group.leader.snapshot()
      group.compare()
      group.compare()
      expect(group.faults).toEqual(['no-majority', 'no-majority', 'no-majority'])
      expect(taken.isAgreed()).toBe(false)
      for (const i of [2, 1, 0]) {
        group.members[i] = group.replay(tickets)
        group.compare()
      }
      expect(group.faults).toEqual([undefined, undefined, undefined])
      expect(group.call('buy', 2)).toBe(2)
      expect(group.replay(tickets).fault).toBeNull()
    },
  )

  it.each([[[]], [[tickets, tickets]]])('stops edited code that gives the log other effects: %#', others => {
    const buy = (state: { sold: number }, count: number) => (state.sold += 2 * count)
    const edited = defineStateMachine({ ...tickets, commands: { buy } })
    const group = new Group(tickets, others)
    const restartAll = (machine: StateMachine): unknown[] => {
      for (const i of group.members.keys()) {
        group.members[i] = group.replay(machine)
        group.compare()
      }
      return [...new Set(group.faults)]
    }
    group.call('buy', 1)
    group.compare()
    expect(restartAll(edited)).toEqual(['differs'])
    expect(group.leader.fault!.error.message).toMatch(/"buy" \(entry 3\).*changed without a new version/)
    expect(restartAll(tickets)).toEqual([undefined])
    expect(group.query('sold')).toBe(1)
    expect(restartAll({ ...edited, acceptReplayUpTo: 3 })).toEqual(['differs'])
    expect(restartAll({ ...edited, acceptReplayUpTo: group.log.length })).toEqual([undefined])
    expect(group.query('sold')).toBe(2)
  })

  it('lets an absent member decide between two that differ', () => {
    const group = new Group(tickets, [unsteady, tickets])
    group.call('time')
    group.compare([group.members[1]!])
    expect(group.faults).toEqual([undefined, undefined, undefined])
    group.compare(group.members.slice(0, 2))
    expect(group.leader.fault?.kind).toBe('no-majority')
    group.compare()
    expect(group.faults).toEqual([undefined, 'no-majority', undefined])
  })

  it('digests a large state rarely, and then lists the commands since the last digest', () => {
    const large = ticketsWith(nowMs => nowMs, 20_000)
    const group = new Group(large, [large, ticketsWith(() => ++ticks, 20_000)])
    group.compare()
    for (const name of ['buy', 'stamp', 'buy']) group.call(name, 1)
    const taken = group.leader.snapshot()
    expect(group.compare(group.members, 500)).toBe(true)
    expect([group.faults[2], taken.isAgreed()]).toEqual([undefined, false])
    group.compare()
    expect(taken.isAgreed()).toBe(true)
    expect(group.members[2]!.fault!.error.message).toMatch(
      /at fault is "buy" \(entry 5\)\. Later commands .*: "stamp"$/,
    )
  })

  it('lets a replay skip digests while the size of the state changes, and is in step afterwards', () => {
    let digests = 0
    const resized = (skew: number) =>
      defineStateMachine({
        name: 'resized',
        initial: () => ({ bytes: 0 }),
        commands: { resize: (state, bytes: number) => void (state.bytes = bytes + skew) },
        snapshot: {
          save({ bytes }) {
            digests++
            return [new Uint8Array(bytes)]
          },
          restore: ([part]) => ({ bytes: part!.length }),
        },
      })
    const group = new Group(resized(0), [])
    const resize = (): void => {
      for (const bytes of [50_000, 10, 40_000, 10, 20_000, 60_000]) {
        for (let i = 0; i < 3; i++) group.call('resize', bytes + i)
        group.compare()
      }
    }
    const replay = (skew: number): Applier => {
      const { log } = group
      const member = new Applier(resized(skew))
      member.progress.skipDigestsBefore(lookAhead(index => log[index - 1]!, 1, log.length).agreedCheckpoint)
      digests = 0
      for (const [i, entry] of log.entries()) member.apply(i + 1, entry)
      return member
    }
    resize()
    const member = replay(0)
    // The initial state, the command that made it large, and the last checkpoint.
    expect([digests, member.isAgreed]).toEqual([3, true])
    group.members.push(member)
    resize()
    expect(group.faults).toEqual([undefined, undefined])
    expect(replay(1).fault?.kind).toBe('differs')
  })

  it('digests a large state sooner after large commands, since the log is kept until then', () => {
    const group = new Group(ticketsWith(nowMs => nowMs, 20_000))
    group.compare()
    for (let i = 0; i < 8; i++) group.call('stamp', Buffer.alloc(1_000_000))
    const taken = group.leader.snapshot()
    group.compare(group.members, 500)
    expect(taken.isAgreed()).toBe(true)
  })

  it('accepts a constant that commands put into the state, after a restore', () => {
    const free = { holder: null }
    const commands = { add: (state: object[]) => state.push(free) }
    const group = new Group(defineStateMachine({ name: 'seats', initial: (): object[] => [], commands }))
    group.call('add')
    group.members[1] = group.restored()
    for (let i = 0; i < 300; i++) group.call('add')
    group.compare()
    expect(group.faults).toEqual([undefined, undefined, undefined])
  })
})

describe('a snapshot', () => {
  const blobs = (isComplete: boolean) =>
    defineStateMachine({
      name: 'blobs',
      initial: () => ({ count: 0, blobs: [] as Uint8Array[] }),
      commands: {
        add(state, length: number) {
          state.blobs.push(new Uint8Array(length).fill(7))
          return ++state.count
        },
        wipe: state => void state.blobs.map(blob => blob.fill(0)),
      },
      snapshot: {
        save: state => state.blobs,
        restore: parts => ({ count: isComplete ? parts.length : 0, blobs: [...parts] }),
      },
    })

  it("keeps the user's parts as they were when it was taken", () => {
    const group = new Group(blobs(true), [])
    const lengths = [0, 1, 2_500_000, 0]
    for (const length of lengths) group.call('add', length)
    const { parts } = group.leader.snapshot()
    group.call('wipe')
    expect(Math.max(...Array.from(parts, part => part.length))).toBe(128 * 1024)
    const member = new Applier(group.machine)
    member.restore(parts)
    const state = member.state as { blobs: Uint8Array[] }
    expect(state.blobs.map((blob, i) => Buffer.alloc(lengths[i]!, 7).equals(blob))).toEqual(
      lengths.map(() => true),
    )
    expect(() => new Applier(group.machine).restore([...parts].slice(0, -1))).toThrow('ends too early')
  })

  it('is named if it omits a field', () => {
    const group = new Group(blobs(false))
    group.call('add', 1)
    group.members[1] = group.restored()
    group.lead(1)
    group.compare()
    group.call('add', 1)
    group.compare()
    expect(group.members[1].fault!.error.message).toMatch(/"add" \(entry 7\).*has restored a snapshot/)
  })

  it('is impossible from the command on that stores what is not plain, until another removes it', () => {
    const group = new Group(tickets)
    group.call('keep', false)
    const message = 'after "keep" (entry 3): state.kept.at[0] is an instance of URL'
    expect(group.leader.unsaveable?.message).toContain(message)
    expect(() => group.leader.snapshot()).toThrow(message)
    group.call('keep', true)
    group.compare()
    expect([group.leader.unsaveable, group.leader.fault]).toEqual([null, null])
  })

  const constant = {}
  it.each<[object, string]>([
    [{ initial: () => 0 }, 'must return an object that commands can change'],
    [{ initial: () => ({ list: new WeakMap() }) }, 'state.list is an instance of WeakMap'],
    [{ snapshot: { save: () => Buffer.of(1), restore() {} } }, 'must return an array of Uint8Arrays'],
    [{ initial: () => constant, snapshot: { save: () => [], restore() {} } }, 'a new object each time'],
  ])('is tried at the start: %#', (change, message) => {
    expect(() => new Applier({ ...tickets, ...change })).toThrow(message)
  })
})

describe('versions', () => {
  const second = (migrate: (former: { sold: number }) => { total: number }) =>
    defineStateMachine({
      name: 'tickets',
      version: 2,
      initial: () => ({ total: 0 }),
      commands: { buy: (state, count: number) => (state.total += 10 * count) },
      upgrade: { from: tickets, migrate },
    })
  const v2 = second(({ sold }) => ({ total: 10 * sold }))
  const { upgrade: _, ...bare } = v2

  it('run the former definition until one entry migrates all members', () => {
    const group = new Group(v2, [v2, tickets], 1)
    expect(() => group.call('buy', 1)).toThrow(failure({ mayHaveRun: false }, 'runs version 1'))
    group.machine = tickets
    expect(group.call('buy', 2)).toBe(2)
    group.members[2] = group.restored(v2)
    group.lead(2)
    group.lead(2)
    expect(group.call('buy', 1)).toBe(30)
    group.compare()
    for (const member of [...group.members, group.replay(v2), group.restored(bare)])
      expect(member).toMatchObject({ version: 2, state: { total: 30 }, fault: null })
    for (const member of [group.replay(tickets), group.restored(tickets)])
      expect(member.fault!.error).toMatchObject({ hint: 'start this member with version 2' })
  })

  it('apply nothing without an upgrade, or under another name', () => {
    const group = new Group(tickets)
    group.call('buy', 1)
    for (const member of [group.replay(bare), group.restored(bare)]) {
      expect(member.fault!.error.message).toContain('needs version 1, and the code has version 2')
      expect(member.state).toEqual({ total: 0 })
    }
    expect(group.replay({ ...tickets, name: 'seats' }).fault!.error.message).toContain(
      'tickets, not to seats',
    )
  })

  it('stay as they are if a command runs between the trial and the upgrade, also for the former code', () => {
    const picky = second(({ sold }) => (sold > 0 ? (undefined as never) : { total: 0 }))
    const group = new Group(picky, [], 1)
    group.machine = tickets
    group.commit(capabilitiesEntry({ format: 2, commands: ['buy'] }))
    group.commit(trialEntry(2))
    expect(group.leader.trial).toMatchObject({ failure: null })
    group.call('buy', 1)
    group.commit(upgradeEntry({ version: 2, commandCount: 0, commands: ['buy'] }))
    expect(group.call('buy', 1)).toBe(2)
    for (const member of [group.leader, group.replay(tickets), group.restored(tickets)])
      expect(member).toMatchObject({ version: 1, state: { sold: 2 }, fault: null })
  })

  it('halt at a migration that fails, and go on with a mended one', () => {
    const broken = second(() => undefined as never)
    const group = new Group(broken, [], 1)
    group.lead(2)
    expect(() => group.call('buy', 1)).toThrow(failure({ mayHaveRun: true }, 'cannot change to version 2'))
    expect(group.replay(v2)).toMatchObject({ state: { total: 10 }, fault: null })
  })
})

describe('the formats', () => {
  it('stay as they are, because logs and snapshots outlive a release', () => {
    const group = new Group(tickets, [])
    group.call('buy', 2)
    group.compare()
    group.commit(closeEntry(9))
    const hex = (all: readonly Uint8Array[]): string[] => all.map(bytes => Buffer.from(bytes).toString('hex'))
    expect(hex(group.log)).toMatchInlineSnapshot(`
      [
        "01001903e8677469636b65747301c2414d",
        "01011903e802",
        "01031903e80201018301636275794102",
        "01041907d0f5183f",
        "0105000481d840581c0000000000000004cadc935000000000bfc1b1b5105a0725cadc9350",
        "01020009",
      ]
    `)
    expect(hex([...group.leader.snapshot().parts])).toMatchInlineSnapshot(`
      [
        "01000000c2a8646e616d65677469636b6574736776657273696f6e0167636c7573746572c2414d656e6f774d731907d06c636f6d6d616e64436f756e74016e737570657273656465645570546f006873657373696f6e7381a56269640266757365644d731903e86966697273744f70656e016a6c6173744e756d62657201677265706c696573d90103a101d8404200026a636f6d70617269736f6ea4656e6f746573806770656e64696e67f66b62756467657442797465731980006973697a654279746573183f0000001ed81ca464736f6c6402646c61737400646b657074f6657365617473d81c80",
      ]
    `)
    expect(commandContext(0, 1, () => {}).random()).toMatchInlineSnapshot(`0.5636717720710586`)
  })

  it('halt a member that does not know them', () => {
    for (const entry of [Uint8Array.of(2), Uint8Array.of(1, 20)]) {
      const group = new Group(tickets, [])
      group.commit(entry)
      expect(group.leader.fault!.error.message).toContain('a later version of Putnext')
    }
    const member = new Applier(tickets)
    member.restore([Uint8Array.of(LOG_FORMAT + 1)])
    expect(member.fault?.kind).toBe('version')
  })
})
