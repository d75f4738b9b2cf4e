/**
 * All that can happen to a Raft with a quorum device, within bounds. Nothing is known about links and clocks: a message arrives at any time, more than
 * once, or never. So what was said once stays, and whoever it was for may hear it at any time.
 */

import type { Model, Move } from '../../../src/distributed/campaign/explore.ts'
import { decide, NOTHING } from '../../../src/distributed/store/device/rule.ts'
import { type Question, QuestionKind, Verdict } from '../../../src/distributed/store/device/witness-types.ts'
import { quorumValue } from '../../../src/distributed/store/raft/quorum.ts'
import {
  bit,
  commonOf,
  type DeviceWorld,
  type Entry,
  endOf,
  has,
  idOf,
  keyOf,
  type Log,
  type Member,
  memberOf,
  nameOf,
  setName,
  sizeOf,
  subtermOf,
} from './device-world.ts'

export interface Bounds {
  readonly members: number
  readonly terms: number
  readonly entries: number
  /** The device is replaced by an empty one so often. */
  readonly losses?: number
  /** Its state is copied, and the copy comes back later. */
  readonly restores?: boolean
  readonly mistake?: Mistake
}

/** What one could get wrong. */
export interface Mistake {
  readonly decide?: typeof decide
  /** A leader names all members, and any half of them commits. */
  readonly namesAll?: boolean
  /** A leader goes by what the device has confirmed for an earlier subterm. */
  readonly trustsOldWord?: boolean
  /** The device hears of holders as soon as they are named. */
  readonly tellsEarly?: boolean
  /** A leader tells an empty device something before all follow. */
  readonly isRash?: boolean
  /** A candidate names only itself. */
  readonly hidesVotes?: boolean
}

export class DeviceRuns implements Model<DeviceWorld> {
  readonly initial: DeviceWorld
  readonly keyOf = keyOf
  private readonly bounds: Bounds
  private readonly all: number
  private readonly ids: readonly bigint[]
  private readonly device: number

  constructor(bounds: Bounds) {
    const { members, terms, losses = 0 } = bounds
    this.bounds = bounds
    this.all = bit(members) - 1
    this.device = members
    this.ids = Array.from({ length: members }, (_, member) => idOf(member))
    const member: Member = { term: 0, vote: -1, log: [], role: 'follower', votes: 0, look: -1 }
    const state = {
      ...{ cluster: 0n, number: 1, revision: 1, term: 0, vote: 0n },
      ...{ last: { term: 0, subterm: 0 }, holders: this.ids },
    }
    this.initial = {
      members: this.ids.map(() => member),
      // One more for `goesOn`.
      terms: Array.from({ length: terms + 2 }, () => null),
      device: { revision: 1, state },
      ...{ committed: [], committedIn: 0, copy: null, losses, problem: null },
    }
  }

  problemOf({ problem }: DeviceWorld): string | null {
    return problem
  }

  *moves(world: DeviceWorld): Generator<Move<DeviceWorld>> {
    const { members, terms } = world
    for (const [at, { term, role }] of members.entries()) {
      if (term < this.bounds.terms)
        yield [() => `${nameOf(at)} wants to lead term ${term + 1}`, this.campaign(world, at, term + 1)]
      if (role === 'candidate') yield* this.elections(world, at)
      if (role === 'leader') yield* this.leads(world, at)
      for (const [of, said] of terms.entries())
        for (let count = 0; count <= (said?.log.length ?? -1); count++) {
          const next = this.follow(world, at, of, count)
          if (next !== null)
            yield [() => `${nameOf(at)} has ${count} entries of the leader of term ${of}`, next]
        }
    }
    for (const [term, said] of terms.entries())
      for (const [index, { holders }] of said?.log.entries() ?? []) {
        const next = this.tell(world, term, index + 1)
        if (next !== null)
          yield [
            () => `the device hears from the leader of term ${term} that ${setName(holders!)} have all`,
            next,
          ]
      }
    yield* this.troubles(world)
  }

  private *troubles(world: DeviceWorld): Generator<Move<DeviceWorld>> {
    const { device, copy, losses } = world
    if (losses > 0 && device.state !== null)
      yield [
        () => 'the device is replaced by an empty one',
        { ...world, device: NOTHING, losses: losses - 1 },
      ]
    if (this.bounds.restores !== true) return
    if (copy === null) yield [() => 'the state of the device is copied', { ...world, copy: device }]
    else if (copy !== device)
      yield [() => 'the copy takes the place of the state', { ...world, device: copy }]
  }

  private with(world: DeviceWorld, at: number, change: Partial<Member>): DeviceWorld {
    return { ...world, members: world.members.with(at, { ...world.members[at]!, ...change }) }
  }

