/** One member with its disk, clock and timer: a small runner, which may crash or stand still between any two steps. */

import type { Question } from '../../../src/distributed/store/device/witness-types.ts'
import {
  type Members,
  type MembersAt,
  type MembersChange,
  Raft,
  type RaftMessage,
  type RaftSettings,
  type ReadPoint,
  readMembers,
} from '../../../src/distributed/store/raft/index.ts'
import { VOTE_LOST } from '../../../src/distributed/store/raft/raft-state.ts'
import { assert, StackError } from '../../../src/stack/base/errors.ts'
import type { Random } from '../../../src/stack/base/prng.ts'
import type { Instant } from '../../../src/stack/base/time.ts'
import type { Device } from './device.ts'
import { DiskLog, type Snapshot } from './disk-log.ts'
import type { Events } from './events.ts'
import type { History } from './history.ts'
import type { Network } from './network.ts'

/** A crashed member is back after this time at the latest, or at once. */
const DOWN_US = 100_000
const RESTART_US = 2_000

export interface World {
  readonly events: Events
  readonly network: Network
  readonly history: History
  readonly random: Random
  readonly settings: RaftSettings
  /** Longest time of a flush. */
  readonly flushUs: number
  readonly members: Map<bigint, Member>
  /** Who becomes a leader crashes after so many steps at the latest. 0: it does not. */
  reignSteps: number
  /** A quorum device that groups may have. */
  readonly device: Device
}

interface Read {
  readonly point: ReadPoint
  readonly seenBefore: number
}

interface Write {
  readonly index: number
  readonly term: number
}

export class Member {
  readonly id: bigint
  readonly log: DiskLog
  raft: Raft | null = null
  /** Another one after each crash: what was under way does not come back. */
  private life = 0
  private readonly world: World
  /** How fast its clock runs, and where it began. */
  private readonly rate: number
  private readonly origin: number
  private applied = 0
  /** In which it led last. */
  private reign = 0
  private awakeAt = 0
  /** What may leave after the next flush; false: it crashed instead. */
  private waiting: (() => boolean)[] = []
  /** The latest revision of the quorum device's state. */
  private seen = 0
  private isFlushing = false
  private timerAt = Number.POSITIVE_INFINITY
  private reads: Read[] = []
  private writes: Write[] = []
  /** It never starts again. */
  isDead = false
  /** Steps until it crashes by itself. */
  crashIn = Number.POSITIVE_INFINITY

  constructor(world: World, id: bigint, members: Members, rate: number) {
    this.world = world
    this.id = id
    this.rate = rate
    this.origin = 1 + world.random.below(1_000_000)
    this.log = new DiskLog(members, (index, entry, term) => world.history.appended(index, entry, term))
  }

  /** A crash may take back that it has all again. */
  get hasForgotten(): boolean {
    return this.log.durableVote.candidate === VOTE_LOST || this.log.vote.candidate === VOTE_LOST
  }

  private get now(): Instant {
    return Math.floor(this.origin + this.world.events.now * this.rate) as Instant
  }

  /** Time until its next timer, by its own clock. */
  get waitsUs(): number {
    return this.raft!.pollAt - this.now
  }

  start(mayHaveForgotten = false): void {
    if (this.raft !== null || this.isDead) return
    const { log, now } = this
    const { index } = log.snapshot
    const changes: MembersAt[] = []
    for (let at = log.baseIndex + 1; at <= log.lastIndex; at++) {
      const found = readMembers(log.read(at)[0]!.data)
      if (found !== null) changes.push({ index: at, members: found })
    }
    const { settings, random } = this.world
    this.raft = new Raft({
      id: this.id,
      log,
      members: log.snapshot,
      changes,
      settings,
      random,
      now,
      mayHaveForgotten,
    })
    this.applied = index
    this.awakeAt = 0
    this.act()
  }

