/** What a seed does to a group: some kinds of faults, each as often as it draws, while clients write and read. */

import { NOTHING } from '../../../src/distributed/store/device/rule.ts'
import type { Members, MembersChange } from '../../../src/distributed/store/raft/index.ts'
import type { Witness } from '../../../src/distributed/store/raft/raft-types.ts'
import { DEVICE } from './device.ts'
import { isBehind } from './disk-log.ts'
import { Member, type World } from './member.ts'
import { DELAY_US_MAX, GOOD_NETWORK } from './network.ts'

const MEMBERS_MAX = 7
const CHANGE_ATTEMPTS = 20
/** Between two acts of clients, and between two faults, on average. Those that are named come more often. */
const CLIENT_US = 3_000
const FAULT_US = 20_000
const NAMED_FAULT_US = 10_000

const NOBODY: Members = { all: [], voters: [], leaving: [], removed: [], witness: null, level: 1 }

const nameOf = (id: bigint) => ({ id, name: `m${id}`, address: '192.0.2.1', port: 1 })

type Fault = (faults: Faults) => void

export class Faults {
  readonly world: World
  private readonly mayTrustClocks: boolean
  private kinds: readonly Fault[]
  private readonly faultUs: number
  private nextId = 1n
  private endAt = 0

  /** @param names - these kinds, instead of some that the seed draws */
  constructor(world: World, names?: readonly FaultName[], hasDevice = false) {
    this.world = world
    const { network, random } = world
    // Two clocks that drift apart by less than the bound of leases, or any two.
    this.mayTrustClocks = this.isLucky(0.7)
    // A few kinds at a time find more than all at once.
    const kinds = names?.map(name => FAULTS[name]) ?? Object.values(FAULTS).filter(() => this.isLucky(0.35))
    // Who changes the members while one has forgotten something may leave no majority that remembers.
    this.kinds = kinds.includes(change) ? kinds.filter(kind => !LOSSES.includes(kind)) : kinds
    const shareOf = (most: number): number =>
      names !== undefined || this.isLucky(0.3) ? random.unit() * most : 0
    network.faults = { loss: shareOf(0.2), double: shareOf(0.2), stale: shareOf(0.1), early: shareOf(1) }
    this.faultUs = names === undefined ? FAULT_US : NAMED_FAULT_US
    const count = [1, 2, 3, 3, 3, 3, 4, 5, 5, 5][random.below(10)]!
    if (!hasDevice) this.found(count)
    else {
      this.kinds = [...this.kinds, ...[cutDevice, cutDevice, emptyDevice].filter(() => this.isLucky(0.5))]
      this.found(count > 3 ? 4 : 2, { place: 'device', number: 1, holders: [], since: 0 })
    }
  }

  isLucky(share: number): boolean {
    return this.world.random.unit() < share
  }

  pick<T>(some: readonly T[]): T | undefined {
    return some[this.world.random.below(some.length)]
  }

  get members(): Member[] {
    return [...this.world.members.values()]
  }

  get leader(): Member | undefined {
    return this.pick(this.members.filter(({ raft }) => raft?.role === 'leader'))
  }

  private found(count: number, witness: Witness | null = null): void {
    const ids = Array.from({ length: count }, (_, at) => BigInt(at + 1))
    const founders = { ...NOBODY, all: ids.map(nameOf), voters: ids, witness }
    for (const _ of ids) this.join(founders)
  }

  /** @param isDead - it dies before it has heard of the group */
  join(members: Members, isDead = false): void {
    const { random } = this.world
    const rate = this.mayTrustClocks ? 0.996 + random.unit() * 0.008 : 0.7 + random.unit() * 0.8
    const member = new Member(this.world, this.nextId++, members, rate)
    this.world.members.set(member.id, member)
    member.isDead = isDead
    member.start()
  }

  /** @returns somebody who does not belong to the group yet */
  get newcomer(): ReturnType<typeof nameOf> {
    return nameOf(this.nextId)
  }

  begin(until: number): void {
    this.endAt = until
    this.repeat(CLIENT_US, () => this.useClients())
    if (this.kinds.length > 0) this.repeat(this.faultUs, () => this.pick(this.kinds)!(this))
  }

  get isOver(): boolean {
    return this.world.events.now >= this.endAt
  }

  private repeat(us: number, act: () => void): void {
    const { events, random } = this.world
    events.plan(events.now + random.below(2 * us), () => {
      if (this.isOver) return
      act()
      this.repeat(us, act)
    })
  }

  /** Clients ask everybody who leads, or believes that it does. */
  private useClients(): void {
    for (const member of this.members) {
      if (member.raft?.role !== 'leader') continue
      if (this.isLucky(0.7)) member.write(1 + this.world.random.below(4))
      if (this.isLucky(0.7)) member.read(this.mayTrustClocks)
    }
  }

  /**
   * No new faults: all voters run, and a majority is connected. Others may stay cut off, in one direction or both. The
   * delay may have changed for good.
   */
  end(isSlowest: boolean): void {
    const { network, random } = this.world
    if (isSlowest || this.isLucky(0.25)) network.delayUs = DELAY_US_MAX
    else if (this.isLucky(0.3)) network.delayUs = random.below(DELAY_US_MAX)
    network.heal()
    network.faults = GOOD_NETWORK
    this.world.reignSteps = 0
    for (const member of this.members) {
      member.pause(0)
      member.crashIn = Number.POSITIVE_INFINITY
      member.start()
    }
    const { members } = this
    if (this.kinds.some(kind => kind === change || LOSSES.includes(kind)) || this.isLucky(0.5)) return
    const minority = members.slice(0, (members.length - 1) >> 1)
    for (const one of minority)
      for (const other of members) {
        if (this.isLucky(0.4)) network.cutLink(one.id, other.id)
        if (this.isLucky(0.4)) network.cutLink(other.id, one.id)
      }
  }
}

