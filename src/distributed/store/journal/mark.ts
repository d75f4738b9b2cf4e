/**
 * The mark: a separate file that records where a log ended when it was last idle. It distinguishes a corrupted last
 * flush from an incomplete one, and shows a member which entries it has lost.
 */
import type { Disk } from '../../../stack/machine/disk.ts'
import { readWholeFile } from '../../base/whole-file.ts'
import { fileName, fileNumbers, MARK } from './files.ts'
import { type FileHeader, readHeader, writeHeader } from './header.ts'
import { KIND_MARK, putU64, RECORD_HEADER_BYTES, readRecord, recordBytes, sealRecord, u64 } from './record.ts'

/**
 * `index`, `term` and `vote` are those at the end of the log; `segment` is the last segment; `sequence` is the next
 * sequence number.
 */
export interface JournalMark extends FileHeader {
  /** Offset of the next flush in `segment`. */
  readonly at: number
  /** The log lacks some of the entries up to `index`: its disk has lost them. */
  readonly isLost: boolean
  /** Recovery discarded the log's last flush, which may have been durable. */
  readonly isTruncated: boolean
}

const BODY_BYTES = 16
const [LOST, CUT] = [1, 2]

/** Marks of one owner all have the same size. */
export function writeMark(mark: JournalMark): Uint8Array {
  const header = writeHeader(mark)
  const bytes = new Uint8Array(header.length + recordBytes(BODY_BYTES))
  bytes.set(header)
  const body = header.length + RECORD_HEADER_BYTES
  putU64(bytes, body, mark.at)
  putU64(bytes, body + 8, (mark.isLost ? LOST : 0) | (mark.isTruncated ? CUT : 0))
  sealRecord(bytes, header.length, BODY_BYTES, KIND_MARK, 0, mark.sequence, mark.previous, mark.salt)
  return bytes
}

/** @returns null if there is no mark, or a crash left it half written */
export async function readMark(disk: Disk, folder: string): Promise<JournalMark | null> {
  const exists = (await disk.list(folder)).includes(MARK)
  return exists ? parseMark(await readWholeFile(disk, `${folder}/${MARK}`)) : null
}

/** @throws StackError `ERR_NOT_SUPPORTED` if a later version wrote the mark */
export function parseMark(bytes: Uint8Array): JournalMark | null {
  const found = readHeader(bytes)
  const record = found && readRecord(bytes, found.next, found.header.salt)
  if (found === null || record?.kind !== KIND_MARK) return null
  const lostIndex = u64(bytes, record.start + 8)
  const [isLost, isTruncated] = [(lostIndex & LOST) !== 0, (lostIndex & CUT) !== 0]
  return { ...found.header, at: u64(bytes, record.start), isLost, isTruncated }
}

/** Whether the log was still idle when it was damaged: nothing was written after the mark. */
export async function isLatest(disk: Disk, folder: string, { segment, at }: JournalMark): Promise<boolean> {
  if (fileNumbers('log', await disk.list(folder)).at(-1) !== segment) return false
  const bytes = await readWholeFile(disk, `${folder}/${fileName('log', segment)}`)
  // A file shorter than `at` has lost more than its tail.
  return bytes.length >= at && bytes.subarray(at).every(byte => byte === 0)
}
