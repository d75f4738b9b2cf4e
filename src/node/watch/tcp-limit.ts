/**
 * Says what limits a TCP connection over a span of samples. Across a tunnel between machines, the cause is `unknown` if
 * the connection retransmits while any tunnel loses frames, if its round trip has grown by a quarter without a sampled
 * queue, or if an earlier loss keeps its window small. A flow far below its fair share of a full link gets the cause
 * that holds it back instead of `rate`, unless its round trip is mostly spent in that link's queue.
 */

import type { TcpSample } from '../../stack/base/tcp-sample.ts'
import { bytesText } from '../../stack/base/text/quantities.ts'
import {
  FULL_LOAD,
  type KnownQueue,
  knownQueues,
  type QueueLoad,
  queuesOnPath,
  timeWeightedMean,
} from './bottleneck.ts'
import type {
  ConnectionEntry,
  FaultEntry,
  Outline,
  OutlineLink,
  RateQueueEntry,
  TunnelEntry,
} from './entries.ts'
import { bitsText, usText } from './figures.ts'
import { inferUnsampledQueue, type UnsampledQueue } from './unsampled-queue.ts'

export type LimitCause =
  | 'rate'
  | 'loss'
  | 'window'
  | 'program'
  | 'round-trip'
  | 'send-buffer'
  | 'slow-start'
  | 'path'
  | 'idle'
  | 'unknown'

/** All samples are those of one span, oldest first. */
export interface LimitEvidence {
  /** Samples of one end, which may send or receive. */
  readonly own: readonly ConnectionEntry[]
  /** Samples of the other end, if it is watched. */
  readonly peer?: readonly ConnectionEntry[]
  /** Samples of all the lab's queues. */
  readonly queues?: readonly RateQueueEntry[]
  /** In place of `queues`, if `own` sends: the queues on the way of its data, and of its ACKs. */
  readonly paths?: Readonly<Record<'data' | 'acks', readonly KnownQueue[]>>
  /** Losses of all the lab's tunnels, up to {@link TUNNEL_REPORT_US} after the span. */
  readonly tunnels?: readonly TunnelEntry[]
  /** The faults until the end of the span, also those from before it. */
  readonly faults?: readonly Pick<FaultEntry, 'action' | 'options'>[]
  readonly outline?: Outline
}

export interface TcpLimit {
  readonly cause: LimitCause
  /** One sentence, with figures. */
  readonly text: string
  /** Throughput in the busier direction, in bit/s; null if a single sample cannot show it. */
  readonly rate: number | null
  /** The names of the links that the cause `rate` blames: several if a faster one alone would gain little. */
  readonly links: readonly string[]
  /** The tightest queue on the data's way, or the ACKs' if that is the limit: `node` and `link` of its entries, and the link's name. */
  readonly bottleneck: { readonly node: string; readonly link: string; readonly name: string } | null
}

/** Longest delay before a loss in a tunnel between machines is reported, in µs. */
export const TUNNEL_REPORT_US = 1_000_000

/** The least estimated gain of a remedy whose cause is named, as a factor. It is 20 %, and a margin for errors. */
const GAIN_MIN = 1.3

/** The load below which a link's rate is not blamed for the overflows of its queue. */
const LOAD_MIN = 0.25

/** The use of a link from which larger windows would only lengthen its queue. */
export const SATURATED = 0.95

/** The busier direction of a connection. Either end may have no samples. */
interface DataFlow {
  readonly sender: readonly ConnectionEntry[]
  readonly receiver: readonly ConnectionEntry[]
  readonly rate: number
  /** The queues on the data's way, the tightest first. */
  readonly path: readonly QueueLoad[]
  /** The busiest queue on the way back. */
  readonly ackQueue: QueueLoad | undefined
  readonly hasEnded: boolean
  /** True if a queue on the way would have samples: in a lab, unless it is too busy to report them. */
  readonly seesQueues: boolean
  readonly unsampledQueue: UnsampledQueue
  readonly isSimulated: boolean
  /** True if the loads of the queues come from the links' own meters. */
  readonly hasExactLoads: boolean
  /** State of the tunnels between a lab's machines; null if the flow passes none. */
  readonly tunnel: 'loses' | 'delivers' | null
}

