/** Rules of Raft that campaigns seldom put to the test, step by step. */
import { describe, expect, it } from 'vitest'
import {
  type Members,
  Raft,
  type RaftMessage,
  writeMembers,
} from '../../../src/distributed/store/raft/index.ts'
import { VOTE_LOST } from '../../../src/distributed/store/raft/raft-state.ts'
import { type Appended, type RaftBody, RaftKind } from '../../../src/distributed/store/raft/raft-types.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { type Duration, type Instant, milliseconds } from '../../../src/stack/base/time.ts'
import { DiskLog } from './disk-log.ts'

const TIMEOUT_MS = 20
const settings = { electionTimeout: milliseconds(TIMEOUT_MS), heartbeat: milliseconds(5) }
const voters = [1n, 2n, 3n]
const members: Members = {
  all: voters.map(id => ({ id, name: `m${id}`, address: '192.0.2.1', port: 1 })),
  ...{ voters, leaving: [], removed: [], witness: null, level: 1 },
}
const at = (ms: number): Instant => milliseconds(1_000 + ms) as number as Instant
const command = (): Uint8Array => new Uint8Array([0])

/** Member 1 of three, with entries of these terms on its disk. */
function member(
  terms: readonly number[] = [],
  term = terms.at(-1) ?? 0,
  more: { readonly loyalty?: Duration } = {},
): { raft: Raft; log: DiskLog } {
  const log = new DiskLog(members, () => {})
  for (const one of terms) log.append(one, command())
  log.keepVote({ term, candidate: 0n })
  log.flush()()
  const options = { id: 1n, log, members: { index: 0, members }, random: new Prng(1), now: at(0) }
  return { raft: new Raft({ ...options, settings: { ...settings, ...more } }), log }
}

const says = (from: bigint, term: number, body: RaftBody): RaftMessage => ({ from, to: 1n, term, body })
const appended = (from: bigint, term: number, index: number, more: Partial<Appended> = {}): RaftMessage =>
  says(from, term, {
    kind: RaftKind.RAFT_APPENDED,
    appended: { isAccepted: true, index, term: 0, round: 0, forgot: 0, ...more },
  })
const ask = { lastIndex: 9, lastTerm: 9, isTransfer: false }
const kindsOf = (messages: readonly RaftMessage[]): number[] => messages.map(({ body }) => body.kind)

/** Elected by member 2, with its first entry on no other disk. */
function leader(terms?: readonly number[]): ReturnType<typeof member> {
  const found = member(terms)
  const { raft, log } = found
  const term = raft.term + 1
  raft.tick(raft.pollAt)
  raft.receive(says(2n, term, { kind: RaftKind.RAFT_PRE_VOTED, preVoted: true }), at(41))
  raft.take()
  log.flush()()
  raft.receive(says(2n, term, { kind: RaftKind.RAFT_VOTED, voted: true }), at(42))
  expect(raft).toMatchObject({ role: 'leader', term, leader: 1n })
  log.flush()()
  raft.flushed(at(43))
  return found
}

