/** The flows of a workload. Each end and the lab compute the same list from the same schedule. */

import { Prng } from '../../stack/base/prng.ts'
import { FLOW_BYTES_MIN, type FlowSchedule, type PlannedFlow, type SizeTable } from './orders.ts'

const HALF_STEP = 2 ** -33

/** A number above 0 and below 1. */
const fraction = (random: Prng): number => random.unit() + HALF_STEP

export const exponential = (random: Prng, mean: number): number => -mean * Math.log(fraction(random))

/** Interpolates between the points, as the traffic generators do for which published tables were made. */
function sizeAt(table: SizeTable, share: number): number {
  const at = table.findIndex(([, upTo]) => upTo >= share)
  const [bytes, upTo] = table[at]!
  const [bytesBefore, before] = table[at - 1] ?? [bytes, 0]
  const size = bytesBefore + ((bytes - bytesBefore) * (share - before)) / (upTo - before)
  return Math.max(FLOW_BYTES_MIN, Math.round(size))
}

export function* plannedFlows(schedule: FlowSchedule): Generator<PlannedFlow, void> {
  const { seed, pairs, count, gapUs, isPoisson, forUs, sizes } = schedule
  const random = new Prng(seed)
  let atUs = 0
  for (let id = 0; count === null || id < count; id++) {
    // Each flow takes three numbers, so that another table of sizes leaves the times and the pairs as they are.
    const [gap, pair, share] = [exponential(random, gapUs), fraction(random), fraction(random)]
    atUs = isPoisson ? atUs + gap : id * gapUs
    const startUs = Math.round(atUs)
    if (forUs !== null && startUs >= forUs) return
    const [sender, receiver] = pairs[isPoisson ? Math.floor(pair * pairs.length) : id % pairs.length]!
    const bytes = sizes === null || typeof sizes === 'number' ? sizes : sizeAt(sizes, share)
    yield { id, startUs, sender, receiver, bytes }
  }
}