type LimitFinding = readonly [cause: LimitCause, text: string, blamed?: readonly QueueLoad[]]

const TUNNEL_LOSS_TEXT = 'A tunnel between the machines loses frames'

const counterDelta = (
  samples: readonly ConnectionEntry[],
  total: 'acked' | 'received' | 'retransmits',
): number => Math.max(0, (samples.at(-1)?.[total] ?? 0) - (samples[0]?.[total] ?? 0))
const pendingBytes = (one?: TcpSample): number => (one ? one.sent + one.unsent - one.acked : 0)
const percent = (share: number): string => `${Number((share * 100).toPrecision(2))} %`
const portOf = (endpoint: string): number => Number(endpoint.slice(endpoint.lastIndexOf(':') + 1))
const limitText = (cause: string, { rate }: DataFlow): string => `${cause} limits it to ${bitsText(rate)}`
const perRttText = ({ sender }: DataFlow, read: (one: ConnectionEntry) => number): string =>
  `${bytesText(timeWeightedMean(sender, read))} in each round trip of ${usText(timeWeightedMean(sender, one => one.rttUs))}`

export function diagnoseLimit(evidence: LimitEvidence): TcpLimit {
  const { own, peer = [], queues = [], tunnels = [], faults = [], outline, paths } = evidence
  const isSender =
    counterDelta(own, 'acked') + pendingBytes(own.at(-1)) >=
    counterDelta(own, 'received') + pendingBytes(peer.at(-1))
  const [sender, receiver] = isSender ? [activeSamples(own), peer] : [activeSamples(peer), own]
  const timed = sender.length > 1 || receiver.length < 2 ? sender : receiver
  const [first, last] = [timed[0], timed.at(-1)]
  // SACKed bytes have arrived too. Without them, a hole that is filled would look like a burst.
  const sacked = (last?.sacked ?? 0) - (first?.sacked ?? 0)
  const bytes =
    timed === sender
      ? Math.max(0, counterDelta(sender, 'acked') + sacked)
      : counterDelta(receiver, 'received')
  const [fromUs, toUs] = [first?.us ?? 0, last?.us ?? 0]
  const rate = toUs > fromUs ? Math.round((bytes * 8e6) / (toUs - fromUs)) : 0
  const during = queues.filter(({ us }) => us >= fromUs && us <= toUs)
  const rttUs = Math.max(...[own, peer].map(end => end.at(-1)?.rttUs ?? 0))
  const buildFlow = (
    from: readonly ConnectionEntry[],
    to: readonly ConnectionEntry[],
    bytes: number,
    known: readonly KnownQueue[] | undefined,
  ): QueueLoad[] => {
    const delivery = { from: from[0]?.node, to: to[0]?.node, ports: portsOf(from[0], to[0]), bytes, rttUs }
    return known ? knownQueues(known, delivery, outline) : queuesOnPath(during, delivery, outline)
  }
  const path = buildFlow(sender, receiver, bytes, paths?.data)
  const [ackQueue] = buildFlow(receiver, sender, 0, paths?.acks)
  const hasEnded = [own, peer].some(end => end.at(-1)?.state === 'CLOSED')
  const isReported =
    (outline?.mode !== 'netns' && !paths) ||
    (during.at(-1)?.us ?? 0) - (during[0]?.us ?? 0) > (toUs - fromUs) / 2
  const hasRates = outline?.links.some(({ impair }) =>
    Object.keys(impair ?? {}).some(key => /(rate|trace)$/.test(key)),
  )
  const seesQueues = path.length > 0 || ((outline?.mode ?? 'node') !== 'node' && (!hasRates || isReported))
  const tunnelState = tunnels.length > 0 ? 'loses' : 'delivers'
  const tunnel = mayPassTunnel(outline, own[0]?.node, peer[0]?.node) ? tunnelState : null
  const unsampledQueue = inferUnsampledQueue(sender, rate, [...path, ackQueue ?? []].flat(), faults, outline)
  const lab = { seesQueues, unsampledQueue, isSimulated: outline?.mode === 'sim', tunnel } as const
  const flow: DataFlow = {
    sender,
    receiver,
    rate,
    path,
    ackQueue,
    hasEnded,
    hasExactLoads: !!paths,
    ...lab,
  }
  const isMeasured = toUs > fromUs || !lacksSamples(own, peer)
  const [cause, text, blamed = []] = isMeasured
    ? (explainStall(flow) ??
      explainSlowReader(flow) ??
      (timed === sender ? weighAgainstTunnel(flow, diagnoseSender(flow)) : diagnoseReceiver(flow)))
    : (['unknown', 'It is too early to say: there is only one sample'] satisfies LimitFinding)
  const tightest = blamed[0] ?? path[0]
  const bottleneck = tightest
    ? { node: tightest.samples[0]!.node, link: tightest.samples[0]!.link, name: tightest.name }
    : null
  return {
    cause,
    text: `${text}.`,
    rate: isMeasured ? rate : null,
    links: blamed.map(one => one.name),
    bottleneck,
  }
}

