/** The bare core as a user calls it: each mistake is refused with its reason, or does no harm. */
import { serialize } from 'node:v8'
import { describe, expect, it } from 'vitest'
import {
  type Entry,
  isCommand,
  type MembersAt,
  Raft,
  type RaftLog,
  type RaftMessage,
  type RaftOptions,
  writeMembers,
} from '../../../src/distributed/store/raft/index.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { instant, milliseconds } from '../../../src/stack/base/time.ts'

class MemoryLog implements RaftLog {
  all: Entry[] = []
  baseIndex = 0
  inMemoryFrom = 1
  vote = { term: 0, candidate: 0n }
  get lastIndex() {
    return this.all.length
  }
  get durableIndex() {
    return this.all.length
  }
  get durableTerm() {
    return this.vote.term
  }
  termAt(index: number) {
    return index < this.baseIndex ? null : index === 0 ? 0 : (this.all[index - 1]?.term ?? null)
  }
  append(term: number, data: Uint8Array) {
    return this.all.push({ term, data })
  }
  truncate(index: number) {
    this.all.length = index - 1
  }
  keepVote(vote: MemoryLog['vote']) {
    this.vote = vote
  }
  entries(first: number) {
    return first < this.inMemoryFrom ? null : this.all.slice(first - 1, first + 1)
  }
}

const settings = { electionTimeout: milliseconds(100), heartbeat: milliseconds(25) }
const one = (id: bigint) => ({ id, name: `m${id}`, address: '', port: 0 })
const groupOf = (...voters: bigint[]): MembersAt => ({
  index: 0,
  members: { all: voters.map(one), voters, leaving: [], removed: [], witness: null, level: 0 },
})
const THREE = groupOf(1n, 2n, 3n)
const bytes = (text: string) => Buffer.from(text)
/** A value that the types forbid, as a JavaScript program may pass it. */
const wrong = (value: unknown) => value as never

class Members {
  readonly all = new Map<bigint, { raft: Raft; log: MemoryLog }>()
  now = instant(0)
  cutOff = 0n
  private readonly random = new Prng(7)

  start(id: bigint, members: MembersAt, log = new MemoryLog(), more: Partial<RaftOptions> = {}) {
    const raft = new Raft({ id, log, members, settings, random: this.random, now: this.now, ...more })
    this.all.set(id, { raft, log })
    return { raft, log }
  }

  run(ms: number): void {
    for (const end = this.now + ms * 1_000; this.now < end; this.now = instant(this.now + 1_000))
      for (const { raft } of this.all.values()) {
        if (this.now >= raft.pollAt) raft.tick(this.now)
        raft.flushed(this.now)
        const { messages, messagesAfterFlush } = raft.take()
        for (const message of [...messages, ...messagesAfterFlush])
          if (message.from !== this.cutOff && message.to !== this.cutOff)
            this.all.get(message.to)?.raft.receive(message, this.now)
      }
  }

  get leaders() {
    return [...this.all.values()].filter(({ raft }) => raft.role === 'leader')
  }

  get commands(): string[][] {
    return [...this.all.values()].map(({ raft, log }) =>
      log.all.slice(0, raft.commitIndex).flatMap(({ data }) => (isCommand(data) ? [`${data}`] : [])),
    )
  }
}

function three(logOf = () => new MemoryLog()) {
  const group = new Members()
  for (const id of [1n, 2n, 3n]) group.start(id, THREE, logOf())
  group.run(600)
  return { group, ...group.leaders[0]! }
}

/** A group that has grown from one member to three. */
function grown() {
  const group = new Members()
  const { raft, log } = group.start(1n, groupOf(1n))
  for (const id of [2n, 3n]) group.start(id, groupOf())
  for (const change of [{}, { add: [one(2n), one(3n)] }, { promote: [2n, 3n] }]) {
    group.run(300)
    raft.changeMembers(change, group.now)
  }
  group.run(300)
  const changes = log.all.flatMap(({ data }, i) =>
    data[0] === 255 ? [{ index: i + 1, members: raft.membersAsOf(i + 1) }] : [],
  )
  const restart = (more: Partial<RaftOptions> = {}) => group.start(1n, groupOf(1n), log, more).raft
  return { group, raft, log, changes, restart }
}

