/**
 * Members of an election with clocks, disks that take their time, and a network that loses, delays and doubles messages, cuts links one way and
 * heals. After a while a majority is connected: then the election has to end. Every step is checked against what the network itself saw.
 */

import * as core from '../../src/distributed/lecture/election/election.ts'
import {
  idleMember,
  maxElectionTime,
  type PacedMember,
  type PacedStep,
  receivePaced,
  tick,
  wake,
} from '../../src/distributed/lecture/election/pace.ts'
import {
  betterNomination,
  createRule,
  type Nomination,
  type RuleName,
} from '../../src/distributed/lecture/election/rules.ts'
import { type Envelope, has } from '../../src/distributed/store/commit/sites.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { instant, milliseconds } from '../../src/stack/base/time.ts'
import { type Mistake, problemOf } from './election-model.ts'

const PACE = { timeout: milliseconds(1_000) }
/** Until then anything may happen. */
const TROUBLE_MS = 20_000
/** Of the slowest messages sent in that time. */
const SLOW_MS = 3_000
const SYNC_MS = 10
/** Of messages once a majority is connected. */
const DELAY_MS = 60

export interface RunResult {
  readonly problem: string | null
  readonly winner: number | null
  readonly endedMs: number
  readonly rounds: number
  readonly crashes: number
}

interface Place {
  paced: PacedMember
  /** What its disk has. */
  kept: core.ElectionRecord
  /** Its disk writes until then, and nothing else happens on it. */
  busyUntil: number
  /** Another number after each crash; negative while it is dead. */
  life: number
  /** Nominations that reached it and hear it, each with its round. */
  seen: { readonly round: number; readonly nomination: Nomination }[]
}

type Message = Envelope<core.ElectionMessage>

export class ElectionNetwork {
  private readonly random: Prng
  private readonly places: Place[]
  private readonly queue: { readonly at: number; readonly order: number; readonly act: () => void }[] = []
  private readonly isCut: boolean[][]
  /** In the end. */
  private readonly connected: readonly number[]
  /** Until a majority is connected. */
  private readonly lossPercent: number
  private readonly mistake: Mistake
  private readonly rule: ReturnType<typeof createRule>
  private now = 0
  private order = 0
  private crashes = 0
  private isCalm = false
  private problem: string | null = null
  /** Winners that came from nominations; later rounds may only repeat them. */
  private readonly announced = new Set<number>()
  /** By round and member: what it had seen when it acknowledged. */
  private readonly judged = new Map<string, readonly Nomination[]>()

  constructor(seed: number, count: number, rule: RuleName, mistake: Mistake = {}) {
    this.random = new Prng(seed)
    this.lossPercent = this.random.below(90)
    this.mistake = mistake
    this.rule = createRule(rule, count, 1 + this.random.below(count))
    const order = Array.from({ length: count }, (_, at) => [this.random.int32(), at] as const).sort(
      ([a], [b]) => a - b,
    )
    const quorum = Math.floor(count / 2) + 1
    this.connected = order.slice(0, quorum + this.random.below(count - quorum + 1)).map(([, at]) => at)
    this.places = Array.from({ length: count }, (_, self) => {
      // Some nominate nobody, or another member; one of those who will be connected nominates itself.
      const isOther = self !== this.connected[0] && this.chance(8)
      const nominee = isOther ? (this.chance(2) ? null : this.random.below(count)) : self
      const member = core.startMember(self, count, this.rule, nominee)
      const kept = member.kept
      return { paced: idleMember(member, instant(0)), kept, busyUntil: 0, life: 1, seen: [] }
    })
    this.isCut = this.places.map(() => this.places.map(() => false))
  }

  private chance(one: number): boolean {
    return this.random.below(one) === 0
  }

  private at(ms: number, act: () => void): void {
    const entry = { at: ms, order: this.order++, act }
    let place = this.queue.length
    while (place > 0 && this.queue[place - 1]!.at > ms) place--
    this.queue.splice(place, 0, entry)
  }

  run(): RunResult {
    const { places } = this
    for (const self of places.keys())
      if (self === 0 || this.chance(3)) this.at(this.random.below(2_000), () => this.begin(self))
    for (let at = this.random.below(2_000); at < TROUBLE_MS; at += this.random.below(1_500))
      this.at(at, () => this.trouble())
    this.at(TROUBLE_MS, () => this.calm())
    const boundMs = TROUBLE_MS + SLOW_MS + maxElectionTime(PACE) / 1_000
    let endedMs = 0
    while (this.problem === null && this.queue.length > 0 && this.queue[0]!.at <= boundMs) {
      const { at, act } = this.queue.shift()!
      this.now = at
      act()
      if (this.isCalm && at > TROUBLE_MS && this.connected.every(one => !this.waits(one))) {
        endedMs = Math.max(0, at - TROUBLE_MS)
        break
      }
    }
    const left = this.connected.filter(one => this.waits(one))
    if (this.problem === null && left.length > 0) this.problem = `${left} wait for ever`
    const winner = places.map((_, at) => this.winnerOf(at)).find(one => one !== null) ?? null
    const rounds = Math.max(...places.map(({ paced }) => paced.member.kept.round))
    return { problem: this.problem, winner, endedMs, rounds, crashes: this.crashes }
  }

  private readonly winnerOf = (at: number): number | null => this.places[at]!.kept.winner

  /** Who has not heard of the election waits for nothing. */
  private readonly waits = (at: number): boolean => {
    const { round, winner } = this.places[at]!.kept
    return winner === null && round > 0
  }

  private begin(self: number): void {
    this.act(self, paced =>
      paced.pollAt === null ? wake(paced, this.time, PACE) : { paced, sendAfterKept: [] },
    )
  }

  private get time() {
    return instant(this.now * 1_000)
  }