/** True if data is under way, and neither end has the two samples that show a rate. */
export function lacksSamples(own: readonly ConnectionEntry[], peer: readonly ConnectionEntry[]): boolean {
  const hasDataInFlight = (one: ConnectionEntry): boolean =>
    !/^(CLOSED|SYN-SENT)$/.test(one.state) &&
    one.backoff === 0 &&
    pendingBytes(one) > 0 &&
    one.peerWindow >= one.mss
  return own.length < 2 && peer.length < 2 && [...own, ...peer].some(hasDataInFlight)
}

const portsOf = (from?: ConnectionEntry, to?: ConnectionEntry): number[] => [
  ...(from ? [portOf(from.local) * 65_536 + portOf(from.remote)] : []),
  ...(to ? [portOf(to.remote) * 65_536 + portOf(to.local)] : []),
]

/** Leaves out the handshake, whose SYN Linux counts as a byte, and the idle time before and after a transfer. */
function activeSamples(all: readonly ConnectionEntry[]): readonly ConnectionEntry[] {
  const opened = all.findIndex(({ state }) => state !== 'SYN-SENT')
  const samples = all.slice(Math.max(0, opened))
  const isActive = (one: ConnectionEntry, at: number): boolean =>
    one.state !== 'CLOSED' && (pendingBytes(one) > 1 || one.acked > (samples[at - 1] ?? one).acked + 1)
  const active = samples.slice(samples.findIndex(isActive), samples.findLastIndex(isActive) + 1)
  return active.length > 2 ? active : samples
}

function explainStall({ sender, rate, hasEnded, tunnel }: DataFlow): LimitFinding | null {
  const last = sender.at(-1)
  if (last?.state === 'SYN-SENT') return ['path', `It waits for ${last.remote} to answer its SYN`]
  if (last === undefined || pendingBytes(last) === 0) {
    if (rate > 0) return null
    return ['idle', hasEnded ? 'It has ended' : 'It is idle: there is nothing to send']
  }
  const stalledUs = last.us - sender.find(({ acked }) => acked === last.acked)!.us
  const isLong = last.backoff > 3 || stalledUs >= Math.max(1e6, 4 * last.rttUs, (last.us - sender[0]!.us) / 3)
  const waiting = `${bytesText(pendingBytes(last))} wait`
  if (last.peerWindow < last.mss)
    return rate > 0
      ? null
      : ['window', `The peer's window is closed: its program does not read, and ${waiting}`]
  if (isLong && tunnel === 'loses') return ['unknown', `${TUNNEL_LOSS_TEXT}, or the path is cut: ${waiting}`]
  if (isLong)
    return [
      'path',
      `The path is cut or the peer is gone: ${waiting}, with no ACK for at least ${usText(stalledUs)}`,
    ]
  if (rate > 0 || counterDelta(sender, 'retransmits') > 0) return null
  return hasEnded ? ['idle', 'It has ended'] : ['unknown', `It is too early to say: ${waiting} for an ACK`]
}

function explainSlowReader(flow: DataFlow): LimitFinding | null {
  const { sender, receiver } = flow
  const isUnread =
    receiver.length > 1 &&
    timeWeightedMean(receiver, one => one.unread > Math.max(one.ownWindow, one.mss)) > 0.6
  const closed =
    sender.length > 1 ? timeWeightedMean(sender, one => one.unsent > 0 && one.peerWindow < one.mss) : 0
  if (!isUnread && closed < 0.3) return null
  const proof = isUnread
    ? `leaves ${bytesText(timeWeightedMean(receiver, one => one.unread))} unread`
    : `keeps it closed ${percent(closed)} of the time`
  return [
    'window',
    `${limitText("The peer's window", flow)}: the receiving program reads slowly, and ${proof}`,
  ]
}

