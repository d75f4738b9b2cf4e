/**
 * Restarts a damaged journal of a replicated log: the member starts afresh, and the other members send it what it
 * lacks. The damaged files are set aside until a later damaged journal replaces them. A crash at any point leaves
 * either the damaged journal or a partial new one, which the next start completes.
 */

import type { Disk } from '../../../stack/machine/disk.ts'
import { isTemporaryFile, readWholeFile, replaceFile } from '../../base/whole-file.ts'
import { DAMAGED, fileName, fileNumbers, isJournalFile, MARK, MARK_RESET, RESET } from './files.ts'
import { readHeader, type Vote, writeHeader } from './header.ts'
import { ENTRY_HEAD_BYTES, type LogEnd } from './log-index.ts'
import { writeMark } from './mark.ts'
import {
  KIND_ENTRY,
  KIND_LOST,
  KIND_PART,
  putU64,
  RECORD_ALIGNMENT,
  RECORD_HEADER_BYTES,
  readRecord,
  recordBytes,
  sealRecord,
  u64,
} from './record.ts'
import { recoveryError } from './recover.ts'
import type { SnapshotInfo } from './snapshot.ts'

export interface SalvageResult {
  /** The value that distinguishes this journal from others; null if no file still has it. */
  readonly salt: number | null
  /** The latest term found in any file. There may have been a later one. */
  readonly term: number
}

/**
 * Receives each intact item: the data of an entry, which may have been truncated since, or a part of a snapshot.
 * @param index - index of the entry, or of the snapshot's last entry
 */
export type SalvageSink = (kind: 'entry' | 'part', data: Uint8Array, index: number) => void

/**
 * Reads the intact records from the files of a damaged journal.
 * @throws StackError `ERR_NOT_SUPPORTED` if a later version wrote it
 */
export async function salvage(
  disk: Disk,
  folder: string,
  owner: string,
  take: SalvageSink,
): Promise<SalvageResult> {
  const names = await disk.list(folder)
  let salt: number | null = null
  let term = 0
  for (const kind of ['snapshot', 'log'] as const)
    for (const number of fileNumbers(kind, names)) {
      const bytes = await readWholeFile(disk, `${folder}/${fileName(kind, number)}`)
      const found = readHeader(bytes)
      if (found !== null && found.header.owner === owner) {
        salt ??= found.header.salt
        term = Math.max(term, found.header.term, found.header.vote.term)
      }
      if (salt !== null) salvageRecords(bytes, salt, kind === 'snapshot' ? number : 0, take)
    }
  return { salt, term }
}

/** @param index - the last index, if the file is a snapshot */
export function salvageRecords(bytes: Uint8Array, salt: number, index: number, take: SalvageSink): void {
  for (let at = 0; at < bytes.length;) {
    const record = readRecord(bytes, at, salt)
    if (record?.kind === KIND_ENTRY)
      take('entry', bytes.subarray(record.start + ENTRY_HEAD_BYTES, record.end), u64(bytes, record.start))
    if (record?.kind === KIND_PART) take('part', bytes.subarray(record.start, record.end), index)
    at = record?.next ?? at + RECORD_ALIGNMENT
  }
}

export interface ResetState {
  readonly owner: string
  readonly salt: number
  readonly vote: Vote
  /** The snapshot that is kept. The new log starts after it. */
  readonly snapshot: SnapshotInfo | null
  /** The end of the damaged log. Null if unknown; `vote` must then record that the member has forgotten its state. */
  readonly damagedEnd: LogEnd | null
  /**
   * Whether this journal was damaged before it had recovered from earlier damage. If so, it is deleted, and the earlier
   * damaged journal is kept instead.
   */
  readonly isRepeatDamage: boolean
}

/** Puts a damaged journal aside. The caller holds its lock. */
export async function beginReset(disk: Disk, folder: string, state: ResetState): Promise<void> {
  const { snapshot, damagedEnd, isRepeatDamage, ...known } = state
  const names = await disk.list(folder)
  for (const name of names)
    if ((name.endsWith(DAMAGED) && !isRepeatDamage) || isTemporaryFile(name))
      await disk.remove(`${folder}/${name}`)
  const { index, term } = snapshot ?? { index: 0, term: 0 }
  const first = { ...known, index, term, segment: 1, sequence: 1, previous: 0 }
  const header = writeHeader(first)
  const lost = damagedEnd === null ? { bytes: new Uint8Array(0), crc: 0 } : lostRecord(damagedEnd, known.salt)
  const log = new Uint8Array([...header, ...lost.bytes])
  const end = damagedEnd ?? first
  const mark = {
    ...first,
    index: end.index,
    term: end.term,
    isLost: damagedEnd !== null,
    isTruncated: false,
    at: log.length,
    sequence: damagedEnd === null ? 1 : 2,
    previous: lost.crc,
  }
  await replaceFile(disk, `${folder}/${MARK_RESET}`, writeMark(mark))
  await replaceFile(disk, `${folder}/${RESET}`, log)
  await completeReset(disk, folder)
}

/** Builds the log record of lost entries. The mark file records the loss too, but could become corrupt. */
function lostRecord({ index, term }: LogEnd, salt: number): { bytes: Uint8Array; crc: number } {
  const bytes = new Uint8Array(recordBytes(16))
  putU64(bytes, RECORD_HEADER_BYTES, index)
  putU64(bytes, RECORD_HEADER_BYTES + 8, term)
  return { bytes, crc: sealRecord(bytes, 0, 16, KIND_LOST, 0, 1, 0, salt) }
}

/** Completes an interrupted {@link beginReset}, if there is one. */
export async function completeReset(disk: Disk, folder: string): Promise<void> {
  const names = await disk.list(folder)
  if (!names.includes(RESET)) return
  const found = readHeader(await readWholeFile(disk, `${folder}/${RESET}`))
  if (found === null) throw recoveryError('J6', `${folder}: ${RESET} has lost its first record`)
  const retained = fileName('snapshot', found.header.index)
  for (const name of names)
    if (isJournalFile(name) && name !== retained) {
      const damagedName = `${name}${DAMAGED}`
      if (names.includes(damagedName)) await disk.remove(`${folder}/${name}`)
      else await disk.rename(`${folder}/${name}`, `${folder}/${damagedName}`)
    }
  if (names.includes(MARK_RESET)) await disk.rename(`${folder}/${MARK_RESET}`, `${folder}/${MARK}`)
  await disk.syncFolder(folder)
  await disk.rename(`${folder}/${RESET}`, `${folder}/${fileName('log', 1)}`)
  await disk.syncFolder(folder)
}
