/**
 * The members of a group, as a log entry records them. They take effect as soon as a member has the entry, committed or
 * not.
 */
import type { MembersAt } from './core-types.ts'
import type { Member, Members, Witness } from './raft-types.ts'

/** First byte of a members entry. No command begins with it, and the first entry of a leader is empty. */
export const MEMBERS_MARK = 255

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** Whether an entry is for the state machine. Raft's own entries are empty, or begin with the byte 255. */
export const isCommand = (data: Uint8Array): boolean => data.length > 0 && data[0] !== MEMBERS_MARK

/** The members in their JSON form. */
type MembersJson = [
  (Omit<Member, 'id'> & { id: string })[],
  voters: string[],
  leaving: string[],
  removed: string[],
  witness?: (Omit<Witness, 'holders'> & { holders: string[] }) | null,
  level?: number,
]

/** Encodes the membership of a Raft group as the data of a log entry. */
export function writeMembers({ all, voters, leaving, removed, witness, level }: Members): Uint8Array {
  const members = all.map(member => ({ ...member, id: `${member.id}` }))
  const written: MembersJson = [members, idsToJson(voters), idsToJson(leaving), idsToJson(removed)]
  if (witness !== null || level > 1)
    written.push(witness === null ? null : { ...witness, holders: idsToJson(witness.holders) })
  if (level > 1) written.push(level)
  const bytes = encoder.encode(`-${JSON.stringify(written)}`)
  bytes[0] = MEMBERS_MARK
  return bytes
}

/**
 * Decodes the membership of a Raft group from the data of a log entry.
 * @returns null for an entry that is not a members entry
 */
export function readMembers(data: Uint8Array): Members | null {
  if (data[0] !== MEMBERS_MARK) return null
  const written = JSON.parse(decoder.decode(data.subarray(1))) as MembersJson
  const [members, voters, leaving, removed, witness = null, level = 1] = written
  return {
    all: members.map(member => ({ ...member, id: BigInt(member.id) })),
    voters: idsFromJson(voters),
    leaving: idsFromJson(leaving),
    removed: idsFromJson(removed),
    witness: witness === null ? null : { ...witness, holders: idsFromJson(witness.holders) },
    level,
  }
}

const idsToJson = (ids: readonly bigint[]): string[] => ids.map(String)
const idsFromJson = (ids: readonly string[]): bigint[] => ids.map(BigInt)

export const mayVote = ({ voters, leaving }: Members, id: bigint): boolean =>
  voters.includes(id) || leaving.includes(id)

/** The membership history of a log since its last snapshot. */
export class MemberHistory {
  /** Memberships in log order. The first is from the snapshot, or older. */
  private history: MembersAt[]

  /** @param snapshot - the membership in the latest snapshot */
  constructor(snapshot: MembersAt, changes: readonly MembersAt[]) {
    this.history = [snapshot, ...changes]
  }

  /** The first entry whose membership is known. */
  get firstIndex(): number {
    return this.history[0]!.index
  }

  get latest(): MembersAt {
    return this.history.at(-1)!
  }

  /** Returns the membership in effect at entry `index`. */
  asOf(index: number): Members {
    return (this.history.findLast(one => one.index <= index) ?? this.history[0]!).members
  }

  /** @param baseIndex - memberships superseded by this index are dropped */
  add(one: MembersAt, baseIndex: number): void {
    const retainedCount = this.history.findLastIndex(({ index }) => index <= baseIndex)
    if (retainedCount > 0) this.history.splice(0, retainedCount)
    this.history.push(one)
  }

  /** Discards the membership changes from `index` on. */
  truncate(index: number): void {
    while (this.history.length > 1 && this.latest.index >= index) this.history.pop()
  }

  /** Updates the history after a snapshot replaced the start of the log, or all of it. */
  restart(first: MembersAt, lastIndex: number): void {
    this.history = [first, ...this.history.filter(({ index }) => index > first.index && index <= lastIndex)]
  }

  /**
   * Whether a member may be elected. A member that its own latest entry removes may be, until that entry is committed:
   * perhaps no other member has the entry (Ongaro's thesis, §4.2.2).
   */
  mayLead(id: bigint, commitIndex: number): boolean {
    const { index, members } = this.latest
    return mayVote(members, id) || (index > commitIndex && mayVote(this.asOf(index - 1), id))
  }

  /** Whether no other member ever had a vote, as far as the log shows. */
  isSoleVoter(id: bigint): boolean {
    return (
      this.history.every(({ members: { voters, leaving } }) =>
        [...voters, ...leaving].every(voter => voter === id),
      ) && mayVote(this.latest.members, id)
    )
  }
}