function diagnoseReceiver(flow: DataFlow): LimitFinding {
  const [queue] = flow.path
  if (queue !== undefined && queue.load >= FULL_LOAD && queue.room < GAIN_MIN) return explainLinkRate(flow)
  return [
    'unknown',
    `It receives ${bitsText(flow.rate)} and its program keeps up; only the sender's samples can say more`,
  ]
}

/** After the program's last write, an empty buffer says nothing about it. */
const isSendBufferEmpty = (one: TcpSample): boolean =>
  one.unsent < one.mss && one.sent - one.acked + one.mss <= one.cwnd && /^(EST|CLOSE-)/.test(one.state)

/** A sender that paces keeps a part of its buffer unsent. */
export const fillsSendBuffer = (one: TcpSample): boolean =>
  one.isBufferFull && (isSendBufferEmpty(one) || pendingBytes(one) < one.cwnd)

/** A sender that paces leaves a part of the window unused, even if that is the smaller of the two. */
export const fillsPeerWindow = (one: TcpSample, rate: number): boolean =>
  one.unsent > 0 &&
  !(one.isBufferFull && isSendBufferEmpty(one) && pendingBytes(one) + 2 * one.mss < 0.9 * one.peerWindow) &&
  one.sacked === 0 &&
  Math.max(one.sent - one.acked + one.mss, (rate * one.rttUs) / 8e6) >=
    (one.cwnd > one.peerWindow ? 0.4 : 0.75) * one.peerWindow

function diagnoseSender(flow: DataFlow): LimitFinding {
  const { sender, rate, path } = flow
  const starved = timeWeightedMean(sender, one => isSendBufferEmpty(one) && !one.isBufferFull)
  const fillsBuffer = timeWeightedMean(sender, fillsSendBuffer) > 0.5
  if (starved >= 0.3 && !fillsBuffer) return explainStarvation(flow, starved)
  if (isAppPaced(flow) && linkHeadroom(flow) >= GAIN_MIN)
    return ['unknown', `It lags at times, but its ${bitsText(rate)} are nearly all that the program writes`]
  const hasQueue = timeWeightedMean(sender, one => one.rttUs > 1.25 * one.minRttUs + 3_000) > 0.6
  if ((hasQueue && !flow.seesQueues) || flow.unsampledQueue === 'long') return explainUnknownRate(flow)
  if (timeWeightedMean(sender, one => fillsPeerWindow(one, rate)) > 0.5) {
    const text = `${limitText("The peer's window", flow)}: it allows ${perRttText(flow, one => one.peerWindow)}`
    return weighAgainstLinks(flow, ['window', text])
  }
  if (fillsBuffer)
    return weighAgainstLinks(flow, [
      'send-buffer',
      `${limitText('The send buffer', flow)}: it holds ${perRttText(flow, pendingBytes)}`,
    ])
  if (flow.unsampledQueue === 'short') return explainUnknownRate(flow)
  const suspect = flow.isSimulated ? '' : ': the CPU may be the limit'
  const unknown = `No link, loss or window explains its ${bitsText(rate)}${suspect}`
  return (
    explainRandomLoss(flow) ??
    (hasQueue && isFull(flow.ackQueue) && !isFull(path[0])
      ? explainAckRate(flow)
      : explainCongestion(flow)) ??
    (hasQueue && path.length === 0 ? explainUnknownRate(flow) : ['unknown', unknown])
  )
}

/** Only neighbours on one machine are certain to need no tunnel. */
function mayPassTunnel(outline: Outline | undefined, ...nodes: (string | undefined)[]): boolean {
  if (!outline?.nodes.some(({ machine }) => machine !== outline.nodes[0]!.machine)) return false
  const [one, other] = nodes.map(node => outline.nodes.find(({ name }) => name === node))
  if (one === undefined || one.machine !== other?.machine) return true
  const joinsBoth = ({ ends }: OutlineLink): boolean =>
    nodes.every(name => ends.some(end => end.node === name))
  return one !== other && !outline.links.some(joinsBoth)
}

