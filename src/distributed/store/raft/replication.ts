/** Replicates a leader's entries to the other members, and tracks their progress. */
import { RaftPeer } from './peer.ts'
import { quorumValue } from './quorum.ts'
import { hasVote, lastOfTerm, type RaftState } from './raft-state.ts'
import { type Append, ENTRIES, type Entry, type RaftBody, RaftKind } from './raft-types.ts'

/** Most bytes in one message, unless its first entry is larger. */
const APPEND_BYTES = 256 * 1024
/**
 * Maximum entries that a voter may lag and still count as present. With more, waiting for it would hold up the others.
 */
const LAG_ENTRIES_MAX = 1_000
const NO_ENTRIES: readonly Entry[] = []

/** A message that several members get. */
interface SharedAppend {
  readonly append: Append
  readonly body: RaftBody
  readonly bytes: number
}

/** A member's match index; 0 if it may have forgotten its votes, since it then does not count. */
const matchOf = (peer: RaftPeer): number => (hasVote(peer.lossId) ? peer.match : 0)
const roundOf = (peer: RaftPeer): number => (hasVote(peer.lossId) ? peer.ackedRound : 0)

export class Replication {
  private readonly self: RaftState
  /** The leader's own progress as a voter. An entry counts once it is on the leader's disk. */
  private readonly own: RaftPeer
  private readonly peers = new Map<bigint, RaftPeer>()
  private voters: readonly RaftPeer[] = []
  private leaving: readonly RaftPeer[] = []
  /** The holders that the quorum device has confirmed: members that may form a majority with it. */
  holders: readonly bigint[] = []
  private round = 0
  private latest: SharedAppend | null = null

  constructor(self: RaftState) {
    this.self = self
    this.own = new RaftPeer(self.id, 0)
    this.own.ackedRound = this.own.ackedAt = Number.POSITIVE_INFINITY
    this.flushed()
    this.updatePeers()
  }

  flushed(): void {
    this.own.match = this.self.log.durableIndex
  }

  /** Updates the peers after a membership change. */
  updatePeers(): void {
    const { all, voters, leaving } = this.self.membership.latest.members
    const ids = new Set([...all.map(({ id }) => id), ...voters, ...leaving])
    ids.delete(this.self.id)
    for (const id of this.peers.keys()) if (!ids.has(id)) this.peers.delete(id)
    for (const id of ids)
      if (!this.peers.has(id)) this.peers.set(id, new RaftPeer(id, this.self.log.lastIndex + 1))
    const peerOf = (id: bigint): RaftPeer => this.peers.get(id) ?? this.own
    this.voters = voters.map(peerOf)
    this.leaving = leaving.map(peerOf)
    this.holders = []
  }

  peer(id: bigint): RaftPeer | undefined {
    return this.peers.get(id)
  }

  /** Another voter that has the whole log, if any. */
  get successor(): RaftPeer | undefined {
    return this.voters.find(peer => matchOf(peer) === this.self.log.lastIndex && peer !== this.own)
  }

  /** The last index that is durable on a majority. */
  get quorumIndex(): number {
    return this.quorumIndexWith(this.holders)
  }

  /** Like `quorumIndex`, assuming that the quorum device knew these holders. */
  quorumIndexWith(holders: readonly bigint[]): number {
    return quorumValue(this.voters, this.leaving, matchOf, ({ id }) => holders.includes(id))
  }

  isOnAllMembers(index: number): boolean {
    return this.voters.every(peer => matchOf(peer) >= index)
  }

  /**
   * Whether a voter answers, and has nearly caught up.
   * @param since - its last answer must have arrived after this time
   * @param round - and must belong to a round that began after this time
   */
  isResponsive(id: bigint, since: number, round: number): boolean {
    const peer = this.peers.get(id) ?? this.own
    return (
      peer.ackedAt > since &&
      roundOf(peer) > Math.max(0, round) &&
      matchOf(peer) + LAG_ENTRIES_MAX >= this.self.commitIndex
    )
  }

  /** The latest round that a majority answered; infinite if no other member has a vote. */
  get quorumRound(): number {
    return quorumValue(this.voters, this.leaving, roundOf, ({ id }) => this.holders.includes(id))
  }

