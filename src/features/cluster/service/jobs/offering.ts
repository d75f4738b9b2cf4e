/**
 * Keeps a node's offer in the store in step with its health. An unhealthy node offers no CPU, which the schedulers of
 * all versions understand. It still serves its files and output.
 */

import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import { clusterKeys } from '../../../../distributed/cluster/names.ts'
import { doIf, put, remove } from '../../../../distributed/cluster/steps.ts'
import { OperationKind } from '../../../../distributed/store/protocol/store-types.ts'
import { backoff } from '../../../../stack/base/delay.ts'
import { resourceOfferXdr } from './jobs-types.ts'
import { BACKOFF_MS, BACKOFF_MS_MAX, CHECK_MS } from './limits.ts'
import type { JobNodeContext } from './node-context.ts'
import { asUnhealthy } from './offer-health.ts'

export class Offering {
  /** The reason why this node takes no tasks; null while it is healthy. */
  fault: string | null = null
  private readonly context: JobNodeContext
  private readonly publishing: SerialTask
  private readonly checking: SerialTask
  /** The state that the store has confirmed; null if it is unknown. */
  private published: string | null = null
  private isWithdrawn = false
  /** Store revision at which the offer was removed. */
  private removedAt = 0n
  /** Number of times that tasks have failed through this node since a task last ran. */
  private failures = 0

  constructor(context: JobNodeContext) {
    this.context = context
    this.publishing = new SerialTask(context.time, () => this.publish())
    this.checking = new SerialTask(context.time, () => this.check())
    if (context.runner.check !== undefined) this.checking.trigger()
  }

  private get desiredState(): string {
    return this.isWithdrawn ? 'none' : `${this.context.member.incarnation} ${this.fault}`
  }

  get isPublished(): boolean {
    return this.published === this.desiredState
  }

  /** True once the offer is withdrawn, and the board shows every task that was assigned to this node before that. */
  get isDrained(): boolean {
    const { board, member } = this.context
    return this.published === 'none' && board.revision >= this.removedAt && !board.offers.has(member.name)
  }

  reconcile(): void {
    if (!this.isPublished) this.publishing.trigger()
  }

  /** Takes no tasks for a while, and longer each time: a check may pass although real tasks fail. */
  taskFailed(problem: string): void {
    if (this.fault !== null) return
    this.checking.schedule(backoff(BACKOFF_MS, BACKOFF_MS_MAX, this.failures++))
    this.setProblem(problem)
  }

  taskRan(): void {
    this.failures = 0
  }

  withdraw(): void {
    this.isWithdrawn = true
    this.checking.end()
    this.reconcile()
  }

  close(): void {
    this.publishing.end()
  }

  private setProblem(problem: string | null): void {
    if (problem === this.fault) return
    this.fault = problem
    if (problem === null) this.context.onEvent?.('info', 'jobs.healthy', 'this node takes tasks again')
    else this.context.onEvent?.('warn', 'jobs.unhealthy', `this node takes no tasks: ${problem}`)
    this.reconcile()
  }

  private async check(): Promise<void> {
    const before = this.fault
    const found = await this.context.runner.check?.(before !== null).catch((error: Error) => error.message)
    // A task has failed meanwhile, and has set the time of the next check.
    if (this.fault !== before) return
    this.setProblem(found ?? null)
    if (found !== undefined) this.checking.schedule(found === null ? CHECK_MS : BACKOFF_MS)
  }

  private async publish(): Promise<void> {
    const { member, offer, board, xdr, cluster } = this.context
    const { desiredState: wanted, fault: problem, isWithdrawn } = this
    if (this.isPublished) return
    const key = board.offerKey(member.name)
    const faultKey = clusterKeys(cluster).problem(`${member.name}/jobs`)
    this.published = null
    try {
      const { revision, result } = await member.act('offer', ({ store, number: incarnation }) => {
        if (isWithdrawn) return doIf(store, [], [remove(key), remove(faultKey)])
        const value = xdr.encode(resourceOfferXdr, {
          ...(problem === null ? offer : asUnhealthy(offer)),
          incarnation,
        })
        const text = Buffer.from(`1 ${incarnation} it takes no jobs: ${problem}`)
        return doIf(store, [], [put(key, value), problem === null ? remove(faultKey) : put(faultKey, text)])
      })
      const [first] = result.results
      if (first?.kind === OperationKind.REMOVE && first.remove.removed > 0n) this.removedAt = revision
      this.published = wanted
    } catch {
      // The next tick tries again.
    }
  }
}