  /** It starts again after some time. @param downUs - drawn by default */
  crash(downUs?: number): void {
    if (this.raft === null) return
    this.raft = null
    const { events, random } = this.world
    const us = downUs ?? random.below(random.below(2) === 0 ? RESTART_US : DOWN_US)
    events.plan(events.now + us, () => this.start())
    this.life++
    this.log.crash(this.world.random)
    this.waiting = []
    this.seen = 0
    this.reads = []
    this.writes = []
    this.isFlushing = false
    this.timerAt = this.crashIn = Number.POSITIVE_INFINITY
  }

  /** Stands still: what comes waits, and so do its timers. */
  pause(us: number): void {
    this.awakeAt = this.world.events.now + us
  }

  /** Does something with the core when this member runs, unless it crashes before. */
  private later(us: number, act: (raft: Raft) => void): void {
    const { life } = this
    const { events } = this.world
    const happen = (): void => {
      if (life !== this.life || this.raft === null) return
      if (events.now < this.awakeAt) return events.plan(this.awakeAt, happen)
      act(this.raft)
      this.act()
    }
    events.plan(events.now + us, happen)
  }

  /** What came from another member. */
  private hears(act: (raft: Raft) => void): void {
    if (this.raft !== null) this.later(0, act)
  }

  /** @returns false if it crashed instead */
  private survives(): boolean {
    if (--this.crashIn > 0) return true
    this.crash()
    return false
  }

  /** Does what the core wants, in the order that a runner has to keep. */
  act(): void {
    const { raft, log } = this
    if (raft === null) return
    const out = raft.take()
    for (const message of out.messages) if (!this.send(message)) return
    for (const message of out.messagesAfterFlush) this.waiting.push(() => this.send(message))
    for (const question of out.toDevice) this.waiting.push(() => this.askDevice(question))
    for (const { member, first } of out.toLoad)
      this.later(100, core => core.loaded(member, first, log.read(first), this.now))
    for (const member of out.toSnapshot) this.sendSnapshot(member)
    if (!this.isFlushing && !this.flush()) return
    if (raft.role === 'leader') this.reigns(raft.term)
    this.apply(raft)
    this.setTimer(raft)
  }

  private reigns(term: number): void {
    const { history, random, reignSteps } = this.world
    if (term === this.reign) return
    this.reign = term
    history.leads(this.id, term, this.log)
    if (reignSteps > 0) this.crashIn = 1 + random.below(reignSteps)
  }

  private send(message: RaftMessage): boolean {
    const { members, network } = this.world
    network.carry(this.id, message.to, () => {
      const to = members.get(message.to)
      to?.hears(raft => {
        raft.receive(message, to.now)
        assert(raft.splitBrainMessages === 0, 'a term has one leader')
      })
    })
    return this.survives()
  }

  private askDevice(question: Question): boolean {
    const { device } = this.world
    const number = this.raft!.members.witness?.number ?? 0
    device.ask(this.id, { cluster: 1n, number, seen: this.seen, question }, answer =>
      this.hears(core => {
        this.seen = Math.max(this.seen, answer.revision)
        core.deviceSaid(question, answer, this.now)
      }),
    )
    // As a call that has no answer.
    this.later(20_000, core => core.deviceSaid(question, null, this.now))
    return this.survives()
  }

  private flush(): boolean {
    const { waiting, log } = this
    if (!log.isDirty) {
      this.waiting = []
      return waiting.every(leave => leave())
    }
    this.waiting = []
    this.isFlushing = true
    const done = log.flush()
    this.later(this.world.random.below(this.world.flushUs), raft => {
      done()
      this.isFlushing = false
      if (waiting.every(leave => leave())) raft.flushed(this.now)
    })
    return this.survives()
  }

  private setTimer(raft: Raft): void {
    const { events } = this.world
    const at = Math.ceil((raft.pollAt - this.origin) / this.rate)
    if (at >= this.timerAt) return
    this.timerAt = at
    this.later(Math.max(0, at - events.now), core => {
      this.timerAt = Number.POSITIVE_INFINITY
      if (this.now >= core.pollAt) core.tick(this.now)
    })
  }

