/** Appends commands to a log, applies them in order once they are committed, and answers the waiting callers. */
import { assert, type StackError } from '../../../stack/base/errors.ts'
import type { OpaqueSource } from '../../rpc/xdr/opaque.ts'
import type { CommandLog } from '../journal/command-log.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { LeaderLost } from '../raft/leader-lost.ts'

/** Maximum command size. Messages between members are limited to 4 MiB, and must fit at least one command. */
export const COMMAND_BYTES_MAX = 4 * 1024 * 1024 - 16 * 1024

/**
 * Maximum bytes of other members' commands applied at once. A returning member must apply everything after its
 * snapshot, and keep answering meanwhile.
 */
const REMOTE_BATCH_BYTES = 64 * 1024
/** The same for their {@link Proposals.cost}, since a short command may do much. Each message starts another portion. */
const REMOTE_BATCH_COST = 16 * 1024

/** A command whose caller waits for the result. */
export interface Proposal {
  readonly index: number
  readonly reject: (error: unknown) => void
}

/** Refuses a read: this member does not lead. */
export function refuseNotLeader(): never {
  throw new StoreRefusal('not-leader')
}

export abstract class Proposals<Own extends Proposal> {
  /** Index of the last applied entry. */
  applied: number
  protected readonly log: CommandLog
  /** Local commands that are not applied yet, in log order. */
  private readonly pending: Own[] = []
  private bytes = 0

  constructor(log: CommandLog, applied: number) {
    this.log = log
    this.applied = applied
  }

  /** The work of applying commands so far, as `PlainState.replayCost`; 0 if it follows from their size. */
  protected get cost(): number {
    return 0
  }

  /** As `PlainState.isPaused`. The command counts as not applied, and its caller goes on waiting. */
  get isPaused(): boolean {
    return false
  }

  /** As `PlainState.batch`. */
  protected batchRemote(work: () => void): void {
    work()
  }

  /** Applies a command of this member, and answers its caller. */
  protected abstract applyLocal(own: Own): void
  /** Applies a command for which no caller waits here. */
  protected abstract applyRemote(command: Uint8Array, index: number): void
  /** Called after entries were applied. @param bytes - by which the log has grown */
  protected abstract afterBatch(bytes: number): void

  /**
   * Appends a command of at most {@link COMMAND_BYTES_MAX}. {@link addPending} must follow.
   * @returns its index
   * @throws StoreRefusal `not-leader`
   */
  protected appendToLog(command: OpaqueSource): number {
    try {
      const index = this.log.append(command)
      assert(index > this.applied, 'a new command comes after all that are applied')
      return index
    } catch (error) {
      throw error instanceof LeaderLost ? new StoreRefusal('not-leader') : error
    }
  }

  protected addPending(own: Own, bytes: number): void {
    this.bytes += bytes
    this.pending.push(own)
  }

  /**
   * Applies committed commands, and answers their callers. Commands from other members are applied in portions.
   * @returns the last entry that the state has
   */
  apply(): number {
    const { committedIndex } = this.log
    assert(this.applied <= committedIndex, 'only committed commands are applied')
    if (this.applied === committedIndex) return this.applied
    if (this.pending.length > 0) this.applyBatch(committedIndex)
    else this.batchRemote(() => this.applyBatch(committedIndex))
    if (this.isPaused) return this.applied
    const { bytes } = this
    this.bytes = 0
    this.afterBatch(bytes)
    return this.applied
  }

  private applyBatch(committedIndex: number): void {
    const enough = this.bytes + REMOTE_BATCH_BYTES
    // Under load, every portion may end in a pause. A snapshot needs one that ends between two commands.
    const last = this.isPaused ? this.applied + 1 : committedIndex
    let [own, remoteCost] = [0, 0]
    while (this.applied < last && this.bytes < enough && remoteCost < REMOTE_BATCH_COST) {
      const index = ++this.applied
      const pending = this.pending[own]
      assert(
        pending === undefined || pending.index >= index,
        'each caller gets its answer in the order of the log',
      )
      if (pending?.index === index) {
        this.applyLocal(pending)
        if (!this.isPaused) own++
      } else {
        const { cost } = this
        this.applyAt(index)
        remoteCost += this.cost - cost
      }
      if (this.isPaused) {
        this.applied--
        break
      }
    }
    this.pending.splice(0, own)
  }

  private applyAt(index: number): void {
    const command = this.log.commandAt(index)
    if (command === null) return
    if (!this.isPaused) this.bytes += command.length
    this.applyRemote(command, index)
  }

  /** Rejects the pending commands, whose outcome will not be known here: they may still take effect. */
  fail(error: StackError): void {
    for (const { reject } of this.pending.splice(0)) reject(error)
  }
}
