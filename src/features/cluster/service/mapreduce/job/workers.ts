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
const REST_MS = 2_000
const LOOPBACK = '127.0.0.1'

interface Known {
  readonly incarnation: bigint
  readonly address: string
  readonly rpc: Promise<RpcClient>
  readonly timeout: ReplyTimeout
  /** The worker's task slots; 0 until it has answered. */
  slots: number
  restsUntilMs: number
  isAsked: boolean
}

export class Workers {
  private readonly given: MapReduceWorkerContext
  private readonly known = new Map<string, Known>()

  constructor(given: MapReduceWorkerContext) {
    this.given = given
  }

  private get nowMs(): number {
    return Number(this.given.host.runtime.clock.now()) / 1_000
  }

  /** Whether the cluster's membership is known. */
  get isKnown(): boolean {
    return this.given.member.view !== null
  }

  has(name: string): boolean {
    return this.known.has(name)
  }

  get seats(): WorkerSlot[] {
    const now = this.nowMs
    return [...this.known]
      .filter(([, { slots, restsUntilMs }]) => slots > 0 && restsUntilMs <= now)
      .map(([name, { address, slots }]) => ({ name, address, slots }))
  }

  /**
   * Compares the known workers with the cluster's members.
   * @param onAnswer - called when a new worker answers
   * @returns the names of the workers that are gone
   */
  reconcile(onAnswer: () => void): string[] {
    const { host, port = MAPREDUCE_PORT, member } = this.given
    const members = new Map((member.view?.members ?? []).map(seat => [seat.name, seat]))
    const gone: string[] = []
    for (const [name, { incarnation, rpc }] of this.known) {
      if (members.get(name)?.incarnation === incarnation) continue
      this.known.delete(name)
      gone.push(name)
      void close(rpc)
    }
    for (const [name, { incarnation, address: reported }] of members) {
      // A member without an address is alone in its cluster.
      const address = reported || LOOPBACK
      let worker = this.known.get(name)
      if (worker === undefined) {
        const rpc = RpcClient.connect(host, { address, port, ...WORKER_CLIENT })
        const timeout = new ReplyTimeout(host.runtime)
        worker = { incarnation, address, rpc, timeout, slots: 0, restsUntilMs: 0, isAsked: false }
        this.known.set(name, worker)
      }
      if (worker.slots === 0 && !worker.isAsked && worker.restsUntilMs <= this.nowMs)
        void this.greet(worker).then(onAnswer)
    }
    return gone
  }

  private async greet(worker: Known): Promise<void> {
    worker.isAsked = true
    try {
      worker.slots = await ask(worker, (api, options) => api.hello(options))
    } catch {
      // The member may not be a MapReduce worker at all.
      worker.restsUntilMs = this.nowMs + REST_MS
    }
    worker.isAsked = false
  }

  rest(name: string): void {
    const worker = this.known.get(name)
    if (worker !== undefined) worker.restsUntilMs = this.nowMs + REST_MS
  }

  async run(name: string, order: RunRequest): Promise<AttemptReport> {
    const worker = this.known.get(name)
    if (worker === undefined) throw new StackError('ERR_NOT_CONNECTED', `${name} has left the cluster`)
    return ask(worker, (api, options) => api.run(order, options))
  }

  async forgetAt(name: string, farewell: ForgetRequest): Promise<void> {
    const worker = this.known.get(name)
    if (worker === undefined || worker.slots === 0) return
    // A worker that misses this call finds out by itself.
    await ask(worker, (api, options) => api.forget(farewell, options)).catch(() => {})
  }

  async forget(farewell: ForgetRequest): Promise<void> {
    await Promise.all([...this.known.keys()].map(name => this.forgetAt(name, farewell)))
  }

  async close(): Promise<void> {
    await Promise.all([...this.known.values()].map(({ rpc }) => close(rpc)))
    this.known.clear()
  }
}

async function ask<T>(
  { rpc, timeout }: Known,
  call: (api: MapreduceV1Client, options: { readonly timeoutMs: number }) => Promise<T>,
): Promise<T> {
  const api = new MapreduceV1Client(await rpc)
  return timeout.apply(options => call(api, options))
}

const close = (rpc: Promise<RpcClient>): Promise<void> => rpc.then(client => client.close()).catch(() => {})
