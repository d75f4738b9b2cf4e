/**
 * Counts the signs that a link may be on another network: a returning carrier, or another learned configuration. IP
 * counts them, and DNS answers stay valid only while the count stays the same.
 */
import type { Runtime } from '../streams/runtime.ts'

const counts = new WeakMap<Runtime, number>()

export const networkChanges = (runtime: Runtime): number => counts.get(runtime) ?? 0

/** @param count - the count of another processor, to follow it */
export function noteNetworkChange(runtime: Runtime, count = networkChanges(runtime) + 1): void {
  counts.set(runtime, count)
}
