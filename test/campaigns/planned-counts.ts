/** MapReduce jobs that count words, one after another, on workers whose files are in memory. */
import { removeJob, submitJob, watchJob } from '../../src/features/cluster/service/mapreduce/job/submit.ts'
import {
  JobPhase,
  type JobSpec,
  StepKind,
} from '../../src/features/cluster/service/mapreduce/mapreduce-types.ts'
import { stepsOf } from '../../src/features/cluster/service/mapreduce/task/task.ts'
import type { TaskBackend } from '../../src/features/cluster/service/mapreduce/task-backend.ts'
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import type { ServiceContext } from '../../src/node/services/declaration.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { FaultyFolder, FaultyPlace } from '../mapreduce/faulty-place.ts'
import { type PlannedRecord, toldBy } from './planned-judge.ts'
import { CLUSTER, type PlannedSite } from './planned-site.ts'

const WORDS = ['move', 'drain', 'stop', 'undo']
const TASK_MS = 1_500
const NO_STEP = { kind: StepKind.NOTHING, what: '' }
const STEPS = stepsOf({ map: (line, emit) => emit(line, 1), reduce: 'sum' })

export class PlannedCounts {
  private readonly site: PlannedSite
  private readonly record: PlannedRecord
  private readonly random: Random
  private readonly folder = new FaultyFolder()
  /** The result of a sequential run, by job. */
  private readonly expected = new Map<string, string>()
  private readonly cancelled = new Set<string>()

  constructor(site: PlannedSite, record: PlannedRecord, random: Random) {
    this.site = site
    this.record = record
    this.random = random
  }

  workplace({ name, host: { runtime } }: ServiceContext): TaskBackend {
    const place = new FaultyPlace(this.folder, STEPS, runtime, runtime.random, TASK_MS)
    return Object.defineProperty(place, 'isFull', { get: () => this.site.full.has(name) })
  }

  run(): Promise<void> {
    return this.site.repeat(
      () => this.count(`count${this.expected.size + 1}`),
      () => this.random.below(3_000),
    )
  }

  private specOf(job: string): JobSpec {
    const words = Array.from({ length: 60 }, () => pick(this.random, WORDS))
    const text = Buffer.from(words.map(word => `${word}\n`).join(''))
    const counts = [...new Set(words)].map(word => `${word}\t${words.filter(one => one === word).length}`)
    this.folder.inputs.set(job, text)
    this.expected.set(job, counts.sort().join())
    return {
      ...{ secret: new Uint8Array(16), map: NO_STEP, combine: NO_STEP, reduce: NO_STEP, folder: '.' },
      ...{ files: [{ path: job, size: text.length, input: 0 }], output: job, maps: 6, reduces: 2 },
      // One try: no planned operation may count as a failure of the program.
      ...{ tries: 1, skips: 0, timeoutMs: 60_000 },
    }
  }

  private async count(job: string): Promise<void> {
    const { site, record } = this
    const spec = this.specOf(job)
    const told = await submitJob(site.store, CLUSTER, job, spec).then(() => 'done' as const, toldBy)
    record.told.set(job, told === 'not done' ? told : 'unknown')
    while (record.told.get(job) === 'unknown')
      try {
        for await (const { phase, problem } of watchJob(site.store, CLUSTER, job)) {
          record.require(phase !== JobPhase.FAILED, `${job} has failed: ${problem}`)
          if (phase === JobPhase.FAILED) record.told.set(job, 'not done')
          if (phase === JobPhase.DONE) record.told.set(job, 'done')
        }
      } catch (error) {
        if ((error as { code?: string }).code === 'ERR_NOT_FOUND')
          return record.require(told !== 'done' || this.cancelled.has(job), `${job} is gone`)
        await site.world.delay(500)
      }
  }

  /** Runs one more job to its end. @throws Error if it does not succeed */
  async complete(): Promise<void> {
    const job = `count${this.expected.size + 1}`
    await this.count(job)
    if (this.record.told.get(job) !== 'done') throw new Error(`${job} is ${this.record.told.get(job)}`)
  }

  /** Cancels the latest job. It may have published its output already. */
  async cancel(): Promise<void> {
    const job = `count${this.expected.size}`
    this.cancelled.add(job)
    await removeJob(this.site.store, CLUSTER, job).catch(() => {})
  }

  judge(): void {
    for (const [job, parts] of this.folder.outputs) {
      const counted = [...parts.values()].join('').trimEnd().split('\n').sort().join()
      this.record.happened(job)
      this.record.require(counted === this.expected.get(job), `${job} has a wrong result: ${counted}`)
    }
  }
}
