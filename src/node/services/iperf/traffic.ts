/** The data of a test: sends, receives and counts it, reports intervals, and detects when time or bytes are used up. */
import {
  after,
  between,
  type Duration,
  earlier,
  type Instant,
  microseconds,
  seconds,
} from '../../../stack/base/time.ts'
import type { ProcessorUsage } from '../../../stack/streams/runtime.ts'
import type { BulkConnection, BulkNetwork, BulkTime } from './bulk.ts'
import type { DatagramFigures } from './datagram-header.ts'
import type { CpuUse, IntervalStream, LineReporter } from './lines.ts'
import { PACE_US, type StreamPlan, type TestParameters } from './parameters.ts'
import type { SideResults } from './results.ts'

/** The smallest write of a paced TCP sender: about one segment. */
const PACED_BYTES_MIN = 1_400
/**
 * Default rate limit in virtual time, for all connections of one side together. Computing takes no time there, so an
 * unlimited sender on unlimited links would send forever without the clock advancing.
 */
export const VIRTUAL_BITS_PER_SECOND = 100_000_000
/** A last interval shorter than this fraction of a whole one is not reported. */
const LAST_INTERVAL_PART = 0.1

export interface TrafficStream extends StreamPlan {
  readonly connection: BulkConnection
}

interface Flow extends TrafficStream {
  /** Bytes since measuring began. */
  bytes: number
  intervalBytes: number
  /** Bytes since the very start, for pacing. */
  allBytes: number
  retransmits: number
  /** The connection's retransmission count when counting began. */
  retransmitsBefore: number
  intervalRetransmits: number
  /** The figures reported before this interval. */
  datagramsBefore: DatagramFigures
}

const NO_DATAGRAMS: DatagramFigures = { packets: 0, lost: 0, outOfOrder: 0, jitterMs: 0 }

/** @returns null for a stream without datagrams */
function intervalDatagrams(flow: Flow): DatagramFigures | null {
  const now = flow.connection.datagrams
  if (now === undefined) return null
  const { packets, lost, outOfOrder } = flow.datagramsBefore
  flow.datagramsBefore = now
  return {
    packets: now.packets - packets,
    lost: now.lost - lost,
    outOfOrder: now.outOfOrder - outOfOrder,
    jitterMs: now.jitterMs,
  }
}

interface TrafficOptions {
  readonly parameters: TestParameters
  /** Segment size, reported in the start line. */
  readonly segmentBytes?: number | null
  readonly streams: readonly TrafficStream[]
  readonly network: BulkNetwork
  readonly intervalSeconds: number
  readonly report: LineReporter
  /** At the client, which ends the test: called when time, bytes or blocks are used up. Null at the server. */
  readonly onUsedUp: (() => void) | null
  readonly onFailed: (reason: string) => void
}

export class Traffic {
  /** When data was last sent or received. */
  progressAt: Instant
  private readonly options: TrafficOptions
  private readonly time: BulkTime
  private readonly flows: Flow[]
  private readonly limitBytes: number
  /** Rate limit per connection; 0 for none. */
  private readonly bitsPerSecond: number
  /** Size of one write. */
  private readonly writeBytes: number
  /** Bytes that leave together under the rate limit. */
  private readonly burstBytes: number
  /** Functions that cancel the two pending timers. */
  private timer: (() => void) | null = null
  private pacer: (() => void) | null = null
  private running = true
  private omitting: boolean
  readonly beganAt: Instant
  private countedAt: Instant
  private intervalAt: Instant
  private firstReceivedAt: Instant
  private usedBefore: ProcessorUsage | null
  private sent = 0
  private received = 0
  private results: SideResults | null = null

  constructor(options: TrafficOptions) {
    const { parameters, streams, network } = options
    this.options = options
    this.time = network.time
    const { blockBytes, pacedBitsPerSecond: paced = 0, burstBlocks = 0 } = parameters
    const isDatagram = parameters.protocol === 'udp'
    this.omitting = parameters.omitSeconds > 0
    // The client ends the test when it has counted enough. It misses lost datagrams, and what arrives in its warm-up.
    const isOpenEnded = options.onUsedUp === null && (isDatagram || this.omitting)
    this.limitBytes = isOpenEnded ? 0 : parameters.bytes || parameters.blocks * blockBytes
    const isTimeless = this.time.processorUsage === null
    const senders = streams.filter(({ sending }) => sending).length
    const rate = Math.min(parameters.bitsPerSecond || paced, paced || parameters.bitsPerSecond)
    this.bitsPerSecond = rate || (isTimeless ? VIRTUAL_BITS_PER_SECOND / senders : 0)
    const pacedBytes = Math.max(PACED_BYTES_MIN, Math.ceil((paced / 8) * (PACE_US / 1e6)))
    this.writeBytes = Math.min(
      blockBytes,
      network.blockBytes,
      paced > 0 && !isDatagram ? pacedBytes : blockBytes,
    )
    this.burstBytes = paced > 0 ? 1 : burstBlocks * blockBytes || 1
    this.usedBefore = this.time.processorUsage?.() ?? null
    this.beganAt = this.time.now()
    this.countedAt = this.beganAt
    this.intervalAt = this.beganAt
    this.progressAt = this.beganAt
    this.firstReceivedAt = this.beganAt
    const zero = { bytes: 0, intervalBytes: 0, allBytes: 0, retransmits: 0, intervalRetransmits: 0 }
    this.flows = streams.map(stream => ({
      ...stream,
      ...zero,
      datagramsBefore: NO_DATAGRAMS,
      retransmitsBefore: stream.connection.figures()?.retransmits ?? 0,
    }))
  }

