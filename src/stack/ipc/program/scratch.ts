/** Memory for a datagram that the relay copies on at once. New memory for each would keep the garbage collector busy. */

/** @returns an allocator whose result is valid until its next call */
export function scratchAllocator(): (bytes: number) => Buffer {
  let buffer = Buffer.alloc(0)
  let last = buffer
  return bytes => {
    if (bytes > buffer.length) buffer = Buffer.allocUnsafeSlow(bytes)
    if (bytes !== last.length) last = buffer.subarray(0, bytes)
    return last
  }
}