  private campaign(world: DeviceWorld, at: number, term: number): DeviceWorld {
    return this.with(world, at, { term, vote: at, role: 'candidate', votes: bit(at), look: -1 })
  }

  private *elections(world: DeviceWorld, at: number): Generator<Move<DeviceWorld>> {
    for (let voter = 0; voter <= this.device; voter++) {
      const next = this.vote(world, at, voter)
      const name = voter === this.device ? 'the device' : nameOf(voter)
      if (next !== null) yield [() => `${name} votes for ${nameOf(at)}`, next]
    }
  }

  /** @returns null if the candidate does not get it */
  private vote(world: DeviceWorld, at: number, voter: number): DeviceWorld | null {
    const { term, log, votes } = world.members[at]!
    if (has(votes, voter)) return null
    let voted: DeviceWorld | null
    if (voter === this.device) {
      if (2 * sizeOf(votes) !== this.device) return null
      const named = this.idsOf(this.bounds.mistake?.hidesVotes === true ? bit(at) : votes)
      const vote = { term, candidate: idOf(at), last: endOf(log), votes: named, isTrial: false }
      voted = this.ask(world, { kind: QuestionKind.VOTE, vote })
    } else {
      const other = world.members[voter]!
      const order = endOf(log).term - endOf(other.log).term || log.length - other.log.length
      const isFree = other.term < term || (other.term === term && other.vote === -1)
      voted =
        isFree && order >= 0
          ? this.with(world, voter, { term, vote: at, role: 'follower', votes: 0, look: -1 })
          : null
    }
    return voted && this.elect(this.with(voted, at, { votes: votes | bit(voter) }), at)
  }

  private idsOf(set: number): bigint[] {
    return this.ids.filter(id => has(set, memberOf(id)))
  }

  /** @returns null if the device says no */
  private ask(world: DeviceWorld, question: Question): DeviceWorld | null {
    const decision = (this.bounds.mistake?.decide ?? decide)(world.device, {
      cluster: 0n,
      number: 1,
      seen: 0,
      question,
    })
    if ('answer' in decision) return decision.answer.verdict === Verdict.YES ? world : null
    return { ...world, device: { revision: decision.next.revision, state: decision.next } }
  }

  /** Whoever has a majority leads, and begins with an entry of its own. */
  private elect(world: DeviceWorld, at: number): DeviceWorld {
    const { term, votes, log } = world.members[at]!
    if (2 * sizeOf(votes) <= this.device + 1) return world
    const { committed, committedIn, terms } = world
    const lacks = committedIn < term && commonOf(log, committed) < committed.length
    const problem = lacks
      ? `${nameOf(at)} leads without an acknowledged entry`
      : terms[term] === null
        ? null
        : `two leaders of term ${term}`
    const said = { log, acked: this.ids.map(() => 0), told: 0 }
    const leader = this.with({ ...world, problem, terms: terms.with(term, said) }, at, {
      role: 'leader',
      votes: 0,
    })
    return this.append(leader, at, { term, holders: null })
  }

  private append(world: DeviceWorld, at: number, entry: Entry): DeviceWorld {
    const log = [...world.members[at]!.log, entry]
    const said = world.terms[entry.term]!
    const terms = world.terms.with(entry.term, { ...said, log, acked: said.acked.with(at, log.length) })
    return this.commit({ ...this.with(world, at, { log }), terms }, entry.term)
  }

  private *leads(world: DeviceWorld, at: number): Generator<Move<DeviceWorld>> {
    const { term, log, look } = world.members[at]!
    if (log.length < this.bounds.entries) {
      yield [() => `${nameOf(at)} writes`, this.append(world, at, { term, holders: null })]
      const now = log[subtermOf(log) - 1]?.holders ?? 0
      for (const holders of this.bounds.mistake?.namesAll === true ? [0, this.all] : proper(this.all, at))
        if (holders !== now || look !== -1)
          yield [
            () => `${nameOf(at)} names as holders: ${setName(holders)}`,
            this.append(world, at, { term, holders }),
          ]
    }
    if (world.device.state === null)
      yield [() => `${nameOf(at)} finds the device empty`, this.with(world, at, { look: log.length })]
    const next = this.renew(world, at)
    if (look !== -1 && next !== null)
      yield [() => `${nameOf(at)} tells the empty device that all follow`, next]
  }

  /** Since the leader found the device empty, it has named nobody, and all have that entry. */
  private renew(world: DeviceWorld, at: number): DeviceWorld | null {
    const { term, log, look } = world.members[at]!
    const subterm = subtermOf(log)
    const isWhole = world.terms[term]!.acked.every(index => index >= subterm)
    const isReady = isWhole && subterm > look && log[subterm - 1]?.holders === 0
    if (!isReady && this.bounds.mistake?.isRash !== true) return null
    const hold = { leader: idOf(at), last: { term, subterm }, holders: this.ids, isWhole: true }
    const next = this.ask(world, { kind: QuestionKind.HOLD, hold })
    return next && this.with(next, at, { look: -1 })
  }

