/**
 * Flow control: the receiver grants credit for data. A stream starts with little credit and gets more as its data is
 * consumed, so that unread streams hold little of the port's shared memory.
 */
import { CREDIT_BYTES, FIRST_CREDIT_BYTES } from './protocol.ts'

/** Credit is returned in steps of the stream's window divided by this. */
const STEPS = 4

/** The data that all streams of a port together may have in flight beyond their first credit. */
export class CreditBudget {
  remaining: number

  constructor(bytes: number) {
    this.remaining = bytes
  }
}

/** Grants credit for one incoming stream. */
export class CreditGranter {
  private readonly budget: CreditBudget
  /** Bytes that may be in flight. */
  private window = FIRST_CREDIT_BYTES
  private consumed = 0

  constructor(budget: CreditBudget) {
    this.budget = budget
  }

  /**
   * @param cost - cost of the data that was consumed
   * @param mayGrow - the reader keeps up
   * @returns credit to be given now; 0 if it is too little to be worth sending
   */
  consume(cost: number, mayGrow: boolean): number {
    this.consumed += cost
    if (this.consumed * STEPS < this.window) return 0
    const more = mayGrow ? Math.min(this.window, CREDIT_BYTES - this.window, this.budget.remaining) : 0
    const given = this.consumed + more
    this.consumed = 0
    this.window += more
    this.budget.remaining -= more
    return given
  }

  /**
   * @param inFlight - cost of data received but not yet consumed
   * @returns whether the sender still has credit, and so has no data waiting for more
   */
  senderHasCredit(inFlight: number): boolean {
    return this.consumed + inFlight < this.window
  }

  /** Returns the stream's extra credit to the shared budget. Idempotent. */
  close(): void {
    this.budget.remaining += this.window - FIRST_CREDIT_BYTES
    this.window = FIRST_CREDIT_BYTES
  }
}
