/**
 * Reads and writes integers: big-endian as on the wire, or little-endian where the name ends in `le`.
 * 32-bit words are read as int32, because larger numbers would need a heap allocation.
 */
import type { ReadonlyBytes } from './checksum.ts'

const views = new WeakMap<ReadonlyBytes, DataView>()
let lastBytes: ReadonlyBytes | null = null
let lastView: DataView = new DataView(new ArrayBuffer(0))

/**
 * A view with the same indexes as `bytes`, for whole headers: it moves a word with one instruction, and throws outside
 * the bytes. It is made once for each array, so an arena's packets allocate nothing. On the data path, use the
 * signed methods and put no condition in their arguments. Otherwise V8 may call the method instead of inlining it.
 */
export function viewOf(bytes: ReadonlyBytes): DataView {
  return bytes === lastBytes ? lastView : switchView(bytes as Uint8Array)
}

function switchView(bytes: Uint8Array): DataView {
  const known = views.get(bytes)
  lastView = known ?? new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  if (known === undefined) views.set(bytes, lastView)
  lastBytes = bytes
  return lastView
}

export function u16(bytes: ReadonlyBytes, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!
}

export function i32(bytes: ReadonlyBytes, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}

export function putU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8
  bytes[at + 1] = value
}

export function putI32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

export function i32le(bytes: ReadonlyBytes, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
}

export function putI32le(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value
  bytes[at + 1] = value >>> 8
  bytes[at + 2] = value >>> 16
  bytes[at + 3] = value >>> 24
}

/** Tests megabytes for zeros, many times as fast as a loop: the first byte is zero, and each equals the next. */
export const isAllZeros = (bytes: Uint8Array): boolean =>
  bytes.length === 0 || (bytes[0] === 0 && Buffer.compare(bytes.subarray(0, -1), bytes.subarray(1)) === 0)