  /** A member hears from a leader, and has `count` of its entries then. @returns null if that cannot be, or is so already */
  private follow(world: DeviceWorld, at: number, term: number, count: number): DeviceWorld | null {
    const member = world.members[at]!
    const said = world.terms[term]!
    const common = commonOf(member.log, said.log)
    if (term < member.term || (term === member.term && member.role === 'leader') || count < common)
      return null
    if (count === common && term === member.term && count <= said.acked[at]!) return null
    const log: Log = count === common ? member.log : said.log.slice(0, count)
    const vote = term > member.term ? -1 : member.vote
    const next = this.with(world, at, { term, vote, log, role: 'follower', votes: 0, look: -1 })
    const acked = said.acked.with(at, Math.max(said.acked[at]!, count))
    return this.commit({ ...next, terms: world.terms.with(term, { ...said, acked }) }, term)
  }

  /** The device hears of holders as soon as half of the members, all of them holders, have an entry of this term since. */
  private tell(world: DeviceWorld, term: number, subterm: number): DeviceWorld | null {
    const said = world.terms[term]!
    const holders = this.idsOf(said.log[subterm - 1]!.holders ?? 0)
    if (holders.length === 0 || subterm <= said.told) return null
    const first = Math.max(subterm, said.log.findIndex(entry => entry.term === term) + 1)
    const held = this.reached(said.acked, holders)
    if (held < first && this.bounds.mistake?.tellsEarly !== true) return null
    const hold = { leader: 9n, last: { term, subterm }, holders, isWhole: false }
    const next = this.ask(world, { kind: QuestionKind.HOLD, hold })
    return next && this.commit({ ...next, terms: next.terms.with(term, { ...said, told: subterm }) }, term)
  }

  /** A leader commits what it can at once: if that is never wrong, it is not wrong later. */
  private commit(world: DeviceWorld, term: number): DeviceWorld {
    if (!world.members.some(member => member.term === term && member.role === 'leader')) return world
    const { log, acked, told } = world.terms[term]!
    const { trustsOldWord = false } = this.bounds.mistake ?? {}
    const since = subtermOf(log)
    const ids = this.idsOf(log[since - 1]?.holders ?? 0)
    const index = this.reached(acked, told === since || (trustsOldWord && told > 0) ? ids : [])
    if (log[index - 1]?.term !== term) return world
    const { committed, committedIn } = world
    if (commonOf(log, committed) < Math.min(index, committed.length))
      return { ...world, problem: 'two entries are committed in one place' }
    if (index <= committed.length) return world
    return { ...world, committed: log.slice(0, index), committedIn: Math.max(term, committedIn) }
  }

  /** What a leader may commit. */
  private reached(acked: readonly number[], holders: readonly bigint[]): number {
    if (this.bounds.mistake?.namesAll === true && holders.length === this.device)
      return acked.toSorted((a, b) => b - a)[this.device / 2 - 1]!
    return quorumValue(
      this.ids,
      [],
      id => acked[memberOf(id)]!,
      id => holders.includes(id),
    )
  }

  /** Whether half of the members can go on alone with the device: elect a leader, and commit something. */
  goesOn(world: DeviceWorld, half: number): boolean {
    const there = world.members.flatMap((_, at) => (has(half, at) ? [at] : []))
    const term = this.bounds.terms + 1
    const best = there.toSorted((a, b) => {
      const [one, other] = [world.members[a]!.log, world.members[b]!.log]
      return endOf(other).term - endOf(one).term || other.length - one.length
    })[0]!
    let now: DeviceWorld | null = this.campaign(world, best, term)
    for (const voter of [...there.filter(at => at !== best), this.device])
      now = now && this.vote(now, best, voter)
    if (now === null || now.members[best]!.role !== 'leader') return false
    const missing = world.members.findIndex((_, at) => !has(half, at))
    now = this.append(now, best, { term, holders: this.all & ~bit(missing) })
    const { length } = now.members[best]!.log
    for (const at of there) if (at !== best) now = now && this.follow(now, at, term, length)
    return (now && this.tell(now, term, length))?.committed.length === length
  }
}

/** Nobody, or half of the members and more, but not all. */
function proper(all: number, leader: number): number[] {
  const sets = [0]
  for (let set = 1; set < all; set++) if (has(set, leader) && 2 * sizeOf(set) >= sizeOf(all)) sets.push(set)
  return sets
}
