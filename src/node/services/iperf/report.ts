/** The summary of a test, from both sides' results: as the last line, and as iperf3's JSON document. */
import type { DatagramFigures } from './datagram-header.ts'
import type { EndLine, EndStream, IntervalLine, IntervalStream, LineStream, StartLine } from './lines.ts'
import type { SideResults, StreamResult } from './results.ts'

/** Combines both sides' results. @param own - the results of the reporting side */
export function endLine(streams: readonly LineStream[], own: SideResults, remote: SideResults): EndLine {
  return {
    kind: 'end',
    streams: streams.map(({ number, sending }): EndStream => {
      const mine = resultOf(own, number)
      const theirs = withoutWarmUp(resultOf(remote, number), mine, sending)
      const [sender, receiver] = sending ? [mine, theirs] : [theirs, mine]
      const datagrams = datagramsOf(sender, receiver)
      return {
        number,
        sending,
        sent: sender.bytes,
        sentSeconds: sender.seconds,
        received: receiver.bytes,
        receivedSeconds: receiver.seconds,
        retransmits: sender.retransmits < 0 ? null : sender.retransmits,
        datagrams,
        ...(datagrams === null ? {} : { packetsSeen: receiver.packets }),
      }
    }),
    cpu: { own: own.cpu, remote: remote.cpu },
    congestion: { own: own.congestion, remote: remote.congestion },
    ...(remote.output === undefined ? {} : { serverOutput: remote.output }),
  }
}

/**
 * Before 3.14, iperf3 counts the datagrams and losses of the warm-up too, and does not report how many those were. Its
 * bytes are right, and the rest follows from them.
 * @param sending - whether `mine` is the sender's result
 */
function withoutWarmUp(theirs: StreamResult, mine: StreamResult, sending: boolean): StreamResult {
  const { omittedPackets = 0, datagramBytes = 0 } = mine
  if (theirs.omittedPackets !== undefined || omittedPackets === 0) return theirs
  const counted = Math.round(theirs.bytes / datagramBytes)
  if (!sending) return { ...theirs, packets: counted }
  const errors = Math.min(theirs.errors, Math.max(0, theirs.packets - omittedPackets - counted))
  return { ...theirs, packets: counted + errors, errors }
}

/** @returns null for a stream without datagrams */
function datagramsOf(sender: StreamResult, receiver: StreamResult): DatagramFigures | null {
  if (sender.packets === 0 && receiver.packets === 0) return null
  // Use the sender's count: the receiver cannot count packets lost after the last one that arrived.
  const { errors: lost, outOfOrder = 0, jitter } = receiver
  return { packets: sender.packets, lost, outOfOrder, jitterMs: jitter * 1_000 }
}

const EMPTY_RESULT: StreamResult = {
  number: 0,
  bytes: 0,
  retransmits: -1,
  seconds: 0,
  jitter: 0,
  errors: 0,
  packets: 0,
}

function resultOf({ streams }: SideResults, number: number): StreamResult {
  return streams.find(stream => stream.number === number) ?? EMPTY_RESULT
}

/** Figures of one direction of an interval, all streams together. */
interface Sum {
  readonly bytes: number
  readonly bitsPerSecond: number
  readonly retransmits: number | null
}

/** @param sending - true for the streams that this side sends */
export function intervalSum(line: IntervalLine, sending: boolean): Sum {
  const own = line.streams.filter(stream => stream.sending === sending)
  return sumOf(own.map(({ bytes, retransmits }) => ({ bytes, seconds: line.end - line.start, retransmits })))
}

export type IperfSide = 'sent' | 'received'

export function endSum(
  line: Pick<EndLine, 'streams'>,
  sending: boolean,
  side: IperfSide,
): Sum & { seconds: number } {
  const own = line.streams.filter(stream => stream.sending === sending)
  const seconds = Math.max(0, ...own.map(stream => stream[`${side}Seconds`]))
  const parts = own.map(stream => ({ bytes: stream[side], seconds, retransmits: stream.retransmits }))
  return { ...sumOf(parts), seconds }
}

