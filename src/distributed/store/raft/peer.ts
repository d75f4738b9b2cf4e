/** A leader's state for another member, including the messages in flight to it. */
import { MessageWindow } from './message-window.ts'
import { hasVote } from './raft-state.ts'
import type { Appended } from './raft-types.ts'

/**
 * - `probing`: one message at a time, until one matches the member's log
 * - `streaming`: many messages in flight
 * - `loading`: entries are being read from disk
 * - `restoring`: the member is receiving a snapshot
 */
export type PeerState = 'probing' | 'streaming' | 'loading' | 'restoring'

export class RaftPeer {
  readonly id: bigint
  state: PeerState = 'probing'
  /** Highest index that is durable on the member and matches the leader's log. */
  match = 0
  next: number
  /** The latest round that the member answered. */
  ackedRound = 0
  /** When that answer arrived; 0 before the first. */
  ackedAt = 0
  /** How long it took. */
  roundTrip = 0
  reportedCommit = 0
  /**
   * Nonzero if the member has lost entries, and perhaps votes. Its acknowledgements are then ignored until it has
   * stored an entry written after the leader learned of the loss.
   */
  lossId = 0
  recoveryIndex = 0
  /** The latest round when the loss was noticed. Replies to later rounds were sent after that. */
  private lossRound = 0
  /** The incarnation (`forgot` value) of the last loss from which the member recovered. */
  private recoveredLossId = 0
  private isProbeInFlight = false
  private readonly window = new MessageWindow()

  constructor(id: bigint, next: number) {
    this.id = id
    this.next = next
  }

  /** Whether the next entries may be sent now. */
  get isReady(): boolean {
    return this.state === 'streaming'
      ? !this.window.isFull
      : this.state === 'probing' && !this.isProbeInFlight
  }

  sent(last: number, bytes: number): void {
    if (this.state === 'probing') this.isProbeInFlight = true
    else {
      this.window.add(last, bytes)
      this.next = last + 1
    }
  }

  /** A round's number is the time at which it began. */
  ackRound(round: number, now: number): void {
    this.ackedRound = round
    this.ackedAt = now
    this.roundTrip = Math.max(0, now - round)
  }

  accepted(index: number): void {
    this.match = Math.max(this.match, index)
    this.window.free(index)
    if (this.match >= (this.state === 'probing' ? this.next - 1 : this.next)) this.stream(this.match + 1)
  }

  /** @param next - the index at which the logs may match */
  refused(next: number): void {
    if (this.lossId !== 0) this.match = Math.min(this.match, next - 1)
    // Ignore a stale rejection, from before the member accepted more or before we probed further back.
    if (next <= this.match || next >= this.next || this.state === 'restoring') return
    this.probe(next)
  }

  stream(next: number): void {
    this.state = 'streaming'
    this.next = next
  }

  probe(next: number): void {
    this.state = 'probing'
    this.next = next
    this.isProbeInFlight = false
    this.window.clear()
  }

  /** Falls back to probing after lost messages. The next heartbeat finds out what the member has. */
  onUnreachable(): void {
    this.probe(this.match > 0 ? this.match + 1 : this.next)
    this.isProbeInFlight = true
  }

  /** Records that the member restarted and lost data. */
  recordLoss(lossId: number, recoveryIndex: number, round: number): void {
    this.lossId = lossId
    this.recoveryIndex = recoveryIndex
    this.lossRound = round
    this.match = 0
  }

  /** Whether this message is stale: the member has since recovered from the loss that it reports. */
  isOutdated({ forgot }: Appended): boolean {
    return forgot !== 0 && forgot === this.recoveredLossId
  }

  /**
   * Whether this reply shows that the member has recovered, or has restarted with its whole log. Only a reply to an
   * entry or round from after the loss can show that; any other may have been sent before the loss.
   */
  hasRecovered({ isAccepted, index, round }: Appended): boolean {
    return (isAccepted && index >= this.recoveryIndex) || (hasVote(this.lossId) && round > this.lossRound)
  }

  clearLoss(): void {
    // If the member had forgotten its votes, the rounds that it answered earlier do not count.
    if (!hasVote(this.lossId)) this.ackedRound = 0
    this.recoveredLossId = this.lossId
    this.lossId = 0
  }
}
