import { readSync } from 'node:fs'

/** Reads a part of a regular file. */
export function readAt(fd: number, offset: number | bigint, length: number | bigint): Buffer {
  const bytes = Buffer.alloc(Number(length))
  readSync(fd, bytes, 0, bytes.length, offset)
  return bytes
}
