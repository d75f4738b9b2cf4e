/** Keeps the samples of TCP connections, both ends as one, and those of the links' queues. */
import type { ConnectionEntry, RateQueueEntry, TunnelEntry } from '../../node/watch/entries.ts'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import type { Lanes } from './lanes.ts'
import { Series } from './samples.ts'

/** Most connections. With more, the quarter that has carried least goes. */
export const CONNECTIONS_MAX = 1_000
const QUEUES_MAX = 2_048
/** Samples that all connections share, and as many for all queues. */
export const SAMPLES_MAX = 100_000

export interface SampledEnd {
  /** Node and port: "n1:7400". */
  readonly name: string
  /** Empty if the end is not watched. */
  readonly series: Series<ConnectionEntry>
  /** Bytes that it has delivered to the other end. */
  bytes: number
}

export interface SampledConnection {
  readonly name: string
  /** The name of its flow, once an end has reported one. */
  flow?: string
  /** The end that has delivered more comes first. */
  readonly ends: [SampledEnd, SampledEnd]
}

const nameOf = (...ends: string[]): string => `tcp ${ends.sort().join(' ')}`

export class ConnectionLog {
  readonly connections = new Map<string, SampledConnection>()
  readonly tunnelLosses = new Series<TunnelEntry>()
  private readonly queues = new BoundedMap<string, Series<RateQueueEntry>>(QUEUES_MAX)
  private readonly lanes: Lanes
  /** Samples that may come before all are counted again. */
  private samplesLeft = SAMPLES_MAX

  constructor(lanes: Lanes) {
    this.lanes = lanes
  }

  add(entry: ConnectionEntry): void {
    const [local, remote] = [
      this.lanes.endName(entry.node, entry.local),
      this.lanes.endName(entry.node, entry.remote),
    ]
    const name = nameOf(local, remote)
    const connection = this.connections.get(name) ?? this.open(name, local, remote)
    if (entry.flow !== undefined) connection.flow = entry.flow
    const { ends } = connection
    const [own, other] = ends[0].name === local ? ends : [ends[1], ends[0]]
    own.series.samples.push(entry)
    own.bytes = Math.max(own.bytes, entry.acked)
    other.bytes = Math.max(other.bytes, entry.received)
    if (ends[1].bytes > ends[0].bytes) ends.reverse()
    if (--this.samplesLeft === 0) this.thin()
  }

  /** The latest segment size with which an end sends. */
  mssOf(from: string, to: string): number | undefined {
    const sender = this.connections.get(nameOf(from, to))?.ends.find(({ name }) => name === from)
    return sender?.series.samples.at(-1)?.mss
  }

  addQueue(entry: RateQueueEntry): void {
    const series = this.queueOf(entry)
    this.queues.set(`${entry.node} ${entry.link}`, series)
    series.add(entry, SAMPLES_MAX / this.queues.size)
  }

  addTunnelLoss(entry: TunnelEntry): void {
    this.tunnelLosses.add(entry, SAMPLES_MAX)
  }

  queueOf({ node, link }: Pick<RateQueueEntry, 'node' | 'link'>): Series<RateQueueEntry> {
    return this.queues.get(`${node} ${link}`) ?? new Series()
  }

  queuesBetween(fromUs: number, untilUs: number): RateQueueEntry[] {
    return [...this.queues.values()].flatMap(series => series.between(fromUs, untilUs))
  }

  /** The kept samples of all connections and queues, in the order of their times. */
  allSamples(): (ConnectionEntry | RateQueueEntry)[] {
    const ends = [...this.connections.values()].flatMap(({ ends }) => ends.flatMap(end => end.series.samples))
    const queues = [...this.queues.values()].flatMap(series => series.samples)
    return [...ends, ...queues].sort((a, b) => a.us - b.us)
  }

  busiestFirst(): SampledConnection[] {
    return [...this.connections.values()].sort((a, b) => b.ends[0].bytes - a.ends[0].bytes)
  }

  private open(name: string, local: string, remote: string): SampledConnection {
    if (this.connections.size === CONNECTIONS_MAX)
      for (const idle of this.busiestFirst().slice(-CONNECTIONS_MAX / 4)) this.connections.delete(idle.name)
    const end = (name: string): SampledEnd => ({ name, series: new Series(), bytes: 0 })
    const connection: SampledConnection = { name, ends: [end(local), end(remote)] }
    this.connections.set(name, connection)
    return connection
  }

  /** Only long series lose samples, and only when all are used: many short connections cost a download no detail. */
  private thin(): void {
    const all = [...this.connections.values()].flatMap(({ ends }) => ends.map(end => end.series))
    const free = (): number => all.reduce((rest, { samples }) => rest - samples.length, SAMPLES_MAX)
    if (free() < SAMPLES_MAX / 10)
      for (const series of all) if (series.samples.length > SAMPLES_MAX / all.length / 2) series.thin()
    this.samplesLeft = free()
  }
}
