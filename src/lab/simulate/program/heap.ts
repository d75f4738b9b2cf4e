/** Stops a run whose programs are never freed, while there is still room for an error. */
import { getHeapStatistics } from 'node:v8'
import { findCollector } from '../../../stack/memory/v8-flags.ts'

function isFull(): boolean {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics()
  return used > limit * 0.75
}

/** @throws Error if live objects fill 75% of the heap */
export function checkHeap(): void {
  if (!isFull()) return
  // V8 counts garbage as used, and may let it grow almost to the limit.
  findCollector()?.({ type: 'major' })
  if (isFull()) throw new Error('the heap is 75% full: use fewer seeds, or --max-old-space-size')
}
