/** Runs throughput tests on a node's own TCP and UDP, without copying on the data path. */
import type { StackError } from '../../../stack/base/errors.ts'
import { after, between, type Duration } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import {
  congestionControlsOf,
  optionsProblem,
  readCongestion,
} from '../../../stack/transport/congestion/controls.ts'
import { protocolHosts, requireBuiltIn } from '../../../stack/transport/custom.ts'
import type { ConnectionEnd } from '../../../stack/transport/primitives.ts'
import { type ConnectionSettings, TCP_SETTINGS, type TcpSettings } from '../../../stack/transport/settings.ts'
import { PREPARED_BYTES_MAX, PreparedBlock } from '../prepared-block.ts'
import type {
  BufferMax,
  BulkConnection,
  BulkListener,
  BulkNetwork,
  BulkSample,
  BulkSettings,
  BulkTime,
  DatagramFlow,
  DatagramListener,
  EndName,
  PendingBytes,
  SenderFigures,
} from './bulk.ts'
import { IE_SET_BUFFER, IE_SET_CONGESTION, IE_SET_MSS, type Refusal } from './protocol.ts'
import { datagramOptions, listenForUdpFlows, openUdpFlow } from './udp-network.ts'

const WINDOW_BYTES_MIN = 4_096
const WINDOW_BYTES_MAX = 64 * 1024 * 1024
/** The most that a stack allows: the flows of an incast all connect at once. */
const BACKLOG = 4_096
const SEGMENT_BYTES_MIN = 48
const SEGMENT_BYTES_MAX = 65_495

/** Looks into the built-in TCP, which a service cannot import. */
interface EndSampler {
  readonly settings: Readonly<TcpSettings>
  sampleEnd(end: unknown): BulkSample | null
}

class TcpBulk implements BulkConnection {
  readonly connection: TcpConnection
  private readonly network: TcpNetwork
  private last: SenderFigures | null = null
  private control: string | null = null

  constructor(network: TcpNetwork, connection: TcpConnection) {
    this.network = network
    this.connection = connection
  }

  get local(): EndName {
    return this.connection.local
  }

  get remote(): EndName {
    return this.connection.remote
  }

  set onConnect(callback: (() => void) | null) {
    this.connection.onConnect = callback
  }

  set onReadable(callback: (() => void) | null) {
    this.connection.onReadable = callback
  }

  set onWritable(callback: (() => void) | null) {
    this.connection.onWritable = callback
  }

  set onEnd(callback: (() => void) | null) {
    this.connection.onEnd = callback
  }

  set onClosed(callback: ((error: Error | null) => void) | null) {
    this.connection.onClosed =
      callback === null ? null : (_reason, error: StackError | null) => callback(error)
  }

  write(bytes: Uint8Array): number {
    return this.connection.write(bytes)
  }

  fill(into: Uint8Array, offset: number, length: number): number {
    return this.connection.fill(into, offset, length)
  }

  drain(): number {
    const { connection } = this
    let size = 0
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
      size += msgdsize(mp)
      freemsg(mp)
    }
    return size
  }

  sendShared(size: number): boolean {
    if (this.connection.closeReason !== null) return false
    const mp = this.network.shared().share(size)
    if (mp === null) {
      // Too many messages share blocks, perhaps all of other connections.
      const { stream } = this.connection
      ;(stream.driverState as ConnectionEnd).retryLater(stream.topNow.other)
      return false
    }
    if (this.connection.putmsg(mp)) return true
    freemsg(mp)
    return false
  }

  figures(): SenderFigures | null {
    const info = this.connection.info()
    if (info === null) return this.last
    this.control = info.congestion
    this.last = { retransmits: info.retransmits, cwndBytes: info.cwndBytes, rttUs: info.srttUs }
    return this.last
  }

  congestion(): string {
    this.figures()
    const { driver, runtime } = this.connection.stream
    // A user's TCP has a control of its own, whatever the socket's default is.
    const own = driver.name === 'tcp' ? protocolHosts.get(runtime)?.replace.tcp : undefined
    return own ?? this.control ?? this.connection.settings.congestion
  }

  pending(): PendingBytes | null {
    const { connection } = this
    const info = connection.info()
    const held = info ?? (connection.stream.driverState as ConnectionEnd).undelivered?.()
    if (!held) return null
    return { unsent: held.notSentBytes + connection.stream.bottomNow.other.count, unacked: held.unackedBytes }
  }

  sample(): BulkSample | null {
    return this.network.sampler?.sampleEnd(this.connection.stream.driverState) ?? null
  }

  bufferMax(side: 'send' | 'receive'): BufferMax | null {
    const key = `${side}BytesMax` as const
    const bytes = this.network.sampler?.settings[key]
    return bytes === undefined ? null : { bytes, isDefault: bytes === TCP_SETTINGS[key] }
  }

  outOfOrderBytes(): number {
    return (this.connection.stream.driverState as ConnectionEnd).outOfOrderBytes?.() ?? 0
  }

  segmentBytes(): number | null {
    return this.connection.info()?.sndMss ?? null
  }

  close(): void {
    this.connection.close()
  }

  abort(): void {
    this.connection.abort()
  }
}

export class TcpNetwork implements BulkNetwork {
  readonly blockBytes = PREPARED_BYTES_MAX
  readonly time: BulkTime
  readonly sampler: EndSampler | null
  private readonly runtime: Runtime
  private readonly transport: string
  private block: PreparedBlock | null = null

  /** @param transport - a user's transport, which then carries all connections in place of TCP */
  constructor(runtime: Runtime, transport = 'tcp', sampler: EndSampler | null = null) {
    this.runtime = runtime
    this.transport = transport
    this.time = stackTime(runtime)
    this.sampler = sampler
  }