describe('a command', () => {
  it.each([
    ['the output of v8.serialize', serialize({ add: 5 }), /byte 255/],
    ['no bytes', new Uint8Array(0), /not empty/],
    ['an object', { a: 1 }, /not an object of the class Object/],
    ['text', 'add', /not the text/],
    ['another typed array', new Uint16Array([300]), /class Uint16Array/],
    ['an ArrayBuffer', new ArrayBuffer(4), /class ArrayBuffer/],
  ])('is refused by every member if it is %s', (_, data, reason) => {
    const { group, log } = three()
    for (const { raft } of group.all.values())
      expect(() => raft.propose(wrong(data), group.now)).toThrow(reason)
    expect(log.lastIndex).toBe(1)
  })

  it('is carried as it was, although the caller reuses its Buffer', () => {
    const { group, raft } = three()
    const data = bytes('one')
    raft.propose(data, group.now)
    data.write('two')
    group.run(50)
    expect(group.commands).toEqual([['one'], ['one'], ['one']])
  })

  it('may be as long, and IDs as large, as the caller can store and send', () => {
    const group = new Members()
    const ids = [2n ** 63n, 2n ** 64n - 1n, -5n]
    for (const id of ids) group.start(id, groupOf(...ids))
    group.run(600)
    const proposal = group.leaders[0]!.raft.submit(new Uint8Array(9 * 1024 * 1024))!
    group.run(50)
    for (const { raft } of group.all.values()) expect(raft.outcomeOf(proposal)).toBe('committed')
  })

  it('gets no place in a term that a crash would let a lone member lead again', () => {
    const group = new Members()
    const unflushed = Object.defineProperties(new MemoryLog(), {
      durableTerm: { value: 0 },
      durableIndex: { value: 0 },
    })
    const { raft } = group.start(1n, groupOf(1n), unflushed)
    const again = group.start(1n, groupOf(1n)).raft
    expect([raft.role, raft.term]).toEqual([again.role, again.term])
    expect(raft.submit(bytes('lost in the crash'))).toBeNull()
    expect(again.submit(bytes('another'))).toEqual({ index: 2, term: 1 })
  })

  it('of a leader that is cut off is lost, although commitIndex reaches its index', () => {
    const { group, raft, log } = three()
    const kept = raft.submit(bytes('kept'))!
    expect(raft.outcomeOf(kept)).toBe('waiting')
    group.run(50)
    group.cutOff = raft.id
    const lost = [1, 2, 3].map(() => raft.submit(bytes('lost'))!)
    group.run(1_000)
    expect(raft.outcomeOf(lost[0]!)).toBe('waiting')
    group.cutOff = 0n
    group.run(300)
    expect(raft.commitIndex).toBe(lost[0]!.index)
    for (const { raft: any } of group.all.values())
      expect([kept, ...lost].map(each => any.outcomeOf(each))).toEqual(['committed', 'lost', 'lost', 'lost'])

    log.baseIndex = kept.index
    expect(raft.outcomeOf({ ...kept, index: 1 })).toBe('committed')
    log.baseIndex = raft.commitIndex
    expect([kept, lost[0]!].map(each => raft.outcomeOf(each))).toEqual(['unknown', 'lost'])
    expect(() => raft.outcomeOf(wrong(kept.index))).toThrow(/an index and a term/)
  })
})

describe('a member that restarts', () => {
  it('finds its members in its log, and so does not lead alone', () => {
    const { group, restart } = grown()
    expect(restart().members.voters).toEqual([1n, 2n, 3n])
    group.cutOff = 1n
    group.run(1_500)
    expect(group.leaders.map(({ raft }) => raft.id === 1n)).toEqual([false])
  })

  it('refuses changes that are incomplete or wrong', () => {
    const { log, changes, restart } = grown()
    const last = changes.at(-1)!
    for (const given of [
      [],
      changes.slice(0, -1),
      [...changes.slice(0, -1), { ...last, members: groupOf(1n).members }],
      [...changes, { ...last, index: 1 }],
    ])
      expect(() => restart({ changes: given })).toThrow(/differs from the log/)
    expect(() => restart({ changes: [{ ...last, index: log.lastIndex + 1 }] })).toThrow(/log ends at/)
    expect(restart({ changes: changes.toReversed() }).membersIndex).toBe(last.index)
  })

  it('needs the changes among entries that are not in memory', () => {
    const { log, changes, restart } = grown()
    log.inMemoryFrom = log.lastIndex + 1
    expect(() => restart()).toThrow(/not in memory/)
    expect(restart({ changes }).members.voters).toEqual([1n, 2n, 3n])
  })

  it('refuses members that are older than its snapshot', () => {
    const { raft, log, restart } = grown()
    const index = log.lastIndex
    expect(() => restart({ members: { ...groupOf(1n), index } })).toThrow(/lists other members/)
    log.baseIndex = index
    expect(() => restart()).toThrow(/compacted up to/)
    const again = restart({ members: { index, members: raft.membersAsOf(index) } })
    expect(again.members.voters).toEqual([1n, 2n, 3n])
    expect(() => again.membersAsOf(1)).toThrow(/no longer known/)
  })

  it('names a command that an earlier version let begin with 255', () => {
    const log = new MemoryLog()
    log.append(1, writeMembers(THREE.members))
    log.append(1, serialize(5))
    expect(() => new Members().start(1n, THREE, log)).toThrow(/entry 2 begins with the byte 255/)
  })
})

