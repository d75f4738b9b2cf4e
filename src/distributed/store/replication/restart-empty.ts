/**
 * Recovers a member whose disk has lost data that it acknowledged: it starts afresh, and the others bring it up to
 * date.
 */
import { crc32c } from '../../../stack/base/crc32c.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { fileName, fileNumbers } from '../journal/files.ts'
import type { Journal } from '../journal/journal.ts'
import { isLatest, readMark } from '../journal/mark.ts'
import { isDamage } from '../journal/recover.ts'
import { beginReset, type SalvageSink, salvage } from '../journal/reset.ts'
import { readSnapshot, readSnapshotHeader, type SnapshotInfo } from '../journal/snapshot.ts'
import { readMembers } from '../raft/members.ts'
import { VOTE_LOST } from '../raft/raft-state.ts'
import type { Members } from '../raft/raft-types.ts'
import type { ReplicatedKind, ReplicatedState } from './replicated-state.ts'

type MembersIn = ReplicatedKind<ReplicatedState>['membersIn']

/**
 * Derives a member ID from its name and journal. A new disk gives a new ID, since it lacks the old member's promises.
 */
export function deriveMemberId(name: string, { number }: Pick<Journal, 'number'>): bigint {
  const half = BigInt(crc32c(new TextEncoder().encode(name)) >>> 2)
  return ((half + 1n) << 32n) | BigInt(number)
}

interface MemberFolder {
  readonly disk: Disk
  readonly folder: string
  readonly name: string
}

/**
 * Sets damaged files aside, and keeps the last snapshot if it is intact. The member keeps its identity. If its log was
 * idle when it was damaged, the member knows which entries it had, and votes only for candidates that have them too.
 * Otherwise it has no vote until it has an entry that the others committed without it.
 * @param error - why the replica could not be opened
 * @throws `error`, with nothing changed, if it is not damage, or if no file shows that there are other voters
 */
export async function restartEmpty(
  { disk, folder, name }: MemberFolder,
  membersIn: MembersIn,
  error: unknown,
): Promise<void> {
  if (!isDamage(error)) throw error
  const lock = await disk.lock(`${folder}/lock`)
  try {
    const found = new MembersFinder(membersIn)
    const { salt, term } = await salvage(disk, folder, name, found.sink)
    const snapshot = await lastSnapshot(disk, folder)
    const mark = await readMark(disk, folder)
    const latest = mark?.salt === salt && (await isLatest(disk, folder, mark)) ? mark : null
    // If this journal was still recovering from earlier damage, keep the earlier one: it may hold the only remaining
    // data, as on a group's last member.
    const isRepeatDamage = mark?.isLost === true || mark?.vote.candidate === VOTE_LOST
    // Starting afresh needs other members. A member that has already done so once must have them.
    if (
      salt === null ||
      !(isRepeatDamage || hasPeers(found.latest, deriveMemberId(name, { number: salt >>> 0 })))
    )
      throw error
    const vote = latest?.vote ?? { term, candidate: VOTE_LOST }
    await beginReset(disk, folder, {
      owner: name,
      salt,
      snapshot,
      vote,
      damagedEnd: latest,
      isRepeatDamage,
    })
  } finally {
    await lock.release()
  }
}

const hasPeers = (members: Members | null, self: bigint): boolean =>
  members !== null && [...members.voters, ...members.leaving].some(id => id !== self)

/** Finds the latest membership in a member's files. */
export class MembersFinder {
  latest: Members | null = null
  private index = 0
  private readonly membersIn: MembersIn

  constructor(membersIn: MembersIn) {
    this.membersIn = membersIn
  }

  readonly sink: SalvageSink = (kind, data, index) => {
    const bytes = kind === 'entry' ? data : this.membersIn(data)
    const members = bytes && readMembers(bytes)
    if (members === null || index < this.index) return
    this.latest = members
    this.index = index
  }
}

/** @returns null if no snapshot is intact */
async function lastSnapshot(disk: Disk, folder: string): Promise<SnapshotInfo | null> {
  for (const number of fileNumbers('snapshot', await disk.list(folder)).reverse()) {
    const path = `${folder}/${fileName('snapshot', number)}`
    try {
      const { index, term } = await readSnapshotHeader(disk, path)
      for await (const _ of readSnapshot(disk, path));
      return { index, term }
    } catch (error) {
      if (!isDamage(error)) throw error
    }
  }
  return null
}
