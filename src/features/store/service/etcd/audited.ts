/** Records the calls of etcd's interface that may change something. Its clients cannot sign, so the node vouches for them. */

import type { MethodHandler } from '../../../../distributed/grpc/exchange.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { pickFields, writtenKeys } from '../../../../node/control/signing/control-actions.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { type AuditAction, auditOf } from '../../../../stack/transport/audit.ts'
import type { EtcdCallers } from './callers.ts'
import { etcdError } from './errors.ts'

const READS = new Set(
  'Range LeaseTimeToLive LeaseLeases MemberList Status Hash HashKV Alarm Leader AuthStatus UserGet UserList RoleGet RoleList Savepoints'.split(
    ' ',
  ),
)
/** Fields of requests that hold no value or password. */
const AUDITED_FIELDS = new Set(
  'name user role key rangeEnd permType lease ID TTL id ttl revision isLearner targetID'.split(' '),
)

function actionOf(method: string, request: unknown): AuditAction | null {
  const asTxn = { Txn: request, Put: { requestPut: request }, DeleteRange: { requestDeleteRange: request } }[
    method
  ]
  if (asTxn === undefined) return { action: `etcd.${method}`, detail: pickFields(request, AUDITED_FIELDS, 1) }
  const detail = writtenKeys(asTxn)
  return detail === null ? null : { action: 'etcd.write', detail }
}

/** Streams are left as they are: they only watch, renew leases and read snapshots. */
export function audited(served: MethodHandler, runtime: Runtime, callers: EtcdCallers): MethodHandler {
  const audit = auditOf(runtime)
  const method = served.method.path.slice(served.method.path.lastIndexOf('/') + 1)
  if (audit === null || served.kind === 'many' || READS.has(method)) return served
  return {
    ...served,
    answer: (request, context) => {
      const action = actionOf(method, request)
      if (action === null) return served.answer(request, context)
      const run = async (entry: number): Promise<unknown> => {
        try {
          // A handler that waits, as for a lock, would never learn of a client that left during the write.
          if (context.isCancelled) throw new GrpcError('CANCELLED', 'the client is gone')
          const response = await served.answer(request, context)
          if (method === 'Txn' && (response as { succeeded?: boolean }).succeeded !== true)
            audit.failed(entry, 'compare')
          return response
        } catch (error) {
          audit.failed(entry, error instanceof GrpcError ? error.status : 'UNKNOWN')
          throw error
        }
      }
      return audit
        .record(action, callers.requesterOf(context))
        .then(run, () => Promise.reject(etcdError('no-space')))
    },
  }
}
