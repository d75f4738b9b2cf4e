/** etcd's KV service: reads, writes and transactions. */

import { type CallContext, type MethodHandler, unaryHandler } from '../../../../distributed/grpc/exchange.ts'
import {
  OperationKind,
  type OperationResult,
  type Txn,
  type TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import { isReadOnly } from '../../../../distributed/store/state/execute.ts'
import type { Pacer } from '../../../../stack/base/steps.ts'
import { asEtcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { hasRanges, LargeReads } from './large-reads.ts'
import { kvMethods, type ResponseHeader } from './messages/kv.ts'
import { parseTxn, putOperation, rangeOperation, single } from './requests.ts'
import { headerOf, rangeResponse, toKeyValueMessage, txnResponse } from './responses.ts'

export interface KvLimits {
  /** Most operations in each list of a transaction. */
  readonly maxTxnOperations: number
  /** Largest request that makes a change, in bytes. */
  readonly maxRequestBytes: number
  readonly pacer: Pacer
}

export function kvService(
  store: EtcdStore,
  { maxTxnOperations, maxRequestBytes, pacer }: KvLimits,
): MethodHandler[] {
  const large = new LargeReads(store, pacer)
  const first = ({ revision, result }: TxnDone): { header: ResponseHeader; result: OperationResult } => ({
    header: headerOf(store, revision),
    result: result.results[0]!,
  })
  /** Does a transaction of one operation. */
  const runOne = async (txn: Txn): Promise<ReturnType<typeof first>> => first(await done(store, txn))
  /** Reads this member's own copy, even if it is behind the others or there is no leader. */
  const readLocal = (txn: Txn): ReturnType<typeof first> => {
    try {
      return first(store.read(txn))
    } catch (error) {
      throw asEtcdError(error)
    }
  }
  const checkSize = ({ requestBytes }: CallContext): void =>
    failIf(requestBytes > maxRequestBytes, 'too-large')
  return [
    unaryHandler(kvMethods.range, async (request, context) => {
      const txn = single(rangeOperation(request))
      const { header, result } =
        request.rangeEnd !== ''
          ? first(await large.read(txn, request.serializable, context).catch(rethrow))
          : request.serializable
            ? readLocal(txn)
            : await runOne(txn)
      return result.kind === OperationKind.RANGE ? rangeResponse(result.range, header) : {}
    }),
    unaryHandler(kvMethods.put, async (request, context) => {
      checkSize(context)
      const { header, result } = await runOne(single(putOperation(request)))
      const previous = result.kind === OperationKind.PUT ? result.put.previous : null
      return { header, prevKv: previous === null ? null : toKeyValueMessage(previous) }
    }),
    unaryHandler(kvMethods.deleteRange, async (request, context) => {
      checkSize(context)
      const { header, result } = first(await large.remove(request, context).catch(rethrow))
      if (result.kind !== OperationKind.REMOVE) return {}
      const { removed: deleted, previous } = result.remove
      return { header, deleted, prevKvs: previous.map(toKeyValueMessage) }
    }),
    unaryHandler(kvMethods.txn, async (request, context) => {
      checkSize(context)
      const txn = parseTxn(request, maxTxnOperations)
      const { revision, result } = await (hasRanges(txn) && isReadOnly(txn)
        ? large.read(txn, false, context).catch(rethrow)
        : done(store, txn))
      return txnResponse(result, headerOf(store, revision))
    }),
    unaryHandler(kvMethods.compact, async ({ revision }) => {
      await store.compact(revision).catch(rethrow)
      return { header: headerOf(store) }
    }),
  ]
}

function rethrow(error: unknown): never {
  throw asEtcdError(error)
}

/** @throws GrpcError with etcd's error text */
export async function done(store: EtcdStore, txn: Txn): ReturnType<EtcdStore['txn']> {
  try {
    return await store.txn(txn)
  } catch (error) {
    throw asEtcdError(error)
  }
}
