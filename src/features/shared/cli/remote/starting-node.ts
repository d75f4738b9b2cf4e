/**
 * Retries lookups on a freshly started node. Right after `lab up`, a node answers before it has joined its cluster and
 * registered its services.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../../stack/base/errors.ts'

/** Uptime in ms by which a node, and the nodes started with it, have finished registering with the store. */
const STARTUP_MS = 4_000
const POLL_MS = 50

export interface StartupWait {
  /** Uptime of the node that was asked. */
  readonly uptimeSeconds: number
  readonly signal: AbortSignal
  /** Minimum time to keep retrying, in ms, regardless of the node's uptime. */
  readonly minMs?: number
}

/** Retries `poll` while its target is missing but may appear soon. @throws any error from `poll` */
export async function retryDuringStartup<T>(
  { uptimeSeconds, signal, minMs = 0 }: StartupWait,
  poll: () => Promise<T>,
): Promise<T> {
  const end = performance.now() + Math.max(STARTUP_MS - uptimeSeconds * 1_000, minMs)
  for (;;)
    try {
      return await poll()
    } catch (error) {
      const isMissing = error instanceof StackError && error.code === 'ERR_NOT_FOUND'
      if (!isMissing || performance.now() >= end || signal.aborted) throw error
      await delay(POLL_MS)
    }
}
