/** Reads entries of a log from its files, many at once. */
import { StackError } from '../../../stack/base/errors.ts'
import { fileName } from './files.ts'
import { ENTRY_HEAD_BYTES, type EntryLocation, type LogIndex } from './log-index.ts'
import { RECORD_HEADER_BYTES, readRecord, u64 } from './record.ts'
import { recoveryError } from './recover.ts'
import type { Segments } from './segments.ts'

/** Maximum bytes per read, unless a single entry is larger. */
const WINDOW_BYTES = 1024 * 1024

/** An entry of a journal, with its log index and its Raft term. */
export interface Entry {
  readonly index: number
  readonly term: number
  /** The entry's data, which is never modified. */
  readonly data: Uint8Array
}

/** The data of a new entry: bytes, or an object that writes them to their place. */
export type EntryData =
  Uint8Array | { readonly length: number; copyTo(into: Uint8Array, offset: number): void }

export interface EntrySource {
  readonly index: LogIndex
  readonly segments: Segments
  readonly salt: number
  /** Returns the index of the last durable entry. */
  readonly last: () => number
}

/** Entries that are fetched in one read, from the start of the first record to the end of the last one's data. */
interface Window {
  readonly locations: readonly EntryLocation[]
  readonly from: number
  /** Index of the first entry after this window. */
  readonly end: number
  readonly bytes: Promise<Uint8Array>
}

/**
 * @param readsAhead - read the next entries from disk while the current ones are in use
 * @throws StackError `ERR_NOT_FOUND` if the entries were compacted into a snapshot; `ERR_DAMAGED`
 */
export async function* readEntries(
  source: EntrySource,
  first: number,
  readsAhead: boolean,
): AsyncGenerator<Entry> {
  let next = windowFrom(source, first)
  for (let window = next; window !== null; window = next ?? windowFrom(source, window.end)) {
    const bytes = await window.bytes
    next = readsAhead ? windowFrom(source, window.end) : null
    let index = window.end - window.locations.length
    for (const { segment, start, end } of window.locations) {
      const record = readRecord(bytes, start - window.from, source.salt)
      if (record === null) throw recoveryError('J5', `${fileName('log', segment)} is broken at byte ${start}`)
      const data = bytes.subarray(record.start + ENTRY_HEAD_BYTES, end - window.from)
      yield { index: index++, term: u64(bytes, record.start + 8), data }
    }
  }
}

/** @returns null if entry `first` is not durable */
function windowFrom({ index, segments, last }: EntrySource, first: number): Window | null {
  const locations: EntryLocation[] = []
  let from = 0
  for (let at = first; at <= last(); at++) {
    const location = index.locationOf(at)
    if (location === null) throw new StackError('ERR_NOT_FOUND', `entry ${at} is in a snapshot`)
    const start = location.start - ENTRY_HEAD_BYTES - RECORD_HEADER_BYTES
    if (locations.length === 0) from = start
    else if (location.segment !== locations[0]!.segment || location.end > from + WINDOW_BYTES) break
    locations.push({ ...location, start })
  }
  if (locations.length === 0) return null
  const bytes = new Uint8Array(locations.at(-1)!.end - from)
  const read = segments.read(locations[0]!.segment, bytes, from).then(() => bytes)
  // Avoid an unhandled rejection: the caller that awaits the read gets the error.
  read.catch(() => {})
  return { locations, from, end: first + locations.length, bytes: read }
}
