/** Ids of groups and leases. */
import type { Random } from '../../../stack/base/prng.ts'

/** @returns a positive number of 63 bits */
export const randomId = (random: Random): bigint =>
  (BigInt(random.int32() >>> 1) << 32n) | BigInt(random.int32() >>> 0) || randomId(random)
