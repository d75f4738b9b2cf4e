/** Orders and partitions keys as bytes, both exactly as Hadoop does. */

/** Uses the hash of Hadoop's `Text`, so that each key goes to the same output as in Hadoop. */
export function partitionOf(bytes: Uint8Array, from: number, to: number, partitions: number): number {
  let hash = 1
  for (let at = from; at < to; at++) hash = (Math.imul(31, hash) + ((bytes[at]! << 24) >> 24)) | 0
  return (hash & 0x7fff_ffff) % partitions
}

/** @returns a negative number if `a` sorts first */
export function compareKeys(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): number {
  const size = Math.min(aTo - aFrom, bTo - bFrom)
  for (let at = 0; at < size; at++) {
    const difference = a[aFrom + at]! - b[bFrom + at]!
    if (difference !== 0) return difference
  }
  return aTo - aFrom - (bTo - bFrom)
}
