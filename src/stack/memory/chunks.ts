/**
 * Allocates chunks: the bytes that sockets and modules give to users' code, or take from it.
 *
 * That code may keep a chunk, so each is new memory from the C library, and soon garbage. This has two costs, each
 * several times that of the copy. By default glibc returns freed pages to the kernel, which clears them for the next
 * chunk (250 page faults a megabyte). And V8 counts 30 MB of chunks against a heap of 8 MB, so it marks the whole heap
 * again and again. A process that moves much data is therefore tuned.
 * The alternatives fail. Chunks cut from slabs would cause as many collections, and a program could not transfer
 * `data.buffer`. A `FinalizationRegistry` learns of garbage only when V8 marks the whole heap, and would reuse memory
 * of which the program still holds a `subarray`.
 */
import { getHeapStatistics } from 'node:v8'
import { changeV8Flag, findCollector } from './v8-flags.ts'

/** Chunk bytes after which tuning pays off. */
const TUNE_AFTER_BYTES = 64 * 1024 * 1024
/**
 * Just below glibc's DEFAULT_MMAP_THRESHOLD_MAX. Freeing a block of this size raises glibc's mmap threshold to this
 * size and its trim threshold to twice that, so smaller blocks stay in the process (mallopt(3), "dynamic mmap
 * threshold"). The block's pages are never touched.
 */
const UNMAPPED_BYTES = 32 * 1024 * 1024 - 64 * 1024
/**
 * How far the heap may grow while chunks flow, before V8 marks it again: the most that V8 chooses by itself. For a
 * program that makes little other garbage it would choose a tenth.
 */
const GROWING_PERCENT = 300
/**
 * Chunk bytes between two collections of young garbage. V8 may still count the chunks of the round before, which it
 * frees on a thread. We ask for these collections, since V8 would start a full one first, at 64 MB. Its flag
 * `external-memory-accounted-in-global-limit` avoids the full ones too, but lets hundreds of MB of garbage pile up.
 */
const YOUNG_BYTES = 16 * 1024 * 1024
/** Bytes added to the heap, so that this growth has room for all chunks between two collections of young garbage. */
const BALLAST_BYTES = 12 * 1024 * 1024
const ELEMENT_BYTES = 8
/** Larger heaps are left to V8: such growth would cost them too much memory. */
const SMALL_HEAP_BYTES = 64 * 1024 * 1024
/** Time without {@link TUNE_AFTER_BYTES} after which V8 chooses the growth again, in ms. */
const IDLE_MS = 1_000
const MINOR = { type: 'minor' } as const

let bytesSinceTune = 0
let youngBytes = 0
let collect: ReturnType<typeof findCollector>
let retainsPages = false
let isTuned = false
let wasActive = false
let ballast: readonly number[] | null = null

/** An uninitialized chunk. A short one is a part of Node's shared pool. */
export function newChunk(bytes: number): Buffer {
  countChunk(bytes)
  return Buffer.allocUnsafe(bytes)
}

/** An uninitialized chunk with its own memory, which a program may transfer. */
export function ownChunk(bytes: number): Buffer {
  countChunk(bytes)
  return Buffer.allocUnsafeSlow(bytes)
}

/** A chunk of zeros with its own memory. */
export function zeroedChunk(bytes: number): Buffer {
  countChunk(bytes)
  return Buffer.alloc(bytes)
}

/** Counts a chunk that was made elsewhere, such as by an encoding of text. */
export function countChunk(bytes: number): void {
  bytesSinceTune += bytes
  if (bytesSinceTune > TUNE_AFTER_BYTES) tune()
  if (collect === undefined || !isTuned) return
  youngBytes += bytes
  if (youngBytes < YOUNG_BYTES) return
  youngBytes = 0
  collect(MINOR)
}

function tune(): void {
  bytesSinceTune = 0
  if (!retainsPages) retainPages()
  if (getHeapStatistics().used_heap_size >= SMALL_HEAP_BYTES) return
  // An array of non-integers is one block of doubles, which the collector need not scan.
  ballast ??= new Array<number>(BALLAST_BYTES / ELEMENT_BYTES).fill(0.5)
  collect ??= findCollector()
  wasActive = true
  if (!isTuned) checkIdle()
}

function retainPages(): void {
  retainsPages = true
  // Left to the collector, the block may wait for a full collection.
  Buffer.allocUnsafeSlow(UNMAPPED_BYTES).buffer.transfer(0)
}

/** Keeps the growth tuned for as long as chunks flow. */
function checkIdle(): void {
  if (isTuned !== wasActive) changeV8Flag('heap-growing-percent', wasActive ? GROWING_PERCENT : 0)
  isTuned = wasActive
  wasActive = false
  if (isTuned) setTimeout(checkIdle, IDLE_MS).unref()
}

/** Bytes that {@link countChunk} added to the heap of the process. */
export function heapWeight(): number {
  return (ballast?.length ?? 0) * ELEMENT_BYTES
}
