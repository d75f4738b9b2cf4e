/** A server's channels, and which to close when there are too many or memory is low. */
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { CallChannel } from './call.ts'

/**
 * When memory is low, a connection whose replies have waited `BACKLOG_US` may be closed, at most one every `RECLAIM_INTERVAL_US`.
 */
const BACKLOG_US = 1_000_000
const RECLAIM_INTERVAL_US = 20_000
/** Time without calls after which a connection must make room for a new one, in µs. Its client may have vanished. */
const IDLE_US = 300_000_000
/** Pause after a search that found no idle connection, in µs. */
const SEARCH_US = 1_000_000

export class ServerChannels implements Iterable<CallChannel> {
  private readonly runtime: Runtime
  private readonly maxConnections: number
  private readonly counters: Record<'connections-displaced' | 'connections-late', number>
  private readonly all = new Set<CallChannel>()
  /** Connections that have sent no message yet, oldest first. */
  private readonly unused = new Set<CallChannel>()
  private reclaimAt = 0
  private searchAt = 0

  constructor(
    runtime: Runtime,
    maxConnections: number,
    counters: Record<'connections-displaced' | 'connections-late', number>,
  ) {
    this.runtime = runtime
    this.maxConnections = maxConnections
    this.counters = counters
  }

  get size(): number {
    return this.all.size
  }

  /** Iterates over a snapshot, since channels may close during the iteration. */
  [Symbol.iterator](): Iterator<CallChannel> {
    return [...this.all].values()
  }

  add(channel: CallChannel): void {
    this.all.add(channel)
    if (channel.isStream) this.unused.add(channel)
  }

  /** Records that a channel received its first message. */
  markUsed(channel: CallChannel): void {
    this.unused.delete(channel)
  }

  delete(channel: CallChannel): void {
    this.all.delete(channel)
    this.unused.delete(channel)
  }

  /**
   * Makes room for one more connection, if possible. Connections that send nothing, or only an occasional byte, must
   * not lock out real callers: the oldest of them is closed. Otherwise one that has long been idle is.
   */
  makeRoom(): boolean {
    if (this.all.size < this.maxConnections) return true
    const [displaced = this.findIdle()] = this.unused
    if (displaced === null) return false
    this.counters['connections-displaced']++
    displaced.abort()
    return true
  }

  private findIdle(): CallChannel | null {
    const now = this.runtime.clock.now()
    if (now < this.searchAt) return null
    for (const channel of this.all) {
      const { isStream, calls, firstRunning, unsent, usedAt } = channel
      const isUnused = calls === 0 && firstRunning === null && unsent === 0
      if (isStream && isUnused && now - usedAt >= IDLE_US) return channel
    }
    this.searchAt = now + SEARCH_US
    return null
  }

  /** Closes the connection with the most unread replies, so that it does not pin memory that other replies need. */
  reclaimMemory(): void {
    const now = this.runtime.clock.now()
    if (now < this.reclaimAt) return
    this.reclaimAt = now + RECLAIM_INTERVAL_US
    let worst: CallChannel | null = null
    for (const channel of this.all) {
      const { isStream, waitingBytes, backlogSince: lateSince } = channel
      if (!isStream || waitingBytes === 0 || now - lateSince < BACKLOG_US) continue
      if (worst === null || waitingBytes > worst.waitingBytes) worst = channel
    }
    if (worst === null) return
    this.counters['connections-late']++
    worst.abort()
  }
}