it.each([
  [{ id: 1 }, /"id" is a bigint/],
  [{ id: 0n }, /"id" is a bigint/],
  [{ members: groupOf(wrong(1), wrong(2)) }, /is a bigint/],
  [{ members: groupOf(1n, 1n, 2n) }, /twice/],
  [{ members: THREE.members }, /lacks a part/],
  [{ members: { ...THREE, index: 4 } }, /log ends at 0/],
  [{ settings: { electionMs: 100, heartbeat: 25 } }, /electionTimeout is a positive number/],
  [{ settings: { ...settings, heartbeat: 0 } }, /heartbeat is a positive number/],
  [{ settings: { ...settings, electionTimeout: 100 } }, /heartbeat is not shorter/],
  [{ settings: { ...settings, loyalty: milliseconds(101) } }, /loyalty is longer/],
  [{ now: 5n }, /"now" is a number/],
  [{ random: Math.random }, /"random"/],
  [{ mayHaveForgotten: 1 }, /true or false/],
  [{ log: {} }, /no method termAt/],
  [{ log: Object.assign(new MemoryLog(), { vote: { term: 0, candidate: 0 } }) }, /log.vote/],
])('the constructor refuses wrong options: %#', (more, reason) => {
  expect(() => new Members().start(1n, THREE, new MemoryLog(), wrong(more))).toThrow(reason)
})

it('a leader asks for another transfer if the snapshot that arrived is too old by now', () => {
  const { group, raft, log } = three()
  const behind = raft.id === 1n ? 2n : 1n
  group.cutOff = behind
  for (const text of ['one', 'two', 'three']) raft.submit(bytes(text))
  group.run(30)
  log.baseIndex = 3
  raft.unreachable(behind, group.now)
  group.run(30)
  raft.snapshotSent(behind, 1, group.now)
  expect(raft.take().toSnapshot).toEqual([behind])
})

describe('a running member refuses', () => {
  it('IDs, times and changes of the wrong type', () => {
    const { group, raft } = three()
    const { now } = group
    for (const call of [
      () => raft.changeMembers({ add: [one(wrong(4))] }, now),
      () => raft.changeMembers({ remove: wrong(2n) }, now),
      () => raft.changeMembers(wrong({ promoted: [2n] }), now),
      () => raft.transferTo(wrong('2'), now),
      () => raft.matchOf(wrong(2)),
      () => raft.unreachable(wrong(2), now),
      () => raft.snapshotSent(wrong(2), 1, now),
      () => raft.loaded(2n, 1, wrong(Promise.resolve([])), now),
      () => raft.tick(wrong(undefined)),
      () => raft.confirm(wrong(undefined)),
    ])
      expect(call).toThrow(expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' }))
    expect(raft.membersIndex).toBe(0)
  })

  it('a message that has been through JSON, and ignores one for another member', () => {
    const { group, raft } = three()
    raft.submit(bytes('one'))
    const [message, other] = raft.take().messages as [RaftMessage, RaftMessage]
    const { raft: follower, log } = group.all.get(message.to)!
    const copy = JSON.parse(
      JSON.stringify(message, (_, value) => (typeof value === 'bigint' ? `${value}` : value)),
    )
    expect(() => follower.receive(copy, group.now)).toThrow(/IDs are bigints/)
    expect(() => follower.receive({ ...message, body: copy.body }, group.now)).toThrow(/not bytes/)
    follower.receive(other, group.now)
    expect(log.lastIndex).toBe(1)
  })

  it('votes for a request that was sent before it was durable', () => {
    const neverFlushed = () => Object.defineProperty(new MemoryLog(), 'durableTerm', { value: 0 })
    expect(() => three(neverFlushed)).toThrow(/not durable here/)
  })

  it('a log that appends asynchronously', () => {
    expect(() => three(() => Object.assign(new MemoryLog(), { append: async () => 1 }))).toThrow(/log.append/)
  })

  it('a log that calls truncated entries durable', () => {
    const { group, raft, log } = three()
    group.cutOff = raft.id
    for (const text of ['a', 'b', 'c']) raft.submit(bytes(text))
    Object.defineProperty(log, 'durableIndex', { value: log.lastIndex })
    group.run(1_000)
    group.cutOff = 0n
    expect(() => group.run(300)).toThrow(/log.durableIndex is 4, but the log ends at 1/)
  })

  it('entries after a snapshot of which it has not been notified', () => {
    const { group, raft } = three()
    const { raft: follower, log } = [...group.all.values()].find(member => member.raft !== raft)!
    const { index, term } = raft.submit(bytes('one'))!
    log.baseIndex = log.append(term, bytes('one'))
    expect(() => group.run(50)).toThrow(/compacted up to entry 2/)
    expect(() => follower.restored(THREE, group.now)).toThrow(/as of entry 0/)
    follower.restored({ ...THREE, index }, group.now)
    group.run(100)
    expect(follower.outcomeOf({ index, term })).toBe('committed')
  })
})
