/** The keys in the store by which centres find each other, and learn that the store is being restored. */
import { StackError } from '../../../../stack/base/errors.ts'

export { LOADING_KEY } from '../../../../distributed/store/users/centre-keys.ts'

export const LEASE_NAME = 'centre'
/** One key for each centre that holds the lease or waits for it. */
export const CANDIDATES = `lease/${LEASE_NAME}/`
/** The place of the active centre. The key ends with its lease. */
export const ACTIVE_KEY = 'centre/active'
export const STORE_IS_LOADING = new StackError('ERR_CONFLICT', 'the store has only part of a backup so far', {
  hint: 'wait for "putnext kv load"; if that was interrupted, run it again with --replace',
})
