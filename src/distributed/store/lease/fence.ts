/** For resources outside the store: rejects a holder whose lease is older than one already seen. */
import { StackError } from '../../../stack/base/errors.ts'

export class Fence {
  /** The largest lease number seen. Persist it with the resource if that outlives this program. */
  newest: bigint

  constructor(newest = 0n) {
    this.newest = newest
  }

  /**
   * Call it on each access, including a new holder's first read.
   * @param number - the lease's number
   * @throws StackError `ERR_PERMISSION` if a later holder has already been admitted
   */
  admit(number: bigint): void {
    if (number < this.newest)
      throw new StackError('ERR_PERMISSION', 'this lease has ended: another holder has had it since', {
        hint: 'acquire it again',
      })
    this.newest = number
  }
}
