/**
 * The timeout of calls to one worker. It is short at first, so that a dead worker is soon noticed. It doubles when a
 * call times out, and falls again with quick replies.
 */

import { RpcError } from '../../../../distributed/rpc/index.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'

const TIMEOUT_MS = 5_000
const TIMEOUT_MS_MAX = 80_000

/** Options of a worker's client. Its `timeoutMs` bounds only the connecting, which takes several round trips with TLS. */
export const WORKER_CLIENT = {
  transport: 'tcp',
  lazy: true,
  timeoutMs: 15_000,
  serverRule: 'mapreduce',
} as const

export class ReplyTimeout {
  private readonly runtime: Runtime
  private timeoutMs = TIMEOUT_MS

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** Makes a call with the present timeout, and learns from its end. */
  async apply<T>(call: (options: { readonly timeoutMs: number }) => Promise<T>): Promise<T> {
    const { timeoutMs } = this
    const { clock } = this.runtime
    const startedAt = clock.now()
    try {
      const result = await call({ timeoutMs })
      const elapsedMs = (clock.now() - startedAt) / 1_000
      // A small reply says little about the next large one, so the timeout falls slowly.
      this.set(Math.max(4 * elapsedMs, 0.9 * this.timeoutMs))
      return result
    } catch (error) {
      if (error instanceof RpcError && error.code === 'ERR_TIMED_OUT')
        this.set(Math.max(this.timeoutMs, 2 * timeoutMs))
      throw error
    }
  }

  private set(ms: number): void {
    this.timeoutMs = Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS, Math.round(ms)))
  }
}
