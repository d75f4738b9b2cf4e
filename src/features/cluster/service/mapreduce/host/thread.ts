/**
 * A thread that runs the tasks of one job, one at a time. User functions run here: they may take long, and the caller
 * ends the thread on a timeout.
 */
import { parentPort } from 'node:worker_threads'
import type { PinnedSpec } from '../job/pinned-spec.ts'
import { currentRecord } from '../steps/current-record.ts'
import type { VerifiedSteps } from '../steps/load-steps.ts'
import { endPrograms, listenPrograms } from '../steps/program.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import { type JobSteps, runMap, runReduce } from '../task/task.ts'
import { warmUp } from '../task/warm-up.ts'
import { WorkerTrouble } from '../worker-fault.ts'
import { ThreadCode } from './job-code.ts'
import { TaskFiles } from './task-files.ts'

export type ThreadTask =
  | {
      readonly kind: 'map'
      readonly spec: PinnedSpec
      readonly verified?: VerifiedSteps | undefined
      readonly file: number
      readonly start: number
      readonly end: number
      readonly skip: readonly number[]
      readonly isLast: boolean
      readonly into: string
      /** Whether another machine reads the result. Job outputs are made durable in any case. */
      readonly isShared?: boolean
    }
  | {
      readonly kind: 'reduce'
      readonly spec: PinnedSpec
      readonly verified?: VerifiedSteps | undefined
      readonly runs: readonly { readonly name: string; readonly offset: number; readonly size: number }[]
      readonly skip: readonly string[]
      readonly isLast: boolean
      readonly into: string
    }
  /** Only loads and compiles the thread's code. */
  | { readonly kind: 'warm' }
  /** Stops the thread's programs. The thread then exits. */
  | { readonly kind: 'end' }

export type ThreadMessage =
  | { readonly kind: 'progress'; readonly bytes: number }
  /** Reports that a program of the task has started or ended. */
  | { readonly kind: 'program'; readonly pid: number; readonly isRunning: boolean }
  | { readonly kind: 'warning'; readonly text: string }
  /** Carries the shared memory of the thread's `currentRecord`. */
  | { readonly kind: 'began'; readonly memory: SharedArrayBuffer }
  | { readonly kind: 'done'; readonly result: unknown }
  | {
      readonly kind: 'failed'
      readonly message: string
      readonly isTrouble: boolean
      readonly record: { readonly position: number; readonly text: string } | null
    }

const post = (message: ThreadMessage): void => parentPort?.postMessage(message)

type JobTask = Extract<ThreadTask, { kind: 'map' | 'reduce' }>

const onProgress = (bytes: number): void => post({ kind: 'progress', bytes })

let code: ThreadCode | null = null

async function handleTask(task: ThreadTask): Promise<unknown> {
  if (task.kind === 'warm') return warmUp().then(() => null)
  if (task.kind === 'end') return endPrograms() ?? null
  currentRecord.end()
  currentRecord.setRange('')
  post({ kind: 'began', memory: currentRecord.memory })
  const own = (code ??= new ThreadCode(task.spec))
  const steps = await own.load(task.verified)
  const isDurable = task.kind === 'reduce' || task.spec.reduces === 0 || task.isShared === true
  const files = new TaskFiles(task.into, !isDurable)
  try {
    // A changed or failing file is the better explanation of any other failure, and must not get a record skipped.
    const result = await run(task, steps, files).finally(() => {
      files.check()
      own.check()
    })
    files.closeOutput(isDurable)
    return result
  } catch (error) {
    files.discardOutput()
    throw error
  } finally {
    files.closeInputs()
  }
}

async function run(task: JobTask, steps: JobSteps, files: TaskFiles): Promise<unknown> {
  const sink = files.openOutput()
  if (task.kind === 'reduce') {
    const runs = task.runs.map(({ name, offset, size }) => files.openRun(name, offset, size))
    return runReduce(steps, runs, task.skip, sink, task.isLast, onProgress)
  }
  const { spec, skip, isLast } = task
  const file = spec.files[task.file]!
  const part = await files.openInput(file, task.start, task.end, onProgress)
  const origin = { file: file.path, input: file.input }
  return runMap(steps, { ...part, skip, isLast, reduces: spec.reduces, origin, onProgress }, sink)
}

listenPrograms({
  onProgram: (pid, isRunning) => post({ kind: 'program', pid, isRunning }),
  onWarning: text => post({ kind: 'warning', text }),
})

parentPort?.on('message', (task: ThreadTask) => {
  handleTask(task).then(
    result => post({ kind: 'done', result }),
    (error: unknown) => {
      const message = error instanceof Error ? error.message : String(error)
      const record = error instanceof RecordFailure ? { position: error.position, text: error.text } : null
      post({ kind: 'failed', message, record, isTrouble: error instanceof WorkerTrouble })
    },
  )
})
