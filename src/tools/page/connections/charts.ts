/** The content of a connection's five charts. */
import type { PlotsReply, PlotValues, SequenceMark } from '../../timeline/connection-api-types.ts'
import { bitsText, bytesText, countText, msText } from '../format.ts'

export interface Curve {
  readonly label: string
  /** Name of a colour of the page. */
  readonly colour: string
  readonly values: PlotValues
  readonly shape?: 'area' | 'dashed' | 'cross' | 'bar'
  /** Marks that are drawn in place of the values, which then stand only in the legend. */
  readonly marks?: readonly SequenceMark[]
  readonly text?: (value: number) => string
}

export interface ChartContent {
  readonly title: string
  readonly text: (value: number) => string
  readonly curves: readonly Curve[]
  /** Highest value that the axis may reach. */
  readonly ceiling?: number
}

const QUEUE_COLOURS = ['warn', 'pink', 'teal']

export const chartsOf = ({ lines, sacks, retransmissions, queues }: PlotsReply): ChartContent[] => [
  {
    title: 'Sequence',
    text: bytesText,
    curves: [
      { label: 'sent', colour: 'accent', values: lines.sent },
      { label: 'acked', colour: 'good', values: lines.acked },
      { label: 'SACKed', colour: 'violet', values: lines.sacked, shape: 'bar', marks: sacks },
      {
        label: 'retransmitted',
        colour: 'bad',
        values: lines.retransmits,
        shape: 'cross',
        marks: retransmissions,
        text: countText,
      },
    ],
  },
  {
    title: 'Windows',
    text: bytesText,
    // The window that does not limit may be a hundred times the other, and would flatten it.
    ceiling: 1.3 * Math.max(...lines.peerWindow.map((peer, at) => Math.min(peer!, lines.cwnd[at] ?? peer!))),
    curves: [
      { label: 'in flight', colour: 'accent', values: lines.inFlight, shape: 'area' },
      { label: 'cwnd', colour: 'pink', values: lines.cwnd },
      { label: 'peer’s window', colour: 'warn', values: lines.peerWindow, shape: 'dashed' },
    ],
  },
  {
    title: 'Round trip',
    text: msText,
    curves: [
      { label: 'smoothed', colour: 'teal', values: lines.rttMs },
      { label: 'least', colour: 'muted', values: lines.minRttMs, shape: 'dashed' },
    ],
  },
  {
    title: 'Throughput',
    text: bitsText,
    curves: [{ label: 'delivered', colour: 'good', values: lines.bitsPerSecond, shape: 'area' }],
  },
  {
    title: queues.length > 0 ? 'Bottleneck’s queue' : 'No queue was observed on its path',
    text: bytesText,
    curves: queues.map(({ name, values }, at) => ({
      label: name,
      colour: QUEUE_COLOURS[at]!,
      values,
      shape: 'area',
    })),
  },
]