  /** The bytes that all senders send: random, made once. @throws StackError `ERR_NO_BUFFERS` */
  shared(): PreparedBlock {
    this.block ??= PreparedBlock.make(this.runtime.arena, this.blockBytes, (bytes, at, size) => {
      for (let i = at; i < at + size; i++) bytes[i] = this.runtime.random.below(256)
    })
    if (this.block === null) throw new Error('no block of memory is left for the data of a test')
    return this.block
  }

  connect(address: string, port: number, settings: BulkSettings, localPort?: number): BulkConnection {
    if (settings.congestion !== undefined && this.transport === 'tcp')
      requireBuiltIn(this.runtime, 'tcp', `the congestion control ${settings.congestion}`)
    this.shared()
    return new TcpBulk(
      this,
      TcpConnection.connect(this.runtime, {
        address,
        port,
        ...(localPort === undefined ? {} : { localPort }),
        transport: this.transport,
        settings: clampSettings(settings),
      }),
    )
  }

  async listen(port: number, address?: string, settings?: BulkSettings): Promise<BulkListener> {
    const opened = TcpListener.open(this.runtime, {
      port,
      service: null,
      backlog: BACKLOG,
      transport: this.transport,
      ...(address === undefined ? {} : { address }),
      ...(settings === undefined ? {} : { settings: this.serverSettings(settings) }),
    })
    const listener: BulkListener = {
      ...opened.local,
      onConnection: null,
      close: () => opened.close(),
    }
    opened.onConnection = () => {
      for (let next = opened.accept(); next !== null; next = opened.accept()) {
        if (listener.onConnection === null) next.abort()
        else listener.onConnection(new TcpBulk(this, next))
      }
    }
    return listener
  }

  openDatagrams(
    address: string,
    port: number,
    trafficClass = 0,
    localPort = 0,
    windowBytes = 0,
  ): DatagramFlow {
    return openUdpFlow(
      this.runtime,
      this.shared(),
      address,
      port,
      localPort,
      datagramOptions(trafficClass, windowBytes),
    )
  }

  async listenDatagrams(
    port: number,
    address?: string,
    trafficClass = 0,
    windowBytes = 0,
  ): Promise<DatagramListener> {
    return listenForUdpFlows(
      this.runtime,
      this.shared(),
      port,
      address,
      datagramOptions(trafficClass, windowBytes),
    )
  }

  refusal(settings: BulkSettings, isSender: boolean): Refusal | null {
    const { windowBytes, maxSegment, congestion } = settings
    if (clamp(windowBytes, WINDOW_BYTES_MIN, WINDOW_BYTES_MAX) !== windowBytes)
      return { code: IE_SET_BUFFER, reason: `a node's buffers (-w) have 4K to 64M bytes, not ${windowBytes}` }
    if (maxSegment !== 0 && maxSegment < SEGMENT_BYTES_MIN)
      return { code: IE_SET_MSS, reason: `a segment (-M) has at least ${SEGMENT_BYTES_MIN} bytes` }
    if (isSender && congestion !== undefined && this.serverSettings(settings).congestion === undefined)
      return {
        code: IE_SET_CONGESTION,
        reason: `this node cannot send with the congestion control ${congestion}`,
      }
    return null
  }

  apply(connection: BulkConnection, settings: BulkSettings): void {
    if (connection instanceof TcpBulk) connection.connection.set(this.serverSettings(settings))
  }

  /** A server that only receives may lack the congestion control, and then keeps its own. */
  private serverSettings(settings: BulkSettings): Partial<ConnectionSettings> {
    const controls = congestionControlsOf(this.runtime)
    const isReplaced = protocolHosts.get(this.runtime)?.replace.tcp !== undefined
    const isRefused = isReplaced || optionsProblem(settings.congestion ?? '', controls) !== null
    const congestion = isRefused ? undefined : readCongestion(settings.congestion, controls)
    return clampSettings({ ...settings, congestion })
  }

  random(size: number): Uint8Array {
    return Uint8Array.from({ length: size }, () => this.runtime.identity.below(256))
  }

  close(): void {
    this.block?.free()
    this.block = null
  }
}

/** Clamps a peer's requested settings to the range that a connection supports; 0 stays 0, the stack's default. */
function clampSettings({ noDelay, maxSegment, windowBytes, congestion, trafficClass }: BulkSettings) {
  const buffer = clamp(windowBytes, WINDOW_BYTES_MIN, WINDOW_BYTES_MAX)
  return {
    noDelay,
    ...(congestion === undefined ? {} : { congestion }),
    ...(trafficClass === undefined ? {} : { trafficClass }),
    maxSegment: clamp(maxSegment, SEGMENT_BYTES_MIN, SEGMENT_BYTES_MAX),
    receiveBytes: buffer,
    sendBytes: buffer,
  }
}

function clamp(value: number, min: number, max: number): number {
  return value === 0 ? 0 : Math.min(max, Math.max(min, value))
}

/** The time of a node's own stack, for throughput tests. */
function stackTime({ clock, timers, wallMs, processorUsage }: Runtime): BulkTime {
  // Read the wall clock only once: it may jump, and has only millisecond resolution.
  const startedAt = clock.now()
  const startUs = wallMs() * 1_000
  return {
    now: () => clock.now(),
    epochUs: () => Math.round(startUs + between(startedAt, clock.now())),
    after: (delay: Duration, callback) => {
      const timer = new Timer(() => callback())
      timers.arm(timer, after(clock.now(), delay))
      return () => timers.cancel(timer)
    },
    processorUsage,
  }
}
