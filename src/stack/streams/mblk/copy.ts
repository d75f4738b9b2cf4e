/**
 * Every bulk copy in the stack goes through {@link copyBytes}, which counts it by where it happens. These counters
 * verify the "zero copy" claim.
 */
import { type ReadonlyBytes, sumBytes } from '../../base/checksum.ts'
import { declareCounters, plainCounters, TALLY } from '../../base/counters.ts'
import { payloadWatcher } from '../../base/payload.ts'

const COPY_COUNTERS = declareCounters({
  bytes: TALLY,
  calls: TALLY,
})

/**
 * Where a copy happened: inside the stack, between the stack and the application, or in the kernel during a device
 * call. The device driver reports the kernel's copies. A module passes `stack`, and code that copies to or from a
 * program's buffers passes `edge`.
 */
export type CopyPlace = 'stack' | 'edge' | 'kernel'

/** Copies at the IPC port: by Putnext, or by the kernel in the port's socket. The port reports the kernel's copies. */
export type PortCopyPlace = 'ipc' | 'ipc-kernel'

/** Copies into memory that a link shares with another node's process. */
export type LinkCopyPlace = 'link'

/** The number of bytes copied, and the number of copy operations. */
export interface CopyCount {
  bytes: number
  calls: number
}

/** The copy counters of a stack, by the place where the copy happened. @sealed */
export type CopyCounts = Readonly<Record<CopyPlace | LinkCopyPlace | PortCopyPlace, CopyCount>>

/** Creates a set of copy counters that are all zero. */
export function makeCopyCounts(): CopyCounts {
  const zero = (): CopyCount => plainCounters(COPY_COUNTERS)
  return { stack: zero(), edge: zero(), kernel: zero(), link: zero(), ipc: zero(), 'ipc-kernel': zero() }
}

/** Routines that move and checksum bytes. The native addon supplies faster ones for large lengths. */
export interface Memory {
  /** Moves `length` bytes; source and destination may overlap. */
  move(to: Uint8Array, toOffset: number, from: ReadonlyBytes, fromOffset: number, length: number): void
  /** Folded ones-complement sum of bytes `start` to `end` on top of a folded `sum`. */
  sum(bytes: ReadonlyBytes, start: number, end: number, sum: number): number
}

/** Length in bytes below which a loop is cheaper than creating a view or calling native code. The profiler sees no loop. */
export const SHORT_BYTES = payloadWatcher === undefined ? 96 : 0

/** Moves bytes with `copyWithin` inside one buffer; otherwise with a loop if they are few, or with `set`. */
export const portableMemory: Memory = {
  move(to, toOffset, from, fromOffset, length) {
    if (to === (from as Uint8Array)) {
      to.copyWithin(toOffset, fromOffset, fromOffset + length)
    } else if (length <= SHORT_BYTES) {
      for (let i = 0; i < length; i++) to[toOffset + i] = from[fromOffset + i]!
    } else if (fromOffset === 0 && length === (from as Uint8Array).length) {
      // A program's whole buffer needs no view, which costs more than copying a small one.
      to.set(from as Uint8Array, toOffset)
    } else {
      to.set((from as Uint8Array).subarray(fromOffset, fromOffset + length), toOffset)
    }
  },
  sum: sumBytes,
}

/** The parts of the stack that {@link copyBytes} needs: its counters and its way to move bytes. */
export interface CopyContext {
  readonly copies: CopyCounts
  readonly memory: Memory
}

/** Moves bytes and counts them at `place`. */
export function copyBytes(
  context: CopyContext,
  place: keyof CopyCounts,
  to: Uint8Array,
  toOffset: number,
  from: ReadonlyBytes,
  fromOffset: number,
  length: number,
): void {
  const count = context.copies[place]
  count.bytes += length
  count.calls++
  context.memory.move(to, toOffset, from, fromOffset, length)
}

/** The text encoder: a `Buffer` over the memory of an arena. */
export interface TextBytes {
  write(text: string, offset: number, length: number, encoding: 'latin1' | 'utf8'): number
}

/**
 * Encodes text directly into its destination, and counts its bytes at `place`.
 * @param room - available bytes; longer text is truncated
 * @returns bytes written
 */
export function writeText(
  context: CopyContext,
  place: CopyPlace,
  to: TextBytes,
  toOffset: number,
  text: string,
  encoding: 'latin1' | 'utf8',
  room: number,
): number {
  const count = context.copies[place]
  const length = to.write(text, toOffset, room, encoding)
  count.bytes += length
  count.calls++
  return length
}
