/** Checks and simulates labs in a thread, which is replaced after one that failed or may have left state in it. */
import { dirname, resolve } from 'node:path'
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import type { Topology } from '../../lab/topology/topology.ts'
import { ERROR_CODES, StackError } from '../../stack/base/errors.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import type { RunInput } from './input-state.ts'
import type { FlowReports } from './rows.ts'

/** With a limit of 2 GiB or more, V8 lets garbage grow to four times the live heap before it collects. */
const resourceLimits = { maxYoungGenerationSizeMb: 12, maxOldGenerationSizeMb: 2_000 }

/** A thread ends with this code to have its run started again in a new one. */
export const STALE_EXIT_CODE = 75

/** Runs one lab at a time. */
export interface LabRunner {
  /** Ends early if `signal` aborts. @throws the reason why the run failed */
  run(topology: Topology, signal: AbortSignal): Promise<FlowReports>
  /** Returns what its runs have loaded or read since the last call, even if they have failed. */
  takeInputs?(): RunInput[]
  close?(): Promise<void>
}

export interface SimThreadRequest {
  readonly kind: 'check' | 'simulation'
  readonly topology: Topology
}

export interface SimThreadReply {
  readonly result: unknown
  /** True if the thread has state that would pass to its next run. */
  readonly isSpent: boolean
}

/** An error from a thread keeps its fields, but not its class, which decides the exit code. */
function withClass(error: unknown): unknown {
  const { code, message, hint, stack } = Object(error) as StackError
  if (!Object.hasOwn(ERROR_CODES, code)) return error
  return Object.assign(new StackError(code, message, hint === undefined ? {} : { hint }), { stack })
}

export class SimRunner implements LabRunner {
  private readonly file: string
  private thread: Worker | null = null
  private isReused = false
  /** Receives the inputs of the latest thread. They outlast it there. */
  private inputs: MessagePort | null = null
  private kind: SimThreadRequest['kind'] = 'simulation'
  private pending: { resolve(answer: SimThreadReply | null): void; reject(error: unknown): void } | null =
    null

  constructor(file: string) {
    this.file = file
  }

  private start(): Worker {
    const { port1, port2 } = new MessageChannel()
    this.inputs?.close()
    this.inputs = port1
    const thread = new Worker(compiledFile('sweep/sim-thread.js'), {
      workerData: { file: this.file, directory: resolve(dirname(this.file)), inputs: port2 },
      transferList: [port2],
      execArgv: [],
      stdout: true,
      resourceLimits,
    })
    const fail = (error: unknown): void => {
      if (this.thread !== thread) return
      this.thread = null
      this.pending?.reject(error)
    }
    // The output of a user's module must not get into the document of `--json`.
    thread.stdout.on('data', chunk => process.stderr.write(chunk))
    thread.on('message', reply => this.pending?.resolve(reply))
    thread.on('error', fail)
    thread.on('exit', code => {
      if (code === STALE_EXIT_CODE && this.thread === thread && this.isReused) this.pending?.resolve(null)
      fail(new Error(`the ${this.kind} ended without a result`))
    })
    return thread
  }

  run(topology: Topology, signal: AbortSignal): Promise<FlowReports> {
    return this.request({ kind: 'simulation', topology }, signal)
  }

  /** Checks a lab of any mode as `lab up --dry-run` does. @returns warnings @throws StackError as that command */
  async check(topology: Topology, signal: AbortSignal): Promise<string[]> {
    try {
      return await this.request({ kind: 'check', topology }, signal)
    } catch (error) {
      throw withClass(error)
    }
  }

  private async request<Result>(request: SimThreadRequest, signal: AbortSignal): Promise<Result> {
    this.kind = request.kind
    this.isReused = this.thread !== null
    const thread = this.thread ?? this.start()
    const stop = (): void => void thread.terminate()
    this.thread = thread
    signal.addEventListener('abort', stop)
    try {
      const reply = await new Promise<SimThreadReply | null>((resolve, reject) => {
        this.pending = { resolve, reject }
        thread.postMessage(request)
      })
      if (reply === null) {
        signal.throwIfAborted()
        return await this.request(request, signal)
      }
      if (reply.isSpent) await this.close()
      return reply.result as Result
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }

  takeInputs(): RunInput[] {
    const inputs: RunInput[] = []
    for (;;) {
      const next = this.inputs && receiveMessageOnPort(this.inputs)
      if (!next) return inputs
      inputs.push(next.message)
    }
  }

  async close(): Promise<void> {
    await this.thread?.terminate()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
