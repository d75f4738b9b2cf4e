/**
 * Reads a journal's folder and determines its state, without changing anything. Incomplete writes are overwritten
 * later, and damage is left as it is. The cases are those of `cases.ts`.
 */
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { readWholeFile } from '../../base/whole-file.ts'
import { type Finding, RECOVERY_CASES, type RecoveryId } from './cases.ts'
import { fileName, fileNumbers } from './files.ts'
import { type FileHeader, readHeader } from './header.ts'
import { LogIndex } from './log-index.ts'
import { type JournalMark, readMark } from './mark.ts'
import { KIND_CLOSED, RECORD_HEADER_BYTES } from './record.ts'
import { type ChainEnd, scanRecords } from './scan.ts'
import { readSnapshotHeader, type SnapshotInfo } from './snapshot.ts'

export interface RecoveryResult {
  readonly index: LogIndex
  readonly last: ChainEnd
  /** The journal's salt; null if it has no first record yet. */
  readonly salt: number | null
  /** Numbers of the segments, in order. */
  readonly segments: readonly number[]
  /** Where the next flush goes in the last segment. */
  readonly at: number
  /** Size of the incomplete flush after `at`, in bytes. */
  readonly torn: number
  /** Bytes that are rewritten before the journal goes on, and their offset in the last segment. */
  readonly unsure: { readonly at: number; readonly bytes: Uint8Array } | null
  readonly snapshot: SnapshotInfo | null
  readonly mark: JournalMark | null
  readonly findings: readonly Finding[]
  readonly owner: string | null
}

/**
 * @param owner - the expected owner; null for any
 * @throws StackError with the ID of the recovery case, if that case forbids opening the journal
 */
export async function recover(disk: Disk, folder: string, owner: string | null): Promise<RecoveryResult> {
  return new Recovery(disk, folder, owner).run()
}

/** Yields the entries from index `first` on, without opening the journal. */
export async function* recoveredEntries(
  disk: Disk,
  folder: string,
  { index }: RecoveryResult,
  first: number,
): AsyncGenerator<{ readonly at: number; readonly data: Uint8Array }> {
  let loaded: { segment: number; bytes: Uint8Array } | null = null
  for (let at = first; at <= index.lastIndex; at++) {
    const { segment, start, end } = index.locationOf(at)!
    if (loaded === null || loaded.segment !== segment)
      loaded = { segment, bytes: await readWholeFile(disk, `${folder}/${fileName('log', segment)}`) }
    yield { at, data: loaded.bytes.subarray(start, end) }
  }
}

class Recovery {
  private readonly index = new LogIndex()
  private readonly findings: Finding[] = []
  private last: ChainEnd = { sequence: 0, crc: 0, flush: 0 }
  private salt: number | null = null
  private at = 0
  private torn = 0
  private unsure: RecoveryResult['unsure'] = null
  private isClosed = false
  private readonly disk: Disk
  private readonly folder: string
  private owner: string | null

  constructor(disk: Disk, folder: string, owner: string | null) {
    this.disk = disk
    this.folder = folder
    this.owner = owner
  }

  async run(): Promise<RecoveryResult> {
    // Read the mark before the log: a program using the journal may write a later mark meanwhile.
    const found = await readMark(this.disk, this.folder)
    const names = await this.disk.list(this.folder)
    const segments = fileNumbers('log', names)
    const snapshots = fileNumbers('snapshot', names)
    if (segments.length === 0 && snapshots.length > 0)
      throw this.fatalError('J7', 'there are snapshots and no log')
    let next = this.read(segments[0])
    for (const [position, number] of segments.entries()) {
      if (position > 0 && number !== segments[position - 1]! + 1)
        throw this.fatalError('J7', `${fileName('log', number - 1)} is missing`)
      const bytes = await next
      // Read the next segment while this one is processed.
      next = this.read(segments[position + 1])
      this.readSegment(number, bytes, position === segments.length - 1)
    }
    const mark = this.ownMark(found)
    const snapshot = snapshots.length === 0 ? null : await this.joinSnapshot(snapshots.at(-1)!)
    if (this.index.baseIndex > (snapshot?.index ?? 0))
      throw this.fatalError('J11', `entries up to ${this.index.baseIndex} are in no snapshot`)
    const { index, last, salt, at, torn, unsure, findings, owner } = this
    if (this.isClosed) this.addFinding('J2', 'closed in order')
    else if (unsure !== null) this.addFinding('J3', `${unsure.bytes.length} bytes`)
    return {
      index,
      last,
      salt,
      segments,
      at,
      torn,
      unsure: this.isClosed ? null : unsure,
      snapshot,
      mark,
      findings,
      owner,
    }
  }