function sumOf(parts: readonly { bytes: number; seconds: number; retransmits: number | null }[]): Sum {
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0)
  const known = parts.filter(({ retransmits }) => retransmits !== null)
  return {
    bytes,
    bitsPerSecond: rate(bytes, parts[0]?.seconds ?? 0),
    retransmits: known.length === 0 ? null : known.reduce((sum, part) => sum + part.retransmits!, 0),
  }
}

export function rate(bytes: number, seconds: number): number {
  return seconds <= 0 ? 0 : (bytes * 8) / seconds
}

/**
 * The document that `iperf3 --json` writes, as far as its keys apply here.
 * @param version - version of the reporting program
 */
export function iperfDocument(
  version: string,
  start: StartLine | null,
  intervals: readonly IntervalLine[],
  end: EndLine | null,
): Record<string, unknown> {
  return {
    start: start === null ? {} : startDocument(version, start),
    intervals: intervals.map(intervalDocument),
    end: end === null ? {} : endDocument(end),
    ...(end?.serverOutput === undefined ? {} : { server_output_text: end.serverOutput }),
  }
}

function startDocument(version: string, { parameters, streams }: StartLine): Record<string, unknown> {
  const [first] = streams
  return {
    version: `putnext ${version}`,
    connected: streams.map(({ number, local, remote }) => ({
      socket: number,
      local_host: local.address,
      local_port: local.port,
      remote_host: remote.address,
      remote_port: remote.port,
    })),
    ...(first === undefined
      ? {}
      : { connecting_to: { host: first.remote.address, port: first.remote.port } }),
    test_start: {
      protocol: parameters.protocol.toUpperCase(),
      num_streams: parameters.parallel,
      blksize: parameters.blockBytes,
      omit: parameters.omitSeconds,
      duration: parameters.seconds,
      bytes: parameters.bytes,
      blocks: parameters.blocks,
      reverse: parameters.direction === 'reverse' ? 1 : 0,
      bidir: parameters.direction === 'both' ? 1 : 0,
      tos: parameters.trafficClass ?? 0,
      target_bitrate: parameters.bitsPerSecond,
      fqrate: parameters.pacedBitsPerSecond ?? 0,
    },
  }
}

export function intervalDocument(line: IntervalLine): Record<string, unknown> {
  const time = { start: line.start, end: line.end, seconds: line.end - line.start }
  const sumFor = (sending: boolean): Record<string, unknown> => {
    const { bytes, bitsPerSecond, retransmits } = intervalSum(line, sending)
    const sent = retransmits === null ? {} : { retransmits }
    const datagrams = datagramSum(line.streams, sending)
    const fared = datagrams === null ? {} : datagramDocument(datagrams)
    return {
      ...time,
      bytes,
      bits_per_second: bitsPerSecond,
      ...sent,
      ...fared,
      omitted: line.omitted,
      sender: sending,
    }
  }
  const first = line.streams[0]?.sending ?? true
  const both = line.streams.some(({ sending }) => sending !== first)
  return {
    streams: line.streams.map((stream: IntervalStream) => ({
      socket: stream.number,
      ...time,
      bytes: stream.bytes,
      bits_per_second: rate(stream.bytes, time.seconds),
      ...(stream.retransmits === null ? {} : { retransmits: stream.retransmits }),
      ...(stream.datagrams === null ? {} : datagramDocument(stream.datagrams)),
      ...(stream.figures === null ? {} : { snd_cwnd: stream.figures.cwndBytes, rtt: stream.figures.rttUs }),
      omitted: line.omitted,
      sender: stream.sending,
    })),
    sum: sumFor(first),
    ...(both ? { sum_bidir_reverse: sumFor(!first) } : {}),
  }
}

function datagramDocument({ packets, lost, outOfOrder, jitterMs }: DatagramFigures): Record<string, number> {
  const lost_percent = packets === 0 ? 0 : (lost / packets) * 100
  return { packets, lost_packets: lost, lost_percent, out_of_order: outOfOrder, jitter_ms: jitterMs }
}

