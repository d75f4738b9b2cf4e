/** The flows of a workload. Each end and the lab compute the same list from the same schedule. */

import { Prng } from '../../stack/base/prng.ts'
import { FLOW_BYTES_MIN, type FlowSchedule, type PlannedFlow, type SizeTable } from './orders.ts'

const HALF_STEP = 1 / 2 ** 33

/** A number above 0 and below 1. */
const fraction = (random: Prng): number => random.unit() + HALF_STEP

/** The natural logarithm of a number up to 1. Node's versions round `Math.log` differently, and a seed has to repeat. */
function logarithm(x: number): number {
  let halvings = 0
  let scaled = x
  for (; scaled < Math.SQRT1_2; scaled *= 2) halvings++
  // The series of 2 artanh z. Here |z| is below 0.18, so these terms reach a double's precision.
  const z = (scaled - 1) / (scaled + 1)
  let sum = 0
  for (let n = 21; n >= 1; n -= 2) sum = 1 / n + z * z * sum
  return 2 * z * sum - halvings * Math.LN2
}

export const exponential = (random: Prng, mean: number): number => -mean * logarithm(fraction(random))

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
