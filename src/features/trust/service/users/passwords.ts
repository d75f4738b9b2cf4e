/** Hashes and checks passwords with scrypt (RFC 7914). */
import { scrypt, scryptSync, timingSafeEqual } from 'node:crypto'
import {
  HASH_BYTES,
  type PasswordHash,
  SALT_BYTES,
} from '../../../../distributed/store/protocol/store-types.ts'
import { randomBytesFrom } from '../../../../distributed/store/users/commands.ts'
import { delay } from '../../../../stack/base/delay.ts'
import type { Random } from '../../../../stack/base/prng.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'

/** Cost of new hashes, as log2 of N: 32 MiB, and about a tenth of a second. */
const COST = 15
/** Duration of one hash in virtual time, in ms. */
const SIMULATED_MS = 100

/** Stands in for a missing hash, so that an unknown user takes as long as a known one. */
const DECOY: PasswordHash = { cost: COST, salt: new Uint8Array(SALT_BYTES), hash: new Uint8Array(HASH_BYTES) }

export type Scrypt = (password: string, salt: Uint8Array, cost: number) => Promise<Uint8Array>

const parametersOf = (cost: number) => ({ N: 2 ** cost, r: 8, p: 1, maxmem: 2_048 * 2 ** cost + 2 ** 20 })
/** The same password may arrive composed or decomposed, depending on the keyboard (RFC 8265 §4.2.2). */
const normalized = (password: string): string => password.normalize('NFC')

/** Runs on Node's thread pool. */
export const scryptOnThread: Scrypt = (password, salt, cost) =>
  new Promise((resolve, reject) =>
    scrypt(normalized(password), salt, HASH_BYTES, parametersOf(cost), (error, hash) =>
      error === null ? resolve(hash) : reject(error),
    ),
  )

/** A simulation cannot wait for a thread: there the hash is computed at once, and virtual time passes. */
export const scryptOf = (runtime: Runtime): Scrypt =>
  runtime.processorUsage !== null
    ? scryptOnThread
    : async (password, salt, cost) => {
        await delay(runtime, SIMULATED_MS)
        return scryptSync(normalized(password), salt, HASH_BYTES, parametersOf(cost))
      }

export async function hashPassword(derive: Scrypt, random: Random, password: string): Promise<PasswordHash> {
  const salt = randomBytesFrom(random, SALT_BYTES)
  return { cost: COST, salt, hash: new Uint8Array(await derive(password, salt, COST)) }
}

/** @param stored - null for an unknown user, or one without a password */
export async function isPassword(
  derive: Scrypt,
  stored: PasswordHash | null,
  password: string,
): Promise<boolean> {
  const { salt, cost, hash } = stored ?? DECOY
  return timingSafeEqual(await derive(password, salt, cost), hash) && stored !== null
}
