/** For resources outside the store: rejects a holder whose lease is older than one already seen. */
import { StackError } from '../../../stack/base/errors.ts'

/** A lease's number: a bigint, a safe integer, or decimal text as in JSON and `PUTNEXT_LEASE`. */
export type FenceToken = bigint | number | string

/**
 * Checks fencing tokens for a resource outside the store. Once it has admitted the holder of a lease, it rejects all
 * earlier holders.
 */
export class Fence {
  /** The largest lease number seen. Persist it with the resource if that outlives this program. */
  newest: bigint

  /** @throws StackError `ERR_BAD_ARGUMENT` if `newest` is no token */
  constructor(newest: FenceToken = 0n) {
    this.newest = parseToken(newest)
  }

  /**
   * Call it on each access, including a new holder's first read.
   * @param token - the lease's number
   * @throws StackError `ERR_PERMISSION` if a later holder has already been admitted; `ERR_BAD_ARGUMENT` if it is no token
   */
  admit(token: FenceToken): void {
    const number = parseToken(token)
    // A program may have assigned what it had persisted.
    this.newest = parseToken(this.newest)
    if (number < this.newest)
      throw new StackError('ERR_PERMISSION', 'this lease has ended: another holder has had it since', {
        hint: 'acquire it again',
      })
    this.newest = number
  }
}

function parseToken(token: unknown): bigint {
  const isInteger =
    typeof token === 'bigint' ||
    Number.isSafeInteger(token) ||
    (typeof token === 'string' && /^\d+$/.test(token))
  if (isInteger) return BigInt(token as FenceToken)
  const description =
    typeof token === 'string'
      ? JSON.stringify(token.slice(0, 40))
      : token === Object(token)
        ? 'an object'
        : String(token)
  throw new StackError('ERR_BAD_ARGUMENT', `a fencing token is the number of a lease, not ${description}`, {
    hint: 'pass lease.number as a bigint, a safe integer or decimal text',
  })
}
