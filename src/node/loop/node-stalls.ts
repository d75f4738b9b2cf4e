/** Watches a thread of a node for stalls, while a lab measures. */
import type { NodeLoop } from './loop.ts'
import { StallWatch } from './stall-watch.ts'

export interface StallRequest {
  /** The beginning of the measurement, in ms since 1970. Another one replaces the figure of the last. */
  readonly sinceMs: number
  /** Time after which the watch ends unless the request is repeated, in ms. */
  readonly forMs: number
}

const watched = new WeakMap<NodeLoop, { readonly watch: StallWatch; readonly end: NodeJS.Timeout }>()

function startWatch({ runtime, machine, paceWatch }: NodeLoop, sinceMs: number): StallWatch {
  const { deviations, siblings, pace, clock } = runtime
  const packets = paceWatch!.packets()
  const process = machine.nodesInProcess === undefined ? 'process' : 'shared process'
  const isExcused = (ms: number): boolean => pace!.excuses(clock.now() - ms * 1_000, clock.now())
  // A thread may get all its packets from the others.
  const matters = (): boolean => Boolean(siblings) || paceWatch!.packets() !== packets
  const location = siblings ? `thread ${siblings.index}` : process
  return new StallWatch({ location, deviations, isExcused, matters }, sinceMs)
}

/** Does nothing in virtual time. */
export function watchStalls(loop: NodeLoop, { sinceMs, forMs }: StallRequest): void {
  if (loop.paceWatch === null) return
  const known = watched.get(loop)
  const isContinued = known?.watch.sinceMs === sinceMs
  if (!isContinued && forMs === 0) return
  clearTimeout(known?.end)
  if (!isContinued) known?.watch.close()
  const watch = isContinued ? known.watch : startWatch(loop, sinceMs)
  watched.set(loop, { watch, end: setTimeout(() => watch.stop(), forMs).unref() })
  if (forMs === 0) watch.stop()
}
