import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

export interface Allocation {
  /** Bytes that the JavaScript heap grew by, divided by the runs, before any collection afterwards. */
  readonly bytesPerRun: number
  /** Collections while it ran: garbage that was made and went again would show here. */
  readonly collections: number
  /** Bytes of live objects that stayed after a collection. */
  readonly kept: number
}

/** The compiler allocates too, but only until the loop is optimized. What the loop allocates shows every time. */
const MEASUREMENTS_MAX = 6
/** Less than any object for each run would take. */
const NOTHING_BYTES = 2
/** Most runs in one of the eight rounds of warming up. V8 has optimized the loop long before their end. */
const WARM_RUNS_MAX = 16_000

/**
 * What a loop allocates on the JavaScript heap, whether it keeps it or not: the least of several measurements.
 * Run Node with `--single-threaded`. Otherwise V8 compiles and sweeps on other threads, and the machine's load decides
 * how much of that work falls into a measurement.
 * @param loop - called to warm up, then to measure, with the number of runs to do
 * @param measurements - the most; one is enough for a loop that is known to allocate
 */
export async function measureAllocation(
  runs: number,
  loop: (runs: number) => void,
  measurements = MEASUREMENTS_MAX,
): Promise<Allocation> {
  for (let i = 0; i < 8; i++) {
    loop(Math.min(Math.ceil(runs / 16), WARM_RUNS_MAX))
    await new Promise(resolve => setTimeout(resolve, 50))
  }
  let least = await measureOnce(runs, loop)
  for (let i = 1; i < measurements && !isNothing(least); i++) {
    const next = await measureOnce(runs, loop)
    if (isNothing(next) || next.bytesPerRun < least.bytesPerRun) least = next
  }
  return least
}

const isNothing = ({ bytesPerRun, collections }: Allocation): boolean =>
  bytesPerRun < NOTHING_BYTES && collections === 0

async function measureOnce(runs: number, loop: (runs: number) => void): Promise<Allocation> {
  let collections = 0
  let endMs = Number.POSITIVE_INFINITY
  // A collection after the loop does not count: some seconds after its start, V8 shrinks an idle process's heap.
  const observer = new PerformanceObserver(list => {
    collections += list.getEntries().filter(({ startTime }) => startTime <= endMs).length
  })
  collect()
  await new Promise(resolve => setTimeout(resolve, 50))
  observer.observe({ entryTypes: ['gc'] })
  const before = getHeapStatistics().used_heap_size
  loop(runs)
  const after = getHeapStatistics().used_heap_size
  endMs = performance.now()
  await new Promise(resolve => setTimeout(resolve, 50))
  const seen = collections
  observer.disconnect()
  collect()
  return {
    bytesPerRun: (after - before) / runs,
    collections: seen,
    kept: getHeapStatistics().used_heap_size - before,
  }
}
