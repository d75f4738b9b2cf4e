/** Turns the samples of connections and queues into tidy CSV. docs/reference/formats.md describes its columns. */

import type { ConnectionEntry, Outline, RateQueueEntry, TimelineEntry } from '../../node/watch/entries.ts'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import { csvLines } from './csv.ts'
import { Lanes } from './lanes.ts'
import { capabilitiesOfOutline } from './outline-capabilities.ts'

export const SERIES_HEADER = csvLines([['seconds', 'kind', 'name', 'node', 'metric', 'value', 'flow']])
/** Most series whose last total is kept. One that was displaced lacks the rate of its next sample. */
const SERIES_MAX = 16_384

/** A metric that is null was not measured, and gets no row. */
type SeriesMetrics = Readonly<Record<string, number | null>>

export class TimeSeries {
  private readonly outline: Outline
  private readonly lanes: Lanes
  private readonly totals = new BoundedMap<string, { readonly us: number; readonly bytes: number }>(
    SERIES_MAX,
  )
  /** The flows of connections, for an end that does not know its own. */
  private readonly flows = new BoundedMap<string, string>(SERIES_MAX)
  private startUs: number | undefined

  /** @param startUs - time of the first entry, if that is not given to {@link formatRows} */
  constructor(outline: Outline, startUs?: number) {
    this.outline = outline
    this.lanes = new Lanes(outline)
    // A simulation's events have their times on its own clock.
    this.startUs = capabilitiesOfOutline(outline).hasVirtualTime ? 0 : startUs
  }

  /** @returns the rows of a sample; '' for any other entry */
  formatRows(entry: TimelineEntry): string {
    this.startUs ??= entry.us
    if (entry.type === 'queue') return this.rows(entry, 'queue', this.linkOf(entry), this.queueMetrics(entry))
    if (entry.type !== 'connection') return ''
    const ends = [entry.local, entry.remote].map(end => this.lanes.endName(entry.node, end))
    const connection = ends.toSorted().join(' ')
    if (entry.flow !== undefined) this.flows.setNewest(connection, entry.flow)
    return this.rows(entry, 'tcp', ends.join('->'), this.connectionMetrics(entry), this.flows.get(connection))
  }

  private rows(
    { us, node }: ConnectionEntry | RateQueueEntry,
    kind: string,
    name: string,
    metrics: SeriesMetrics,
    flow?: string,
  ): string {
    const seconds = Math.round(us - this.startUs!) / 1e6
    const measured = Object.entries(metrics).filter(([, value]) => value !== null)
    return csvLines(measured.map(([metric, value]) => [seconds, kind, name, node, metric, value, flow]))
  }

  private connectionMetrics(sample: ConnectionEntry): SeriesMetrics {
    const { node, local, remote, sent, acked, sacked, received } = sample
    const key = `${node} ${local} ${remote}`
    // Without the SACKed bytes, each repaired hole would look like a burst above the link's rate.
    const rate = this.rateOf(key, sample.us, acked + sacked)
    if (sample.state === 'CLOSED') this.totals.delete(key)
    return {
      bits_per_second: rate,
      acked_bytes: acked,
      received_bytes: received,
      in_flight_bytes: Math.max(0, sent - acked - sacked),
      cwnd_bytes: sample.cwnd,
      peer_window_bytes: sample.peerWindow,
      rtt_ms: sample.rttUs === 0 ? null : Math.round(sample.rttUs) / 1_000,
      retransmits: sample.retransmits,
    }
  }

  private queueMetrics({
    node,
    link,
    us,
    rate,
    bytes,
    queued,
    dropped,
    marked,
  }: RateQueueEntry): SeriesMetrics {
    return {
      bits_per_second: this.rateOf(`${node} ${link}`, us, bytes),
      capacity_bits_per_second: rate,
      queued_bytes: queued,
      // Recordings of earlier versions do not tell the two apart.
      drops: marked === undefined ? null : dropped - marked,
      marks: marked ?? null,
    }
  }

  /** The growth of a total since its last sample, in bit/s. Null for its first sample, and if the total fell. */
  private rateOf(key: string, us: number, bytes: number): number | null {
    const last = this.totals.get(key)
    if (last !== undefined && us <= last.us) return null
    this.totals.setNewest(key, { us, bytes })
    return last === undefined || bytes < last.bytes
      ? null
      : Math.round(((bytes - last.bytes) * 8e6) / (us - last.us))
  }

  /** The name of a queue's link in the lab file; that of the interface if the outline lacks it. */
  private linkOf({ node, link }: RateQueueEntry): string {
    const named = this.outline.links.find(({ ends }) =>
      ends.some(end => end.node === node && end.interfaces.includes(link)),
    )
    return named?.name ?? link
  }
}
