/** Inputs and outputs of the Raft core. It has no clock, no disk and no network: `member-log.ts` has them. */
import type { Random } from '../../../stack/base/prng.ts'
import type { Duration, Instant } from '../../../stack/base/time.ts'
import type { Answer, Question } from '../device/witness-types.ts'
import type { Member, Members, RaftMessage } from './raft-types.ts'
import type { RaftLog } from './recent-log.ts'

/** The timeouts and limits of a Raft member. */
export interface RaftSettings {
  /**
   * Minimum time without a leader before a member asks for votes. Each member waits a random time of up to twice this.
   */
  readonly electionTimeout: Duration
  /** Interval between a leader's heartbeats. Shorter than the election timeout. */
  readonly heartbeat: Duration
  /**
   * Time after a heartbeat during which a member votes for no other leader; the leader relies on this. Default: the
   * election timeout, which is also the most. If it is shorter, members probe a silent leader, and start an election
   * early if the leader is gone.
   */
  readonly loyalty?: Duration | undefined
}

/** A membership, and the log index from which it applies. */
export interface MembersAt {
  readonly index: number
  readonly members: Members
}

/** Options of `new Raft()`. */
export interface RaftOptions {
  /** Member ID. Never reused, even after this member is removed. */
  readonly id: bigint
  readonly log: RaftLog
  /**
   * The membership in the latest snapshot, and that snapshot's last index. Without a snapshot: the founding members
   * (none for a joining member), and index 0.
   */
  readonly members: MembersAt
  /**
   * The membership changes that {@link readMembers} finds in the log. Needed only if the log does not have all entries
   * after `members.index` in memory; the constructor reads the others itself.
   */
  readonly changes?: readonly MembersAt[]
  readonly settings: RaftSettings
  readonly random: Random
  readonly now: Instant
  /**
   * The member lost part of its log, or its disk is new: it does not vote until a leader has brought it up to date. The
   * log records this, so it has to be passed only once. If the log has lost only entries, and you know the index and
   * term of the last lost entry, set {@link RaftLog.lost} instead.
   */
  readonly mayHaveForgotten?: boolean
}

/** The role of a member in its current term. */
export type Role = 'follower' | 'candidate' | 'leader'

/** A voter's answer, or the reason of its refusal. `taken`: it has voted, or stands itself. */
export type Ballot = 'yes' | 'has-leader' | 'old-term' | 'old-log' | 'taken'

/** Gets the steps of a member's elections, to show them. It must not call the core, except to read. */
export interface ElectionObserver {
  /** @param isGone - a probe found nothing at the leader's address */
  onLeaderTimeout(leader: bigint, silence: Duration, isGone: boolean): void
  onQuorumLost(silence: Duration, isSilent: (member: bigint) => boolean): void
  /** @param isReal - false for a pre-vote */
  onCampaign(isReal: boolean, isTransfer: boolean): void
  onVoteRequest(candidate: bigint, term: number, isReal: boolean, ballot: Ballot): void
  onVoteReply(voter: bigint, term: number, isReal: boolean, isYes: boolean): void
  onDeviceReply(question: Question, answer: Answer | null): void
  onElected(): void
  /** Called before the role and the term change. @param sender - the member whose message caused this */
  onFollow(term: number, leader: bigint | null, sender: bigint | null): void
  onTransfer(to: bigint): void
}

/**
 * The work that results from events. The caller must do it in this order: send `messages`, flush, send
 * `messagesAfterFlush`, apply up to `commitIndex`, answer clients.
 */
export interface RaftOutput {
  /**
   * Messages to send immediately: a leader's appends go out before its own flush. Identical messages share one `body`.
   */
  readonly messages: readonly RaftMessage[]
  /** Messages to send once the current log and vote are durable. */
  readonly messagesAfterFlush: readonly RaftMessage[]
  /** Members that need entries which are on disk but not in memory. Supply them with `loaded()`. */
  readonly toLoad: readonly { readonly member: bigint; readonly first: number }[]
  /** Members that need a snapshot. Report the result with `snapshotSent()` or `unreachable()`. */
  readonly toSnapshot: readonly bigint[]
  /** Members to probe. Call `gone()` if nothing is at a member's address any more. */
  readonly toProbe: readonly bigint[]
  /**
   * Requests for the quorum device of `members.witness`, to send once the current log and vote are durable. Pass each
   * answer to `deviceSaid()`.
   */
  readonly toDevice: readonly Question[]
}

/** The place at which a leader has appended a command. @sealed */
export interface RaftProposal {
  readonly index: number
  readonly term: number
}

/** The conditions that a read has to wait for. All reads of one turn share the same read point. @sealed */
export interface ReadPoint {
  readonly term: number
  /** Heartbeat round. Once a majority confirms it, no other member was leader when the read was requested. */
  readonly round: number
  /** The state machine must have applied this entry. */
  readonly index: number
}

/**
 * Members that join, gain or lose a vote, or leave. A change of several voters takes two steps; between them, a
 * majority of both the old and the new group is needed.
 */
export interface MembersChange {
  /** Members to add as learners, without a vote yet; or existing members with a new address. */
  readonly add?: readonly Member[]
  readonly promote?: readonly bigint[]
  readonly demote?: readonly bigint[]
  readonly remove?: readonly bigint[]
  /** Location of a new quorum device; null for none. */
  readonly witness?: string | null
  /** New command level, which all members have confirmed that they support. */
  readonly level?: number
}