  /** Something happens on a member as soon as its disk is ready; never, if it dies before. */
  private act(self: number, what: (paced: PacedMember) => PacedStep): void {
    const place = this.places[self]!
    const { life } = place
    if (life < 0) return
    if (place.busyUntil > this.now)
      return this.at(place.busyUntil, () => {
        if (place.life === life) this.act(self, what)
      })
    const before = place.paced.member
    const step = what(place.paced)
    const member = (this.mistake.member ?? (one => one))(step.paced.member)
    place.paced = { ...step.paced, member }
    this.look(self, before, member)
    const isNew = JSON.stringify(member.kept) !== JSON.stringify(place.kept)
    const leave = (): void => {
      if (place.life !== life) return
      this.keep(place, member.kept)
      for (const envelope of step.sendAfterKept) this.send(envelope)
      this.poll(self)
    }
    if (!isNew) return leave()
    place.busyUntil = this.now + 1 + this.random.below(SYNC_MS)
    this.at(place.busyUntil, leave)
  }

  private keep(place: Place, kept: core.ElectionRecord): void {
    const winners = this.places.map(one => one.kept.winner)
    place.kept = kept
    this.problem ??= problemOf(
      this.places.map(one => one.kept.winner),
      winners,
    )
    if (kept.winner !== null && !this.announced.has(kept.winner))
      this.problem ??= `${kept.winner} won, and nobody nominated it`
  }

  private poll(self: number): void {
    const place = this.places[self]!
    const { pollAt } = place.paced
    const { life } = place
    if (pollAt === null) return
    this.at(pollAt / 1_000, () => {
      if (place.life === life && place.paced.pollAt === pollAt)
        this.act(self, paced => tick(paced, this.time, PACE))
    })
  }

  private send(envelope: Message): void {
    const { from, to } = envelope
    if (this.isCut[from]![to] || (!this.isCalm && this.random.below(100) < this.lossPercent)) return
    const message = (this.mistake.message ?? (one => one))(envelope.message)
    const copies = this.chance(10) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      const slow = !this.isCalm && this.chance(10) ? SLOW_MS : DELAY_MS
      this.at(this.now + 1 + this.random.below(slow), () => this.deliver({ from, to, message }))
    }
  }

  private deliver(envelope: Message): void {
    const { from, to, message } = envelope
    this.act(to, paced => {
      if (message.kind === 'nominate' && message.nominee !== null && has(message.hears, to)) {
        const { round, nominee } = message
        this.places[to]!.seen.push({ round, nomination: { by: from, nominee } })
      }
      return receivePaced(paced, envelope, this.time, PACE)
    })
  }

  /** The best of what all who acknowledged had seen has to be announced, unless an earlier announcement is repeated. */
  private look(
    self: number,
    before: core.ElectionMember,
    { kept, announced, latest, acknowledgedBy }: core.ElectionMember,
  ): void {
    const { round } = kept
    if (kept.acknowledged !== null && before.kept.acknowledged === null) {
      const seen = this.places[self]!.seen.flatMap(one => (one.round === round ? [one.nomination] : []))
      const own = core.nominationOf(before)
      this.judged.set(`${round} ${self}`, own === null ? seen : [...seen, own])
    }
    if (announced === null || (before.announced !== null && before.kept.round === round)) return
    if (latest !== null) {
      if (!this.announced.has(announced)) this.problem ??= 'an announcement repeats what nobody announced'
      return
    }
    const all = this.places.flatMap((_, at) =>
      has(acknowledgedBy, at) ? (this.judged.get(`${round} ${at}`) ?? []) : [],
    )
    const best = all.reduce<Nomination | null>((a, b) => betterNomination(this.rule, a, b), null)
    if (best?.nominee !== announced)
      this.problem ??= `${announced} is announced, and ${best?.nominee} was better`
    this.announced.add(announced)
  }

  private trouble(): void {
    const { places, random } = this
    const [one, other] = [random.below(places.length), random.below(places.length)]
    switch (random.below(6)) {
      case 0:
        this.isCut[one]![other] = true
        return
      case 1:
        for (const row of this.isCut) row.fill(false)
        return
      case 2: {
        const side = places.map(() => this.chance(2))
        for (const [from, row] of this.isCut.entries())
          for (const to of row.keys()) row[to] = side[from] !== side[to]
        return
      }
      default:
        this.crash(one)
        this.at(this.now + random.below(3_000), () => this.restart(one))
    }
  }

  private crash(self: number): void {
    const place = this.places[self]!
    if (place.life < 0) return
    this.crashes++
    // What its disk was writing may be there, or not.
    if (place.busyUntil > this.now && this.chance(2)) this.keep(place, place.paced.member.kept)
    place.life = -place.life - 1
  }

  private restart(self: number): void {
    const place = this.places[self]!
    if (place.life > 0) return
    place.life = -place.life
    place.busyUntil = 0
    place.seen = []
    const { crash = (member: core.ElectionMember) => member } = this.mistake
    const member = crash(core.restartMember({ ...place.paced.member, kept: place.kept }))
    place.paced = idleMember(member, this.time)
    if (member.kept.round > 0 && member.kept.winner === null) this.begin(self)
  }

  /** A majority is connected from now on; each other member is dead, or has some links that work, one way or both. */
  private calm(): void {
    const { places } = this
    for (const from of places.keys())
      for (const to of places.keys())
        this.isCut[from]![to] =
          !(this.connected.includes(from) && this.connected.includes(to)) && this.chance(2)
    for (const at of places.keys()) {
      if (this.connected.includes(at)) this.restart(at)
      else if (this.chance(3)) this.crash(at)
    }
    this.isCalm = true
    // Whoever wants a winner asks for one.
    this.begin(this.connected[0]!)
  }
}
