/** Snapshots: the state of a state machine after applying an entry, stored in parts. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Disk, DiskFile } from '../../../stack/machine/disk.ts'
import { replaceFile } from '../../base/whole-file.ts'
import { fileName } from './files.ts'
import { type FileHeader, readHeader, writeHeader } from './header.ts'
import {
  KIND_END,
  KIND_PART,
  putU64,
  RECORD_HEADER_BYTES,
  readRecord,
  recordBytes,
  sealRecord,
  u32,
} from './record.ts'

/** Largest size of one part. */
export const PART_BYTES_MAX = 16 * 1024 * 1024
/** The header of a file is shorter than this. */
const HEAD_BYTES = 4_096
const LENGTH = 8

/** The position in the log at which a snapshot was taken. */
export interface SnapshotInfo {
  /** Index of the last entry that the snapshot includes. */
  readonly index: number
  readonly term: number
}

/** The content of a snapshot, as a sequence of byte chunks. */
export type SnapshotParts = Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/** Stores a snapshot atomically. */
export const saveSnapshot = (
  disk: Disk,
  folder: string,
  header: FileHeader,
  parts: SnapshotParts,
): Promise<void> => writeSnapshotFile(disk, `${folder}/${fileName('snapshot', header.index)}`, header, parts)

/** Like {@link saveSnapshot}, under any name. */
export async function writeSnapshotFile(
  disk: Disk,
  path: string,
  header: FileHeader,
  parts: SnapshotParts,
): Promise<void> {
  await replaceFile(disk, path, async file => {
    const head = writeHeader(header)
    await file.write(head, 0)
    const out = new PartWriter(file, head.length, header.salt)
    for await (const part of parts) await out.write(KIND_PART, part)
    await out.end()
  })
}

class PartWriter {
  private sequence = 0
  private crc = 0
  /** Memory for one record, reused: V8 answers much new memory with full collections. */
  private buffer = new Uint8Array(0)
  private readonly file: DiskFile
  private at: number
  private readonly salt: number

  constructor(file: DiskFile, at: number, salt: number) {
    this.file = file
    this.at = at
    this.salt = salt
  }

  async write(kind: number, body: Uint8Array): Promise<void> {
    if (body.length > PART_BYTES_MAX)
      throw new StackError('ERR_BAD_ARGUMENT', `a part of a snapshot has ${PART_BYTES_MAX} bytes at most`)
    const size = recordBytes(body.length)
    if (size > this.buffer.length) this.buffer = new Uint8Array(size + (size >> 2))
    const bytes = this.buffer.subarray(0, size)
    bytes.set(body, RECORD_HEADER_BYTES)
    this.crc = sealRecord(bytes, 0, body.length, kind, 0, ++this.sequence, this.crc, this.salt)
    await this.file.write(bytes, this.at)
    this.at += bytes.length
  }

  async end(): Promise<void> {
    const count = new Uint8Array(8)
    putU64(count, 0, this.sequence)
    await this.write(KIND_END, count)
  }
}

/** @throws StackError `ERR_DAMAGED` J10 if the header is corrupt */
export async function readSnapshotHeader(disk: Disk, path: string): Promise<FileHeader> {
  const file = await disk.open(path, 'read')
  try {
    return (await readFileHeader(file, path)).header
  } finally {
    await file.close()
  }
}

async function readFileHeader(file: DiskFile, path: string): Promise<{ header: FileHeader; next: number }> {
  const head = new Uint8Array(HEAD_BYTES)
  const found = readHeader(head.subarray(0, await file.read(head, 0)))
  if (found === null) throw damagedError(path, 0)
  return found
}

/** Yields a snapshot's parts, verifying each. @throws StackError `ERR_DAMAGED` J10 if it is corrupt */
export async function* readSnapshot(disk: Disk, path: string): AsyncGenerator<Uint8Array> {
  const file = await disk.open(path, 'read')
  try {
    const { header, next } = await readFileHeader(file, path)
    let at = next
    let [sequence, crc] = [0, 0]
    for (let reading = readAt(file, at, header.salt); ;) {
      const record = await reading
      if (record === null || record.sequence !== ++sequence || record.previous !== crc)
        throw damagedError(path, at)
      if (record.kind === KIND_END) return
      crc = record.crc
      at += record.next
      // Read the next part while this one is processed.
      reading = readAt(file, at, header.salt)
      reading.catch(() => {})
      yield record.body
    }
  } finally {
    await file.close()
  }
}

async function readAt(file: DiskFile, at: number, salt: number) {
  const head = new Uint8Array(RECORD_HEADER_BYTES)
  if ((await file.read(head, at)) < head.length) return null
  const length = u32(head, LENGTH)
  if (length > PART_BYTES_MAX) return null
  const bytes = new Uint8Array(recordBytes(length))
  await file.read(bytes, at)
  const record = readRecord(bytes, 0, salt)
  return record && { ...record, body: bytes.subarray(record.start, record.end) }
}

const damagedError = (path: string, at: number): StackError =>
  new StackError('ERR_DAMAGED', `J10: the snapshot ${path} is broken at byte ${at}`, {
    hint: 'restore the folder from a copy; nothing in it was changed',
  })
