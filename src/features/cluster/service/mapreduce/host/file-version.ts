/**
 * Records a file's content when a job is submitted, and recognises it on a worker. Device and inode numbers play no
 * part: they differ between the machines of a shared file system, and survive a rewrite in place.
 */
import { type BigIntStats, closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import { StackError } from '../../../../../stack/base/errors.ts'
import type { FileVersion } from '../mapreduce-types.ts'
import type { BytesSource } from '../task/bytes-source.ts'

/** Bytes at the start of each block that its checksum covers. */
const CHECKSUM_BYTES = 1_048_576
/** Number of blocks beyond which they grow, so that submitting a huge input reads only samples of it. */
const BLOCKS = 1_024
/** Age below which a file's times prove nothing, in ms: a write in the same tick of its clock would leave them equal. */
const SETTLED_MS = 3_000n
const CHUNK_BYTES = 131_072

/** @param totalBytes - size of all files that are recorded together */
export const blockBytesFor = (totalBytes: number): number =>
  Math.max(CHECKSUM_BYTES, Math.ceil(totalBytes / BLOCKS))

/** @param size - bytes of the file that belong to the job */
export function versionOf(path: string, size: number, blockBytes = CHECKSUM_BYTES): FileVersion {
  const stats = statSync(path, { bigint: true })
  const isSettled = BigInt(Date.now()) - stats.ctimeMs > SETTLED_MS
  const times = { modifiedMs: stats.mtimeMs, changedNs: isSettled ? stats.ctimeNs : 0n, blockBytes }
  let descriptor: number
  try {
    descriptor = openSync(path, 'r')
  } catch {
    // The workers may have permissions that the submitter lacks.
    return { ...times, sums: [] }
  }
  try {
    const length = Math.ceil(size / blockBytes)
    return {
      ...times,
      sums: Array.from({ length }, (_, at) => checksumAt(descriptor, at * blockBytes, size)),
    }
  } finally {
    closeSync(descriptor)
  }
}

let chunk: Buffer | null = null

function checksumAt(descriptor: number, start: number, size: number): number {
  chunk ??= Buffer.allocUnsafe(CHUNK_BYTES)
  const end = Math.min(size, start + CHECKSUM_BYTES)
  let sum = 0
  for (let at = start, count = -1; at < end && count !== 0; at += count) {
    count = readSync(descriptor, chunk, 0, Math.min(CHUNK_BYTES, end - at), at)
    if (count > 0) sum = crc32(chunk.subarray(0, count), sum)
  }
  return sum
}

export const changedError = (path: string, change = 'has changed'): StackError =>
  new StackError('ERR_CONFLICT', `${path} ${change} since the job was submitted`)

interface SubmittedFileOptions {
  readonly path: string
  readonly size: number
  readonly recorded?: FileVersion | null
}

/** The bytes that a file had when the job was submitted, without those appended later. */
export class SubmittedFile implements BytesSource {
  readonly size: number
  private readonly path: string
  private readonly recorded: FileVersion | null
  private readonly descriptor: number
  /** Blocks from which bytes were read. */
  private readonly blocks = new Set<number>()

  /** @throws StackError `ERR_CONFLICT` if the file is gone */
  constructor({ path, size, recorded = null }: SubmittedFileOptions) {
    this.path = path
    this.size = size
    this.recorded = recorded
    try {
      this.descriptor = openSync(path, 'r')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      throw new StackError('ERR_CONFLICT', `${path} was removed or renamed, or this worker does not see it`)
    }
  }

  read(into: Uint8Array, position: number): number {
    const length = Math.min(into.length, this.size - position)
    if (length <= 0) return 0
    const count = readSync(this.descriptor, into, 0, length, position)
    if (count === 0) throw changedError(this.path, 'has become shorter')
    const blockBytes = this.recorded?.blockBytes ?? this.size
    for (let block = Math.floor(position / blockBytes); block * blockBytes < position + count; block++)
      this.blocks.add(block)
    return count
  }

  /** Checks the bytes that were read so far. @throws StackError `ERR_CONFLICT` */
  check(): void {
    const stats = fstatSync(this.descriptor, { bigint: true })
    if (stats.size < this.size) throw changedError(this.path, 'has become shorter')
    if (!this.isSame(stats, this.blocks)) throw changedError(this.path)
  }

  /** Checks all of a file to which nothing may be appended. @throws StackError `ERR_CONFLICT` */
  checkUnchanged(): void {
    const stats = fstatSync(this.descriptor, { bigint: true })
    if (Number(stats.size) !== this.size || !this.isSame(stats, this.recorded?.sums.keys() ?? []))
      throw changedError(this.path)
  }

  private isSame(stats: BigIntStats, blocks: Iterable<number>): boolean {
    const { recorded, size } = this
    if (recorded === null || size === 0) return true
    const { modifiedMs, changedNs, blockBytes, sums } = recorded
    const isModified = stats.mtimeMs !== modifiedMs
    const hasGrown = stats.size > size
    if (!isModified && !hasGrown && stats.ctimeNs === changedNs) return true
    if (sums.length === 0) return !isModified || hasGrown
    // Samples would miss a small edit, and only appending explains a new time.
    const isSampled = blockBytes > CHECKSUM_BYTES && size > CHECKSUM_BYTES
    if (isSampled && isModified && !hasGrown) return false
    return [...blocks].every(block => checksumAt(this.descriptor, block * blockBytes, size) === sums[block])
  }

  close(): void {
    closeSync(this.descriptor)
  }
}