  /** Lets data flow; `onUsedUp` may be called before this returns. */
  begin(): void {
    const { parameters, segmentBytes, streams, onUsedUp, report } = this.options
    report({
      kind: 'start',
      role: onUsedUp === null ? 'server' : 'client',
      parameters,
      ...(segmentBytes == null || parameters.protocol === 'tcp' ? {} : { segmentBytes }),
      streams: streams.map(({ number, sending, connection: { local, remote } }) => {
        return { number, sending, local, remote }
      }),
    })
    for (const flow of this.flows) this.start(flow)
    if (this.running) this.schedule()
  }

  private start(flow: Flow): void {
    const { connection } = flow
    connection.onClosed = error => {
      if (this.running)
        this.options.onFailed(`stream ${flow.number}: ${error?.message ?? 'the peer closed it'}`)
    }
    connection.onReadable = () => this.receive(flow)
    if (!flow.sending) return this.receive(flow)
    connection.onWritable = () => this.send(flow)
    this.send(flow)
  }

  // ---- data

  private receive(flow: Flow): void {
    const bytes = flow.connection.drain()
    // Data that arrives after the end is drained so that nothing blocks, but not counted.
    if (!this.running || flow.sending || bytes === 0) return
    flow.bytes += bytes
    flow.intervalBytes += bytes
    this.progressAt = this.time.now()
    if (this.received === 0) this.firstReceivedAt = this.progressAt
    this.received += bytes
    if (!this.omitting && this.limitBytes > 0 && this.received >= this.limitBytes) this.usedUp()
  }

  private send(flow: Flow): void {
    const most = this.writeBytes
    const isDatagram = this.options.parameters.protocol === 'udp'
    while (this.running) {
      const limited = this.limitBytes > 0 && !this.omitting
      const left = limited ? this.bytesLeft(flow) : most
      if (left <= 0) return this.usedUp()
      if (this.bitsPerSecond > 0 && !this.maySend(flow)) return
      // Always send a full datagram, so that its header fits however little is left to send.
      const size = isDatagram ? most : Math.min(most, left)
      if (!flow.connection.sendShared(size)) return
      flow.bytes += size
      flow.intervalBytes += size
      flow.allBytes += size
      this.sent += size
      this.progressAt = this.time.now()
    }
  }

  /** The bytes that a flow may still send, in a test that is limited by bytes or blocks. */
  private bytesLeft({ bytes }: Flow): number {
    const { parameters } = this.options
    const left = this.limitBytes - this.sent
    if (!parameters.wantsWholeBlocks) return left
    const partialBytes = bytes % parameters.blockBytes
    return partialBytes > 0 || left > 0 ? parameters.blockBytes - partialBytes : 0
  }

  private maySend(flow: Flow): boolean {
    const elapsed = between(this.beganAt, this.time.now()) / 1_000_000
    const beforeBurst = flow.allBytes - (flow.allBytes % this.burstBytes)
    if (beforeBurst * 8 <= elapsed * this.bitsPerSecond) return true
    this.pacer ??= this.time.after(microseconds(this.options.parameters.paceUs ?? PACE_US), () => {
      this.pacer = null
      for (const one of this.flows) if (one.sending) this.send(one)
    })
    return false
  }

  // ---- time

  /** Returns when the current phase ends: the warm-up, or else the test. Null if this side has no time limit. */
  private phaseEnd(): Instant | null {
    const { parameters, onUsedUp } = this.options
    if (this.omitting) return after(this.beganAt, seconds(parameters.omitSeconds))
    if (onUsedUp === null || parameters.seconds === 0) return null
    return after(this.countedAt, seconds(parameters.seconds))
  }

  private schedule(): void {
    const interval = after(this.intervalAt, seconds(this.options.intervalSeconds))
    const next = earlier(interval, this.phaseEnd())!
    this.timer = this.time.after(between(this.time.now(), next), () => this.tick())
  }

  private tick(): void {
    if (!this.running) return
    const now = this.time.now()
    const end = this.phaseEnd()
    if (now >= after(this.intervalAt, seconds(this.options.intervalSeconds))) this.reportInterval(now)
    if (end !== null && now >= end) {
      if (this.omitting) this.beginCounting(now)
      else this.usedUp()
    }
    if (this.running) this.schedule()
  }

