/** Reads a lab's logs, always from their end. The old part of a long log is a hole; see native-shims/trim.c. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { unless } from '../../node/base/attempt.ts'

/** The newest bytes that a lab keeps of one log, at least and at most. */
export const LOG_BYTES_MIN = 256 * 1_024
export const LOG_BYTES_MAX = 16 * 1_024 * 1_024

const BLOCK_BYTES = 512
const EMPTY_PAGE = Buffer.alloc(4_096)

export interface LogChunk {
  readonly bytes: Buffer
  /** Offset after `bytes`, from which the next read goes on. */
  readonly end: number
  /** True if bytes before these were left out, so that they may begin within a line. */
  readonly hasGap: boolean
}

/** Reads the newest bytes after the offset `from`. A log that has become shorter has started anew. */
export function readLog(fd: number, from = 0, maxBytes = LOG_BYTES_MAX): LogChunk {
  const { size } = fstatSync(fd)
  const start = Math.max(from > size ? 0 : from, size - maxBytes)
  const buffer = Buffer.allocUnsafe(size - start)
  const bytes = buffer.subarray(0, readSync(fd, buffer, 0, buffer.length, start))
  let dataStart = 0
  // The hole may have grown during the read.
  if (size > LOG_BYTES_MIN && fstatSync(fd).blocks * BLOCK_BYTES < size) {
    dataStart = Math.max(0, bytes.lastIndexOf(EMPTY_PAGE))
    while (bytes[dataStart] === 0) dataStart++
  }
  return { bytes: bytes.subarray(dataStart), end: start + bytes.length, hasGap: start + dataStart > from }
}

/** @returns the newest text of a log, or an empty one if there is no such file */
export function logEnd(path: string, maxBytes = LOG_BYTES_MIN): string {
  const fd = unless('ENOENT', () => openSync(path, 'r'))
  if (fd === undefined) return ''
  try {
    return readLog(fd, 0, maxBytes).bytes.toString()
  } finally {
    closeSync(fd)
  }
}
