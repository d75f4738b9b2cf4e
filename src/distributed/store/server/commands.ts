/** Encodes a store's commands for the log, and applies them to its state. */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { OpaqueSource } from '../../rpc/xdr/opaque.ts'
import type { CommandLog } from '../journal/command-log.ts'
import { BATCH_LEVEL, isSupportedAt } from '../protocol/levels.ts'
import { arePlainPuts, PlainPuts } from '../protocol/plain-puts.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import { type Change, type Command, CommandKind, commandXdr, type TxnReply } from '../protocol/store-types.ts'
import { decodeStored } from '../protocol/stored.ts'
import { COMMAND_BYTES_MAX, type Proposal, Proposals } from '../replication/proposals.ts'
import { refusalReply, toTxnDone, toTxnReply } from '../state/replies.ts'
import type { ApplyResult, OneCommand, StoreState } from '../state/state.ts'

type ResultSelector<T> = (applied: ApplyResult) => T

interface Pending extends Proposal {
  readonly command: Command
  /** Converts the command's result to the value that the caller awaits. */
  readonly select: ResultSelector<unknown>
  /** Whether the command may be retried after a refusal, as for locked keys; see `onRefused`. */
  readonly isRetryable: boolean
  readonly resolve: (answer: unknown) => void
}

export interface CommandsOptions {
  readonly log: CommandLog
  readonly state: StoreState
  /** Index of the last applied entry. */
  readonly applied: number
  readonly time: TimeSource
  /** Called for each command that was not refused. It must not keep a change, whose object may be reused. */
  readonly onApplied: (command: Command, applied: ApplyResult) => void
  /** @returns a result that replaces the refusal of an `isRetryable` command; null to keep the refusal */
  readonly onRefused: (command: Command, refusal: unknown) => Promise<unknown> | null
  /** Called after commands were applied. */
  readonly afterApply: (bytes: number) => void
}

const identity: ResultSelector<ApplyResult> = applied => applied

export class Commands extends Proposals<Pending> {
  private readonly options: CommandsOptions
  private readonly xdr = new XdrBytes(true)
  private readonly flushTimer = new Timer(() => this.flushNow())

  constructor(options: CommandsOptions) {
    super(options.log, options.applied)
    this.options = options
  }

  /** @throws StoreRefusal `not-leader`, synchronously; any other refusal as a rejection */
  propose(command: Command): Promise<ApplyResult> {
    return this.proposeAndSelect(command, identity, false)
  }

  /**
   * Like `propose`, but `select` selects the part of the result to return.
   * @param isRetryable - see {@link CommandsOptions.onRefused}
   */
  proposeAndSelect<T>(command: Command, select: ResultSelector<T>, isRetryable: boolean): Promise<T> {
    const result = this.append(command, select, isRetryable)
    this.log.decide()
    return result
  }

  /** Several changes in one entry of the log. @param written - see `Store.changeAll` @returns a reply for each */
  changeEach(several: readonly Change[], written: Uint8Array | null): Promise<readonly TxnReply[]> {
    if (several.length === 0) return Promise.resolve([])
    if (this.log.level < BATCH_LEVEL) return this.changeOneByOne(several)
    // The result is a list of replies, not one `Applied`: see `applyLocal`.
    const replies = this.append({ kind: CommandKind.SEVERAL, several }, identity, false, written)
    this.log.decide()
    return replies as Promise<unknown> as Promise<readonly TxnReply[]>
  }

  /** Fallback for members that do not support {@link CommandKind.SEVERAL}. */
  private changeOneByOne(several: readonly Change[]): Promise<readonly TxnReply[]> {
    const replies = several.map(async change => {
      try {
        return toTxnReply(await this.append({ kind: CommandKind.CHANGE, change }, toTxnDone, false))
      } catch (refusal) {
        return refusalReply(refusal)
      }
    })
    this.log.decide()
    return Promise.all(replies)
  }

  /**
   * Proposes a command that no client waits for. It shares the sync of the next urgent command, if one comes within
   * `ms`.
   */
  proposeLater(command: Command, ms: number): Promise<ApplyResult> {
    const { time } = this.options
    const result = this.append(command, identity, false)
    const at = after(time.clock.now(), milliseconds(ms))
    if (!this.flushTimer.armed || at < this.flushTimer.at) time.timers.arm(this.flushTimer, at)
    return result
  }

  flushNow(): void {
    this.log.decide()
  }

  private append<T>(
    command: Command,
    select: ResultSelector<T>,
    isRetryable: boolean,
    written: Uint8Array | null = null,
  ): Promise<T> {
    const data = written ?? this.xdr.view(commandXdr, command)
    const index = this.recordPosition(command, data)
    return new Promise((resolve, reject) => {
      const reported = resolve as Pending['resolve']
      this.addPending({ index, command, select, isRetryable, resolve: reported, reject }, data.length)
    })
  }

  /** @param data - the encoded command; a view is freed */
  private recordPosition(command: Command, data: OpaqueSource): number {
    try {
      refuseIf(data.length > COMMAND_BYTES_MAX, 'txn-too-long')
      const ifUnknown = command.kind === CommandKind.PEOPLE ? 'people-upgrade' : 'upgrade-needed'
      refuseIf(!isSupportedAt(this.log.level, command, data.length), ifUnknown)
      return this.appendToLog(data)
    } finally {
      if (!(data instanceof Uint8Array)) data.free()
    }
  }

  protected applyLocal({ command, select, isRetryable, resolve, reject }: Pending): void {
    const { state, onApplied, onRefused } = this.options
    try {
      if (command.kind === CommandKind.SEVERAL) return resolve(changeEach(state, command.several, onApplied))
      const applied = state.apply(command)
      onApplied(command, applied)
      resolve(select(applied))
    } catch (refusal) {
      const replacement = isRetryable ? onRefused(command, refusal) : null
      if (replacement === null) reject(refusal)
      else resolve(replacement)
    }
  }

  protected applyRemote(command: Uint8Array): void {
    applyEntry(this.options.state, this.xdr, command, this.options.onApplied)
  }

  protected afterBatch(bytes: number): void {
    this.options.afterApply(bytes)
  }

  end(): void {
    this.options.time.timers.cancel(this.flushTimer)
  }
}

type OnApplied = CommandsOptions['onApplied']

/** Applies an entry for which no caller waits here. @param onApplied - called for each command that is not refused */
export function applyEntry(state: StoreState, xdr: XdrBytes, entry: Uint8Array, onApplied: OnApplied): void {
  if (arePlainPuts(entry)) {
    for (const puts = new PlainPuts(entry); puts.next();) applyOrRefuse(state, puts.command, onApplied)
    return
  }
  const command = decodeStored(xdr, commandXdr, entry)
  if (command.kind !== CommandKind.SEVERAL) return applyOrRefuse(state, command, onApplied)
  for (const change of command.several) applyOrRefuse(state, { kind: CommandKind.CHANGE, change }, onApplied)
}

function applyOrRefuse(state: StoreState, command: OneCommand, onApplied: OnApplied): void {
  try {
    onApplied(command, state.apply(command))
  } catch (refusal) {
    if (!(refusal instanceof StoreRefusal)) throw refusal
  }
}

function changeEach(state: StoreState, several: readonly Change[], onApplied: OnApplied): TxnReply[] {
  return several.map(change => {
    const command = { kind: CommandKind.CHANGE, change }
    try {
      const applied = state.apply(command)
      onApplied(command, applied)
      return toTxnReply(toTxnDone(applied))
    } catch (refusal) {
      return refusalReply(refusal)
    }
  })
}