const crash: Fault = faults => faults.pick(faults.members)!.crash()
/** In the middle of something. */
const crashSoon: Fault = faults => {
  faults.pick(faults.members)!.crashIn = 1 + Math.floor(faults.world.random.unit() * 20)
}
/** From now on, leaders do not last. */
const shortReigns: Fault = ({ world }) => {
  world.reignSteps = 1 + world.random.below(60)
}
const crashAll: Fault = faults => {
  for (const member of faults.members) member.crash()
}
const pause: Fault = faults => faults.pick(faults.members)!.pause(faults.world.random.below(60_000))
const pauseLeader: Fault = faults => faults.leader?.pause(faults.world.random.below(100_000))
const heal: Fault = faults => faults.world.network.heal()
const split: Fault = faults => {
  const ids = faults.members.map(({ id }) => id)
  const some = ids.filter(() => faults.isLucky(0.5))
  faults.world.network.separate(
    some,
    ids.filter(id => !some.includes(id)),
  )
}
const cutOneWay: Fault = faults => {
  const [from, to] = [faults.pick(faults.members)!, faults.pick(faults.members)!]
  faults.world.network.cutLink(from.id, to.id)
}
const isolate = ({ members, world }: Faults, one: Member): void => {
  const others = members.filter(member => member !== one).map(({ id }) => id)
  world.network.separate([one.id], others)
}
const isolateLeader: Fault = faults => {
  const { leader } = faults
  if (leader !== undefined) isolate(faults, leader)
}
const compact: Fault = faults => {
  for (const member of faults.members) if (faults.isLucky(0.5)) member.compact()
}
/** Perhaps the leader hears nothing of its successor. */
const transfer: Fault = faults => {
  const { leader, world } = faults
  const to = leader && faults.pick(leader.raft!.members.voters)
  if (to === undefined || to === leader!.id) return
  leader!.transfer(to)
  const { events, random } = world
  if (faults.isLucky(0.5))
    events.plan(events.now + random.below(2_000), () => {
      if (!faults.isOver) isolate(faults, leader!)
    })
}
/** One at a time: a second one may have all that the first has forgotten. */
const forget: Fault = faults => {
  const hasLost = ({ hasForgotten, log }: Member): boolean => hasForgotten || log.lost !== null
  if (faults.members.length < 3 || faults.members.some(hasLost)) return
  faults.pick(faults.members)!.forget()
}
/** As long as another member has all that anybody ever had, and may lead. */
const lose: Fault = faults => {
  const { members } = faults
  const one = faults.pick(members)!
  const ends = members.flatMap(({ log }) => [log.durableEnd, log.lost ?? log.durableEnd])
  const isWhole = ({ log, hasForgotten }: Member): boolean =>
    !hasForgotten && !ends.some(end => isBehind(log.durableEnd, end))
  if (members.some(other => other !== one && isWhole(other))) one.lose()
}
const LOSSES: readonly Fault[] = [forget, lose]
/** Asks until it may: a new leader has to refuse at first. */
const change: Fault = faults => {
  const { events } = faults.world
  let left = CHANGE_ATTEMPTS
  const attempt = (): void => {
    if (left-- <= 0 || faults.isOver) return
    const { leader } = faults
    if (leader !== undefined)
      changeAt(faults, leader, () => {
        left = 0
      })
    events.plan(events.now + 500, attempt)
  }
  attempt()
}
const changeAt = (faults: Faults, leader: Member, done: () => void): void => {
  const { all, voters } = leader.raft!.members
  const ids = all.map(({ id }) => id)
  const some = (from: readonly bigint[], share: number): bigint[] => from.filter(() => faults.isLucky(share))
  const isGrowing = all.length < MEMBERS_MAX && faults.isLucky(0.6)
  const learners = ids.filter(id => !voters.includes(id))
  const wanted: MembersChange = {
    add: isGrowing ? [faults.newcomer] : [],
    promote: some(learners, 0.7),
    demote: some(voters, 0.05),
    remove: some(ids, 0.15),
  }
  leader.change(wanted, () => {
    done()
    if (isGrowing) faults.join(NOBODY, faults.isLucky(0.1))
  })
}

/** Some reach the quorum device, others do not. */
const cutDevice: Fault = faults => faults.world.network.cutLink(faults.pick(faults.members)!.id, DEVICE)
/** Somebody puts another one in its place. A member that has forgotten its votes may be the only other one that knew of one. */
const emptyDevice: Fault = faults => {
  if (!faults.members.some(({ hasForgotten }) => hasForgotten)) faults.world.device.found = NOTHING
}

const FAULTS = {
  ...{ crash, crashSoon, shortReigns, crashAll, pause, pauseLeader, heal, split, cutOneWay, isolateLeader },
  ...{ compact, transfer, forget, lose, change },
} satisfies Record<string, Fault>

export type FaultName = keyof typeof FAULTS
