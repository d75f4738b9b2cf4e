/** Size in bytes below which a zero-filled allocation is cheaper than an uninitialized one. */
const ZERO_FILL_BYTES = 4_096

/** Uninitialized memory: it may contain anything, so its owner must write it before it is read. */
export function allocUninitialized(bytes: number): Uint8Array {
  if (bytes < ZERO_FILL_BYTES) return new Uint8Array(bytes)
  return new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer, 0, bytes)
}
