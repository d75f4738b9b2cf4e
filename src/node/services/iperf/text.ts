/** Formats a throughput test like iperf3. */

import { formatInUnits } from '../../../stack/base/text/quantities.ts'
import type { DatagramFigures } from './datagram-header.ts'
import type { EndLine, EndStream, IntervalLine, StartLine } from './lines.ts'
import { datagramSum, endDatagrams, endSum, type IperfSide, intervalSum, rate } from './report.ts'

const RULE = '- - - - - - - - - - - - - - - - - - - - - - - - -'

/** Rounds to three significant digits, as iperf3 does: `9.33`, `67.1`, `480`. */
function digits(value: number): string {
  return value < 9.995 ? value.toFixed(2) : value < 99.95 ? value.toFixed(1) : value.toFixed(0)
}

const scaled = (value: number, step: number, units: readonly string[]): string =>
  formatInUnits(value, step, units, amount => digits(amount).padStart(4))

/** Formats a size, such as `1.00 MBytes`. */
export const formatBytes = (bytes: number): string =>
  scaled(bytes, 1_024, ['Bytes', 'KBytes', 'MBytes', 'GBytes', 'TBytes'])

/** Formats a rate, such as `67.1 Gbits/sec`. */
export const formatRate = (bitsPerSecond: number): string =>
  scaled(bitsPerSecond, 1_000, ['bits/sec', 'Kbits/sec', 'Mbits/sec', 'Gbits/sec', 'Tbits/sec'])

function row(
  id: string,
  start: number,
  end: number,
  bytes: number,
  bitsPerSecond: number,
  rest: string,
): string {
  const time = `${start.toFixed(2)}-${end.toFixed(2)}`.padStart(11).padEnd(14)
  return `[${id}] ${time} sec  ${formatBytes(bytes).padEnd(11)}  ${formatRate(bitsPerSecond).padEnd(14)}  ${rest}`.trimEnd()
}

const formatId = (number: number): string => String(number).padStart(3)

export function formatStart({ parameters, streams }: StartLine): string {
  const lines = streams.map(
    ({ number, local, remote }) =>
      `[${formatId(number)}] local ${local.address} port ${local.port} connected to ${remote.address} port ${remote.port}`,
  )
  const direction = { forward: 'the client sends', reverse: 'the server sends', both: 'both send' }[
    parameters.direction
  ]
  const more = parameters.protocol === 'udp' ? 'Jitter    Lost/Total Datagrams' : 'Retr  Cwnd    '
  lines.push(`[ ID] Interval            Transfer     Bitrate         ${more}  (${direction})`)
  return lines.join('\n')
}

/** Whether there are streams in both directions; each line then shows its direction. */
const isBidirectional = (streams: readonly { readonly sending: boolean }[]): boolean =>
  new Set(streams.map(({ sending }) => sending)).size > 1

const hasDatagrams = (streams: readonly { readonly datagrams: DatagramFigures | null }[]): boolean =>
  streams.some(({ datagrams }) => datagrams !== null)

const role = (both: boolean, sending: boolean): string => (!both ? '' : sending ? 'TX  ' : 'RX  ')

/** Formats jitter and loss, such as `0.012 ms  0/861 (0%)`. */
function formatDatagrams({ jitterMs, lost, packets }: DatagramFigures): string {
  const percent = packets === 0 ? 0 : (lost / packets) * 100
  return `${jitterMs.toFixed(3)} ms  ${lost}/${packets} (${percent < 0.01 ? '0' : percent.toPrecision(2)}%)`
}

export const formatInterval = (line: IntervalLine): string =>
  intervalRows(line, () => (line.omitted ? '  (omitted)' : ''))

/** The summary of a test that was cut short. @param totals - all its intervals as one */
export function formatPartialSummary(totals: IntervalLine): string {
  const streams = totals.streams.map(stream => ({ ...stream, figures: null }))
  const rows = intervalRows(
    { ...totals, streams },
    sending => `  ${sending ? 'sender' : 'receiver'} (cut short)`,
  )
  return `${endHead(hasDatagrams(streams))}\n${rows}`
}

const endHead = (isUdp: boolean): string =>
  `${RULE}\n[ ID] Interval            Transfer     Bitrate         ${isUdp ? 'Jitter    Lost/Total Datagrams' : 'Retr'}`

function intervalRows(line: IntervalLine, note: (sending: boolean) => string): string {
  const { start, end, streams } = line
  const isUdp = hasDatagrams(streams)
  const both = isBidirectional(streams)
  const lines = streams.map(({ number, sending, bytes, retransmits, figures, datagrams }) => {
    const retransmitColumn = retransmits === null || isUdp ? '' : String(retransmits).padStart(4)
    const fared = datagrams === null ? '' : formatDatagrams(datagrams)
    const cwnd = figures === null ? '' : formatBytes(figures.cwndBytes).padStart(12)
    const rest = `${role(both, sending)}${retransmitColumn}${cwnd}${fared}${note(sending)}`
    return row(formatId(number), start, end, bytes, rate(bytes, end - start), rest)
  })
  for (const sending of [true, false]) {
    if (streams.filter(stream => stream.sending === sending).length < 2) continue
    const { bytes, bitsPerSecond, retransmits } = intervalSum(line, sending)
    const retransmitColumn = retransmits === null || isUdp ? '' : String(retransmits).padStart(4)
    const sum = datagramSum(streams, sending)
    const fared = sum === null ? '' : formatDatagrams(sum)
    lines.push(
      row(
        'SUM',
        start,
        end,
        bytes,
        bitsPerSecond,
        `${role(both, sending)}${retransmitColumn}${fared}${note(sending)}`,
      ),
    )
  }
  return lines.join('\n')
}

const SIDES: readonly IperfSide[] = ['sent', 'received']

export function formatEnd(line: EndLine): string {
  const { streams } = line
  // UDP has no retransmissions, so that column shows jitter.
  const isUdp = hasDatagrams(streams)
  const both = isBidirectional(streams)
  const lines = [endHead(isUdp)]
  const add = (id: string, sending: boolean, side: IperfSide, summed: readonly EndStream[]): void => {
    const { bytes, seconds, retransmits } = endSum({ streams: summed }, sending, side)
    const datagrams = endDatagrams(summed, sending, side)
    const retransmitColumn = side === 'sent' && retransmits !== null ? String(retransmits).padStart(4) : ''
    const fared = datagrams === null ? retransmitColumn : formatDatagrams(datagrams)
    const subject = side === 'sent' ? 'sender' : 'receiver'
    const rest = `${role(both, sending)}${fared.padEnd(4)}  ${subject}`
    lines.push(row(id, 0, seconds, bytes, rate(bytes, seconds), rest))
  }
  for (const stream of streams) {
    const { number, sending } = stream
    for (const side of SIDES) add(formatId(number), sending, side, [stream])
  }
  for (const sending of [true, false]) {
    if (streams.filter(stream => stream.sending === sending).length < 2) continue
    for (const side of SIDES) add('SUM', sending, side, streams)
  }
  return lines.join('\n')
}
