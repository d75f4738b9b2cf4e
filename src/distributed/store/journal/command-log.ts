/** The log for a state machine's commands: the journal of one node, or a log replicated among several members. */
import { StackError } from '../../../stack/base/errors.ts'
import type { OpaqueSource } from '../../rpc/xdr/opaque.ts'
import type { Journal } from './journal.ts'

/** A single node has an {@link OwnLog}, and a member of a group has the `MemberLog` of ../raft/member-log.ts. */
export interface CommandLog {
  /** The journal that stores the snapshots. */
  readonly journal: Journal
  /** Entries up to this index are committed, and may be applied. */
  readonly committedIndex: number
  /**
   * Appends a command. Until it is committed, another leader may replace it.
   * @param data - bytes that never change, or a view that is borrowed for this call
   * @returns its index
   * @throws LeaderLost
   */
  append(data: OpaqueSource): number
  /**
   * Asks for the appended commands to be committed soon. The log's creator is notified when {@link committedIndex} has
   * grown.
   */
  decide(): void
  /**
   * Sends the commit index to the followers now, instead of waiting a few milliseconds to piggyback it.
   * @param caller - an address; nothing is sent unless it belongs to a member
   */
  announceCommit(caller?: string): void
  /** Returns a committed command that came from another member; null if the entry is not a command. */
  commandAt(index: number): Uint8Array | null
  /**
   * Whether it is certain that no other member leads now, assuming at most 1 % drift between clocks. Check it after the
   * operation that depends on it, not before.
   */
  readonly isCertain: boolean
  /**
   * Confirms that no client has seen newer state than this member has.
   * @returns null if that is already certain
   * @throws LeaderLost
   */
  confirm(): Promise<void> | null
  /** The command level that all members of the log support. */
  readonly level: number
  /** This member's position among the members, from 0 to below 1. */
  readonly position: number
  /** The log's members as of an entry, for a snapshot; null if the log is not replicated. */
  membersAt(index: number): Uint8Array | null
  /** Discards entries covered by a snapshot, except those that lagging members may need. */
  compact(): Promise<void>
  close(): Promise<void>
  /** Stops as if the process had died. */
  abandon(): Promise<void>
}

/** This member does not lead, or stopped leading before it knew whether an entry is committed. */
export class LeaderLost extends StackError {
  constructor() {
    super('ERR_BUSY', 'another member of this log leads, or none does')
  }
}

/** A single node's log has one term forever. */
const TERM = 1

export interface OwnLogEvents {
  readonly onCommitted: () => void
  /** The journal has failed. Uncommitted entries may be durable anyway. */
  readonly onEnded: (error: StackError) => void
}

/** The log of a single node: an entry is committed once it is durable. */
export class OwnLog implements CommandLog {
  readonly journal: Journal
  readonly isCertain = true
  readonly position = 0
  /** No limit: only the node that writes this log reads it. */
  readonly level = Number.POSITIVE_INFINITY
  private readonly events: OwnLogEvents
  /** The pending flush, shared by the commands of one turn. */
  private flush: Promise<void> | null = null

  constructor(journal: Journal, events: OwnLogEvents) {
    this.journal = journal
    this.events = events
  }

  get committedIndex(): number {
    return this.journal.durableIndex
  }

  append(data: OpaqueSource): number {
    return this.journal.append(TERM, data)
  }

  decide(): void {
    const flush = this.journal.flush()
    if (flush === this.flush) return
    this.flush = flush
    flush.then(this.events.onCommitted, this.events.onEnded)
  }

  announceCommit(): void {}

  commandAt(): null {
    return null
  }

  confirm(): null {
    return null
  }

  membersAt(): null {
    return null
  }

  compact(): Promise<void> {
    return this.journal.compact()
  }

  async close(): Promise<void> {
    await this.journal.close()
    this.events.onCommitted()
  }

  async abandon(): Promise<void> {
    const abandoned = this.journal.abandon()
    this.decide()
    await abandoned
  }
}
