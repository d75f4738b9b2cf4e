/** Says what limits a TCP connection over a span of samples. */
import type { ConnectionEntry, Outline, RateQueueEntry } from '../../node/watch/entries.ts'
import { bottleneckOf, meanOf, type QueueLoad } from './bottleneck.ts'
import { bitsText, bytesText, usText } from './figures.ts'

export type LimitCause =
  | 'rate'
  | 'loss'
  | 'window'
  | 'program'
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
  readonly outline?: Outline
}

export interface TcpLimit {
  readonly cause: LimitCause
  /** One sentence, with figures. */
  readonly text: string
  /** Throughput in the busier direction, in bit/s. */
  readonly rate: number
  /** The busiest queue on the data's way, or the ACKs' if that is the limit: `node` and `link` of its entries, and the link's name. */
  readonly bottleneck: { readonly node: string; readonly link: string; readonly name: string } | null
}

/** The load from which a link counts as full. */
const FULL = 0.85

/** The busier direction of a connection. Either end may have no samples. */
interface DataFlow {
  readonly sender: readonly ConnectionEntry[]
  readonly receiver: readonly ConnectionEntry[]
  readonly rate: number
  readonly queue: QueueLoad | undefined
  /** The busiest queue on the way back. */
  readonly ackQueue: QueueLoad | undefined
  readonly hasEnded: boolean
  /** True if a queue on the way would have samples: in a lab, unless it is too busy to report them. */
  readonly seesQueues: boolean
}

type LimitFinding = readonly [cause: LimitCause, text: string, queue?: QueueLoad]

const growthOf = (samples: readonly ConnectionEntry[], total: 'acked' | 'received' | 'retransmits'): number =>
  Math.max(0, (samples.at(-1)?.[total] ?? 0) - (samples[0]?.[total] ?? 0))
const pendingOf = (one?: ConnectionEntry): number => (one ? one.sent + one.unsent - one.acked : 0)
const percent = (share: number): string => `${Number((share * 100).toPrecision(2))} %`
const limits = (what: string, { rate }: DataFlow): string => `${what} limits it to ${bitsText(rate)}`
const perTrip = ({ sender }: DataFlow, read: (one: ConnectionEntry) => number): string =>
  `${bytesText(meanOf(sender, read))} in each round trip of ${usText(meanOf(sender, one => one.rttUs))}`

export function limitOf({ own, peer = [], queues = [], outline }: LimitEvidence): TcpLimit {
  const isSender =
    growthOf(own, 'acked') + pendingOf(own.at(-1)) >= growthOf(own, 'received') + pendingOf(peer.at(-1))
  const [sender, receiver] = isSender ? [whileSending(own), peer] : [whileSending(peer), own]
  const timed = sender.length > 1 || receiver.length < 2 ? sender : receiver
  const [first, last] = [timed[0], timed.at(-1)]
  // SACKed bytes have arrived too. Without them, a hole that is filled would look like a burst.
  const sacked = (last?.sacked ?? 0) - (first?.sacked ?? 0)
  const bytes =
    timed === sender ? Math.max(0, growthOf(sender, 'acked') + sacked) : growthOf(receiver, 'received')
  const [fromUs, toUs] = [first?.us ?? 0, last?.us ?? 0]
  const rate = toUs > fromUs ? Math.round((bytes * 8e6) / (toUs - fromUs)) : 0
  const during = queues.filter(({ us }) => us >= fromUs && us <= toUs)
  const queue = bottleneckOf(during, { from: sender[0]?.node, to: receiver[0]?.node, bytes }, outline)
  const ackQueue = bottleneckOf(during, { from: receiver[0]?.node, to: sender[0]?.node, bytes: 0 }, outline)
  const hasEnded = [own, peer].some(end => end.at(-1)?.state === 'CLOSED')
  const isReported =
    outline?.mode !== 'netns' || (during.at(-1)?.us ?? 0) - (during[0]?.us ?? 0) > (toUs - fromUs) / 2
  const hasRates = outline?.links.some(({ impair }) =>
    Object.keys(impair ?? {}).some(key => /(rate|trace)$/.test(key)),
  )
  const seesQueues =
    queue !== undefined || ((outline?.mode ?? 'node') !== 'node' && (!hasRates || isReported))
  const flow: DataFlow = { sender, receiver, rate, queue, ackQueue, hasEnded, seesQueues }
  const [cause, text, busiest = queue] =
    standstill(flow) ?? slowReader(flow) ?? (timed === sender ? atSender(flow) : atReceiver(flow))
  const bottleneck = busiest
    ? { node: busiest.samples[0]!.node, link: busiest.samples[0]!.link, name: busiest.name }
    : null
  return { cause, text: `${text}.`, rate, bottleneck }
}

