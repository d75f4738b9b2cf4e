/**
 * Draws the faults of a run from its seed. Each is an event of a lab file. So a run can be repeated without some
 * faults, and a user can read, change and replay them.
 */

import { chance, FAULT_KINDS, logarithmic, pick } from '../../../../lab/sim/fault-kinds.ts'
import type { LabEvent, Topology } from '../../../../lab/topology/topology.ts'
import { Prng } from '../../../../stack/base/prng.ts'
import { membersOf } from './lab-stores.ts'
import { drawLastingFaults } from './lasting-faults.ts'

const FAULTS_MIN = 6
const FAULTS_MAX = 24
const FAULT_MS_MIN = 10
const FAULT_MS_MAX = 5_000
/** Minimum members for a majority to remain when one is damaged. */
const MEMBERS_MIN = 3

const KINDS: typeof FAULT_KINDS = {
  ...FAULT_KINDS,
  // Always damage the same member, so that the others remain a majority.
  rot: (_, topology) => ({ action: 'rot', targets: [membersOf(topology)[0]!.name], options: {} }),
}

/** All faults of a seed's run: those that pass, and then those that last. */
export const faultsOfRun = (topology: Topology, seed: number, ms: number): LabEvent[] => [
  ...drawFaults(topology, seed, ms),
  ...drawLastingFaults(topology, seed, ms),
]

/**
 * Generates random faults for a lab from a seed. A run of `runCampaign` has these, and may add some that last.
 * @returns faults in time order, all of which are over by `ms`
 */
export function drawFaults(topology: Topology, seed: number, ms: number): LabEvent[] {
  const random = new Prng(seed)
  // Use only some kinds per run: a bug that one kind masks shows up in another run.
  const possible = Object.keys(KINDS).filter(kind => isPossible(kind, topology))
  const kinds = possible.filter(() => chance(random, 0.5))
  if (kinds.length === 0) kinds.push(pick(random, possible))
  const faults = Array.from({ length: logarithmic(random, FAULTS_MIN, FAULTS_MAX) }, () => {
    const atMs = random.below(ms)
    const forMs = Math.min(ms - atMs, logarithmic(random, FAULT_MS_MIN, FAULT_MS_MAX))
    const fault = KINDS[pick(random, kinds)]!(random, topology)
    // A clock fault lasts until the end of the run.
    return { ...fault, atMs, forMs: fault.action === 'clock' ? ms - atMs : forMs }
  })
  return faults.sort((a, b) => a.atMs - b.atMs)
}

function isPossible(kind: string, topology: Topology): boolean {
  const { nodes, links } = topology
  if (kind === 'impair' || kind.startsWith('cut')) return links.length > 0
  if (kind === 'rot') return membersOf(topology).length >= MEMBERS_MIN
  return kind !== 'partition' || nodes.length > 1
}
