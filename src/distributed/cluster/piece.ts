/** A piece of work, as seen by the member that does it. */
import { StackError } from '../../stack/base/errors.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { MemberSession } from './member-session.ts'

/**
 * A unit of work that the cluster has assigned to this member. A member's `work` method passes it to your function.
 * That function must follow these rules:
 *
 * - Return when {@link signal} aborts.
 * - Call {@link check} immediately before a step that only one member may perform.
 * - Make changes to the store through {@link store}. For other resources, use {@link number} as a fencing token.
 */
export class Piece {
  /** The group of work that the piece belongs to. */
  readonly group: string
  /** The name under which the piece was added to its group. */
  readonly name: string
  /**
   * Fencing token that grows with each new owner. Pass it to resources outside the store; see `Fence` in
   * `putnext/lease`.
   */
  readonly number: bigint
  /** Changes through this client are refused once the piece has moved or is removed, or this member has dropped out. */
  readonly store: StoreClient
  private readonly session: MemberSession
  private readonly controller = new AbortController()
  /** Whether the work is complete, not merely stopped. */
  isFinished = false

  /** @internal */
  constructor(
    session: MemberSession,
    group: string,
    name: string,
    number: bigint,
    store: StoreClient = session.store,
  ) {
    this.session = session
    this.group = group
    this.name = name
    this.number = number
    this.store = store
  }

  /**
   * Aborted when this piece must move to another member; the program should then stop. No other member starts the piece
   * until the program has returned or this member has dropped out.
   */
  get signal(): AbortSignal {
    return this.controller.signal
  }

  /** Time in ms that this member may keep working if the store does not answer. 0 if it must stop. */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : this.session.lease.remainingMs
  }

  /**
   * Checks that this member still owns the piece. Call it right before an action that only one member may take: a
   * program that was suspended may have lost its work before {@link signal} is aborted.
   * @throws StackError `ERR_TIMED_OUT`, `ERR_CONFLICT`
   */
  check(): void {
    this.session.lease.check()
    this.signal.throwIfAborted()
  }

  /** Marks the work as complete. The piece is removed when its program returns, and runs again if that throws. */
  finish(): void {
    this.isFinished = true
  }

  /**
   * Aborts the piece's signal, so that its work stops.
   * @param reason - the member's abort reason; by default an error saying that the piece was reassigned
   * @internal
   */
  stop(reason?: unknown): void {
    this.controller.abort(
      reason ?? new StackError('ERR_CONFLICT', `another member is to do ${this.group}/${this.name}`),
    )
  }
}