/** Withdraws a finding that a tunnel between machines may explain too. A tunnel's queues are not sampled. */
function weighAgainstTunnel(flow: DataFlow, finding: LimitFinding): LimitFinding {
  const { sender, tunnel } = flow
  const [cause, text, [blamed] = []] = finding
  if (tunnel === null || isFull(blamed) || cause === 'program' || cause === 'round-trip') return finding
  const [resent, rate] = [counterDelta(sender, 'retransmits'), bitsText(flow.rate)]
  if (tunnel === 'loses' && resent > 0)
    return [
      'unknown',
      `${TUNNEL_LOSS_TEXT}, and may limit it to ${rate}: ${resent} of its segments were sent again`,
    ]
  if (cause === 'loss' && resent > 0) return finding
  const { minRttUs } = sender.at(-1)!
  const rttUs = timeWeightedMean(sender, one => one.rttUs)
  const suspect = `A tunnel between the machines may limit it to ${rate}`
  if ((cause === 'rate' && blamed === undefined) || rttUs / rttInflation(flow) > 1.25 * minRttUs)
    return ['unknown', `${suspect}: the round trip has grown from ${usText(minRttUs)} to ${usText(rttUs)}`]
  if (cause === 'loss') return ['unknown', `${text}. A tunnel between the machines may have caused that loss`]
  return cause === 'unknown' ? [cause, `${text}. ${suspect} as well`] : finding
}

const isFull = (queue: QueueLoad | undefined): boolean => queue !== undefined && queue.load >= FULL_LOAD

/** The factor by which the flow could grow before a link holds it at its fair share. */
const linkHeadroom = ({ path }: DataFlow): number => Math.min(...path.map(({ room }) => room))

/** The factor by which the congestion window could grow before the peer's window or the send buffer holds it. */
function windowHeadroom({ sender }: DataFlow): number {
  const allowed = (one: ConnectionEntry): number =>
    one.isBufferFull ? Math.min(one.peerWindow, pendingBytes(one)) : one.peerWindow
  return timeWeightedMean(sender, allowed) / timeWeightedMean(sender, one => one.cwnd)
}

/** The factor by which the round trip would shrink without the queues. */
function rttInflation({ sender, path, ackQueue }: DataFlow): number {
  const queues = [...path, ackQueue ?? []].flat()
  const waitUs = queues.reduce((sum, one) => sum + one.waitUs, 0)
  const standingUs = queues.reduce((sum, one) => sum + one.leastWaitUs, 0)
  const rttUs = timeWeightedMean(sender, one => one.rttUs)
  const { minRttUs } = sender.at(-1)!
  // A queue that stood before the connection began is a part of its least round trip too.
  const grownUs = rttUs - minRttUs + (standingUs < minRttUs ? standingUs : 0)
  return rttUs / Math.max(1, rttUs - Math.min(grownUs, waitUs))
}

/**
 * Chooses between a cause of the flow's own and the links, by the gain to expect from each remedy. Without its own
 * cause the flow grows to its fair share. Faster links shorten its round trip.
 */
function weighAgainstLinks(flow: DataFlow, own: LimitFinding, linkGain = rttInflation(flow)): LimitFinding {
  const { path, ackQueue } = flow
  const ownGain = linkHeadroom(flow)
  // Other flows refill the queue of a faster link, so only a part of its gain is certain.
  const likelyGain = 1 + 0.6 * (linkGain - 1)
  if (ownGain >= Math.max(GAIN_MIN, likelyGain)) return own
  if (likelyGain >= GAIN_MIN)
    return (ackQueue?.waitUs ?? 0) > (path[0]?.waitUs ?? 0) ? explainAckRate(flow) : explainLinkRate(flow)
  const tightest = path.find(({ room }) => room === ownGain)!
  if (flow.hasExactLoads && tightest.load >= SATURATED) return explainLinkRate(flow)
  return [
    'unknown',
    `It has nearly all that ${tightest.name} can give it, so no single remedy may gain much. ${own[1]}`,
  ]
}

