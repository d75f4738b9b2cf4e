/** The workers of a job's master: members of its cluster that answer. */

import { RpcClient } from '../../../../../distributed/rpc/index.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { MAPREDUCE_PORT } from '../limits.ts'
import {
  type AttemptReport,
  type ForgetRequest,
  MapreduceV1Client,
  type RunRequest,
} from '../mapreduce-types.ts'
import { ReplyTimeout, WORKER_CLIENT } from '../reply-timeout.ts'
import type { MapReduceWorkerContext } from '../worker.ts'
import type { WorkerSlot } from './plan.ts'

/** Time for which a worker that does not answer gets no tasks, in ms. */
const BACKOFF_MS = 2_000
const LOOPBACK = '127.0.0.1'

interface WorkerEntry {
  readonly incarnation: bigint
  readonly address: string
  readonly rpc: Promise<RpcClient>
  readonly timeout: ReplyTimeout
  /** The worker's task slots; 0 until it has answered. */
  slots: number
  backoffUntilMs: number
  isQuerying: boolean
}

export class Workers {
  private readonly context: MapReduceWorkerContext
  private readonly entries = new Map<string, WorkerEntry>()

  constructor(given: MapReduceWorkerContext) {
    this.context = given
  }

  private get nowMs(): number {
    return Number(this.context.host.runtime.clock.now()) / 1_000
  }

  /** Whether the cluster's membership is known. */
  get hasView(): boolean {
    return this.context.member.view !== null
  }

  has(name: string): boolean {
    return this.entries.has(name)
  }

  get available(): WorkerSlot[] {
    const now = this.nowMs
    return [...this.entries]
      .filter(([, { slots, backoffUntilMs }]) => slots > 0 && backoffUntilMs <= now)
      .map(([name, { address, slots }]) => ({ name, address, slots }))
  }

  /**
   * Compares the known workers with the cluster's members.
   * @param onReply - called when a new worker answers
   * @returns the names of the workers that are gone
   */
  reconcile(onReply: () => void): string[] {
    const { host, port = MAPREDUCE_PORT, member } = this.context
    const members = new Map((member.view?.members ?? []).map(entry => [entry.name, entry]))
    const departed: string[] = []
    for (const [name, { incarnation, rpc }] of this.entries) {
      if (members.get(name)?.incarnation === incarnation) continue
      this.entries.delete(name)
      departed.push(name)
      void close(rpc)
    }
    for (const [name, { incarnation, address: reported }] of members) {
      // A member without an address is alone in its cluster.
      const address = reported || LOOPBACK
      let worker = this.entries.get(name)
      if (worker === undefined) {
        const rpc = RpcClient.connect(host, { address, port, ...WORKER_CLIENT })
        const timeout = new ReplyTimeout(host.runtime)
        worker = { incarnation, address, rpc, timeout, slots: 0, backoffUntilMs: 0, isQuerying: false }
        this.entries.set(name, worker)
      }
      if (worker.slots === 0 && !worker.isQuerying && worker.backoffUntilMs <= this.nowMs)
        void this.querySlots(worker).then(onReply)
    }
    return departed
  }

  private async querySlots(worker: WorkerEntry): Promise<void> {
    worker.isQuerying = true
    try {
      worker.slots = await callWorker(worker, (api, options) => api.hello(options))
    } catch {
      // The member may not be a MapReduce worker at all.
      worker.backoffUntilMs = this.nowMs + BACKOFF_MS
    }
    worker.isQuerying = false
  }

  backOff(name: string): void {
    const worker = this.entries.get(name)
    if (worker !== undefined) worker.backoffUntilMs = this.nowMs + BACKOFF_MS
  }

  async run(name: string, order: RunRequest): Promise<AttemptReport> {
    const worker = this.entries.get(name)
    if (worker === undefined) throw new StackError('ERR_NOT_CONNECTED', `${name} has left the cluster`)
    return callWorker(worker, (api, options) => api.run(order, options))
  }

  async forgetAt(name: string, farewell: ForgetRequest): Promise<void> {
    const worker = this.entries.get(name)
    if (worker === undefined || worker.slots === 0) return
    // A worker that misses this call finds out by itself.
    await callWorker(worker, (api, options) => api.forget(farewell, options)).catch(() => {})
  }

  async forget(farewell: ForgetRequest): Promise<void> {
    await Promise.all([...this.entries.keys()].map(name => this.forgetAt(name, farewell)))
  }

  async close(): Promise<void> {
    await Promise.all([...this.entries.values()].map(({ rpc }) => close(rpc)))
    this.entries.clear()
  }
}

async function callWorker<T>(
  { rpc, timeout }: WorkerEntry,
  call: (api: MapreduceV1Client, options: { readonly timeoutMs: number }) => Promise<T>,
): Promise<T> {
  const api = new MapreduceV1Client(await rpc)
  return timeout.apply(options => call(api, options))
}

const close = (rpc: Promise<RpcClient>): Promise<void> => rpc.then(client => client.close()).catch(() => {})
