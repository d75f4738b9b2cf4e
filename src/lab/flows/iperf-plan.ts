/**
 * The parameters, the server and the report of an `iperf` event. They are the same in virtual and in real time.
 *
 * A test uses the port of the receiver's service `iperf`, or an `iperf3 -s` that the receiver runs. If that server is
 * missing or busy, the event listens on a port of its own, so any number of tests can go to one node.
 */

import type { EndLine } from '../../node/services/iperf/lines.ts'
import { TCP_BLOCK_BYTES, type TestParameters } from '../../node/services/iperf/parameters.ts'
import { datagramSum, endSum } from '../../node/services/iperf/report.ts'
import { parseBytes } from '../../stack/base/text/quantities.ts'
import { parseRate } from '../../stack/base/text/units.ts'
import { findCongestion } from '../../stack/transport/congestion/controls.ts'
import { CORE_ACTIONS } from '../file/events/actions.ts'
import type { LabFlow } from '../player/flow-names.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { FlowLimit } from './reports.ts'

export interface IperfFigures {
  /** Time in which the receiver got `received` bytes. */
  readonly seconds: number
  readonly sent: number
  readonly received: number
  readonly bitsPerSecond: number
  /** Segments that were sent again; null unless the test used TCP. */
  readonly retransmits: number | null
  /** Share of the datagrams that did not arrive; null unless the test used UDP. */
  readonly lostPercent: number | null
  /** Jitter as in RFC 3550, in ms; null unless datagrams arrived. */
  readonly jitterMs: number | null
  /** True if the simulation's limit for a sender without `rate=` set the throughput, and not the network. */
  readonly isCapped: boolean
  /** When it sent its SYN or its first datagram, and when its first data arrived, in ms; null if iperf3 ran it. */
  readonly startMs: number | null
  readonly firstDataMs: number | null
  /** Null unless the test used TCP. */
  readonly limit: FlowLimit | null
}

/** A test has either its figures, or the reason why it failed. */
export type IperfReport = LabFlow &
  (
    | (IperfFigures & { readonly failed: null })
    | (Readonly<Record<keyof IperfFigures, null>> & { readonly failed: string })
  )

const NO_FIGURES = {
  seconds: null,
  sent: null,
  received: null,
  bitsPerSecond: null,
  retransmits: null,
  lostPercent: null,
  jitterMs: null,
  isCapped: null,
  startMs: null,
  firstDataMs: null,
  limit: null,
}

/** Timeout for the server's reply in each step, in ms. The last one waits behind a full queue. */
export const IPERF_STEP_MS = 30_000
/** Time by which a workload may outlast its `for=`, in ms. */
export const OVERTIME_MS = 120_000
/** Fewest writes of a sender with a rate. Whole blocks would leave in bursts. */
const WRITES_PER_SECOND = 50
/** The last datagrams of a test, for this many seconds, may arrive after the message that ends it. */
const OVERTAKEN_SECONDS = 0.1

export function iperfParameters({ options, forMs = CORE_ACTIONS.iperf.lastsMs! }: LabEvent): TestParameters {
  const bitsPerSecond = Math.round(parseRate(options['rate'] ?? '0bit'))
  const writeBytes = Math.ceil(bitsPerSecond / 8 / WRITES_PER_SECOND) || TCP_BLOCK_BYTES
  const isUdp = options['udp'] === 'yes'
  return {
    protocol: isUdp ? 'udp' : 'tcp',
    direction: 'forward',
    parallel: 1,
    seconds: forMs / 1_000,
    bytes: 0,
    blocks: 0,
    omitSeconds: 0,
    blockBytes: isUdp ? 0 : Math.min(TCP_BLOCK_BYTES, writeBytes),
    bitsPerSecond,
    noDelay: false,
    congestion: findCongestion(options['congestion']) ?? options['congestion'],
    maxSegment: 0,
    windowBytes: options['window'] === undefined ? 0 : parseBytes(options['window']),
    wideCounters: false,
  }
}

/** @throws Error if the sender did not keep the congestion control of the test, as after a fault of its module */
export function iperfFigures(end: EndLine, { congestion }: TestParameters): IperfFigures {
  const { bytes: sent, retransmits } = endSum(end, true, 'sent')
  const { seconds, bytes: received, bitsPerSecond } = endSum(end, true, 'received')
  if (congestion !== undefined && end.congestion.own !== congestion)
    throw new Error(
      `${end.congestion.own} took over from ${congestion}; "putnext module check" finds its fault`,
    )
  const datagrams = datagramSum(end.streams, true)
  return {
    seconds,
    sent,
    received,
    bitsPerSecond,
    retransmits,
    ...datagramFigures(datagrams, { seconds, sent, received }),
    isCapped: false,
    startMs: null,
    firstDataMs: null,
    limit: null,
  }
}

/** A receiver finds losses by the gaps between datagrams. Those after the last arrival show only in the bytes. */
export function datagramFigures(
  datagrams: { readonly packets: number; readonly lost: number; readonly jitterMs: number } | null,
  { seconds, sent, received }: Pick<IperfFigures, 'seconds' | 'sent' | 'received'>,
): Pick<IperfFigures, 'lostPercent' | 'jitterMs'> {
  if (datagrams === null) return { lostPercent: null, jitterMs: null }
  if (received === 0) return { lostPercent: 100, jitterMs: null }
  const { packets, lost, jitterMs } = datagrams
  const missing = Math.round(packets * (1 - received / sent))
  const overtaken = Math.ceil((packets * OVERTAKEN_SECONDS) / seconds)
  return { lostPercent: (100 * (missing - lost > overtaken ? missing : lost)) / packets, jitterMs }
}

export function iperfReport(flow: LabFlow, test: Promise<IperfFigures>): Promise<IperfReport> {
  return test.then(
    figures => ({ ...flow, ...figures, failed: null }),
    (error: Error) => ({ ...flow, ...NO_FIGURES, failed: error.message }),
  )
}

/** The end of a result's line, behind the throughput. */
export function iperfNotes({
  lostPercent,
  jitterMs,
  isCapped,
}: Pick<IperfFigures, 'lostPercent' | 'jitterMs' | 'isCapped'>): string {
  const lost = lostPercent === null ? '' : `, ${lostPercent.toFixed(2)} % lost`
  const jitter = jitterMs === null ? '' : `, jitter ${jitterMs.toFixed(3)} ms`
  const cap = isCapped ? ' (the limit of a simulated sender: give a link or the event a rate)' : ''
  return lost + jitter + cap
}
