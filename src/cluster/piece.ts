/** A piece of work, as seen by the member that does it. */
import { StackError } from '../base/errors.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { MemberSeat } from './seat.ts'

export class Piece {
  readonly group: string
  readonly name: string
  /** Larger for each member that has had this piece. Show it to resources that are not in the store, see `Fence` of `putnext/lease`. */
  readonly number: bigint
  /** Changes through this client are refused once this member has dropped out. */
  readonly store: StoreClient
  private readonly seat: MemberSeat
  private readonly controller = new AbortController()
  /** The work is done, not only stopped. */
  isFinished = false

  constructor(seat: MemberSeat, group: string, name: string, number: bigint) {
    this.seat = seat
    this.group = group
    this.name = name
    this.number = number
    this.store = seat.store
  }

  /**
   * Aborted when this piece is to move to another member: stop then. No other member begins before the program of this
   * piece has returned, or its member has dropped out.
   */
  get signal(): AbortSignal {
    return this.controller.signal
  }

  /** How long this member may go on if the store does not answer; 0 if it may not. */
  get remainingMs(): number {
    return this.signal.aborted ? 0 : this.seat.life.remainingMs
  }

  /**
   * Call it right before an action that only one member may take. A program that was suspended learns here that others
   * have its work, before {@link signal} is aborted.
   * @throws StackError `ERR_TIMED_OUT`, `ERR_CONFLICT`
   */
  check(): void {
    this.seat.life.check()
    this.signal.throwIfAborted()
  }

  /** There is nothing left to do: the piece is removed when its program returns. */
  finish(): void {
    this.isFinished = true
  }

  /** @param reason - of the member; by default that others are to have this piece */
  stop(reason?: unknown): void {
    this.controller.abort(
      reason ?? new StackError('ERR_CONFLICT', `another member is to do ${this.group}/${this.name}`),
    )
  }
}
