/** What one member does with the answers of its core, on a disk in virtual time. */
import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Journal } from '../../../src/distributed/store/journal/journal.ts'
import {
  MemberLog,
  type MemberLogOptions,
  type RaftTransport,
} from '../../../src/distributed/store/raft/member-log.ts'
import { type Members, RaftKind } from '../../../src/distributed/store/raft/raft-types.ts'
import { World } from '../../../src/entry/sim.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { type Instant, milliseconds } from '../../../src/stack/base/time.ts'
import { createTimers } from '../../../src/stack/machine/deadline.ts'

const [LEADER, LATE] = [1n, 2n]
const place = { address: '192.0.2.1', port: 1 }
const members: Members = {
  all: [LEADER, LATE].map(id => ({ id, name: `m${id}`, ...place })),
  ...{ voters: [LEADER], leaving: [], removed: [], witness: null, level: 1 },
}
const LAST = 10

/** Without other `parts`, the only voter; it has what the other member lacks in a snapshot only. */
async function member(
  world: World,
  others: Partial<RaftTransport>,
  parts: Partial<MemberLogOptions> = {},
): Promise<MemberLog> {
  const machine = world.machine('n1')
  const { clock } = machine
  const random = new Prng(1)
  const nothing = (): void => {}
  const opened = async (): Promise<MemberLog> => {
    const place = { disk: machine.disk.mount(), folder: '/j', owner: 'n1' }
    const journal = await Journal.open({ ...place, random, found: true })
    for (let i = 0; i < LAST; i++) journal.append(1, Uint8Array.of(i))
    await journal.flush()
    await journal.saveSnapshot({ index: LAST, term: 1 }, [Uint8Array.of(1)])
    await journal.compact()
    return MemberLog.open({
      ...{ id: LEADER, journal, members: { index: LAST, members }, retainedBytes: 0, random, clock },
      settings: { electionTimeout: milliseconds(500), heartbeat: milliseconds(20) },
      timers: createTimers(machine),
      transport: { send: nothing, ...others } as RaftTransport,
      ...{
        onCommitted: () => Number.POSITIVE_INFINITY,
        onLeadership: nothing,
        onDamaged: nothing,
        onEnded: nothing,
      },
      ...parts,
    })
  }
  const log = await world.until(opened())
  log.begin()
  await world.run(100)
  return log
}

it('one snapshot at a time is on its way to a member, also if that seems out of reach meanwhile', async () => {
  const world = new World({ seed: 1 })
  const arrivals: ((last: number | null) => void)[] = []
  const sendSnapshot = (): Promise<number | null> => new Promise(resolve => arrivals.push(resolve))
  const log = await member(world, { sendSnapshot })
  expect(log.core.role).toBe('leader')
  const appended = { isAccepted: false, index: 0, term: 0, round: 0, forgot: 0 }
  const body = { kind: RaftKind.RAFT_APPENDED, appended }
  log.receive([{ from: LATE, to: LEADER, term: log.core.term, body }])
  await world.run(100)
  expect(arrivals).toHaveLength(1)
  for (let i = 0; i < 10; i++) {
    log.unreachable(LATE)
    await world.run(100)
  }
  expect(arrivals).toHaveLength(1)
  arrivals[0]!(null)
  await world.run(1_000)
  expect(arrivals).toHaveLength(2)
  arrivals[1]!(LAST)
  await world.run(1_000)
  expect(arrivals).toHaveLength(2)
  await world.until(log.close())
  await world.end()
})

it('a member stands for no election while it still applies what it knows to be committed', async () => {
  const world = new World({ seed: 1 })
  let applied = LAST - 1
  const sent: RaftKind[] = []
  const log = await member(
    world,
    { send: messages => sent.push(...messages.map(({ body }) => body.kind)) },
    {
      members: { index: LAST, members: { ...members, voters: [LEADER, LATE] } },
      onCommitted: () => applied,
      // Short, since a member that has more to apply takes a turn in each microsecond.
      settings: { electionTimeout: milliseconds(10), heartbeat: milliseconds(1) },
    },
  )
  expect(sent).toEqual([])
  applied = LAST
  await world.run(20)
  expect(sent).toContain(RaftKind.RAFT_PRE_VOTE)
  await world.until(log.close())
  await world.end()
})

it('entries carry a heartbeat that is nearly due, and other heartbeats keep their interval', async () => {
  const world = new World({ seed: 1 })
  /** The first message of each round. A round's number is the time at which it began, in µs. */
  const firsts: { round: number; entryCount: number }[] = []
  let answering: MemberLog | undefined
  const send: RaftTransport['send'] = messages => {
    for (const { term, body } of messages) {
      if (body.kind !== RaftKind.RAFT_APPEND) continue
      const { round, entries, previousIndex } = body.append
      if (round !== firsts.at(-1)?.round) firsts.push({ round, entryCount: entries.length })
      const appended = { isAccepted: true, index: previousIndex + entries.length, term: 0, round, forgot: 0 }
      const answer = { from: LATE, to: LEADER, term, body: { kind: RaftKind.RAFT_APPENDED, appended } }
      queueMicrotask(() => answering?.receive([answer]))
    }
  }
  const log = await member(world, { send }, { hasEarlyHeartbeats: true })
  answering = log
  await world.run(100)
  firsts.splice(0, firsts.length - 1)
  const start = firsts[0]!.round
  const runUntil = (ms: number): Promise<unknown> =>
    world.run(ms - (world.machine('n1').clock.now() - start) / 1_000)
  // The interval is 20 ms, so the first entry is too early for the next heartbeat.
  for (const ms of [54, 76]) {
    await runUntil(ms)
    log.append(Uint8Array.of(0))
    log.decide()
  }
  await runUntil(120)
  expect(firsts.map(({ round, entryCount }) => [Math.round((round - start) / 1_000), entryCount])).toEqual([
    [0, 0],
    [20, 0],
    [40, 0],
    [60, 0],
    [76, 1],
    [96, 0],
    [116, 0],
  ])
  await world.until(log.close())
  await world.end()
})

it('a follower that catches up rests for a whole turn of the event loop, and then goes on by itself', async () => {
  const world = new World({ seed: 1 })
  const { clock } = world.machine('n1')
  const count = 5
  let applied = LAST
  let workTime = 0
  let isSent = false
  const log = await member(
    world,
    {},
    {
      members: { index: LAST, members: { ...members, voters: [LEADER, LATE] } },
      clock: { ...clock, now: () => (clock.now() + workTime) as Instant },
      // Each portion is one entry, and takes 3 ms.
      onCommitted() {
        if (applied === LAST + count || !isSent) return applied
        workTime += milliseconds(3)
        return ++applied
      },
    },
  )
  const entries = Array.from({ length: count }, () => ({ term: 1, data: Uint8Array.of(0) }))
  const append = { previousIndex: LAST, previousTerm: 1, commit: LAST + count, round: 1, entries }
  isSent = true
  log.receive([{ from: LATE, to: LEADER, term: 1, body: { kind: RaftKind.RAFT_APPEND, append } }])
  /** Like the messages of one read, which each start a turn. */
  const appliedAfterTurns = async (): Promise<number> => {
    for (let left = 20; left > 0; left--) await Promise.resolve(log.decide())
    return applied - LAST
  }
  expect(await appliedAfterTurns()).toBe(3)
  await setImmediate()
  expect(await appliedAfterTurns()).toBe(3)
  await setImmediate()
  expect(applied - LAST).toBe(4)
  await world.run(50)
  expect(applied - LAST).toBe(count)
  await world.until(log.close())
  await world.end()
})
