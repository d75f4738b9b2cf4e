/** Maintenance requests from an operator to a member. */
import { createHash } from 'node:crypto'
import {
  type Exchange,
  type MethodHandler,
  streamingHandler,
  unaryHandler,
} from '../../../../distributed/grpc/exchange.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { savepointsSeenXdr, undoCountsXdr } from '../../../../distributed/store/protocol/store-types.ts'
import { Budget, type Pacer, type Steps } from '../../../../stack/base/steps.ts'
import type { BoltFile } from './bolt-file.ts'
import { withMembershipErrors } from './cluster-service.ts'
import { asEtcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { maintenanceMethods, type snapshotResponse } from './messages/cluster.ts'
import { savepointsMethod } from './messages/savepoints.ts'
import { headerOf } from './responses.ts'
import { ETCD_VERSION } from './settings.ts'
import { buildSnapshot } from './snapshot.ts'
import { hashHistory } from './stored-revisions.ts'

/** Bytes of a snapshot in one message, as in etcd. */
const BLOB_BYTES = 32 * 1024

export function maintenanceService(store: EtcdStore, pacer: Pacer): MethodHandler[] {
  return [
    unaryHandler(maintenanceMethods.status, () => {
      const { leader, applied, history } = store
      const index = BigInt(applied.index)
      const bytes = BigInt(history.bytes)
      return {
        header: headerOf(store),
        version: ETCD_VERSION,
        leader: leader ?? 0n,
        dbSize: bytes,
        dbSizeInUse: bytes,
        raftIndex: index,
        raftAppliedIndex: index,
        raftTerm: BigInt(applied.term),
        errors: leader === null ? ['etcdserver: no leader'] : [],
      }
    }),
    // There is no alarm to clear: the store refuses changes while the disk is full, and recovers by itself.
    unaryHandler(maintenanceMethods.alarm, () => ({ header: headerOf(store) })),
    unaryHandler(maintenanceMethods.defragment, async () => {
      try {
        await store.save()
      } catch (error) {
        throw asEtcdError(error)
      }
      return {}
    }),
    unaryHandler(maintenanceMethods.hash, async (_, context) => ({
      header: headerOf(store),
      hash: await pacer.run(hashHistory(store.history, store.revision), () => context.isCancelled),
    })),
    unaryHandler(maintenanceMethods.hashKv, async ({ revision: requestedRevision }, context) => {
      const { revision, compactedRevision, history } = store
      failIf(requestedRevision > 0n && requestedRevision <= compactedRevision, 'compacted')
      failIf(requestedRevision > revision, 'future')
      return {
        header: headerOf(store),
        hash: await pacer.run(
          hashHistory(history, requestedRevision > 0n ? requestedRevision : revision),
          () => context.isCancelled,
        ),
        compactRevision: compactedRevision === 0n ? -1n : compactedRevision,
      }
    }),
    streamingHandler(maintenanceMethods.snapshot, exchange => {
      exchange.onRequest = () => {
        exchange.onRequest = () => {}
        sendSnapshot(store, exchange, pacer).catch(error => exchange.end(asEtcdError(error)))
      }
    }),
    unaryHandler(savepointsMethod, async request => {
      const xdr = new XdrBytes()
      try {
        const known = xdr.decode(undoCountsXdr, request.xdr)
        // This read makes a follower catch up.
        await store.txn({ compares: [], success: [], failure: [] })
        return { xdr: xdr.encode(savepointsSeenXdr, store.savepoints(known)) }
      } catch (error) {
        throw asEtcdError(error)
      }
    }),
    unaryHandler(maintenanceMethods.moveLeader, async ({ targetId }) => {
      failIf(store.leader !== store.member, 'not-leader')
      const target = store.members.find(({ id }) => id === targetId)
      failIf(target === undefined || target.isLearner, 'bad-transferee')
      if (targetId !== store.member) await withMembershipErrors(() => store.membership!.lead(targetId))
      return { header: headerOf(store) }
    }),
  ]
}

type SnapshotCall = Exchange<object, typeof snapshotResponse.none>

/** Makes the pages of the file as fast as the client reads them. */
async function sendSnapshot(store: EtcdStore, exchange: SnapshotCall, pacer: Pacer): Promise<void> {
  const isClosed = (): boolean => exchange.isClosed
  const messages = snapshotMessages(await pacer.run(buildSnapshot(store), isClosed))
  const budget = new Budget()
  function* sendUntilBlocked(): Steps<void> {
    while (!exchange.needsDrain) {
      const { done, value } = messages.next()
      if (done === true) return exchange.end(null)
      exchange.send(value)
      if (budget.spend(value.blob.length)) yield
    }
  }
  while (!exchange.isClosed) {
    await pacer.runLater(sendUntilBlocked(), isClosed)
    if (exchange.needsDrain && !exchange.isClosed)
      await new Promise<void>(resolve => {
        exchange.onDrain = exchange.onCancel = resolve
      })
  }
}

/** Yields the file's bytes, followed by their hash. */
function* snapshotMessages({ size, pages }: BoltFile): Generator<typeof snapshotResponse.none> {
  const hash = createHash('sha256')
  let left = size
  for (let next = 0; next < pages.length;) {
    const some: Buffer[] = []
    for (let bytes = 0; bytes < BLOB_BYTES && next < pages.length; bytes += some.at(-1)!.length)
      some.push(pages[next++]!())
    const blob = some.length === 1 ? some[0]! : Buffer.concat(some)
    left -= blob.length
    hash.update(blob)
    yield { header: null, remainingBytes: BigInt(left), blob }
  }
  yield { header: null, remainingBytes: 0n, blob: hash.digest() }
}
