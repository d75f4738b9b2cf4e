/**
 * Refuses packets that were accepted before. Each sender has a sliding window of sequence numbers (RFC 4302 §3.4.3).
 * Windows do not survive a restart, so a packet must also be recent, and newer than this receiver.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'

/** Largest difference between a packet's time of day and the receiver's, in ms. */
export const SKEW_MS = 30_000
/** Number of packets by which one may be overtaken. */
export const WINDOW_PACKETS = 1_024
/** Number of senders that are remembered. Each start of a module is a new sender. */
export const SENDERS_MAX = 256

/** Number of former senders whose highest sequence number is remembered. */
const FORMER_SENDERS_MAX = 1_024

export type ReplayDrop = 'replayed' | 'stale' | 'too-many-senders'

interface SenderWindow {
  highest: number
  newestMs: number
  /** The last sequence number that was accepted for each remainder; numbers begin at 1. */
  readonly seen: Uint32Array
}

export class ReplayGuard {
  private readonly windows = new Map<number, SenderWindow>()
  /** The highest sequence number of each sender whose window was dropped, in case the clock is set back. */
  private readonly former = new BoundedMap<number, number>(FORMER_SENDERS_MAX)
  /** Earliest time of day of an acceptable packet, in ms. A window before the start may have accepted older ones. */
  private oldestMs: number

  constructor(nowMs: number) {
    this.oldestMs = nowMs
  }

  /** Call it only for authentic packets. Remembers the packet. @returns null if it is new */
  admit(sender: number, sequence: number, sentMs: number, nowMs: number): ReplayDrop | null {
    // The clock was ahead at the start, and has been set back. Every packet would be stale until it caught up.
    if (nowMs + SKEW_MS < this.oldestMs) this.oldestMs = nowMs
    if (sequence <= (this.former.get(sender) ?? 0)) return 'stale'
    if (sentMs < this.oldestMs || Math.abs(nowMs - sentMs) > SKEW_MS) return 'stale'
    const window = this.windows.get(sender) ?? this.newWindow(sender, nowMs)
    if (window === null) return 'too-many-senders'
    const slot = sequence % WINDOW_PACKETS
    if (sequence <= window.highest - WINDOW_PACKETS || window.seen[slot] === sequence) return 'replayed'
    window.seen[slot] = sequence
    window.highest = Math.max(window.highest, sequence)
    window.newestMs = Math.max(window.newestMs, sentMs)
    return null
  }

  private newWindow(sender: number, nowMs: number): SenderWindow | null {
    for (const [other, { highest, newestMs }] of this.windows) {
      if (Math.abs(nowMs - newestMs) <= SKEW_MS) continue
      this.windows.delete(other)
      this.former.setNewest(other, highest)
    }
    if (this.windows.size >= SENDERS_MAX) return null
    const window = { highest: 0, newestMs: 0, seen: new Uint32Array(WINDOW_PACKETS) }
    this.windows.set(sender, window)
    return window
  }
}
