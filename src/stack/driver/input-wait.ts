/**
 * Estimates how long packets have waited in a device, which gives no times of arrival. They came after the device was
 * last empty and after the loop last watched it, so on average halfway between then and their read.
 */

/** Packets in a row after which the kernel's queue may have been full. By default it holds 500. */
const LONG_RUN = 256

/** Most packets that such a queue is taken to hold. The cable's hold that many. */
const QUEUE_PACKETS = 10_000

export class InputWait {
  /** Set by a long run of packets, and cleared by the reader of the kernel's count of drops. */
  mayHaveDropped = false
  private emptyAt = 0
  /** Packets since the device was last empty, and the earliest arrival of the first. */
  private run = 0
  private runSince = 0
  /** Time for which the first of them may have waited, in µs. */
  private stallUs = 0

  /**
   * Call it after each read.
   * @param mayHoldMore - the read ended at its limit
   * @returns the wait of the packets that were read, in µs
   */
  recordRead(packets: number, mayHoldMore: boolean, now: number, unpolledSince: number): number {
    if (this.run === 0) {
      this.runSince = now
      this.stallUs = Math.max(0, now - Math.max(this.emptyAt, unpolledSince))
    }
    this.run += packets
    if (this.run >= LONG_RUN) this.mayHaveDropped = true
    const runUs = now - this.runSince
    // In a run that is longer than the queue, a packet waits no longer than it takes to read a full one.
    const fullUs = (runUs * QUEUE_PACKETS) / Math.max(1, this.run)
    const waitUs = this.run > QUEUE_PACKETS ? Math.min(runUs / 2, fullUs) : (this.stallUs + runUs) / 2
    // A read of a lone packet does not try for a second one, and so proves nothing.
    if (!mayHoldMore || this.run === 1) this.run = 0
    if (!mayHoldMore) this.emptyAt = now
    return Math.round(waitUs)
  }
}
