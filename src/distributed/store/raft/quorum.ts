/**
 * Computes the progress of a majority. While one group of voters takes over from another, a majority of each is needed.
 * Half of a group plus the quorum device is a majority, if the device lists all of that half as holders: see
 * witness.ts.
 */

/** @returns the highest value that at least `count` items have reached */
function reachedBy<T>(count: number, some: readonly T[], measure: (one: T) => number): number {
  let best = 0
  for (const one of some) {
    const value = measure(one)
    if (value <= best) continue
    let reached = 0
    for (const other of some) if (measure(other) >= value) reached++
    if (reached >= count) best = value
  }
  return best
}

type IsHolder<T> = (one: T) => boolean

/** @returns the highest value that a majority of the group has reached; infinite for an empty group */
function majorityValue<T>(
  group: readonly T[],
  measure: (one: T) => number,
  holds: IsHolder<T> | null,
): number {
  if (group.length === 0) return Number.POSITIVE_INFINITY
  const half = group.length >> 1
  const byMajority = reachedBy(half + 1, group, measure)
  if (holds === null || group.length % 2 === 1) return byMajority
  const holders = group.filter(holds)
  // If all members are holders, require a real majority: two halves could be disjoint.
  return holders.length === group.length
    ? byMajority
    : Math.max(byMajority, reachedBy(half, holders, measure))
}

/** @param holds - selects the holders, which may form a majority with the quorum device; null without a device */
export const quorumValue = <T>(
  voters: readonly T[],
  leaving: readonly T[],
  measure: (one: T) => number,
  holds: IsHolder<T> | null = null,
): number => Math.min(majorityValue(voters, measure, holds), majorityValue(leaving, measure, holds))
