/** Turns the samples of one end of a connection into the points of its plots. */
import type { ConnectionEntry } from '../../node/watch/entries.ts'
import type { ConnectionCurves, PlotValues, SequenceMark } from './connection-api-types.ts'
import type { Series } from './samples.ts'

const POINTS_MAX = 600
/** Time over which throughput is averaged, and the usual time between two samples, in µs. */
const AVERAGED_US = 500_000
const SAMPLE_US = 100_000

/** The samples of a span, and one on each side. An idle end reports nothing, so its last sample is repeated. */
export function pointsOf(end: Series<ConnectionEntry>, fromUs: number, untilUs: number): ConnectionEntry[] {
  const samples = end.samples.slice(Math.max(0, end.lastUntil(fromUs)), end.lastUntil(untilUs) + 2)
  const points = samples.flatMap((sample, at) => {
    const idleUs = sample.us + AVERAGED_US
    const wakeUs = (samples[at + 1]?.us ?? untilUs) - SAMPLE_US
    const isIdle = idleUs < wakeUs && sample.us >= end.thinnedUntilUs
    return isIdle ? [sample, { ...sample, us: idleUs }, { ...sample, us: wakeUs }] : sample
  })
  const stride = Math.ceil(points.length / POINTS_MAX)
  return points.filter((_, at) => at % stride === 0 || at === points.length - 1)
}

function throughputOf(
  points: readonly ConnectionEntry[],
  total: (one: ConnectionEntry) => number,
): PlotValues {
  let earlier = 0
  return points.map(point => {
    while ((points[earlier + 1]?.us ?? point.us) <= point.us - AVERAGED_US) earlier++
    const before = points[earlier]!
    const bytes = Math.max(0, total(point) - total(before))
    return point.us > before.us ? Math.round((bytes * 8e6) / (point.us - before.us)) : null
  })
}

/** Linux reports only how much is SACKed, which then stands right above the first hole. */
const sacksOf = ({ sacks, sacked, acked, mss }: ConnectionEntry): NonNullable<ConnectionEntry['sacks']> =>
  sacks ?? (sacked > 0 ? [[acked + mss, acked + mss + sacked]] : [])

/** @param isSender - false if only the receiver is watched, which has fewer figures */
export function buildCurves(
  points: readonly ConnectionEntry[],
  isSender: boolean,
  secondsOf: (us: number) => number,
): ConnectionCurves {
  const acked = (one: ConnectionEntry): number => (isSender ? one.acked : one.received)
  const base = Math.min(...points.map(acked))
  const senderValues = (value: (one: ConnectionEntry) => number): PlotValues =>
    points.map(one => (isSender ? value(one) : null))
  const mark = (us: number, from: number, to: number): SequenceMark => [secondsOf(us), from - base, to - base]
  const sendings = isSender ? points : []
  return {
    seconds: points.map(({ us }) => secondsOf(us)),
    lines: {
      sent: senderValues(one => one.sent - base),
      acked: points.map(one => acked(one) - base),
      retransmits: senderValues(one => one.retransmits),
      sacked: senderValues(one => one.sacked),
      inFlight: senderValues(one => Math.max(0, one.sent - one.acked - one.sacked)),
      cwnd: senderValues(one => one.cwnd),
      peerWindow: points.map(one => (isSender ? one.peerWindow : one.ownWindow)),
      rttMs: points.map(one => one.rttUs / 1_000 || null),
      minRttMs: points.map(one => one.minRttUs / 1_000 || null),
      // Without the SACKed bytes, each repaired hole would look like a burst above the link's rate.
      bitsPerSecond: throughputOf(points, one => (isSender ? one.acked + one.sacked : one.received)),
    },
    retransmissions: sendings
      .filter((one, at) => at > 0 && one.retransmits > sendings[at - 1]!.retransmits)
      .map(one => mark(one.us, one.acked, one.acked + one.mss)),
    sacks: sendings.flatMap(one => sacksOf(one).map(range => mark(one.us, ...range))),
  }
}
