/**
 * The threads of tasks. A thread serves one job only, since it keeps the modules that it has loaded, with their
 * variables. Fresh threads are started ahead of time, so that jobs do not wait for them.
 */

import { Worker } from 'node:worker_threads'
import { StackError } from '../../../../../stack/base/errors.ts'
import { distFile } from '../../../../../stack/host/package-path.ts'
import { killPiped } from '../../../../../stack/host/process/process-tree.ts'
import { CurrentRecord } from '../steps/current-record.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import type { Work } from '../task-backend.ts'
import { WorkerTrouble } from '../worker-fault.ts'
import type { ThreadMessage, ThreadTask } from './thread.ts'

/** Under a test runner this file is TypeScript, and a thread needs JavaScript. */
const FILE = 'service/mapreduce/thread.js'

const END_MS = 1_000
const POLL_MS = 20
/** Interval between checks that a task has moved to another record, in ms. */
const RECORD_MS = 200
/** Time without tasks after which fresh threads are started, in ms. Starting them earlier would slow the job's end. */
const REFILL_MS = 250
/** Input from which a job is large, in bytes on one worker. Only a large job gains as much as a warm-up costs. */
export const LARGE_JOB_BYTES = 2 ** 20

type TaskWatch = Omit<Work, 'spec'>

export class Threads {
  private readonly slots: number
  /** Threads that have run no user's code. */
  private readonly fresh = new Set<Worker>()
  /** Idle threads, each with its job. The least recently used comes first. */
  private readonly idle = new Map<Worker, string>()
  /** Busy threads, each with the process ids of its programs. */
  private readonly busy = new Map<Worker, Set<number>>()
  private readonly warmed = new WeakSet<Worker>()
  /** Bytes that the tasks of each running job were given. */
  private readonly inputBytes = new Map<string, number>()
  /** Whether a large job has ended since fresh threads were last started. */
  private expectsLarge = false
  private refill: NodeJS.Timeout | undefined
  private isClosed = false

  /** @param slots - number of fresh threads to keep. Twice as many idle ones are kept for running jobs */
  constructor(slots = 1) {
    this.slots = slots
  }

  /** Starts the fresh threads that are missing. After a large job, they also compile their code for the next one. */
  prepare(): void {
    while (this.fresh.size < this.slots) this.fresh.add(this.start())
    const cold = this.expectsLarge ? [...this.fresh].filter(worker => !this.warmed.has(worker)) : []
    for (const worker of cold) {
      worker.postMessage({ kind: 'warm' } satisfies ThreadTask)
      this.warmed.add(worker)
    }
    this.expectsLarge = false
  }

  /** Ends the threads of a job whose tasks have all ended. */
  async release(job: string): Promise<void> {
    const own = [...this.idle].filter(([, its]) => its === job)
    this.expectsLarge ||= (this.inputBytes.get(job) ?? 0) >= LARGE_JOB_BYTES
    this.inputBytes.delete(job)
    clearTimeout(this.refill)
    this.refill = setTimeout(() => this.prepareIfIdle(), REFILL_MS).unref()
    await Promise.all(own.map(([worker]) => this.retire(worker)))
  }

  private prepareIfIdle(): void {
    try {
      if (this.busy.size === 0 && !this.isClosed) this.prepare()
    } catch {
      // The next task starts its thread itself, and reports why that fails.
    }
  }

  private retire(worker: Worker): Promise<unknown> {
    this.idle.delete(worker)
    return worker.terminate()
  }

  private start(): Worker {
    const worker = new Worker(distFile(FILE), { execArgv: [], name: 'putnext mapreduce' })
    worker.unref()
    // Just drop a thread that exits while idle.
    const gone = (): void => {
      this.fresh.delete(worker)
      this.idle.delete(worker)
    }
    worker.on('error', gone)
    worker.on('exit', gone)
    return worker
  }

  private acquire(job: string): Worker {
    // The most recently used thread has the most compiled code.
    const worker = [...this.idle].findLast(([, its]) => its === job)?.[0] ?? [...this.fresh][0]
    try {
      if (worker === undefined) return this.start()
    } catch (error) {
      throw error instanceof StackError ? error : new WorkerTrouble(error)
    }
    this.idle.delete(worker)
    this.fresh.delete(worker)
    return worker
  }