  /** Called when the omitted warm-up period is over. */
  private beginCounting(now: Instant): void {
    if (now > this.intervalAt) this.reportLastInterval(now)
    this.omitting = false
    this.countedAt = now
    this.intervalAt = now
    this.usedBefore = this.time.processorUsage?.() ?? null
    this.sent = 0
    this.received = 0
    for (const flow of this.flows) {
      flow.connection.beginCounting?.()
      flow.datagramsBefore = NO_DATAGRAMS
      flow.bytes = 0
      flow.intervalBytes = 0
      flow.retransmits = 0
      flow.retransmitsBefore = flow.connection.figures()?.retransmits ?? flow.retransmitsBefore
    }
  }

  private usedUp(): void {
    this.options.onUsedUp?.()
  }

  private reportLastInterval(now: Instant): void {
    const part = between(this.intervalAt, now) / 1_000_000 / this.options.intervalSeconds
    const reported = this.intervalAt > this.countedAt
    if (!reported || part >= LAST_INTERVAL_PART) this.reportInterval(now)
  }

  private reportInterval(now: Instant): void {
    const since = this.omitting ? this.beganAt : this.countedAt
    const streams = this.flows.map((flow): IntervalStream => {
      const figures = flow.sending ? flow.connection.figures() : null
      this.countRetransmits(flow)
      const { number, sending, intervalBytes: bytes } = flow
      const isKnown = figures !== null || (sending && this.options.parameters.protocol === 'udp')
      const retransmits = isKnown ? flow.intervalRetransmits : null
      flow.intervalBytes = 0
      flow.intervalRetransmits = 0
      return { number, sending, bytes, retransmits, figures, datagrams: intervalDatagrams(flow) }
    })
    this.options.report({
      kind: 'interval',
      start: between(since, this.intervalAt) / 1_000_000,
      end: between(since, now) / 1_000_000,
      omitted: this.omitting,
      streams,
    })
    this.intervalAt = now
  }

  private countRetransmits(flow: Flow): void {
    const figures = flow.sending ? flow.connection.figures() : null
    if (figures === null) return
    const all = figures.retransmits - flow.retransmitsBefore
    flow.intervalRetransmits += all - flow.retransmits
    flow.retransmits = all
  }

  // ---- the end

  /** Stops and returns the measurements. A second call returns the same result. */
  measure(): SideResults {
    this.results ??= this.stopAndMeasure(this.time.now())
    return this.results
  }

  private stopAndMeasure(now: Instant): SideResults {
    this.reportLastInterval(now)
    this.stop()
    const elapsed = between(this.countedAt, now)
    // A last interval too short to be reported has bytes too. Without their time, a result could exceed the link's rate.
    const arriving = this.received === 0 ? 0 : between(this.firstReceivedAt, this.progressAt)
    // A server sends until it is notified of the end.
    const sending = this.options.onUsedUp === null && this.sent > 0 ? elapsed : 0
    const counted = Math.max(between(this.countedAt, this.intervalAt) || elapsed, arriving, sending)
    for (const flow of this.flows) this.countRetransmits(flow)
    const senders = this.flows.filter(({ sending }) => sending)
    return {
      cpu: this.processorUse(elapsed),
      hasRetransmits: senders.some(({ connection }) => connection.figures() !== null),
      // Results of UDP name a control too: the hashes of simulated labs depend on these bytes.
      congestion: [
        ...new Set(this.flows.map(({ connection }) => connection.congestion?.() ?? 'cubic')),
      ].join(),
      streams: this.flows.map(flow => {
        const { datagrams = NO_DATAGRAMS, omittedPackets } = flow.connection
        const { outOfOrder } = datagrams
        return {
          number: flow.number,
          bytes: flow.bytes,
          retransmits: flow.sending && flow.connection.figures() !== null ? flow.retransmits : -1,
          seconds: counted / 1_000_000,
          jitter: datagrams.jitterMs / 1_000,
          errors: datagrams.lost,
          packets: datagrams.packets,
          ...(omittedPackets === undefined
            ? {}
            : { omittedPackets, outOfOrder, datagramBytes: this.writeBytes }),
        }
      }),
    }
  }

  /** @param elapsed - since counting began */
  private processorUse(elapsed: Duration): CpuUse {
    const [before, now] = [this.usedBefore, this.time.processorUsage?.() ?? null]
    if (before === null || now === null || elapsed <= 0) return { total: 0, user: 0, system: 0 }
    const user = ((now.user - before.user) / elapsed) * 100
    const system = ((now.system - before.system) / elapsed) * 100
    return { total: user + system, user, system }
  }

  private stop(): void {
    this.running = false
    this.timer?.()
    this.pacer?.()
    for (const { connection, sending } of this.flows) {
      connection.onWritable = null
      // The server closes its sending streams: iperf3's client blocks in its last read until it gets a whole block or
      // EOF.
      if (!sending || this.options.onUsedUp !== null) continue
      connection.onClosed = null
      connection.close()
    }
  }

  /** Releases the connections. */
  close(): void {
    this.stop()
    for (const { connection, sending } of this.flows) {
      connection.onClosed = null
      // A sender's queued data is no longer of use.
      if (sending) connection.abort()
      else connection.close()
    }
  }
}
