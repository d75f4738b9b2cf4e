/** Maintenance requests from an operator to a member. */
import { createHash } from 'node:crypto'
import { answers, type Exchange, exchanges, type Served } from '../../../../distributed/grpc/exchange.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { savepointsSeenXdr, undoCountsXdr } from '../../../../distributed/store/protocol/store-types.ts'
import { Budget, type Pacer, type Steps } from '../../../../stack/base/steps.ts'
import { headerOf } from './answers.ts'
import type { BoltFile } from './bolt-file.ts'
import { askMembership } from './cluster-service.ts'
import { asEtcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { maintenanceMethods, type snapshotResponse } from './messages/cluster.ts'
import { savepointsMethod } from './messages/savepoints.ts'
import { ETCD_VERSION } from './settings.ts'
import { snapshotOf } from './snapshot.ts'
import { hashOf } from './stored-revisions.ts'

/** Bytes of a snapshot in one message, as in etcd. */
const BLOB_BYTES = 32 * 1024

export function maintenanceService(store: EtcdStore, pacer: Pacer): Served[] {
  return [
    answers(maintenanceMethods.status, () => {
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
    answers(maintenanceMethods.alarm, () => ({ header: headerOf(store) })),
    answers(maintenanceMethods.defragment, async () => {
      try {
        await store.save()
      } catch (error) {
        throw asEtcdError(error)
      }
      return {}
    }),
    answers(maintenanceMethods.hash, async (_, context) => ({
      header: headerOf(store),
      hash: await pacer.run(hashOf(store.history, store.revision), () => context.isGone),
    })),
    answers(maintenanceMethods.hashKv, async ({ revision: asked }, context) => {
      const { revision, compactedRevision, history } = store
      failIf(asked > 0n && asked <= compactedRevision, 'compacted')
      failIf(asked > revision, 'future')
      return {
        header: headerOf(store),
        hash: await pacer.run(hashOf(history, asked > 0n ? asked : revision), () => context.isGone),
        compactRevision: compactedRevision === 0n ? -1n : compactedRevision,
      }
    }),
    exchanges(maintenanceMethods.snapshot, exchange => {
      exchange.onRequest = () => {
        exchange.onRequest = () => {}
        sendSnapshot(store, exchange, pacer).catch(error => exchange.end(asEtcdError(error)))
      }
    }),
    answers(savepointsMethod, async request => {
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
    answers(maintenanceMethods.moveLeader, async ({ targetId }) => {
      failIf(store.leader !== store.member, 'not-leader')
      const target = store.members.find(({ id }) => id === targetId)
      failIf(target === undefined || target.isLearner, 'bad-transferee')
      if (targetId !== store.member) await askMembership(() => store.membership!.lead(targetId))
      return { header: headerOf(store) }
    }),
  ]
}

type SnapshotCall = Exchange<object, typeof snapshotResponse.none>

/** Makes the pages of the file as fast as the client reads them. */
async function sendSnapshot(store: EtcdStore, exchange: SnapshotCall, pacer: Pacer): Promise<void> {
  const isOver = (): boolean => exchange.isOver
  const messages = messagesOf(await pacer.run(snapshotOf(store), isOver))
  const budget = new Budget()
  function* sendSome(): Steps<void> {
    while (!exchange.isBehind) {
      const { done, value } = messages.next()
      if (done === true) return exchange.end(null)
      exchange.send(value)
      if (budget.spend(value.blob.length)) yield
    }
  }
  while (!exchange.isOver) {
    await pacer.runLater(sendSome(), isOver)
    if (exchange.isBehind && !exchange.isOver)
      await new Promise<void>(resolve => {
        exchange.onDrain = exchange.onGone = resolve
      })
  }
}

/** Yields the file's bytes, followed by their hash. */
function* messagesOf({ size, pages }: BoltFile): Generator<typeof snapshotResponse.none> {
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