  private returnToPool(worker: Worker, job: string): void {
    this.idle.set(worker, job)
    const [oldest] = this.idle.keys()
    if (this.idle.size > 2 * this.slots) void this.retire(oldest!)
  }

  /**
   * @param watch - its signal ends the thread when it aborts, and the programs that run for it
   * @throws RecordFailure; WorkerTrouble; StackError `ERR_HOST`
   */
  async run<T>(task: ThreadTask, watch: TaskWatch): Promise<T> {
    const { job, signal, onProgress } = watch
    signal.throwIfAborted()
    const worker = this.acquire(job)
    this.inputBytes.set(job, (this.inputBytes.get(job) ?? 0) + inputBytesOf(task))
    const programs = new Set<number>()
    this.busy.set(worker, programs)
    const done = new AbortController()
    try {
      const result = await new Promise<unknown>((resolve, reject) => {
        const onAnswer = (message: ThreadMessage): void => {
          if (message.kind === 'progress') onProgress(message.bytes)
          else if (message.kind === 'began')
            watchRecords(new CurrentRecord(message.memory), watch, done.signal)
          else if (message.kind === 'program') programs[message.isRunning ? 'add' : 'delete'](message.pid)
          else if (message.kind === 'warning') watch.onWarning?.(message.text)
          else if (message.kind === 'failed') reject(toTaskError(message))
          // The answer to "warm" has no result.
          else if (message.result !== null) resolve(message.result)
        }
        const ended = (code: number): void =>
          reject(new StackError('ERR_HOST', `a task ended its thread with exit code ${code}`))
        worker.on('message', onAnswer).on('error', reject).on('exit', ended)
        signal.addEventListener('abort', () => reject(signal.reason), { signal: done.signal })
        done.signal.addEventListener('abort', () =>
          worker.off('message', onAnswer).off('error', reject).off('exit', ended).unref(),
        )
        worker.ref()
        worker.postMessage(task)
      })
      this.returnToPool(worker, job)
      return result as T
    } catch (error) {
      // The next attempt must not see the variables that this one has left.
      await end(worker, programs)
      throw error
    } finally {
      this.busy.delete(worker)
      done.abort()
    }
  }

  async close(): Promise<void> {
    this.isClosed = true
    clearTimeout(this.refill)
    const busy = [...this.busy].map(([worker, programs]) => end(worker, programs))
    await Promise.all([...[...this.fresh, ...this.idle.keys()].map(worker => this.retire(worker)), ...busy])
  }
}

function inputBytesOf(task: ThreadTask): number {
  if (task.kind === 'map') return task.end - task.start
  return task.kind === 'reduce' ? task.runs.reduce((sum, { size }) => sum + size, 0) : 0
}

/** Reports each new record as progress. A task without progress is thus stuck at one record. */
function watchRecords(current: CurrentRecord, { onProgress, onStuck }: TaskWatch, until: AbortSignal): void {
  let { count } = current
  const timer = setInterval(() => {
    const hasMoved = current.count !== count
    count = current.count
    if (hasMoved) onProgress(1)
    onStuck?.(hasMoved ? null : current.read())
  }, RECORD_MS)
  until.addEventListener('abort', () => clearInterval(timer))
}

/** Terminates a thread. First lets it stop its child programs, if it can, so that they do not remain as zombies. */
async function end(worker: Worker, programs: Set<number>): Promise<void> {
  if (programs.size > 0) {
    worker.postMessage({ kind: 'end' } satisfies ThreadTask)
    const haveExited = (): boolean => programs.size === 0
    for (let left = END_MS; !haveExited() && left > 0; left -= POLL_MS)
      await new Promise(resolve => setTimeout(resolve, POLL_MS))
  }
  await worker.terminate()
  for (const pid of programs) killPiped(pid)
  programs.clear()
}

function toTaskError({ message, record, isTrouble }: ThreadMessage & { kind: 'failed' }): Error {
  if (isTrouble) return new WorkerTrouble(message)
  return record === null ? new Error(message) : new RecordFailure(record.position, record.text, message)
}
