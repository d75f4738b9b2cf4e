/** One group under faults that a seed draws, and then a quiet time, in which it has to work. */

import { mayVote } from '../../../src/distributed/store/raft/members.ts'
import { assert } from '../../../src/stack/base/assert.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { milliseconds } from '../../../src/stack/base/time.ts'
import { Device } from './device.ts'
import { Events } from './events.ts'
import { type FaultName, Faults } from './faults.ts'
import { History } from './history.ts'
import type { Member, World } from './member.ts'
import { Network } from './network.ts'

const FAULTS_US = 400_000
/** In this time, without new faults, somebody leads, and all who are connected have what is written then. */
const RECOVERY_US = 300_000
const LOOK_US = 10_000
const STEPS_MAX = 200_000

export interface Outcome {
  /** Null if all was as it should be. */
  readonly problem: string | null
  readonly steps: number
  readonly writes: number
  readonly reads: number
  readonly terms: number
  /** How often the quorum device said yes to a candidate, or to a leader. */
  readonly helped: number
}

export interface CampaignOptions {
  /** Of these kinds, instead of some that the seed draws. */
  readonly faults?: readonly FaultName[] | undefined
  /** Two or four voters have a quorum device. */
  readonly hasDevice?: boolean
}

export function runCampaign(seed: number, { faults, hasDevice = false }: CampaignOptions = {}): Outcome {
  const random = new Prng(seed)
  const events = new Events()
  const network = new Network(events, random)
  const settings = { electionTimeout: milliseconds(20), heartbeat: milliseconds(5) }
  const world: World = {
    ...{ events, settings, random, history: new History(), members: new Map() },
    ...{ network, device: new Device(network), reignSteps: 0, flushUs: random.below(2) === 0 ? 300 : 3_000 },
  }
  let steps = 0
  let problem: string | null = null
  const runUntil = (end: number): void => {
    while (events.next(end)) assert(++steps < STEPS_MAX, 'it does not come to rest')
    events.now = end
  }
  try {
    const plan = new Faults(world, faults, hasDevice)
    plan.begin(FAULTS_US)
    runUntil(FAULTS_US)
    plan.end()
    const recovery = new Recovery(world)
    while (recovery.missing !== null) {
      assert(events.now < FAULTS_US + RECOVERY_US, recovery.missing)
      runUntil(events.now + LOOK_US)
      recovery.look()
    }
  } catch (error) {
    problem = `seed ${seed}: ${(error as Error).message}`
  }
  const { writes, reads } = world.history
  const terms = Math.max(...[...world.members.values()].map(({ log }) => log.vote.term))
  return { problem, steps, writes, reads, terms, helped: world.device.helped }
}

/** Liveness. */
class Recovery {
  missing: string | null = 'nobody leads, although a majority is connected'
  private readonly world: World
  private readonly committedBefore: number

  constructor(world: World) {
    this.world = world
    this.committedBefore = world.history.committed.length
  }

  look(): void {
    const { members, history } = this.world
    const leaders = [...members.values()].filter(({ raft }) => raft?.role === 'leader')
    const [leader] = leaders.sort((one, other) => other.raft!.term - one.raft!.term)
    if (leader === undefined) return
    leader.write(1)
    if (history.committed.length <= this.committedBefore)
      this.missing = 'nothing is committed, although a majority is connected'
    else this.missing = this.late(leader)
  }

  private late(leader: Member): string | null {
    const { members, network } = this.world
    if (!mayVote(leader.raft!.members, leader.id)) return 'who leads has no vote'
    for (const { id } of leader.raft!.members.all)
      if (network.isWhole(id, leader.id) && members.get(id)!.raft!.commitIndex < this.committedBefore)
        return `member ${id} does not get what is committed`
    return null
  }
}
