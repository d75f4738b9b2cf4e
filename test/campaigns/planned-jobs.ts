/** Batch jobs that are submitted and cancelled. Their imitated programs exit with 0 when they get SIGTERM. */
import { Mirror } from '../../src/distributed/cluster/mirror.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { JobBoard } from '../../src/features/cluster/service/jobs/board.ts'
import { hasJobEnded, stateOf, type TaskEnd } from '../../src/features/cluster/service/jobs/job.ts'
import type {
  JobNode,
  Launch,
  TaskControl,
  TaskRunner,
} from '../../src/features/cluster/service/jobs/job-node.ts'
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import { anyAborted } from '../../src/stack/base/delay.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { order } from '../service/job-world.ts'
import type { PlannedRecord } from './planned-judge.ts'
import { CLUSTER, type PlannedSite } from './planned-site.ts'

/** Fewer than the finished jobs that a cluster keeps. */
const JOBS_MAX = 80
const DISK_FULL = 'no space left on device'

interface Submitted {
  readonly ms: number
  readonly exitCode: number
  id: number | null
  /** Time at which its latest run began, in ms. */
  startMs: number
  isRunning: boolean
  /** Whether a run has reached the end of its work. */
  isComplete: boolean
  /** Set once a cancellation was requested, and true if it was confirmed while the work was not complete. */
  isCancelled: boolean | null
}

export class PlannedJobs {
  private readonly site: PlannedSite
  private readonly record: PlannedRecord
  private readonly random: Random
  private readonly jobs = new Map<string, Submitted>()

  constructor(site: PlannedSite, record: PlannedRecord, random: Random) {
    this.site = site
    this.record = record
    this.random = random
  }

  runner(node: string): TaskRunner {
    return {
      run: (launch, leash) => this.runProgram(node, launch, leash),
      check: async () => (this.site.full.has(node) ? DISK_FULL : null),
    }
  }

  private async runProgram(
    node: string,
    { order: { name } }: Launch,
    { stop, kill }: TaskControl,
  ): Promise<TaskEnd> {
    const { site, record } = this
    const { world } = site
    if (site.full.has(node)) throw new Error(DISK_FULL)
    const job = this.jobs.get(name)!
    record.require(!job.isRunning, `${name} runs twice at once`)
    record.require(!job.isComplete || site.hadOutage(job.startMs), `${name} runs again after its end`)
    job.startMs = world.nowMs
    job.isRunning = true
    await Promise.race([world.delay(job.ms), anyAborted(stop, kill)])
    const isUnprompted = !stop.aborted && !kill.aborted
    if (!isUnprompted) await Promise.race([world.delay(this.random.below(2_000)), anyAborted(kill)])
    job.isRunning = false
    job.isComplete ||= isUnprompted
    if (!kill.aborted) return { exitCode: isUnprompted ? job.exitCode : 0, failure: '', isUnprompted }
    record.require(site.hadOutage(world.nowMs), `${name} was killed on ${node} without its grace period`)
    return { exitCode: -1, failure: 'its node had to stop it', externalCause: 'node' }
  }

  private get anyNode(): JobNode {
    return pick(this.random, [...this.site.jobNodes.values()])
  }

  run(): Promise<void> {
    return this.site.repeat(
      () => void this.submit(),
      () => this.random.below(3_000),
    )
  }

  /** @returns the job's name */
  private async submit(): Promise<string> {
    const { random, jobs } = this
    const name = `job ${jobs.size + 1}`
    if (jobs.size >= JOBS_MAX) return name
    const job = this.add(name, 200 + random.below(5_000), pick(random, [0, 0, 0, 3]))
    const accepted = await this.record.call(name, () => this.anyNode.submit(order({ name }), '', `k/${name}`))
    job.id = accepted?.result ?? null
    return name
  }

  private add(name: string, ms: number, exitCode: number): Submitted {
    const unstarted = { id: null, startMs: 0, isRunning: false, isComplete: false, isCancelled: null }
    return this.jobs.set(name, { ms, exitCode, ...unstarted }).get(name)!
  }

  /** Submits a job through a node, and waits until that node shows its end. @throws Error unless it is done */
  async complete(through: string): Promise<void> {
    const name = `job ${this.jobs.size + 1}`
    const node = this.site.jobNodes.get(through)!
    this.add(name, 200, 0)
    const id = await node.submit(order({ name }), '')
    for (let job = node.board.jobs.get(id); ; job = node.board.jobs.get(id)) {
      if (job !== undefined && stateOf(job) === 'done') return
      if (job !== undefined && hasJobEnded(job)) throw new Error(`${name} is ${stateOf(job)}`)
      await this.site.world.delay(200)
    }
  }

  /** Submits a job, and cancels it a moment later through any node. */
  async cancel(): Promise<void> {
    const name = await this.submit()
    const job = this.jobs.get(name)
    if (job?.id == null) return
    await this.site.world.delay(pick(this.random, [0, 5, 1_000]))
    job.isCancelled = false
    await this.anyNode.cancel(job.id, 'not needed').then(
      () => (job.isCancelled = !job.isComplete),
      error => this.record.require(error.code !== 'ERR_NOT_FOUND', `${name} is denied to its submitter`),
    )
  }

  async judge(): Promise<void> {
    const { site, record } = this
    const board = new JobBoard(CLUSTER, new XdrBytes())
    const mirror = new Mirror(site.store, site.desk.runtime, board)
    void mirror.run()
    await site.until('a job never ends', () => mirror.isSynced && [...board.jobs.values()].every(hasJobEnded))
    mirror.end()
    for (const [id, stored] of board.jobs) {
      const { name } = stored.order
      const { exitCode, isComplete, isCancelled, isRunning, id: told } = this.jobs.get(name)!
      const state = stateOf(stored)
      const tasks = JSON.stringify(stored.tasks.map(({ exitCode, trouble }) => [exitCode, trouble]))
      const isOwnResult = isComplete && state === (exitCode === 0 ? 'done' : 'failed')
      record.happened(name)
      record.require(!isRunning && (told ?? id) === id, `${name} still runs, or has another number`)
      record.require(
        state === 'cancelled' ? isCancelled !== null : isOwnResult && isCancelled !== true,
        `${name} is ${state} (${tasks}), but its program ${isComplete ? `exited with ${exitCode}` : 'was cut off'}`,
      )
    }
  }
}
