/** Numbers by name, in memory that all processors of a node share. A name keeps its place as long as the node runs. */
import { createHash } from 'node:crypto'
import { SHARED_NUMBER_BYTES, SharedNumber } from '../../stack/base/shared-number.ts'

/** Most names. One that finds no free place in {@link PROBES_MAX} gets a number of each processor's own. */
const NAMES_MAX = 65_536
const PROBES_MAX = 64
const KEY_BYTES = 8

export const makeNumberTable = (): SharedArrayBuffer =>
  new SharedArrayBuffer(NAMES_MAX * (KEY_BYTES + SHARED_NUMBER_BYTES))

export function sharedNumber(table: SharedArrayBuffer, name: string): SharedNumber {
  const keys = new BigUint64Array(table, 0, NAMES_MAX)
  const key = createHash('sha256').update(name).digest().readBigUInt64LE() | 1n
  for (let probes = 0; probes < PROBES_MAX; probes++) {
    const at = (Number(key >> 32n) + probes) % NAMES_MAX
    const found = Atomics.compareExchange(keys, at, 0n, key)
    if (found === 0n || found === key)
      return new SharedNumber(table, NAMES_MAX * KEY_BYTES + at * SHARED_NUMBER_BYTES)
  }
  return new SharedNumber()
}
