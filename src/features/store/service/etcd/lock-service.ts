/** Locks that the server manages for its clients: the owner of the first key in a queue of keys holds the lock. */

import { answers, type Served } from '../../../../distributed/grpc/exchange.ts'
import { OperationKind } from '../../../../distributed/store/protocol/store-types.ts'
import { headerOf } from './answers.ts'
import type { EtcdStore } from './etcd-store.ts'
import { done } from './kv-service.ts'
import { lockMethods } from './messages/concurrency.ts'
import { single } from './requests.ts'
import { waitInRow } from './waiting.ts'

export const lockService = (store: EtcdStore): Served[] => [
  answers(lockMethods.lock, async ({ name, lease }, context) => {
    const { key, header } = await waitInRow(store, name, { lease }, context)
    return { header: headerOf(store, header), key }
  }),
  answers(lockMethods.unlock, async ({ key }) => {
    const remove = { key, end: '', previous: false }
    const { revision } = await done(store, single({ kind: OperationKind.REMOVE, remove }))
    return { header: headerOf(store, revision) }
  }),
]
