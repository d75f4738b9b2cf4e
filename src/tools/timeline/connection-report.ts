/** Answers the page's questions about connections: their list, and the plots of one. */
import type { ConnectionEntry, FaultEntry, Outline } from '../../node/watch/entries.ts'
import { diagnoseLimit, TUNNEL_REPORT_US } from '../../node/watch/tcp-limit.ts'
import { isFaultOrRepair } from './conditions.ts'
import type { ConnectionsReply, ListedConnection, PlotsReply, SecondsSpan } from './connection-api-types.ts'
import { buildCurves, pointsOf } from './connection-curves.ts'
import type { ConnectionLog, SampledConnection } from './connection-log.ts'
import { type Describer, formatFault } from './describe.ts'
import { Series } from './samples.ts'

const LISTED_MAX = 50
const FAULTS_MAX = 10_000
const FAULTS_SHOWN = 50
/** Usual and least time from which a limit is judged, in µs. */
const WINDOW_US = 3_000_000
const WINDOW_MIN_US = 500_000
/** Moments of a plot at which the bottleneck is sought, since a new route changes it. */
const BOTTLENECK_PROBES = 12
const QUEUES_SHOWN = 3
const ENDED = /^(CLOSED|TIME.WAIT)$/

/** The sender's samples, or else the receiver's. */
const primarySeries = ({ ends }: SampledConnection): Series<ConnectionEntry> =>
  ends.find(end => end.series.samples.length > 0)!.series

export class ConnectionReport {
  private readonly outline: Outline
  private readonly log: ConnectionLog
  private readonly clock: Describer
  private readonly faults = new Series<FaultEntry>()

  constructor(outline: Outline, log: ConnectionLog, clock: Describer) {
    this.outline = outline
    this.log = log
    this.clock = clock
  }

  addFault(entry: FaultEntry): void {
    if (isFaultOrRepair(entry)) this.faults.add(entry, FAULTS_MAX)
  }

  list(us: number): ConnectionsReply {
    const all = this.log.busiestFirst()
    const connections = all.slice(0, LISTED_MAX).map(one => this.diagnose(one, us))
    return { connections, more: all.length - connections.length }
  }

  plots(name: string, us: number, span?: SecondsSpan): PlotsReply | null {
    const connection = this.log.connections.get(name)
    if (connection === undefined) return null
    const secondsOf = (us: number): number => this.clock.secondsOf(us)
    const { firstUs, lastUs } = this.lifespanOf(connection)
    const [fromUs = firstUs, untilUs = Math.max(lastUs, firstUs + WINDOW_MIN_US)] =
      span?.map(seconds => this.clock.startUs + seconds * 1e6) ?? []
    const watched = primarySeries(connection)
    const points = pointsOf(watched, fromUs, Math.min(untilUs, lastUs))
    const listed = this.diagnose(connection, us)
    const probes = Array.from({ length: BOTTLENECK_PROBES }, (_, at) =>
      this.diagnose(connection, fromUs + ((untilUs - fromUs) * (at + 1)) / BOTTLENECK_PROBES),
    )
    const bottlenecks = [...probes, listed].flatMap(({ limit }) => limit.bottleneck ?? [])
    const queues = new Map(bottlenecks.map(one => [one.name, this.log.queueOf(one)]))
    return {
      ...listed,
      ...buildCurves(points, watched === connection.ends[0].series, secondsOf),
      span: [secondsOf(fromUs), secondsOf(untilUs)],
      queues: [...queues].slice(-QUEUES_SHOWN).map(([name, queue]) => ({
        name,
        values: points.map(point => queue.samples[queue.lastUntil(point.us)]?.queued ?? 0),
      })),
      faults: this.faults
        .between(fromUs, untilUs)
        .slice(-FAULTS_SHOWN)
        .map(fault => ({ seconds: secondsOf(fault.us), text: formatFault(fault) })),
    }
  }

  private lifespanOf(connection: SampledConnection): { firstUs: number; lastUs: number; hasEnded: boolean } {
    const { samples } = primarySeries(connection)
    const closing = samples[samples.findLastIndex(one => !ENDED.test(one.state)) + 1]
    return {
      firstUs: samples[0]!.us,
      lastUs: closing?.us ?? this.clock.endUs,
      hasEnded: closing !== undefined,
    }
  }

  /** Judges the seconds before a moment. A fault changes the limit, so soon after one it judges those that follow it. */
  private diagnose(connection: SampledConnection, us: number): ListedConnection {
    const { faults, outline, clock } = this
    const { firstUs, lastUs, hasEnded } = this.lifespanOf(connection)
    const nearestUs = Math.max(firstUs, Math.min(lastUs, us))
    const fault = faults.lastUntil(nearestUs)
    const calmUs = Math.max(firstUs, nearestUs - WINDOW_US, faults.samples[fault]?.us ?? firstUs)
    const untilUs = Math.min(lastUs, calmUs + WINDOW_US, faults.samples[fault + 1]?.us ?? lastUs)
    const fromUs = Math.min(calmUs, untilUs - WINDOW_MIN_US)
    const [own = [], peer = []] = connection.ends
      .map(({ series }) => samplesForSpan(series, fromUs, untilUs))
      .filter(samples => samples.length > 0)
    const [sender, receiver] = connection.ends
    const queues = this.log.queuesBetween(fromUs, untilUs)
    const tunnels = this.log.tunnelLosses.between(fromUs, untilUs + TUNNEL_REPORT_US)
    return {
      name: connection.name,
      ...(connection.flow !== undefined && { flow: connection.flow }),
      sender: sender.name,
      receiver: receiver.name,
      bytes: sender.bytes,
      phase: us < firstUs ? 'not begun' : hasEnded && us >= lastUs ? 'ended' : 'open',
      limit: diagnoseLimit({
        own,
        peer,
        outline,
        queues,
        tunnels,
        faults: faults.samples.slice(0, fault + 1),
      }),
      judged: [clock.secondsOf(fromUs), clock.secondsOf(untilUs)],
    }
  }
}

/** An end that is idle, or whose samples are thinned, may have none in a span. Then those around it count. */
function samplesForSpan(end: Series<ConnectionEntry>, fromUs: number, untilUs: number): ConnectionEntry[] {
  const within = end.between(fromUs, untilUs)
  const before = end.samples[end.lastUntil(fromUs)]
  if (within.length > 1 || before === undefined) return within
  if (fromUs < end.thinnedUntilUs) return pointsOf(end, fromUs, untilUs)
  return [
    { ...before, us: fromUs },
    { ...(within[0] ?? before), us: untilUs },
  ]
}
