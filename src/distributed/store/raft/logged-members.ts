/** Finds the changes of members in a log at the start. A member that missed one could become a second leader. */

import { StackError } from '../../../stack/base/errors.ts'
import { checkEntries, misuse } from './checks.ts'
import type { MembersAt } from './core-types.ts'
import { readMembers } from './members.ts'
import type { Members } from './raft-types.ts'
import type { RaftLog } from './recent-log.ts'

/** Most bytes of entries that are requested at once. */
const READ_BYTES = 16 * 1024 * 1024
const FROM_DISK_HINT =
  'pass "changes": { index, members } for each entry that readMembers() decodes; [] if none'

/**
 * Returns the changes after a snapshot, in order.
 * @param given - the caller's own list. It stands in for entries that are not in memory, and must agree with the others
 * @throws StackError `ERR_BAD_ARGUMENT`, `ERR_DAMAGED`
 */
export function loggedMembers(
  log: RaftLog,
  snapshot: MembersAt,
  given: readonly MembersAt[] | undefined,
): MembersAt[] {
  const { changes: found, isComplete } = changesInMemory(log, snapshot.index)
  const before = found.findLast(({ index }) => index <= snapshot.index)
  if (before !== undefined && !isSameMembership(before.members, snapshot.members))
    throw misuse(
      `"members" is as of entry ${snapshot.index}, but entry ${before.index} of the log lists other members`,
      'save membersAsOf(index) with each snapshot, and pass that',
    )
  const isLater = ({ index }: MembersAt): boolean => index > snapshot.index
  if (given === undefined) {
    if (isComplete) return found.filter(isLater)
    throw misuse(
      'some entries of the log are not in memory, and may have changed the members',
      FROM_DISK_HINT,
    )
  }
  for (const { index } of given)
    if (!Number.isSafeInteger(index) || index > log.lastIndex)
      throw misuse(`"changes" names entry ${index}, but the log ends at ${log.lastIndex}`, FROM_DISK_HINT)
  const changes = given.filter(isLater).sort((a, b) => a.index - b.index)
  const wrong =
    found.find(one => isLater(one) && !has(changes, one)) ??
    changes.find(one => !has(found, one) && entriesAt(log, one.index).length > 0)
  if (wrong === undefined) return changes
  throw misuse(
    `"changes" differs from the log at entry ${wrong.index}`,
    'leave it out if the log has all entries in memory: the members are then read from there',
  )
}

/** @returns the changes in memory, and whether all entries after the snapshot are there */
function changesInMemory(log: RaftLog, snapshotIndex: number): { changes: MembersAt[]; isComplete: boolean } {
  const changes: MembersAt[] = []
  let isComplete = true
  for (let index = log.baseIndex + 1; index <= log.lastIndex;) {
    const entries = entriesAt(log, index)
    if (entries.length === 0) {
      // The missing entry may have replaced an earlier change, which then says nothing about the snapshot.
      if (index <= snapshotIndex) changes.length = 0
      else isComplete = false
      index++
    }
    for (const { data } of entries) {
      const members = parseMembersEntry(data, index)
      if (members !== null) changes.push({ index, members })
      index++
    }
  }
  return { changes, isComplete }
}

function entriesAt(log: RaftLog, first: number) {
  const entries = log.entries(first, READ_BYTES) ?? []
  checkEntries(entries, 'the log')
  return entries
}

function parseMembersEntry(data: Uint8Array, index: number): Members | null {
  try {
    return readMembers(data)
  } catch (cause) {
    throw new StackError('ERR_DAMAGED', `entry ${index} begins with the byte 255, but lists no members`, {
      hint: 'if it is a command, it was never applied: put another byte before it, in the logs of all members',
      cause,
    })
  }
}

const has = (changes: readonly MembersAt[], { index, members }: MembersAt): boolean =>
  changes.some(one => one.index === index && isSameMembership(one.members, members))

const isSameMembership = (one: Members, other: Members): boolean =>
  membershipKey(one) === membershipKey(other)

/** The parts of a membership that decide which members get the log, and which form a majority. */
const membershipKey = ({ all, voters, leaving, witness }: Members): string =>
  `${all.map(({ id }) => id)};${voters};${leaving};${witness?.holders}`
