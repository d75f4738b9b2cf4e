/** Runs simulations in a thread that lives until one of them fails. */
import { Worker } from 'node:worker_threads'
import { compiledFile } from '../../lab/compiled-file.ts'
import type { Topology } from '../../lab/file/topology.ts'
import type { FlowReports } from './rows.ts'

/** With a limit of 2 GiB or more, V8 lets garbage grow to four times the live heap before it collects. */
const resourceLimits = { maxYoungGenerationSizeMb: 12, maxOldGenerationSizeMb: 2_000 }

/** Runs one lab at a time. */
export interface LabRunner {
  /** Ends early if `signal` aborts. @throws the reason why the run failed */
  run(topology: Topology, signal: AbortSignal): Promise<FlowReports>
  close?(): Promise<void>
}

export class SimRunner implements LabRunner {
  private thread: Worker | null = null
  private pending: { resolve(reports: FlowReports): void; reject(error: unknown): void } | null = null

  private start(): Worker {
    const thread = new Worker(compiledFile('sweep/sim-thread.js'), {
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
    thread.on('message', reports => this.pending?.resolve(reports))
    thread.on('error', fail)
    thread.on('exit', () => fail(new Error('the simulation ended without a result')))
    return thread
  }

  async run(topology: Topology, signal: AbortSignal): Promise<FlowReports> {
    const thread = this.thread ?? this.start()
    const stop = (): void => void thread.terminate()
    this.thread = thread
    signal.addEventListener('abort', stop)
    try {
      return await new Promise((resolve, reject) => {
        this.pending = { resolve, reject }
        thread.postMessage(topology)
      })
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }

  async close(): Promise<void> {
    await this.thread?.terminate()
  }
}
