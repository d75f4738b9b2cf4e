/** One group under faults that a seed draws, and then a settled world, in which it has to work. */

import { assert } from '../../../src/stack/base/errors.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { milliseconds } from '../../../src/stack/base/time.ts'
import { Device } from './device.ts'
import { Events } from './events.ts'
import { type FaultName, Faults } from './faults.ts'
import { History } from './history.ts'
import type { World } from './member.ts'
import { Network } from './network.ts'
import { Recovery } from './recovery.ts'

const FAULTS_US = 400_000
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
  /** The group has no faults, and begins with the longest delay in which a world may settle. */
  readonly isFresh?: boolean
}

export function runCampaign(seed: number, options: CampaignOptions = {}): Outcome {
  const { faults, hasDevice = false, isFresh = false } = options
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
    if (!isFresh) {
      plan.begin(FAULTS_US)
      runUntil(FAULTS_US)
    }
    plan.end(isFresh)
    const recovery = new Recovery(world, runUntil)
    recovery.judge()
    recovery.judgeFailover()
  } catch (error) {
    problem = `seed ${seed}: ${(error as Error).message}`
  }
  const { writes, reads } = world.history
  const terms = Math.max(...[...world.members.values()].map(({ log }) => log.vote.term))
  return { problem, steps, writes, reads, terms, helped: world.device.helped }
}
