/** Draws the faults of a run from its seed, as events of a lab. */

import { chance, FAULT_KINDS, logUniform, pick } from '../../lab/sim/fault-kinds.ts'
import type { LabEvent, Topology } from '../../lab/topology/topology.ts'
import { Prng } from '../../stack/base/prng.ts'

const FAULTS_MIN = 6
const FAULTS_MAX = 24
const FAULT_MS_MIN = 10
const FAULT_MS_MAX = 5_000

/** @returns faults in time order, all of which are over by `ms` */
export function randomTransientFaults(
  topology: Topology,
  seed: number,
  ms: number,
  all = FAULT_KINDS,
): LabEvent[] {
  const random = new Prng(seed)
  // Use only some kinds per run: a bug that one kind masks shows up in another run.
  const possible = Object.keys(all).filter(kind => isPossible(kind, topology))
  const kinds = possible.filter(() => chance(random, 0.5))
  if (kinds.length === 0) kinds.push(pick(random, possible))
  const faults = Array.from({ length: logUniform(random, FAULTS_MIN, FAULTS_MAX) }, () => {
    const atMs = random.below(ms)
    const forMs = Math.min(ms - atMs, logUniform(random, FAULT_MS_MIN, FAULT_MS_MAX))
    const fault = all[pick(random, kinds)]!(random, topology)
    // A clock fault lasts until the end of the run.
    return { ...fault, atMs, forMs: fault.action === 'clock' ? ms - atMs : forMs }
  })
  return faults.sort((a, b) => a.atMs - b.atMs)
}

function isPossible(kind: string, { nodes, links }: Topology): boolean {
  if (kind === 'impair' || kind.startsWith('cut')) return links.length > 0
  return kind !== 'partition' || nodes.length > 1
}
