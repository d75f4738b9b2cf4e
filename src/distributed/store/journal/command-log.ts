/** The log for a state machine's commands: the journal of one node, or a log replicated among several members. */
import type { StackError } from '../../../stack/base/errors.ts'
import type { OpaqueSource } from '../../rpc/xdr/opaque.ts'
import type { MemberLog } from '../raft/member-log.ts'
import type { Journal } from './journal.ts'

export type CommandLog = LocalLog | MemberLog

/** A single node's log has one term forever. */
const TERM = 1

export interface LocalLogEvents {
  readonly onCommitted: () => void
  /** The journal has failed. Uncommitted entries may be durable anyway. */
  readonly onEnded: (error: StackError) => void
}

/** The log of a single node: an entry is committed once it is durable. {@link MemberLog} describes the methods. */
export class LocalLog {
  readonly journal: Journal
  readonly isCertain = true
  readonly position = 0
  /** No limit: only the node that writes this log reads it. */
  readonly level = Number.POSITIVE_INFINITY
  private readonly events: LocalLogEvents
  /** The pending flush, shared by the commands of one turn. */
  private flush: Promise<void> | null = null

  constructor(journal: Journal, events: LocalLogEvents) {
    this.journal = journal
    this.events = events
  }

  get committedIndex(): number {
    return this.journal.durableIndex
  }

  /** A member of a group has {@link MemberLog.append} instead. */
  append(data: OpaqueSource): number {
    return this.journal.append(TERM, data)
  }

  /** A member of a group has {@link MemberLog.decide} instead. */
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