  private apply(raft: Raft): void {
    const { history } = this.world
    if (raft.commitIndex !== this.applied) {
      history.applied(this.id, this.applied, raft, this.log)
      this.applied = raft.commitIndex
    }
    while (this.writes.length > 0 && this.writes[0]!.index <= this.applied) {
      const { index, term } = this.writes.shift()!
      if (this.log.termAt(index) === term) history.wrote(index)
    }
    while (this.reads.length > 0) {
      const { point, seenBefore } = this.reads[0]!
      const state = raft.stateOf(point)
      if (state === 'waiting' || (state === 'confirmed' && this.applied < point.index)) return
      this.reads.shift()
      if (state === 'confirmed') history.read(this.id, this.applied, seenBefore)
    }
  }

  write(count: number): void {
    this.later(0, raft => {
      for (let left = count; left > 0; left--) {
        const index = raft.propose(new Uint8Array([0]), this.now)
        if (index !== null) this.writes.push({ index, term: raft.term })
      }
    })
  }

  read(mayTrustClocks: boolean): void {
    this.later(0, raft => {
      const seenBefore = this.world.history.seenIndex
      if (mayTrustClocks && this.applied === raft.commitIndex && this.now < raft.mayServeUntil)
        this.world.history.read(this.id, this.applied, seenBefore)
      const point = raft.confirm(this.now)
      if (point !== null) this.reads.push({ point, seenBefore })
    })
  }

  transfer(to: bigint): void {
    this.ask(raft => raft.transferTo(to, this.now))
  }

  /** @param done - called if the change has begun */
  change(change: MembersChange, done: () => void): void {
    this.ask(raft => {
      if (raft.changeMembers(change, this.now) !== null) done()
    })
  }

  /** For something that may be refused. */
  private ask(act: (raft: Raft) => void): void {
    this.later(0, raft => {
      try {
        act(raft)
      } catch (error) {
        if (!(error instanceof StackError)) throw error
      }
    })
  }

  /** Its disk loses entries and votes, or all. */
  forget(): void {
    const { log } = this
    const { random } = this.world
    this.crash()
    const { term } = log.vote
    const from = random.below(2) === 0 ? 0 : 1 + random.below(log.lastIndex + 1)
    log.forgetFrom(from, { term: random.below(term + 1), candidate: 0n }, log.snapshot.members)
    this.start(true)
  }

  /** Its disk loses entries, or all, and it knows what it had. */
  lose(): void {
    const { log } = this
    const had = log.lost ?? log.durableEnd
    this.crash()
    log.loseFrom(this.world.random.below(log.lastIndex + 1), had, log.snapshot.members)
    this.start()
  }

  compact(): void {
    const { raft, log } = this
    const index = Math.min(this.applied, log.durableIndex)
    if (raft === null || index <= log.baseIndex) return
    const { random } = this.world
    log.compact({ index, term: log.termAt(index)!, members: raft.membersAsOf(index) })
    log.inMemoryFrom = index + 1 + random.below(log.lastIndex - index + 1)
  }

  /** In two messages: the first is only a sign of life. */
  private sendSnapshot(to: bigint): void {
    const { members, network } = this.world
    const { raft, log } = this
    const { snapshot } = log
    const term = raft!.term
    const say = (act: (member: Member, raft: Raft) => void): void =>
      network.carry(this.id, to, () => {
        const member = members.get(to)
        member?.hears(core => act(member, core))
      })
    say((member, core) => core.takesSnapshot(this.id, term, snapshot.index, member.now))
    this.later(500, () =>
      say((member, core) => {
        if (core.takesSnapshot(this.id, term, snapshot.index, member.now)) member.install(snapshot)
        network.carry(to, this.id, () => this.hears(own => own.snapshotSent(to, snapshot.index, this.now)))
      }),
    )
    // As a call that has no answer.
    this.later(20_000, core => core.unreachable(to, this.now))
  }

  private install(snapshot: Snapshot): void {
    if (snapshot.index <= this.log.snapshot.index) return
    this.log.install(snapshot)
    this.raft!.restored(snapshot, this.now)
    assert(this.raft!.commitIndex >= snapshot.index, 'what a snapshot has is committed')
  }
}
