/** The totals of a throughput test that was cut short. The sides have not exchanged results, so only ours are known. */

import type { IntervalLine, IntervalStream } from '../../../node/services/iperf/lines.ts'
import { intervalDocument } from '../../../node/services/iperf/report.ts'

/** Joins the intervals after the warm-up into one. @returns null if there is none */
export function partialTotals(intervals: readonly IntervalLine[]): IntervalLine | null {
  const counted = intervals.filter(({ omitted }) => !omitted)
  if (counted.length === 0) return null
  return counted.reduce((sum, { end, streams }) => ({
    kind: 'interval',
    start: sum.start,
    end,
    omitted: false,
    streams: streams.map((stream, at) => mergeIntervals(sum.streams[at]!, stream)),
  }))
}

function mergeIntervals(before: IntervalStream, next: IntervalStream): IntervalStream {
  const [earlier, later] = [before.datagrams, next.datagrams]
  return {
    ...next,
    bytes: before.bytes + next.bytes,
    retransmits:
      next.retransmits === null ? before.retransmits : (before.retransmits ?? 0) + next.retransmits,
    datagrams:
      earlier === null || later === null
        ? later
        : {
            packets: earlier.packets + later.packets,
            lost: earlier.lost + later.lost,
            outOfOrder: earlier.outOfOrder + later.outOfOrder,
            jitterMs: later.jitterMs,
          },
  }
}

type Figures = Record<string, unknown>

/** The key `end` of iperf3's document, without the figures of the other side. */
export function partialEnd(totals: IntervalLine): Figures {
  const {
    streams,
    sum,
    sum_bidir_reverse: reverse,
  } = intervalDocument(totals) as {
    streams: Figures[]
    sum: Figures
    sum_bidir_reverse?: Figures
  }
  const sumKey = ({ sender }: Figures): string => (sender ? 'sum_sent' : 'sum_received')
  return {
    streams: streams.map(stream => ({ [stream['sender'] ? 'sender' : 'receiver']: stream })),
    [sumKey(sum)]: sum,
    ...(reverse && { [`${sumKey(reverse)}_bidir_reverse`]: reverse }),
  }
}
