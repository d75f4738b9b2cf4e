/**
 * Limits frames that are free for a peer but cost us work (RFC 9113 §10.5), without closing a connection that is merely
 * quiet.
 */
import { faultIf } from './protocol.ts'

/** Maximum frames without a request or data that may arrive in one period during which we send no message. */
const FRAMES_MAX = 10_000
const PERIOD_MS = 10_000
/** PINGs that may arrive while the peer reads none of our answers. */
const PINGS_MAX = 10_000

export class FloodLimit {
  private framesLeft = FRAMES_MAX
  private pingsLeft = PINGS_MAX
  private periodStartMs = 0

  /** Resets the frame allowance. @param streams - number of open streams; each adds one frame, for its cancellation */
  renew(streams: number): void {
    this.framesLeft = FRAMES_MAX + streams
  }

  advance(nowMs: number, streams: number): void {
    if (nowMs - this.periodStartMs < PERIOD_MS) return
    this.periodStartMs = nowMs
    this.renew(streams)
  }

  outputWasRead(): void {
    this.pingsLeft = PINGS_MAX
  }

  /** @throws Http2Fault */
  countFrame(): void {
    faultIf(--this.framesLeft < 0, 'ENHANCE_YOUR_CALM', 'too many frames that ask for nothing')
  }

  /** @throws Http2Fault */
  countPing(): void {
    faultIf(--this.pingsLeft < 0, 'ENHANCE_YOUR_CALM', 'too many pings whose answers are not read')
  }
}
