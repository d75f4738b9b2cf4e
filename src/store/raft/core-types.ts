/** Inputs and outputs of the Raft core. It has no clock, no disk and no network: `member-log.ts` has them. */
import type { Random } from '../../base/prng.ts'
import type { Duration, Instant } from '../../base/time.ts'
import type { Question } from '../device/witness-types.ts'
import type { Vote } from '../journal/header.ts'
import type { LogEnd } from '../journal/log-index.ts'
import type { Entry, Member, Members, RaftMessage } from './raft-types.ts'

/** The log of one member. All changes show at once, and are durable later. A `Journal` with its latest entries in memory. */
export interface RaftLog {
  /** 0 for none yet. */
  readonly lastIndex: number
  /** Entries up to this one are in a snapshot only. */
  readonly baseIndex: number
  /** Entries up to this one survive any crash. */
  readonly durableIndex: number
  readonly vote: Vote
  /** The last entry that the log once had, while it lacks some of those up to there: its disk has lost them. A log that cannot know leaves it out. */
  readonly lost?: LogEnd | null
  /** Its end may be missing: a crash or the disk broke what was written last. Until {@link healed}. */
  readonly isCut?: boolean
  /** The log has all that others may rely on. */
  healed?(): void
  /** The term of the last vote that survives any crash. */
  readonly durableTerm: number
  /** @returns null for an entry that the log does not have; the term of `baseIndex` is known */
  termAt(index: number): number | null
  append(term: number, data: Uint8Array): number
  /** Makes all entries from `index` on void. */
  truncate(index: number): void
  keepVote(vote: Vote): void
  /** Entries from `first` on: at least one, and more only if all have `bytes` at the most. @returns null if they are not in memory */
  entries(first: number, bytes: number): readonly Entry[] | null
}

export interface RaftSettings {
  /** Shortest time without a leader before a member asks for votes; each waits up to twice as long, by chance. */
  readonly electionTimeout: Duration
  /** Between two signs of life of a leader. */
  readonly heartbeat: Duration
  /**
   * Time after a heartbeat during which a member elects no other leader, which its leader relies on; the election
   * timeout by default. If it is shorter, members probe a silent leader, and need not wait for the timeout if it is
   * gone.
   */
  readonly loyalty?: Duration | undefined
}

/** Members as an entry of the log says, from there on. */
export interface MembersAt {
  readonly index: number
  readonly members: Members
}

export interface RaftOptions {
  /** Never given to another member, also after this one has gone. */
  readonly id: bigint
  readonly log: RaftLog
  /**
   * The members in the latest snapshot, with its last entry. Without a snapshot: the founders (none for a joining
   * member), and 0.
   */
  readonly members: MembersAt
  /** The membership changes that {@link readMembers} finds in the log, in order. */
  readonly changes?: readonly MembersAt[]
  readonly settings: RaftSettings
  readonly random: Random
  readonly now: Instant
  /**
   * The member lost part of its log, or its disk is new: it does not vote until a leader has brought it up to date. The
   * log records this, so it has to be passed only once.
   */
  readonly mayHaveForgotten?: boolean
}

export type Role = 'follower' | 'candidate' | 'leader'

/**
 * The work to do after events. The runner keeps the order: send, make durable, send the rest, apply up to
 * `commitIndex`, answer.
 */
export interface RaftOutput {
  /** Wait for nothing: a leader's appends leave before its own flush. Members that get the same share one `body`. */
  readonly messages: readonly RaftMessage[]
  /** Leave when all that the log and the vote have now is durable. */
  readonly messagesAfterFlush: readonly RaftMessage[]
  /** Members that need entries which the log has, but not in memory: `loaded()` brings them. */
  readonly toLoad: readonly { readonly member: bigint; readonly first: number }[]
  /** Members that need entries which only a snapshot has: `snapshotSent()` or `unreachable()` says how it went. */
  readonly toSnapshot: readonly bigint[]
  /** Members that may have gone: `gone()` says so if nothing is there where they were. */
  readonly toProbe: readonly bigint[]
  /** For the quorum device of `members.witness`, when all that the log and the vote have now is durable: `deviceSaid()` brings each answer. */
  readonly toDevice: readonly Question[]
}

/** The conditions that a read has to wait for. All reads of one turn share one. */
export interface ReadPoint {
  readonly term: number
  /** Confirmed by a majority, it proves that no other member led when the read was asked for. */
  readonly round: number
  /** The state machine must have applied this entry. */
  readonly index: number
}

/**
 * Members that join, gain or lose a vote, or leave. Several voters change in two steps, with a majority of both groups
 * in between.
 */
export interface MembersChange {
  /** They get the log, and have no vote yet. With a new address, a member that is there. */
  readonly add?: readonly Member[]
  readonly promote?: readonly bigint[]
  readonly demote?: readonly bigint[]
  readonly remove?: readonly bigint[]
  /** Where another quorum device is; null for none. */
  readonly witness?: string | null
  /** All have said that they know it. */
  readonly level?: number
}
