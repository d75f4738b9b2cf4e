/** A MapReduce job in a simulated lab. Master and workers are the real ones; only their files are in memory. */

import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { lazyStore } from '../../../distributed/store/client/lazy-store.ts'
import { Player, type Plays, runSimProgram } from '../../../lab/player/player.ts'
import { anyAborted } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { Prng } from '../../../stack/base/prng.ts'
import type { ProductNode } from '../../shared/product-types.ts'
import { memberOf } from '../node-member.ts'
import { submitJob, watchJob } from '../service/mapreduce/job/submit.ts'
import { JobPhase, type JobSpec, type JobState, StepKind } from '../service/mapreduce/mapreduce-types.ts'
import { MemoryTaskBackend, SharedFolder } from '../service/mapreduce/memory-task-backend.ts'
import { MapReduceService } from '../service/mapreduce/service.ts'
import { stepsOf } from '../service/mapreduce/task/task.ts'

const JOB = 'words'
const VOCABULARY = 'to be or not that is the question'.split(' ')
const [LINES, WORDS_PER_LINE, MAPS, REDUCES] = [400, 5, 12, 2]
/** Mean duration of a task, in ms. */
const TASK_MS = 1_000
/** The workers have the steps already, so the job names none. */
const NO_STEP = { kind: StepKind.NOTHING, what: '' }
const STEPS = stepsOf({
  map(line, emit) {
    for (const word of line.split(' ')) emit(word, 1)
  },
  reduce: 'sum',
})

export class LabWordCount extends Player {
  readonly plays: Plays = { wordcount: ({ targets }) => this.begin(targets[0]!, targets.slice(1)) }
  private readonly folder = new SharedFolder()
  private readonly workers: Promise<void>[] = []
  private readonly ended = new AbortController()

  /** @throws StackError `ERR_ALREADY`, `ERR_NOT_FOUND` */
  private begin(from: string, workers: readonly string[]): void {
    const { world, lab } = this
    const { signal } = this.ended
    if (this.workers.length > 0) throw new StackError('ERR_ALREADY', 'a lab counts words only once')
    const node = lab.node(from)
    const program = {
      get isFinished() {
        return signal.aborted
      },
      live: (worker: ProductNode) => this.work(worker),
    }
    for (const name of new Set(workers)) this.workers.push(runSimProgram({ world, lab, from: name }, program))
    const report = (text: string): void => {
      if (signal.aborted) return
      node.runtime.watcher?.mark({ kind: 'job', key: JOB, text })
      this.log(`${from} ${text}`)
    }
    const counting = this.count(node, report)
    this.waitFor(node, counting)
    counting.catch(error => report(`gets no result: ${(error as Error).message}`))
  }

  private async work(node: ProductNode): Promise<void> {
    const { name, runtime } = node
    const member = memberOf(node)!
    const { signal } = this.ended
    const aborted = anyAborted(signal)
    const backend = new MemoryTaskBackend(this.folder, STEPS, runtime, runtime.random, TASK_MS)
    const { store, cluster } = clusterOf(node)
    const service = await MapReduceService.start({
      host: node,
      member,
      store,
      cluster,
      name,
      backend,
    })
    await aborted
    if (!this.lab.names.includes(name) || this.lab.node(name) !== node) return
    await service.close()
  }

  private async count(node: ProductNode, report: (text: string) => void): Promise<void> {
    const random = new Prng(this.world.seed)
    const word = (): string => VOCABULARY[random.below(VOCABULARY.length)]!
    const lines = Array.from({ length: LINES }, () => Array.from({ length: WORDS_PER_LINE }, word))
    const text = Buffer.from(lines.map(line => `${line.join(' ')}\n`).join(''))
    this.folder.inputs.set('text', text)
    const spec: JobSpec = {
      secret: new Uint8Array(16),
      map: NO_STEP,
      combine: NO_STEP,
      reduce: NO_STEP,
      folder: '.',
      files: [{ path: 'text', size: text.length, input: 0 }],
      output: 'counts',
      maps: MAPS,
      reduces: REDUCES,
      tries: 4,
      skips: 0,
      timeoutMs: 60_000,
    }
    const { store, cluster } = clusterOf(node)
    await submitJob(store, cluster, JOB, spec)
    let last = ''
    for await (const state of watchJob(store, cluster, JOB)) {
      if (state.phase === JobPhase.FAILED) throw new Error(state.problem)
      const progress = progressText(state)
      if (progress !== last) report(progress)
      last = progress
    }
    report(this.verdict(lines.flat()))
  }

  private verdict(words: readonly string[]): string {
    const counted = [...this.folder.outputs.get('counts')!.values()].join('').trimEnd().split('\n')
    const expected = [...new Set(words)].map(word => `${word}\t${words.filter(one => one === word).length}`)
    const isSame = counted.sort().join() === expected.sort().join()
    const counts = counted.join(', ').replaceAll('\t', ' ')
    return `has the result, ${isSame ? 'the same as' : 'NOT the same as'} its own count: ${counts}`
  }

  override async end(): Promise<void> {
    this.ended.abort()
    await Promise.all(this.workers)
  }
}

function clusterOf(node: ProductNode): { readonly store: StoreClient; readonly cluster: string } {
  const { cluster, store, port } = node.config.services.member!
  const [address, ...others] = store as [string, ...string[]]
  return { cluster, store: lazyStore(node, { address, others, port }, () => {}) }
}

function progressText({ master, maps, reduces, progress: { again } }: JobState): string {
  const done = (tasks: JobState['maps']): string =>
    `${tasks.filter(({ worker }) => worker !== '').length} of ${tasks.length}`
  const lost = again === 0 ? '' : `; lost with their worker: ${again}`
  return `sees ${done(maps)} maps and ${done(reduces)} reduces done, under the master ${master}${lost}`
}
