/** How long a connection to another member may be silent. The limit follows the latest answers, up and down. */

/** The least limit, in ms. */
const TIMEOUT_MS_MIN = 500
/** The limit in round trips. TCP, the probe for TLS and TLS take three before the first call. */
const ROUND_TRIPS = 4
/** Size from which a call's time depends on the bandwidth. */
export const LARGE_BYTES = 16 * 1024
/** The range of the assumed bandwidth: from 1 Mbit/s down to 16 kbit/s. */
const MS_PER_BYTE = 1 / 128
const MS_PER_BYTE_MAX = 1 / 2

/** The longest time that a call of this size may need for its bytes alone, in ms. */
export const maxTransferMs = (bytes: number): number => (bytes < LARGE_BYTES ? 0 : bytes * MS_PER_BYTE_MAX)

export class AdaptiveTimeout {
  private baseMs = TIMEOUT_MS_MIN
  private msPerByte = MS_PER_BYTE
  private readonly roundTripMsMax: number

  /**
   * @param roundTripMsMax - a later answer counts as this late. It may come from a member that was paused, and no other
   * call may follow for days to correct the limit
   */
  constructor(roundTripMsMax: number) {
    this.roundTripMsMax = roundTripMsMax
  }

  /** @param bytes - the size of the oldest unanswered call */
  limitMs(bytes: number): number {
    return this.baseMs + (bytes < LARGE_BYTES ? 0 : bytes * this.msPerByte)
  }

  /**
   * @param elapsedMs - from the call to its answer
   * @param idleMs - the part of that time since the previous answer
   */
  onReply(bytes: number, elapsedMs: number, idleMs: number): void {
    if (bytes >= LARGE_BYTES) this.setMsPerByte((2 * (idleMs - TIMEOUT_MS_MIN)) / bytes)
    else this.baseMs = Math.max(TIMEOUT_MS_MIN, ROUND_TRIPS * Math.min(elapsedMs, this.roundTripMsMax))
  }

  /** A large call that is sent again competes with its earlier copy, so it gets much more time. */
  onTimeout(bytes: number): void {
    if (bytes >= LARGE_BYTES) this.setMsPerByte(4 * this.msPerByte)
  }

  private setMsPerByte(msPerByte: number): void {
    this.msPerByte = Math.min(MS_PER_BYTE_MAX, Math.max(MS_PER_BYTE, msPerByte))
  }
}