  private read(segment: number | undefined): Promise<Uint8Array> {
    if (segment === undefined) return Promise.resolve(new Uint8Array(0))
    const bytes = readWholeFile(this.disk, `${this.folder}/${fileName('log', segment)}`)
    // Avoid an unhandled rejection: the caller that awaits the read gets the error.
    bytes.catch(() => {})
    return bytes
  }

  private readSegment(number: number, bytes: Uint8Array, isLast: boolean): void {
    const name = fileName('log', number)
    const found = readHeader(bytes)
    if (found === null) throw this.fatalError('J6', `${name} has lost its first record`)
    this.checkHeader(found.header, name, number)
    let flushAt = found.next
    const scan = scanRecords(bytes, found.next, this.last, found.header.salt, record => {
      if (record.flush === record.sequence) flushAt = record.start - RECORD_HEADER_BYTES
      if (!this.index.replay(record, bytes, number))
        throw this.fatalError('J5', `${name} contradicts itself at byte ${record.start}`)
      this.isClosed = record.kind === KIND_CLOSED
    })
    if (scan.behind === 'damage') throw this.fatalError('J5', `${name} is broken at byte ${scan.at}`)
    this.last = scan.last
    if (!isLast) return
    this.at = scan.at
    if (scan.behind === 'torn') this.torn = bytes.findLastIndex(byte => byte !== 0) + 1 - scan.at
    if (scan.behind === 'torn' && !this.isClosed) this.addFinding('J4', `${name} from byte ${scan.at} on`)
    if (scan.at > flushAt) this.unsure = { at: flushAt, bytes: bytes.slice(flushAt, scan.at) }
  }

  private checkHeader(header: FileHeader, name: string, number: number): void {
    this.owner ??= header.owner
    if (header.owner !== this.owner)
      throw this.fatalError('J8', `${name} belongs to "${header.owner}", not to "${this.owner}"`)
    if (this.salt === null) {
      this.salt = header.salt
      this.index.restartAfter(header.index, header.term)
      this.index.vote = header.vote
      this.last = { sequence: header.sequence - 1, crc: header.previous, flush: header.sequence - 1 }
    }
    if (header.salt !== this.salt || header.segment !== number)
      throw this.fatalError('J8', `${name} is of another journal than the files before it`)
    if (header.sequence !== this.last.sequence + 1 || header.previous !== this.last.crc)
      throw this.fatalError('J7', `the end of the segment before ${name} is missing`)
  }

  /** @returns null if there is no mark for this journal */
  private ownMark(mark: JournalMark | null): JournalMark | null {
    if (mark === null || mark.salt !== this.salt) return null
    if (this.last.sequence + 1 < mark.sequence)
      throw this.fatalError('J15', `${fileName('log', mark.segment)} lacks what stood behind byte ${this.at}`)
    return mark
  }

  private async joinSnapshot(number: number): Promise<SnapshotInfo> {
    const name = fileName('snapshot', number)
    const header = await readSnapshotHeader(this.disk, `${this.folder}/${name}`)
    if (header.owner !== this.owner || (this.salt !== null && header.salt !== this.salt))
      throw this.fatalError('J8', `${name} belongs to another journal`)
    return { index: header.index, term: header.term }
  }

  private addFinding(id: RecoveryId, text: string): void {
    this.findings.push({ id, text })
  }

  private fatalError(id: RecoveryId, text: string): StackError {
    return recoveryError(id, `${this.folder}: ${text}`)
  }
}

const CODES: Partial<Record<RecoveryId, ErrorCode>> = { J1: 'ERR_NOT_FOUND', J8: 'ERR_BAD_CONFIG' }

export function recoveryError(id: RecoveryId, text: string): StackError {
  return new StackError(CODES[id] ?? 'ERR_DAMAGED', `${id}: ${text}: ${RECOVERY_CASES[id].done}`, {
    hint:
      id === 'J8'
        ? 'name the folder that belongs to it, or a new one; nothing in this one was changed'
        : 'look at it with "putnext journal verify"; nothing in it was changed',
  })
}

export const isDamage = (error: unknown): boolean =>
  error instanceof StackError && error.code === 'ERR_DAMAGED'
