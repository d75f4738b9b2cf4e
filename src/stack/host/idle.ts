/** Waits until this process has no work left. */
import { setTimeout as sleep } from 'node:timers/promises'

/** Time in which the event loop must sleep once to count as idle, in ms. */
const PROBE_MS = 2

/** The time for which this process has computed or slept, in ms. Waiting for a processor does not count. */
function cpuAndIdleMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1_000 + performance.eventLoopUtilization().idle
}

/**
 * Resolves when the event loop has slept since `isReady` became true, or when `signal` aborts.
 * @param maxMs - longest wait, in the process's own time, so that a loaded machine gets as much work done in it
 */
export async function untilIdle(isReady: () => boolean, maxMs: number, signal: AbortSignal): Promise<void> {
  const end = cpuAndIdleMs() + maxMs
  while (!signal.aborted && cpuAndIdleMs() < end) {
    const wasReady = isReady()
    const { idle } = performance.eventLoopUtilization()
    await sleep(PROBE_MS)
    if (wasReady && performance.eventLoopUtilization().idle > idle) return
  }
}

/** Sets a timer that does not keep the process alive. */
export const afterRealTime = (ms: number, callback: () => void): void => void setTimeout(callback, ms).unref()
