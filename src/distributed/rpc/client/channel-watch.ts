/**
 * Decides when a client gives up an open channel for a new one. A channel keeps the choices with which it began: one
 * address of a name, a port from rpcbind, a local address, the server's verdict on a certificate, and TCP's backoff.
 * Reads no clock and sends nothing. Times are in µs.
 */

/** Silence after which the server is probed, and its time to answer. Also the least lifetime of a refused channel. */
const IDLE_US = 5_000_000
const IDLE_US_MAX = 40_000_000
const NEVER = Number.POSITIVE_INFINITY

export class ChannelWatch {
  /** Time from which new calls need a new channel. */
  replaceAt = NEVER
  /** Whether a call has got its result on this channel. */
  hasSucceeded = false
  private readonly isStream: boolean
  private openedAt = 0
  private receivedAt = 0
  /** Start of the first call that expired since the last message, but not before that message. */
  private unresponsiveSince = NEVER
  /** Number of channels given up in a row without any message on their successors. */
  private replacements = 0

  constructor(isStream: boolean) {
    this.isStream = isStream
  }

  opened(now: number): void {
    this.openedAt = this.receivedAt = now
    this.replaceAt = this.unresponsiveSince = NEVER
    this.hasSucceeded = false
  }

  /** A message arrived. A late reply also shows that the server is there. */
  received(now: number): void {
    this.receivedAt = now
    this.replaceAt = this.unresponsiveSince = NEVER
    this.replacements = 0
  }

  /**
   * A call has reached its deadline. That alone says nothing about the channel, since the procedure may be slow.
   * @returns whether to probe the server. The channel is given up unless a message arrives soon
   */
  expired(startedAt: number, now: number): boolean {
    this.unresponsiveSince = Math.min(this.unresponsiveSince, Math.max(startedAt, this.receivedAt))
    if (this.replaceAt !== NEVER || now - this.unresponsiveSince < IDLE_US) return false
    // On a slow link, the answer may be behind a long reply, and a new connection would begin with slow start again.
    const doublings = this.isStream ? this.replacements : 0
    this.replaceAt = now + Math.min(IDLE_US_MAX, IDLE_US * 2 ** doublings)
    return true
  }

  /** The server gave a refusal that a new channel might not get. */
  refused(): void {
    this.replaceAt = this.openedAt + IDLE_US
  }

  replaced(): void {
    this.replaceAt = NEVER
    this.replacements++
  }
}