/** Leaves out the idle time before and after a transfer. */
function whileSending(samples: readonly ConnectionEntry[]): readonly ConnectionEntry[] {
  const isActive = (one: ConnectionEntry, at: number): boolean =>
    one.state !== 'CLOSED' && (pendingOf(one) > 1 || one.acked > (samples[at - 1] ?? one).acked + 1)
  const active = samples.slice(samples.findIndex(isActive), samples.findLastIndex(isActive) + 1)
  return active.length > 2 ? active : samples
}

function standstill({ sender, rate, hasEnded }: DataFlow): LimitFinding | null {
  const last = sender.at(-1)
  if (last?.state === 'SYN-SENT') return ['path', `It waits for ${last.remote} to answer its SYN`]
  if (last === undefined || pendingOf(last) === 0) {
    if (rate > 0) return null
    return ['idle', hasEnded ? 'It has ended' : 'It is idle: there is nothing to send']
  }
  const stalledUs = last.us - sender.find(({ acked }) => acked === last.acked)!.us
  const isLong = last.backoff > 3 || stalledUs >= Math.max(1e6, 4 * last.rttUs, (last.us - sender[0]!.us) / 3)
  const waiting = `${bytesText(pendingOf(last))} wait`
  if (last.peerWindow < last.mss)
    return rate > 0
      ? null
      : ['window', `The peer's window is closed: its program does not read, and ${waiting}`]
  if (isLong)
    return [
      'path',
      `The path is cut or the peer is gone: ${waiting}, with no ACK for at least ${usText(stalledUs)}`,
    ]
  if (rate > 0 || growthOf(sender, 'retransmits') > 0) return null
  return hasEnded ? ['idle', 'It has ended'] : ['unknown', `It is too early to say: ${waiting} for an ACK`]
}

function slowReader(flow: DataFlow): LimitFinding | null {
  const { sender, receiver } = flow
  const isUnread =
    receiver.length > 1 && meanOf(receiver, one => one.unread > Math.max(one.ownWindow, one.mss)) > 0.6
  const closed = sender.length > 1 ? meanOf(sender, one => one.unsent > 0 && one.peerWindow < one.mss) : 0
  if (!isUnread && closed < 0.3) return null
  const proof = isUnread
    ? `leaves ${bytesText(meanOf(receiver, one => one.unread))} unread`
    : `keeps it closed ${percent(closed)} of the time`
  return ['window', `${limits("The peer's window", flow)}: the receiving program reads slowly, and ${proof}`]
}

function atReceiver(flow: DataFlow): LimitFinding {
  if ((flow.queue?.load ?? 0) >= FULL) return linkRate(flow)
  return [
    'unknown',
    `It receives ${bitsText(flow.rate)} and its program keeps up; only the sender's samples can say more`,
  ]
}

function atSender(flow: DataFlow): LimitFinding {
  const { sender, rate, queue } = flow
  const isFull = queue !== undefined && queue.load >= FULL
  // After the program's last write, an empty buffer says nothing about it.
  const isDry = (one: ConnectionEntry): boolean =>
    one.unsent < one.mss && one.sent - one.acked + one.mss <= one.cwnd && /^(EST|CLOSE-)/.test(one.state)
  const starved = meanOf(sender, one => isDry(one) && !one.isBufferFull)
  if (isFull && (starved < 0.3 || rate > FULL * queue.carried)) return linkRate(flow)
  // A sender that paces leaves a part of the window unused, even if that is the smaller of the two.
  const fillsWindow = (one: ConnectionEntry): boolean =>
    one.unsent > 0 &&
    one.sacked === 0 &&
    Math.max(one.sent - one.acked + one.mss, (rate * one.rttUs) / 8e6) >=
      (one.cwnd > one.peerWindow ? 0.4 : 0.75) * one.peerWindow
  if (starved >= 0.3)
    return [
      'program',
      `${limits('The program', flow)}: ${percent(starved)} of the time, TCP has sent all that it wrote`,
    ]
  const hasQueue = meanOf(sender, one => one.rttUs > 1.25 * one.minRttUs + 3_000) > 0.6
  if (hasQueue && (flow.ackQueue?.load ?? 0) >= FULL) return ackRate(flow)
  if (hasQueue && !flow.seesQueues) return unknownRate(flow)
  if (meanOf(sender, fillsWindow) > 0.5)
    return [
      'window',
      `${limits("The peer's window", flow)}: it allows ${perTrip(flow, one => one.peerWindow)}`,
    ]
  // A sender that paces keeps a part of its buffer unsent.
  const fillsBuffer = (one: ConnectionEntry): boolean =>
    one.isBufferFull && (isDry(one) || pendingOf(one) < one.cwnd)
  if (meanOf(sender, fillsBuffer) > 0.5)
    return ['send-buffer', `${limits('The send buffer', flow)}: it holds ${perTrip(flow, pendingOf)}`]
  const unknown = `No link, loss or window explains its ${bitsText(rate)}: the processors may limit it`
  return congestion(flow) ?? (hasQueue && queue === undefined ? unknownRate(flow) : ['unknown', unknown])
}

