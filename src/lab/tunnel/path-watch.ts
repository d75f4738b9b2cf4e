/** Judges the real network to one other machine by the round trips of the heartbeats. */
import { type CounterLimit, limit } from '../../stack/base/counters.ts'
import type { Deviation } from '../../stack/base/verdict.ts'

/** Round trips in a row that must all be too long. A single one may have met a process that was not scheduled. */
const SLOW_TRIPS = 4
/** Round trip that a link with a delay always tolerates, in ms, and the share of its own round trip that it does. */
const [ERROR_MS, ERROR_SHARE] = [2, 0.1]
/** Growth of the round trip that a link without a delay tolerates, in ms. */
const QUEUE_MS = 5
/** Most heartbeats that wait for a reply. */
const PENDING_MAX = 256

export interface WatchedTunnel {
  readonly link: { readonly name: string }
  readonly sent: number
}

export class PathWatch<Tunnel extends WatchedTunnel> {
  /** The times at which the heartbeats without a reply were due, by token. */
  private readonly pending = new Map<number, number>()
  private readonly trips: number[] = []
  /** Each tunnel's count of frames before each of {@link trips}, and up to which they have been reported. */
  private readonly counts = new Map<Tunnel, { before: number[]; reported: number }>()
  private shortestMs = Number.POSITIVE_INFINITY
  private worstMs = 0
  private readonly machine: string
  private readonly delayMsOf: (tunnel: Tunnel) => number

  /** @param delayMsOf - the round trip that a link's settings ask for now */
  constructor(machine: string, delayMsOf: (tunnel: Tunnel) => number) {
    this.machine = machine
    this.delayMsOf = delayMsOf
  }

  /** @param dueMs - when it should have left: its wait for the socket delays the frames too */
  onSent(token: number, dueMs: number): void {
    if (this.pending.size === PENDING_MAX) this.pending.delete(this.pending.keys().next().value!)
    this.pending.set(token, dueMs)
  }

  /** @returns the frames that were sent while the path was too slow for their link, and not returned before */
  onReply(token: number, nowMs: number, tunnels: Iterable<Tunnel>): Omit<Deviation, 'lastMs'>[] {
    const dueMs = this.pending.get(token)
    if (dueMs === undefined) return []
    this.pending.delete(token)
    const { trips } = this
    if (trips.push(nowMs - dueMs) > SLOW_TRIPS) trips.shift()
    this.shortestMs = Math.min(this.shortestMs, nowMs - dueMs)
    const steadyMs = trips.length < SLOW_TRIPS ? 0 : Math.min(...trips)
    return [...tunnels].flatMap(tunnel => this.check(tunnel, steadyMs))
  }

  private check(tunnel: Tunnel, steadyMs: number): Omit<Deviation, 'lastMs'>[] {
    const counts = this.counts.get(tunnel) ?? { before: [], reported: 0 }
    this.counts.set(tunnel, counts)
    if (counts.before.push(tunnel.sent) > SLOW_TRIPS) counts.before.shift()
    const count = tunnel.sent - Math.max(counts.before[0]!, counts.reported)
    if (count === 0 || steadyMs <= ERROR_MS) return []
    const configuredMs = this.delayMsOf(tunnel)
    if (steadyMs <= (configuredMs > 0 ? ERROR_SHARE * configuredMs : this.shortestMs + QUEUE_MS)) return []
    counts.reported = tunnel.sent
    this.worstMs = Math.max(this.worstMs, ...this.trips)
    const times = `a round trip took up to ${this.worstMs.toFixed(1)} ms, and at best ${this.shortestMs.toFixed(1)} ms`
    const text = `delayed, because the real network to ${this.machine} or a relay is too slow: ${times}`
    return [networkDeviation(tunnel.link.name, count, text)]
  }
}

export const networkLimit = (text: string): CounterLimit =>
  limit(
    'network',
    text,
    'put both ends of the link on one machine, lower its rate, or choose a faster network with --network',
    'frame',
  )

export const networkDeviation = (
  location: string,
  count: number,
  text: string,
): Omit<Deviation, 'lastMs'> => ({
  ...networkLimit(text),
  place: location,
  count,
})
