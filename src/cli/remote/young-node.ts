/** Nodes answer a moment before they have joined their cluster and registered their services: what a command looks for right after `lab up` may be about to appear. */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../base/errors.ts'

/** Age by which a node, and those that started with it, have finished registering with the store. */
const YOUNG_MS = 4_000
const LOOK_MS = 50

export interface StartupWait {
  /** Uptime of the node that was asked. */
  readonly uptimeSeconds: number
  readonly signal: AbortSignal
  /** Wait for this time at least, however old the node is. */
  readonly leastMs?: number
}

/** Looks again while something is not there, and may be soon. @throws what `look` throws */
export async function findSoon<T>(
  { uptimeSeconds, signal, leastMs = 0 }: StartupWait,
  look: () => Promise<T>,
): Promise<T> {
  const end = performance.now() + Math.max(YOUNG_MS - uptimeSeconds * 1_000, leastMs)
  for (;;)
    try {
      return await look()
    } catch (error) {
      const isMissing = error instanceof StackError && error.code === 'ERR_NOT_FOUND'
      if (!isMissing || performance.now() >= end || signal.aborted) throw error
      await delay(LOOK_MS)
    }
}
