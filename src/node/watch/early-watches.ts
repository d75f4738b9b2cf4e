/** Watches that begin with a node's start, and keep its first steps until their watchers have connected. */
import type { EntrySink } from './entries.ts'
import { hostNowUs } from './host-clock.ts'
import { NodeWatch, type WatchedNode } from './node-watch.ts'

const EARLY_WATCHES_MAX = 4
/** Time after which a watch ends that no watcher has taken, in ms. */
const WAIT_MS = 30_000

interface EarlyWatch {
  readonly watch: NodeWatch
  sink: EntrySink
}

const earlyWatches = new WeakMap<WatchedNode, EarlyWatch[]>()

/** Call it as soon as the node is created. The budgets of a watch bound the entries that wait. */
export function watchEarly(node: WatchedNode, count: number): void {
  const watches = Array.from({ length: Math.min(count, EARLY_WATCHES_MAX) }, () => {
    const watch = new NodeWatch(node, { nowUs: hostNowUs, sink: entries => early.sink(entries) })
    const early: EarlyWatch = { watch, sink: () => {} }
    return early
  })
  earlyWatches.set(node, watches)
  setTimeout(() => {
    for (const { watch } of watches.splice(0)) watch.close()
  }, WAIT_MS).unref()
}

/** Takes over an early watch, or begins a new one. @throws StackError `ERR_BUSY` */
export function openWatch(node: WatchedNode, sink: EntrySink, hasPackets = true): NodeWatch {
  const early = earlyWatches.get(node)?.pop()
  if (early !== undefined) {
    early.sink = sink
    early.watch.tapPackets(hasPackets)
    if (!node.whole) return early.watch
    // It began before the other processors did, so it lacks them.
    early.watch.report()
    early.watch.close()
  }
  return new NodeWatch(node, { nowUs: hostNowUs, sink, hasPackets })
}