  /** Sends new entries to each member, and at least a heartbeat if all must learn of a new round or commit index. */
  send(round: number, isCommitNotice: boolean): void {
    const isNewRound = round > this.round
    this.round = round
    this.latest = null
    for (const peer of this.peers.values()) {
      const isBehind = isCommitNotice && peer.reportedCommit < this.self.commitIndex
      if (!this.sendEntries(peer) && (isNewRound || isBehind)) this.sendHeartbeat(peer)
    }
  }

  /** @returns whether anything was sent */
  private sendEntries(peer: RaftPeer): boolean {
    const { log, outbox } = this.self
    let isReported = false
    while (peer.next <= log.lastIndex && peer.isReady) {
      if (log.termAt(peer.next - 1) === null) {
        this.beginSnapshot(peer)
        break
      }
      const shared = this.sharedFrom(peer.next)
      if (shared === null) {
        peer.state = 'loading'
        outbox.load(peer.id, peer.next)
        break
      }
      this.sendAppend(peer, shared)
      isReported = true
    }
    return isReported
  }

  private sendHeartbeat(peer: RaftPeer): void {
    const { log } = this.self
    const previousTerm = log.termAt(peer.next - 1)
    if (previousTerm === null && peer.state !== 'restoring') this.beginSnapshot(peer)
    // If the previous term is unknown, use index 0, which matches every log.
    const previousIndex = previousTerm === null ? 0 : peer.next - 1
    const { latest } = this
    const isSame = latest?.append.previousIndex === previousIndex && latest.bytes === 0
    this.sendAppend(peer, isSame ? latest : this.share(previousIndex, previousTerm ?? 0, NO_ENTRIES))
  }

  private beginSnapshot(peer: RaftPeer): void {
    peer.state = 'restoring'
    this.self.outbox.snapshot(peer.id)
  }

  /** @returns null if the entries are not in memory */
  private sharedFrom(first: number): SharedAppend | null {
    const { latest } = this
    if (latest?.append.previousIndex === first - 1 && latest.bytes > 0) return latest
    const { log } = this.self
    const entries = log.entries(first, APPEND_BYTES)
    return entries && this.share(first - 1, log.termAt(first - 1)!, entries)
  }

  private share(previousIndex: number, previousTerm: number, found: readonly Entry[]): SharedAppend {
    const entries = found.length > ENTRIES ? found.slice(0, ENTRIES) : found
    const commit = this.self.commitIndex
    const append = { previousIndex, previousTerm, commit, round: this.round, entries }
    // Count one extra byte per entry, so that empty entries have a size.
    let bytes = entries.length
    for (const { data } of entries) bytes += data.length
    this.latest = { append, body: { kind: RaftKind.RAFT_APPEND, append }, bytes }
    return this.latest
  }

  private sendAppend(peer: RaftPeer, { append, body, bytes }: SharedAppend): void {
    this.self.send(peer.id, body)
    peer.reportedCommit = append.commit
    if (bytes > 0) peer.sent(append.previousIndex + append.entries.length, bytes)
  }

  /** Sends entries that were read from disk for a lagging member. */
  loaded(id: bigint, first: number, entries: readonly Entry[]): void {
    const peer = this.peers.get(id)
    if (peer?.state !== 'loading' || peer.next !== first) return
    const { log } = this.self
    peer.stream(first)
    const previousTerm = log.termAt(first - 1)
    const last = entries.at(-1)
    // The entries may have been read before another leader replaced them.
    if (previousTerm === null || last?.term !== log.termAt(first + entries.length - 1)) return
    this.sendAppend(peer, this.share(first - 1, previousTerm, entries))
  }

  /** @param index - the member's latest entry that may match ours; `term` is its term */
  refused(peer: RaftPeer, index: number, term: number): void {
    const { log } = this.self
    const { baseIndex } = log
    const at = lastOfTerm(log, baseIndex, Math.max(baseIndex, index), term)
    // `isKnown` is false if the matching entry has been compacted into a snapshot.
    const isKnown = index >= baseIndex && log.termAt(at)! <= term
    peer.refused(isKnown ? at + 1 : baseIndex)
  }
}