/** Totals of all streams in one direction; jitter is their mean. @returns null without datagrams */
export function datagramSum(
  streams: readonly (LineStream & { readonly datagrams: DatagramFigures | null })[],
  sending: boolean,
): DatagramFigures | null {
  const all = streams.flatMap(stream =>
    stream.sending === sending && stream.datagrams !== null ? [stream.datagrams] : [],
  )
  if (all.length === 0) return null
  const add = (key: keyof DatagramFigures): number => all.reduce((sum, one) => sum + one[key], 0)
  return {
    packets: add('packets'),
    lost: add('lost'),
    outOfOrder: add('outOfOrder'),
    jitterMs: add('jitterMs') / all.length,
  }
}

/** The datagrams of one direction, as one end counted them. A sender sees no loss. @returns null without datagrams */
export function endDatagrams(
  streams: readonly EndStream[],
  sending: boolean,
  side: IperfSide,
): DatagramFigures | null {
  const sum = datagramSum(streams, sending)
  if (sum === null) return null
  if (side === 'sent') return { packets: sum.packets, lost: 0, outOfOrder: 0, jitterMs: 0 }
  const own = streams.filter(stream => stream.sending === sending)
  return { ...sum, packets: own.reduce((all, { packetsSeen = 0 }) => all + packetsSeen, 0) }
}

function endDocument(line: EndLine): Record<string, unknown> {
  const part = (bytes: number, seconds: number, sender: boolean): Record<string, unknown> => ({
    start: 0,
    end: seconds,
    seconds,
    bytes,
    bits_per_second: rate(bytes, seconds),
    sender,
  })
  const sumFor = (sending: boolean, side: IperfSide): Record<string, unknown> => {
    const { bytes, seconds, retransmits } = endSum(line, sending, side)
    const retransmitField = side === 'sent' && retransmits !== null ? { retransmits } : {}
    const datagrams = endDatagrams(line.streams, sending, side)
    if (datagrams === null) return { ...part(bytes, seconds, sending), ...retransmitField }
    return { ...part(bytes, seconds, side === 'sent'), ...datagramDocument(datagrams) }
  }
  /** UDP has a third sum: what the sender sent, with the receiver's loss and jitter. */
  const udpSum = (key: string, sending: boolean): Record<string, unknown> => {
    const datagrams = datagramSum(line.streams, sending)
    const { bytes, seconds } = endSum(line, sending, 'sent')
    return datagrams === null
      ? {}
      : { [key]: { ...part(bytes, seconds, sending), ...datagramDocument(datagrams) } }
  }
  const first = line.streams[0]?.sending ?? true
  const both = line.streams.some(({ sending }) => sending !== first)
  const { own, remote } = line.cpu
  const sending = line.streams.some(stream => stream.sending)
  const { congestion } = line
  const [sender, receiver] = sending
    ? [congestion.own, congestion.remote]
    : [congestion.remote, congestion.own]
  return {
    streams: line.streams.map(stream => ({
      ...(stream.datagrams === null
        ? {}
        : {
            udp: {
              socket: stream.number,
              ...part(stream.sent, stream.sentSeconds, stream.sending),
              ...datagramDocument(stream.datagrams),
            },
          }),
      sender: {
        socket: stream.number,
        ...part(stream.sent, stream.sentSeconds, stream.sending),
        ...(stream.retransmits === null ? {} : { retransmits: stream.retransmits }),
      },
      receiver: { socket: stream.number, ...part(stream.received, stream.receivedSeconds, stream.sending) },
    })),
    ...udpSum('sum', first),
    sum_sent: sumFor(first, 'sent'),
    sum_received: sumFor(first, 'received'),
    ...(both
      ? {
          ...udpSum('sum_bidir_reverse', !first),
          sum_sent_bidir_reverse: sumFor(!first, 'sent'),
          sum_received_bidir_reverse: sumFor(!first, 'received'),
        }
      : {}),
    cpu_utilization_percent: {
      host_total: own.total,
      host_user: own.user,
      host_system: own.system,
      remote_total: remote.total,
      remote_user: remote.user,
      remote_system: remote.system,
    },
    sender_tcp_congestion: sender,
    receiver_tcp_congestion: receiver,
  }
}
