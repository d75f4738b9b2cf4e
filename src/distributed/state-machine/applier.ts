/**
 * Applies the log of a state machine to its state. It does no I/O and reads no clock. A member drives it like this:
 *
 * 1. **Start.** Make an applier, and pass the parts of the last snapshot to `restore`. Pass each committed entry that
 *    is not about members to `apply`, in order. The leader does so too, and answers with the replies that it returns.
 * 2. **Lead.** A new leader first proposes `leadEntry(now, name, log.level, cluster)`, and again whenever the log's
 *    level is above `version`. A member's own level is its definition's version. A leader that has a `fault` must not
 *    raise the log's level.
 * 3. **Call.** A client gets a session through `openEntry`, sends batches that go into `callsEntry`, and ends with
 *    `closeEntry`. For a query, confirm the leadership as for a read, and call `query`.
 * 4. **Compare.** A leader calls `checkpointEntry(now)` after it has applied entries and a few times a second, except
 *    during a comparison. If it gets an entry, it proposes it. Once that is applied at index `i`, it asks every voter,
 *    itself too, for `report(i)`, and asks again while the answer is null. When all have answered, or after an election
 *    timeout, it proposes `verdictEntry(reports, voterCount)`, unless that is null. A failed round needs no cleanup.
 * 5. **Stop.** Read `fault` after `restore` and `apply`. While it is set, log it, refuse calls and queries with it, send
 *    no snapshot, and hand the leadership to a member without a fault if there is one. Go on applying, voting,
 *    reporting and comparing: a fault clears when a majority agrees with this member, as after a restart with mended
 *    code. `unsaveable` is only logged and shown.
 * 6. **Save.** `snapshot` copies the state at once, so commands may go on while the parts are written. Complete the file
 *    only when `isAgreed()` is true, and give it up on a fault. So no file holds a state that a majority did not have,
 *    and mended code can always start from the files.
 */
import type { StackError } from '../../stack/base/errors.ts'
import type { StateMachine } from './definition.ts'

export interface MachineFault {
  /**
   * - `differs`: the majority has another state, or had other results.
   * - `no-majority`: the members differ, and no majority agrees.
   * - `version`: the definition cannot run this log, so nothing is applied.
   */
  readonly kind: 'differs' | 'no-majority' | 'version'
  readonly error: StackError
}

export interface TakenSnapshot {
  /** Each has at most 1 MiB. The first byte of each is below 255. */
  readonly parts: readonly Uint8Array[]
  /** Whether a majority has agreed with this state, or with a later one. */
  isAgreed(): boolean
}

/** A command that ran, for a checker. `commandContext(nowMs, seed)` gives its context again. */
export interface RanCommand {
  readonly index: number
  readonly session: number
  readonly number: number
  readonly name: string
  readonly argument: Uint8Array
  readonly nowMs: number
  readonly seed: number
  readonly reply: Uint8Array
}

export declare class Applier {
  constructor(machine: StateMachine, onCommand?: (command: RanCommand) => void)
  /** 0n until the first `leadEntry` is applied. */
  readonly cluster: bigint
  /** The version that runs now; 0 until the first `leadEntry` is applied. */
  readonly version: number
  readonly state: unknown
  readonly sessionCount: number
  readonly fault: MachineFault | null
  /** Why the state cannot be saved, with the path and the command; null if it can. */
  readonly unsaveable: StackError | null
  restore(parts: readonly Uint8Array[]): void
  /** @returns for a `callsEntry`, the replies of each batch, in the order of its calls; otherwise no batches */
  apply(index: number, entry: Uint8Array): Uint8Array[][]
  /** @param version - of the client's definition @returns a reply for `readReply` */
  query(name: string, argument: Uint8Array, version: number): Uint8Array
  checkpointEntry(nowMs: number): Uint8Array | null
  /** @returns null unless `index` is the last checkpoint that this member has applied */
  report(index: number): Uint8Array | null
  verdictEntry(reports: readonly Uint8Array[], voterCount: number): Uint8Array | null
  /** @throws StackError `fault.error`, `unsaveable` */
  snapshot(): TakenSnapshot
}
