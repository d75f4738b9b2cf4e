/** Tests megabytes for zeros, many times as fast as a loop: the first byte is zero, and each equals the next. */
export const isAllZeros = (bytes: Uint8Array): boolean =>
  bytes.length === 0 || (bytes[0] === 0 && Buffer.compare(bytes.subarray(0, -1), bytes.subarray(1)) === 0)