describe('raft', () => {
  it('a second leader of the same term is refused and counted', () => {
    const { raft, log } = member([1])
    const append = {
      previousIndex: 1,
      previousTerm: 1,
      commit: 2,
      round: 0,
      entries: [{ term: 1, data: command() }],
    }
    raft.receive(says(2n, 1, { kind: RaftKind.RAFT_APPEND, append: { ...append, entries: [] } }), at(1))
    raft.receive(says(3n, 1, { kind: RaftKind.RAFT_APPEND, append }), at(2))
    expect(raft).toMatchObject({ leader: 2n, splitBrainMessages: 1, commitIndex: 1 })
    expect(log.lastIndex).toBe(1)
  })

  it('no message of a faulty member trips an assertion', () => {
    const roles = new Set<string>()
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Prng(seed)
      const oneOf = <T>(...all: T[]): T => all[random.below(all.length)]!
      const { raft, log } = member([1, 1])
      const near = (value: number): number =>
        random.below(200) === 0
          ? Number.MAX_SAFE_INTEGER
          : Math.min(Number.MAX_SAFE_INTEGER, Math.max(0, value + oneOf(-2, -1, 0, 0, 0, 1)))
      for (let step = 0; step < 100; step++) {
        const [index, term, yes] = [near(log.lastIndex), near(raft.term), random.below(4) > 0]
        const group = writeMembers({ ...members, voters: oneOf([], [1n], [2n, 3n], voters) })
        const entries = Array.from({ length: random.below(3) }, () => ({
          term,
          data: oneOf(command(), command(), group),
        }))
        const vote = { lastIndex: index, lastTerm: term, isTransfer: yes }
        const body = oneOf<RaftBody>(
          {
            kind: RaftKind.RAFT_APPEND,
            append: {
              previousIndex: index,
              previousTerm: near(log.termAt(index) ?? 0),
              commit: near(index),
              round: step,
              entries,
            },
          },
          {
            kind: RaftKind.RAFT_APPENDED,
            appended: { isAccepted: yes, index, term, round: step, forgot: oneOf(0, 0, 7) },
          },
          { kind: RaftKind.RAFT_PRE_VOTE, preVote: vote },
          { kind: RaftKind.RAFT_PRE_VOTED, preVoted: yes },
          { kind: RaftKind.RAFT_VOTE, vote },
          { kind: RaftKind.RAFT_VOTED, voted: yes },
          { kind: RaftKind.RAFT_TIMEOUT_NOW },
        )
        raft.receive(says(oneOf(2n, 2n, 3n, 3n, 9n, 0n, VOTE_LOST), near(raft.term), body), at(10 * step))
        if (raft.pollAt <= at(10 * step)) raft.tick(at(10 * step))
        raft.take()
        log.flush()()
        raft.flushed(at(10 * step))
        roles.add(raft.role)
      }
    }
    expect(roles.size).toBe(3)
  })

  it('a candidate asks for votes only when its own vote and its log are durable', () => {
    const { raft } = member()
    raft.tick(raft.pollAt)
    expect(kindsOf(raft.take().messages)).toEqual([RaftKind.RAFT_PRE_VOTE, RaftKind.RAFT_PRE_VOTE])
    raft.receive(says(2n, 1, { kind: RaftKind.RAFT_PRE_VOTED, preVoted: true }), at(41))
    const { messages, messagesAfterFlush } = raft.take()
    expect(messages).toEqual([])
    expect(kindsOf(messagesAfterFlush)).toEqual([RaftKind.RAFT_VOTE, RaftKind.RAFT_VOTE])
  })

  it('Raft §5.4.2: a majority that has an entry of an earlier term does not commit it', () => {
    const { raft } = leader([1, 2])
    raft.receive(appended(2n, 3, 2), at(44))
    expect(raft.commitIndex).toBe(0)
    raft.receive(appended(2n, 3, 3), at(45))
    expect(raft.commitIndex).toBe(3)
  })

  it('an answer from an earlier term does not count', () => {
    const { raft } = leader([1, 2])
    raft.receive(appended(2n, 2, 3), at(44))
    expect(raft.commitIndex).toBe(0)
  })

  it('a member that starts again elects nobody for an election timeout: it may have answered a leader', () => {
    const { raft } = member()
    const vote = says(2n, 1, { kind: RaftKind.RAFT_VOTE, vote: ask })
    raft.receive(vote, at(TIMEOUT_MS - 1))
    expect(raft.take()).toMatchObject({ messages: [{ body: { voted: false } }], messagesAfterFlush: [] })
    raft.receive(vote, at(TIMEOUT_MS))
    expect(raft.take()).toMatchObject({
      messages: [],
      messagesAfterFlush: [{ term: 1, body: { voted: true } }],
    })
  })

  it('a member that comes back does not depose a leader that others hear', () => {
    const { raft } = member()
    const append = { previousIndex: 0, previousTerm: 0, commit: 0, round: 1, entries: [] }
    raft.receive(says(2n, 1, { kind: RaftKind.RAFT_APPEND, append }), at(40))
    raft.take()
    raft.receive(says(3n, 2, { kind: RaftKind.RAFT_PRE_VOTE, preVote: ask }), at(50))
    raft.receive(says(3n, 7, { kind: RaftKind.RAFT_VOTE, vote: ask }), at(50))
    expect(raft.take().messages).toMatchObject([{ body: { preVoted: false } }, { body: { voted: false } }])
    expect(raft).toMatchObject({ term: 1, leader: 2n })
  })

  it('a member looks for a leader that is silent, and if it has gone, waits for the end of its own loyalty alone', () => {
    const [heartbeat, loyalty] = [5, 12]
    const { raft } = member([], 0, { loyalty: milliseconds(loyalty) })
    const append = { previousIndex: 0, previousTerm: 0, commit: 0, round: 1, entries: [] }
    raft.receive(says(2n, 1, { kind: RaftKind.RAFT_APPEND, append }), at(40))
    raft.take()
    expect(raft.pollAt).toBe(at(40 + 1.25 * heartbeat))
    // It looks again, after a while ever more rarely.
    for (const next of [1.75, 2.25, 2.75, 3.25, 3.75, 4.25, 5.25, 7.25]) {
      raft.tick(raft.pollAt)
      expect(raft.take().toProbe).toEqual([2n])
      expect(raft.pollAt).toBe(at(40 + next * heartbeat))
    }
    raft.gone(3n, at(51))
    expect(raft.pollAt).toBe(at(40 + 7.25 * heartbeat))
    raft.gone(2n, at(51))
    expect(raft.pollAt).toBeGreaterThanOrEqual(at(40 + loyalty))
    expect(raft.pollAt).toBeLessThan(at(40 + loyalty + heartbeat))
    raft.tick(raft.pollAt)
    expect(kindsOf(raft.take().messages)).toEqual([RaftKind.RAFT_PRE_VOTE, RaftKind.RAFT_PRE_VOTE])
  })

  it('loyalty lasts from the first message of a round, as the lease of the leader does', () => {
    const { raft } = member([], 0, { loyalty: milliseconds(12) })
    const hears = (from: bigint, term: number, round: number, ms: number): void => {
      const append = { previousIndex: 0, previousTerm: 0, commit: 0, round, entries: [] }
      raft.receive(says(from, term, { kind: RaftKind.RAFT_APPEND, append }), at(ms))
      raft.take()
    }
    const isLoyalAt = (ms: number): boolean => {
      const preVote = { lastIndex: 0, lastTerm: 0, isTransfer: false }
      raft.receive(says(3n, 9, { kind: RaftKind.RAFT_PRE_VOTE, preVote }), at(ms))
      return raft.take().messages.some(({ body }) => body.kind === RaftKind.RAFT_PRE_VOTED && !body.preVoted)
    }
    hears(2n, 1, 500, 40)
    hears(2n, 1, 500, 48)
    expect([51, 52].map(isLoyalAt)).toEqual([true, false])
    hears(2n, 1, 501, 60)
    expect([71, 72].map(isLoyalAt)).toEqual([true, false])
    // The clock of the next leader may be behind.
    hears(2n, 2, 7, 80)
    expect([91, 92].map(isLoyalAt)).toEqual([true, false])
  })

  it('all proposals of a turn leave in one message, which others share', () => {
    const { raft, log } = leader()
    raft.take()
    for (const id of [2n, 3n]) raft.receive(appended(id, 1, 1), at(44))
    raft.take()
    for (let count = 0; count < 3; count++) raft.propose(command(), at(45))
    const { messages } = raft.take()
    expect(messages.map(({ to }) => to)).toEqual([2n, 3n])
    expect(messages[0]!.body).toBe(messages[1]!.body)
    expect(messages[0]!.body).toMatchObject({ append: { previousIndex: 1, entries: [{}, {}, {}] } })
    // They have left before they are durable here, and count for nothing until then.
    raft.receive(appended(2n, 1, 4), at(46))
    expect(raft.commitIndex).toBe(4 - 3)
    log.flush()()
    raft.flushed(at(47))
    expect(raft.commitIndex).toBe(4)
  })

  it('a lease counts from when its messages left, less the drift of two clocks', () => {
    const { raft } = leader()
    expect(raft.mayServeUntil).toBe(0)
    const [first] = raft.take().messages
    const { round } = (first!.body as { append: { round: number } }).append
    raft.receive(appended(2n, 1, 1, { round }), at(55))
    expect(raft.mayServeUntil).toBe(at(42) + settings.electionTimeout * 0.99)
    raft.transferTo(2n, at(56))
    expect(raft.mayServeUntil).toBe(0)
  })

  it('a member without a vote that hears nothing of its leader says so, and follows it again', () => {
    const learner = { ...members, voters: [2n, 3n] }
    const log = new DiskLog(learner, () => {})
    const raft = new Raft({
      ...{ id: 1n, log, members: { index: 0, members: learner }, random: new Prng(1), now: at(0), settings },
    })
    const append = { previousIndex: 0, previousTerm: 0, entries: [], commit: 0, round: 1 }
    const sign = says(2n, 1, { kind: RaftKind.RAFT_APPEND, append })
    raft.receive(sign, at(1))
    expect(raft.leader).toBe(2n)
    for (let ms = 2; ms < 3 * TIMEOUT_MS; ms++) raft.tick(at(ms))
    expect(raft).toMatchObject({ leader: null, role: 'follower', term: 1 })
    raft.receive(sign, at(3 * TIMEOUT_MS))
    expect(raft.leader).toBe(2n)
  })
})
