/**
 * Draws the faults of a run from its seed. Each is an event of a lab file. So a run can be repeated without some
 * faults, and a user can read, change and replay them.
 */

import { randomTransientFaults } from '../../../../distributed/campaign/random-faults.ts'
import { FAULT_KINDS } from '../../../../lab/sim/fault-kinds.ts'
import type { LabEvent, Topology } from '../../../../lab/topology/topology.ts'
import { membersOf } from './lab-stores.ts'
import { randomPermanentFaults } from './permanent-faults.ts'

/** Minimum members for a majority to remain when one is damaged. */
const MEMBERS_MIN = 3

const KINDS: typeof FAULT_KINDS = {
  ...FAULT_KINDS,
  // Always damage the same member, so that the others remain a majority.
  rot: (_, topology) => ({ action: 'rot', targets: [membersOf(topology)[0]!.name], options: {} }),
}

/** All faults of a seed's run: those that pass, and then those that last. */
export const faultsOfRun = (topology: Topology, seed: number, ms: number): LabEvent[] => [
  ...randomStoreFaults(topology, seed, ms),
  ...randomPermanentFaults(topology, seed, ms),
]

/**
 * Generates random faults for a lab from a seed. A run of `runCampaign` has these, and may add some that last.
 * @returns faults in time order, all of which are over by `ms`
 */
export function randomStoreFaults(topology: Topology, seed: number, ms: number): LabEvent[] {
  const mayRot = membersOf(topology).length >= MEMBERS_MIN
  return randomTransientFaults(topology, seed, ms, mayRot ? KINDS : FAULT_KINDS)
}
