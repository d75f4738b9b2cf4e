/** The status that a store reports. */
import { StackError } from '../../../stack/base/errors.ts'
import type { StoreStatus, StoreV1Client } from '../protocol/store-types.ts'
import { throwIfTemporary } from './unavailable.ts'

/** The name in the status of a store that is kept in etcd. */
export const ETCD_STORE = 'etcd'

const EMPTY_CHANGE = { txn: { compares: [], success: [], failure: [] }, holder: null, request: null }

/**
 * @throws StoreRefusal if the status is unavailable. A status reply cannot carry the reason, so a dummy transaction is
 * sent to learn it
 */
export async function storeStatus(api: StoreV1Client): Promise<StoreStatus> {
  try {
    return await api.status()
  } catch (error) {
    if (error instanceof StackError && error.code === 'ERR_HOST')
      throwIfTemporary(await api.txn(EMPTY_CHANGE))
    throw error
  }
}
