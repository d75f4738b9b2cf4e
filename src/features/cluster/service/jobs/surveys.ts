/** Asks a node for the state of jobs. */
import type { JobSurvey, JobsV1Client, KnownJob } from './jobs-types.ts'
import { WAIT_MS_MAX } from './limits.ts'
import { accepted, refuseOldNode } from './refusals.ts'
import { historyOf } from './restarts.ts'

/** A job, as a node reports it. */
export interface JobReport extends KnownJob {
  /** True if the node is cut off from its store, so that the job may have changed since. */
  readonly mayBeOld: boolean
  /** For each task, how often it went back to the queue, and the last reason. That is empty if it never did. */
  readonly restarts: readonly { readonly count: number; readonly reason: string }[]
  /** The nodes of the cluster that cannot run tasks at present. */
  readonly unhealthy: readonly string[]
}

/** The jobs of a cluster, as a node reports them. */
export interface JobsOverview {
  readonly jobs: readonly JobReport[]
  /** True if the node is cut off from its store, so that jobs may be missing or may have changed. */
  readonly mayBeOld: boolean
  /** The nodes that cannot run tasks at present. */
  readonly unhealthy: readonly string[]
}

const REPLY_TIMEOUT_MS = 10_000

/** Returns the options for a call in which the node may wait. */
export const waiting = (signal?: AbortSignal) => ({
  timeoutMs: WAIT_MS_MAX + REPLY_TIMEOUT_MS,
  stepsAside: true,
  ...(signal === undefined ? {} : { signal }),
})

export class JobSurveys {
  private readonly api: JobsV1Client

  constructor(api: JobsV1Client) {
    this.api = api
  }

  async one(id: number, waitMs: number, signal?: AbortSignal): Promise<JobReport> {
    const { survey } = accepted(
      await this.api.surveyOne({ id, waitMs }, waiting(signal)).catch(refuseOldNode),
    )
    return reportsOf(survey)[0]!
  }

  async all(): Promise<JobsOverview> {
    const first = await this.page(0n)
    const { mayBeOld, unhealthy } = first
    const jobs: JobReport[] = []
    for (let page = first; page.jobs.length > 0; page = await this.page(BigInt(jobs.at(-1)!.id)))
      jobs.push(...reportsOf({ ...page, mayBeOld }))
    return { jobs, mayBeOld, unhealthy }
  }

  private async page(last: bigint): Promise<JobSurvey> {
    return accepted(await this.api.survey(last).catch(refuseOldNode)).survey
  }
}

const reportsOf = ({ jobs, mayBeOld, unhealthy }: JobSurvey): JobReport[] =>
  jobs.map(({ known, pasts }) => {
    const restarts = known.job.tasks.map((_, index) => {
      const { restarts: count, reason } = historyOf(pasts, index)
      return { count, reason }
    })
    return { ...known, mayBeOld, restarts, unhealthy }
  })
