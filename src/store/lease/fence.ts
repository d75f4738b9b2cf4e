/** For resources that are not in the store: lets nobody in whose lease is older than one that was shown. */
import { StackError } from '../../base/errors.ts'

export class Fence {
  /** The largest number so far. Keep it with the resource, if that outlives this program. */
  newest: bigint

  constructor(newest = 0n) {
    this.newest = newest
  }

  /**
   * Called with each access, the first read of a new holder too.
   * @param number - of the lease
   * @throws StackError `ERR_PERMISSION` somebody had it since
   */
  admit(number: bigint): void {
    if (number < this.newest)
      throw new StackError('ERR_PERMISSION', 'this lease has ended: somebody had it since', {
        hint: 'acquire it again',
      })
    this.newest = number
  }
}