/** Explains a congestion window that does not fill the link. */
function congestion(flow: DataFlow): LimitFinding | null {
  const { sender, queue } = flow
  const last = sender.at(-1)!
  const window = perTrip(flow, one => one.cwnd)
  const losses = sender.filter((one, at) => one.retransmits > (sender[at - 1] ?? one).retransmits)
  // The first retransmissions may follow drops from before the span.
  const earlier = sender[0]!.retransmits
  const drops =
    queue?.samples.filter((one, at, all) => one.dropped > (all[at - 1]?.dropped ?? 0.8 * earlier)) ?? []
  if (losses.length > 0) {
    // Moments count, not segments: one overflow after slow start outnumbers a minute of random losses.
    const overflows = losses.filter(({ us, rttUs }) =>
      drops.some(drop => Math.abs(us - drop.us) < 2 * rttUs + 200_000),
    )
    if (overflows.length >= losses.length / 2) return linkRate(flow)
    const resent = growthOf(sender, 'retransmits')
    const share = percent(resent / (resent + growthOf(sender, 'acked') / last.mss))
    return [
      'loss',
      `${limits('Loss', flow)}: ${share} of its segments are sent again, and ${last.congestion} allows ${window}`,
    ]
  }
  if (meanOf(sender, one => one.isSlowStart) > 0.5 && last.cwnd > sender[0]!.cwnd)
    return [
      'slow-start',
      `${limits('Slow start', flow)}: the congestion window still grows, and allows ${window}`,
    ]
  if (
    queue !== undefined &&
    (last.congestion === 'bbr' ? queue.load > 0.6 : queue.samples.at(-1)!.dropped > last.retransmits / 2)
  )
    return linkRate(flow)
  if (meanOf(sender, one => one.sent - one.acked > 0.7 * one.cwnd) < 0.5) return null
  if (last.retransmits > 0)
    return ['loss', `${limits('Earlier loss', flow)}: ${last.congestion} allows only ${window}`]
  if (last.cwnd <= sender[0]!.cwnd) return null
  return [
    'slow-start',
    `${limits('The congestion window', flow)}: it still grows after slow start, and allows ${window}`,
  ]
}

const rateOf = ({ samples }: QueueLoad): string => bitsText(meanOf(samples, one => one.rate))
const waitIn = ({ samples, carried }: QueueLoad): string =>
  usText((meanOf(samples, one => one.queued) * 8e6) / carried)

function ackRate(flow: DataFlow): LimitFinding {
  const queue = flow.ackQueue!
  const full = `${queue.name} from ${queue.samples[0]!.node} is full at ${rateOf(queue)}`
  return [
    'rate',
    `${limits('The rate of the way back', flow)}: ${full}, and ACKs wait ${waitIn(queue)} in its queue`,
    queue,
  ]
}

function linkRate(flow: DataFlow): LimitFinding {
  const { name, samples, carried, load } = flow.queue!
  const [first, last] = [samples[0]!, samples.at(-1)!]
  const shared = flow.rate < 0.7 * carried ? ' with other traffic' : ''
  const dropped =
    last.dropped > first.dropped ? `, which dropped or marked ${last.dropped - first.dropped}` : ''
  const use =
    load >= FULL
      ? `is full at ${rateOf(flow.queue!)}${shared}`
      : `is full only in bursts (${percent(load)} on average)`
  return [
    'rate',
    `${limits("The link's rate", flow)}: ${name} ${use}, and packets wait ${waitIn(flow.queue!)} in its queue${dropped}`,
  ]
}

function unknownRate(flow: DataFlow): LimitFinding {
  const trips = `${usText(flow.sender.at(-1)!.minRttUs)} to ${usText(meanOf(flow.sender, one => one.rttUs))}`
  return ['rate', `${limits("A link's rate probably", flow)}: the round trip has grown from ${trips}`]
}
