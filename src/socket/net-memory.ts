/**
 * Tunes a process's memory for many chunks. A program may keep a chunk, so each is new memory from the C library, and
 * soon garbage. This has two costs, each several times that of the copy. By default glibc returns freed pages to the
 * kernel, which clears them for the next chunk (250 page faults a megabyte). And V8 counts 30 MB of chunks against a
 * heap of 8 MB, so it marks the whole heap again and again. A process that moves much data is therefore tuned, once.
 * The alternatives fail. Chunks cut from slabs would cause as many collections, and a program could not transfer
 * `data.buffer`. A `FinalizationRegistry` learns of garbage only when V8 marks the whole heap, and would reuse memory
 * of which the program still holds a `subarray`.
 */

/** Total chunk bytes after which tuning pays off. */
const MUCH_BYTES = 64 * 1024 * 1024
/**
 * Just below glibc's DEFAULT_MMAP_THRESHOLD_MAX. Freeing a block of this size raises glibc's mmap threshold to this
 * size and its trim threshold to twice that, so smaller blocks stay in the process (mallopt(3), "dynamic mmap
 * threshold"). The block's pages are never touched.
 */
const UNMAPPED_BYTES = 32 * 1024 * 1024 - 64 * 1024
/** Heap size at which V8 collects young garbage in time, without marking the whole heap. */
const HEAP_BYTES = 16 * 1024 * 1024
const BYTES_EACH = 8

let seen = 0
let weight: readonly number[] | null = null

/** Counts the bytes of a chunk that is made for a program. */
export function countChunk(bytes: number): void {
  if (seen > MUCH_BYTES) return
  seen += bytes
  if (seen > MUCH_BYTES) prepare()
}

function prepare(): void {
  Buffer.allocUnsafeSlow(UNMAPPED_BYTES)
  const missing = HEAP_BYTES - process.memoryUsage().heapUsed
  // An array of non-integers is one block of doubles, which the collector need not scan.
  if (missing > 0) weight = new Array<number>(Math.ceil(missing / BYTES_EACH)).fill(0.5)
}

/** Bytes that {@link countChunk} added to the heap of the process. */
export function heapWeight(): number {
  return (weight?.length ?? 0) * BYTES_EACH
}
