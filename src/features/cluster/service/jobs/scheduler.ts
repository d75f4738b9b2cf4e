/** Writes the decisions of `plan` to the store. The first member that accepts jobs does this, master or not. */

import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import { clusterKeys } from '../../../../distributed/cluster/names.ts'
import {
  createdAt,
  doIf,
  ifUnchanged,
  put,
  remove,
  unchanged,
} from '../../../../distributed/cluster/steps.ts'
import {
  Comparison,
  type Operation,
  OperationKind,
} from '../../../../distributed/store/protocol/store-types.ts'
import { jobXdr, storedHistoriesXdr, TaskState } from './jobs-types.ts'
import { planMarks } from './marks.ts'
import type { JobNodeContext } from './node-context.ts'
import { type JobChange, plan } from './plan.ts'

/** Maximum jobs changed in one transaction, and maximum keys removed in it. */
const CHANGES_MAX = 64

export class JobScheduler {
  private readonly context: JobNodeContext
  private readonly deciding: SerialTask
  /** Store revision of the last decision. */
  private decidedAt = 0n

  constructor(context: JobNodeContext) {
    this.context = context
    this.deciding = new SerialTask(context.time, () => this.decide())
  }

  reconcile(incarnation: bigint): void {
    const { board, member } = this.context
    const [first] = board.offersOf(member.view?.members ?? []).values()
    if (first?.incarnation === incarnation) this.deciding.trigger()
  }

  close(): void {
    this.deciding.end()
  }

  private async decide(): Promise<void> {
    const { board, member, time, cluster, nowMs } = this.context
    const { jobs, pasts: histories, offers, revision } = board
    // Wait until the local mirror shows the previous decision.
    if (member.view === null || revision < this.decidedAt) return
    const { members } = member.view
    const changes = plan({ jobs, histories, offers, members, revision }, nowMs()).slice(0, CHANGES_MAX)
    const operations = [...changes.map(change => this.operationOf(change)), ...this.leftovers()]
    if (operations.length === 0) return
    if (time.watcher != null)
      for (const change of changes)
        for (const mark of planMarks(cluster, change, jobs.get(change.id)!)) time.watcher.mark(mark)
    try {
      const done = await member.act('plan', act => doIf(act.store, [], operations))
      if (done.result.results.some(one => one.kind === OperationKind.TXN && one.txn.succeeded))
        this.decidedAt = done.revision
    } catch {
      // The next tick tries again.
    }
  }

  /** Removes the keys and pasts of forgotten jobs. This includes those that 0.5.0 has left in the store. */
  private leftovers(): Operation[] {
    const { board } = this.context
    const operations: Operation[] = []
    for (const [name, { id, revision }] of board.requests)
      if (!board.jobs.has(id))
        operations.push(ifUnchanged(board.requestKey(name), revision, remove(board.requestKey(name))))
    for (const id of board.pasts.keys())
      if (!board.jobs.has(id))
        operations.push(ifUnchanged(board.jobKey(id), 0n, remove(board.historiesKey(id))))
    return operations.slice(0, CHANGES_MAX)
  }

  /**
   * Builds a store operation that succeeds only if the job is unchanged since it was read, its former nodes are gone,
   * and its new nodes have not changed their offers.
   */
  private operationOf({ id, job, histories, departed }: JobChange): Operation {
    const { board, xdr, cluster } = this.context
    const key = board.jobKey(id)
    const { here } = clusterKeys(cluster)
    const before = board.jobs.get(id)!.tasks
    const placed = (job?.tasks ?? []).filter(
      ({ state, number }, index) => state === TaskState.RUNNING && number !== before[index]!.number,
    )
    const compares = [
      unchanged(key, board.revisions.get(id)!),
      ...departed.map(({ name, incarnation }) => ({
        ...createdAt(here(name), incarnation),
        result: Comparison.NOT_EQUAL,
      })),
      ...placed.map(({ node }) => unchanged(board.offerKey(node), board.offerRevisions.get(node)!)),
    ]
    const success = [job === null ? remove(key) : put(key, xdr.encode(jobXdr, job))]
    if (histories !== undefined)
      success.push(
        put(board.historiesKey(id), xdr.encode(storedHistoriesXdr, { format: 1, pasts: histories })),
      )
    return { kind: OperationKind.TXN, txn: { compares, success, failure: [] } }
  }
}