/** True if the program writes steadily and never waits, and a faster network would find little more to deliver. */
function isAppPaced({ sender }: DataFlow): boolean {
  const writtenBytes = (one: ConnectionEntry): number => one.sent + one.unsent
  const writes = sender.filter((one, at) => writtenBytes(one) > writtenBytes(sender[at - 1] ?? one))
  if (writes.length < 0.7 * sender.length || sender.some(one => one.isBufferFull)) return false
  return sender.at(-1)!.unsent < (GAIN_MIN - 1) * counterDelta(sender, 'acked')
}

/** Explains a sender that often has nothing to send. */
function explainStarvation(flow: DataFlow, starved: number): LimitFinding {
  const turns = detectPingPong(flow)
  if (turns === 'yes') return explainRoundTrip(flow)
  if (turns === 'no') return explainSlowWriter(flow, starved)
  return ['unknown', `It sends ${bitsText(flow.rate)}: its program either writes slowly or waits for answers`]
}

function explainSlowWriter(flow: DataFlow, starved: number): LimitFinding {
  const text = `${limitText('The program', flow)}: ${percent(starved)} of the time, TCP has sent all that it wrote`
  // A program that has at times more to send than TCP takes may wait for the link then.
  const linkGain = starved > 0.8 ? 1 : rttInflation(flow)
  return weighAgainstLinks(flow, ['program', text], linkGain)
}

/** Checks that data goes both ways, about once in each round trip. */
function detectPingPong({ sender, receiver }: DataFlow): 'yes' | 'no' | 'perhaps' {
  const changes = (total: 'sent' | 'received'): number =>
    sender.filter((one, at) => one[total] > (sender[at - 1] ?? one)[total]).length
  if (changes('received') <= changes('sent') / 2) return 'no'
  const rttUs = timeWeightedMean(sender, one => one.rttUs)
  const idleRtts = (one: ConnectionEntry): number => (one.sinceSentUs ?? 0) / rttUs
  const [own, peer] = [sender.map(idleRtts), receiver.map(idleRtts)]
  const mean = (trips: readonly number[]): number => trips.reduce((sum, one) => sum + one, 0) / trips.length
  // An end that sends once in each round trip has on average been silent for half of one.
  const meanIdleRtts = mean([...own, ...peer])
  if (!(meanIdleRtts > 0.22 && meanIdleRtts < 0.9)) return 'no'
  // Samples that keep step with the exchange may catch the sender early in its silence, and then the receiver late.
  if (mean(own) > 0.18 || (peer.length > 0 && peer.every(trips => trips > 0.3))) return 'yes'
  return mean(own) > 0.13 ? 'perhaps' : 'no'
}

function explainRoundTrip(flow: DataFlow): LimitFinding {
  const trip = usText(timeWeightedMean(flow.sender, one => one.rttUs))
  return weighAgainstLinks(flow, [
    'round-trip',
    `${limitText('The round trip', flow)}: its ends take turns, and each request waits ${trip} for its answer`,
  ])
}

/** Explains retransmissions, unless the queues on the way have caused most of them. */
function explainRandomLoss(flow: DataFlow): LimitFinding | null {
  const { sender, path } = flow
  const last = sender.at(-1)!
  const losses = sender.filter((one, at) => one.retransmits > (sender[at - 1] ?? one).retransmits)
  // Moments count, not segments: one overflow after slow start outnumbers a minute of random losses.
  const overflows = losses.filter(({ us, rttUs }) =>
    path.some(({ dropsUs }) => dropsUs.some(dropUs => Math.abs(us - dropUs) < 2 * rttUs + 200_000)),
  )
  // Far below its fair share, a flow suffers more from a few random losses than from the overflows.
  const excused = linkHeadroom(flow) > 2 && losses.length - overflows.length > 2 ? 0.75 : 0.5
  if (overflows.length >= excused * losses.length) return null
  const resent = counterDelta(sender, 'retransmits')
  const share = percent(resent / (resent + counterDelta(sender, 'acked') / last.mss))
  const text = `${limitText('Loss', flow)}: ${share} of its segments are sent again, and ${last.congestion} allows ${perRttText(flow, one => one.cwnd)}`
  if (windowHeadroom(flow) < 1.3 && linkHeadroom(flow) >= GAIN_MIN)
    return ['unknown', `${text}. But the peer's window or the send buffer allows hardly more`]
  return weighAgainstLinks(flow, ['loss', text])
}

