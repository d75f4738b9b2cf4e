/**
 * Allocates the memory of arenas. V8 starts a full collection after every 64 MiB of new buffers, but only one for
 * buffers that are made together. So a process that needs many arenas gets them in growing batches. A spare costs only
 * addresses.
 *
 * Each arena is a buffer of its own, and none is handed out twice. So the collector returns it when its node has ended
 * and the last view is gone, whatever other nodes do. A part of a slab would stay as long as its neighbours.
 */
import { readFileSync } from 'node:fs'

/** Most bytes and most arenas in one batch. */
const BATCH_BYTES = 512 * 1024 * 1024
const BATCH_ARENAS = 64
/** A batch has this many arenas for each one of its size that was taken before. */
const GROWTH = 3
/** Number of sizes that can have spares at a time. */
const SIZES_MAX = 4
/** The value of `vm.overcommit_memory` with which Linux reserves memory for every address. */
const NO_OVERCOMMIT = '2'

interface SparePool {
  taken: number
  readonly spares: Uint8Array[]
}

/** By size. The one that was used last is last. */
const pools = new Map<number, SparePool>()
let canPreallocate: boolean | undefined

/**
 * @param sizeBytes - rounded down to a multiple of 64
 * @returns zeroed memory
 */
export function takeArenaMemory(sizeBytes: number): Uint8Array {
  const bytes = sizeBytes & ~63
  const stock = poolFor(bytes)
  const batch = Math.min(GROWTH * stock.taken++, BATCH_ARENAS, Math.floor(BATCH_BYTES / bytes))
  if (stock.spares.length === 0 && batch > 1) {
    canPreallocate ??= !hasMemoryLimit()
    if (canPreallocate) fill(stock, bytes, batch)
  }
  return stock.spares.pop() ?? new Uint8Array(bytes)
}

function poolFor(bytes: number): SparePool {
  const stock = pools.get(bytes) ?? { taken: 0, spares: [] }
  pools.delete(bytes)
  pools.set(bytes, stock)
  if (pools.size > SIZES_MAX) pools.delete(pools.keys().next().value!)
  return stock
}

function fill({ spares }: SparePool, bytes: number, count: number): void {
  try {
    while (spares.length < count) spares.push(new Uint8Array(bytes))
  } catch {
    // The machine is short of memory, and the program needs the rest.
    canPreallocate = false
    spares.length = 0
    pools.clear()
  }
}

/**
 * Under `ulimit -v` or `ulimit -d`, spares could take the addresses that the heap needs. Without overcommit, they would
 * take memory from the whole machine. A cgroup counts only the pages in use.
 */
function hasMemoryLimit(): boolean {
  try {
    return (
      /^Max (address space|data size) +\d/m.test(readFileSync('/proc/self/limits', 'latin1')) ||
      readFileSync('/proc/sys/vm/overcommit_memory', 'latin1').trim() === NO_OVERCOMMIT
    )
  } catch {
    return false
  }
}
