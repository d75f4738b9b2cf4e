/** Bit rot on a disk, in data that is not read until a node restarts. */

import { posix } from 'node:path'
import { isJournalFile, MARK } from '../../../distributed/store/journal/files.ts'
import { readHeader } from '../../../distributed/store/journal/header.ts'
import { parseMark } from '../../../distributed/store/journal/mark.ts'
import { salvageRecords } from '../../../distributed/store/journal/reset.ts'
import { scanRecords } from '../../../distributed/store/journal/scan.ts'
import type { Members } from '../../../distributed/store/raft/raft-types.ts'
import { MembersFinder } from '../../../distributed/store/replication/restart-empty.ts'
import { membersIn } from '../../../distributed/store/server/restored.ts'
import type { StoredFile, StoredFiles } from '../../../lab/player/player.ts'
import type { Random } from '../../../stack/base/prng.ts'

interface JournalFile {
  readonly name: string
  readonly inode: StoredFile
  readonly bytes: Uint8Array
}

const journalOn = (image: StoredFiles): JournalFile[] => filesOn(image, isJournalFile)

const filesOn = ({ files }: StoredFiles, isWanted: (name: string) => boolean): JournalFile[] =>
  files
    .map(({ path, inode }) => ({ name: posix.basename(path), inode }))
    .filter(({ name }) => isWanted(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, inode }) => {
      const bytes = new Uint8Array(inode.size)
      inode.read(bytes, 0)
      return { name, inode, bytes }
    })

/**
 * Flips one bit of a log, in a part that a later flush or the mark file (the log's end when last idle) proves durable.
 * Does nothing if no log has such a part.
 */
export function rotLog(image: StoredFiles, random: Random): void {
  const [mark] = filesOn(image, name => name === MARK)
  const marked = mark === undefined ? 0 : (parseMark(mark.bytes)?.sequence ?? 0)
  const extents = journalOn(image)
    .filter(({ name }) => name.startsWith('log'))
    .map((log, at, { length }) => durableRange(log, at === length - 1 ? marked : null))
    .filter(({ start, end }) => start < end)
  if (extents.length === 0) return
  const { inode, start, end } = extents[random.below(extents.length)]!
  inode.rot(random, start, end)
}

/** @param marked - for the last segment, the next sequence number according to the mark file; otherwise null */
function durableRange(
  { inode, bytes }: JournalFile,
  marked: number | null,
): { inode: StoredFile; start: number; end: number } {
  const found = readHeader(bytes)
  if (found === null) return { inode, start: 0, end: 0 }
  const { salt, sequence, previous } = found.header
  let flushAt = found.next
  const before = { sequence: sequence - 1, crc: previous, flush: sequence - 1 }
  const { at, last } = scanRecords(bytes, found.next, before, salt, record => {
    if (record.flush === record.sequence) flushAt = record.start
  })
  return { inode, start: found.next, end: marked === null || marked > last.sequence ? at : flushAt }
}

/** Reads a store's members from one member's disk; null if the disk lists none. */
export function membersOn(image: StoredFiles): Members | null {
  const found = new MembersFinder(membersIn)
  for (const { name, bytes } of journalOn(image)) {
    const header = readHeader(bytes)?.header
    if (header !== undefined)
      salvageRecords(bytes, header.salt, name.startsWith('log') ? 0 : header.index, found.sink)
  }
  return found.latest
}