/** Explains a congestion window that random loss has not lately reduced. */
function explainCongestion(flow: DataFlow): LimitFinding | null {
  const { sender, path } = flow
  const [queue] = path
  const last = sender.at(-1)!
  const window = perRttText(flow, one => one.cwnd)
  const hasOverflowed = path.some(({ dropsUs }) => dropsUs.length > 0)
  const earlierLoss: LimitFinding = [
    'loss',
    `${limitText('Earlier loss', flow)}: ${last.congestion} allows only ${window}`,
  ]
  if (isFull(queue) || (hasOverflowed && counterDelta(sender, 'retransmits') > 0)) {
    const finding = explainLinkRate(flow)
    if (windowHeadroom(flow) > 2 || linkHeadroom(flow) < 1.5) return finding
    return ['unknown', `${finding[1]}. But a small window or send buffer may keep it below its share`]
  }
  if (timeWeightedMean(sender, one => one.isSlowStart) > 0.5 && last.cwnd > sender[0]!.cwnd)
    return [
      'slow-start',
      `${limitText('Slow start', flow)}: the congestion window still grows, and allows ${window}`,
    ]
  if (
    queue !== undefined &&
    (last.congestion === 'bbr' ? queue.load > 0.6 : queue.samples.at(-1)!.dropped > last.retransmits / 2)
  )
    return explainLinkRate(flow)
  if (timeWeightedMean(sender, one => one.sent - one.acked > 0.7 * one.cwnd) < 0.5) return null
  if (last.retransmits > 0) return earlierLoss
  if (last.cwnd <= sender[0]!.cwnd) return null
  return [
    'slow-start',
    `${limitText('The congestion window', flow)}: it still grows after slow start, and allows ${window}`,
  ]
}

const formatQueueRate = ({ samples }: QueueLoad): string =>
  bitsText(timeWeightedMean(samples, one => one.rate))

function explainAckRate(flow: DataFlow): LimitFinding {
  const queue = flow.ackQueue!
  const full = `${queue.name} from ${queue.samples[0]!.node} is full at ${formatQueueRate(queue)}`
  return [
    'rate',
    `${limitText('The rate of the way back', flow)}: ${full}, and ACKs wait ${usText(queue.waitUs)} in its queue`,
    [queue],
  ]
}

function explainLinkRate(flow: DataFlow): LimitFinding {
  const { path } = flow
  const isLimiting = (one: QueueLoad): boolean => isFull(one) || one.dropsUs.length > 0
  const queue = path.find(isLimiting) ?? path[0]!
  const { name, samples, carried, load, waitUs } = queue
  if (load < LOAD_MIN)
    return [
      'unknown',
      `The queue of ${name} overflows in bursts, but the link is only ${percent(load)} used: a longer queue may gain more than a higher rate`,
    ]
  const [first, last] = [samples[0]!, samples.at(-1)!]
  const shared = flow.rate < 0.7 * carried ? ' with other traffic' : ''
  const dropped =
    last.dropped > first.dropped ? `, which dropped or marked ${Math.ceil(last.dropped - first.dropped)}` : ''
  const use =
    load >= FULL_LOAD
      ? `is full at ${formatQueueRate(queue)}${shared}`
      : `is full only in bursts (${percent(load)} on average)`
  const next = path.filter(one => one !== queue && one.room < 2.5 * Math.max(1, queue.room))
  const also =
    next.length === 0 ? '' : `. It has little room on ${next.map(one => one.name).join(' and ')} either`
  return [
    'rate',
    `${limitText("The link's rate", flow)}: ${name} ${use}, and packets wait ${usText(waitUs)} in its queue${dropped}${also}`,
    [queue, ...next],
  ]
}

function explainUnknownRate(flow: DataFlow): LimitFinding {
  const trips = `${usText(flow.sender.at(-1)!.minRttUs)} to ${usText(timeWeightedMean(flow.sender, one => one.rttUs))}`
  return ['rate', `${limitText("A link's rate probably", flow)}: the round trip has grown from ${trips}`]
}
