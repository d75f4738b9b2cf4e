/** Answers questions about jobs from a node's mirror, after comparing that with the store. */

import type { Member } from '../../../../distributed/cluster/member.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { delay, type TimeSource } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { hasJobEnded } from './job.ts'
import type { JobNode } from './job-node.ts'
import {
  type Job,
  type JobSurvey,
  type ResourceOffer,
  type SurveyedJob,
  TaskState,
  type WaitRequest,
} from './jobs-types.ts'
import { WAIT_MS_MAX } from './limits.ts'
import { isHealthy } from './offer-health.ts'
import { unschedulableReason } from './plan.ts'
import { lacksFiles } from './restarts.ts'
import { noJob } from './stored-jobs.ts'

const POLL_MS = 50
/** Longest wait for the store before a node answers from a copy that may be old, in ms. */
const CATCH_UP_MS = 2_000
/** Most bytes of jobs in one answer; a single job may exceed it. */
const LIST_BYTES = 1024 * 1024

export class JobView {
  private readonly time: TimeSource
  private readonly cluster: string
  private readonly member: Member
  private readonly jobs: JobNode

  constructor(time: TimeSource, cluster: string, member: Member, jobs: JobNode) {
    this.time = time
    this.cluster = cluster
    this.member = member
    this.jobs = jobs
  }

  /** The offers of the cluster's present members, by name. */
  get offers(): Map<string, ResourceOffer> {
    return this.jobs.board.offersOf(this.member.view?.members ?? [])
  }

  get peerOffers(): ResourceOffer[] {
    return [...this.offers].flatMap(([name, offer]) => (name === this.member.name ? [] : [offer]))
  }

  /** Waits until the store has been read once. */
  async waitUntilLoaded(): Promise<void> {
    for (let left = WAIT_MS_MAX; !this.jobs.isLoaded; left -= POLL_MS) {
      if (left <= 0) throw this.noStore()
      await delay(this.time, POLL_MS)
    }
  }

  /** @param consequence - continues the message */
  noStore(consequence = ''): StackError {
    return new StackError('ERR_NOT_CONNECTED', `the store of ${this.cluster} does not answer${consequence}`, {
      hint: 'ask another node; this one keeps trying: see cluster.store in its file',
    })
  }

  /** Returns a job from the mirror, however old that is. */
  stored(id: number): Job | undefined {
    return this.jobs.board.jobs.get(id)
  }

  /** @throws StackError `ERR_NOT_FOUND` only if the store confirms that; otherwise `ERR_NOT_CONNECTED` */
  async find(id: number): Promise<{ readonly job: Job; readonly mayBeOld: boolean }> {
    const before = this.stored(id)
    // A result is final.
    if (before !== undefined && hasJobEnded(before)) return { job: before, mayBeOld: false }
    const isCurrent = await this.jobs.catchUp(id, before === undefined ? WAIT_MS_MAX : CATCH_UP_MS)
    const job = this.stored(id)
    if (job !== undefined) return { job, mayBeOld: !isCurrent && !hasJobEnded(job) }
    throw isCurrent
      ? noJob(id)
      : this.noStore(`, so ${this.member.name} cannot tell whether job ${id} exists`)
  }

  async one({ id, waitMs }: WaitRequest, context: Pick<RpcContext, 'stepAside'>): Promise<JobSurvey> {
    context.stepAside()
    let { job, mayBeOld } = await this.find(id)
    for (let left = Math.min(waitMs, WAIT_MS_MAX); left > 0 && !hasJobEnded(job); left -= POLL_MS) {
      await delay(this.time, POLL_MS)
      job = this.stored(id) ?? (await this.find(id)).job
    }
    return this.survey([this.summary(id, job)], mayBeOld && !hasJobEnded(job))
  }

  /** Lists the jobs after number `last`, as many as fit into one answer. */
  async all(last: number): Promise<JobSurvey> {
    await this.waitUntilLoaded()
    // Later pages are at least as new as the first.
    const isCurrent = last > 0 || (await this.jobs.catchUp(null, CATCH_UP_MS))
    const { jobs, bytes, pasts } = this.jobs.board
    const found: SurveyedJob[] = []
    let left = LIST_BYTES
    for (const [id, job] of [...jobs].sort(([a], [b]) => a - b)) {
      if (id <= last) continue
      left -= bytes.get(id)! + JSON.stringify(pasts.get(id) ?? '').length
      if (left < 0 && found.length > 0) break
      found.push(this.summary(id, job))
    }
    return this.survey(found, !isCurrent)
  }

  private survey(jobs: readonly SurveyedJob[], mayBeOld: boolean): JobSurvey {
    return {
      jobs,
      mayBeOld,
      unhealthy: [...this.offers].flatMap(([name, offer]) => (isHealthy(offer) ? [] : [name])),
    }
  }

  private summary(id: number, job: Job): SurveyedJob {
    const pasts = this.jobs.board.pasts.get(id) ?? []
    const waits = job.tasks.some(({ state }) => state === TaskState.WAITING)
    const reason = (): string => {
      if (lacksFiles(pasts)) return 'it needs a node that has its files'
      const rooms = [...this.offers.values()].map(offer => ({ offer }))
      return unschedulableReason(job.order, job.submitter, rooms) ?? 'its turn'
    }
    return { known: { id, job, waitsFor: waits ? reason() : '' }, pasts }
  }
}
