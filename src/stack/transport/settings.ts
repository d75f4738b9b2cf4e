/**
 * Settings for the whole stack, changed live by `putnext plumb NODE set tcp …`, the settings of one connection, and the
 * options with which a program opens a connection or a listener. Units are in the names.
 */
import type { CongestionName } from './congestion/controls.ts'

/** Settings of the stack. All numbers; a switch is 0 or 1. */
export interface TcpSettings {
  /** Congestion control of connections that choose none. */
  congestion: CongestionName
  /** Memory limit of all connections together, in bytes of blocks: data waiting to be sent, read or put in order. */
  memoryBytes: number
  /** A connection's receive window: its initial size, and the maximum that auto-tuning may reach. */
  receiveBytes: number
  receiveBytesMax: number
  sendBytes: number
  sendBytesMax: number
  /** Receive window auto-tuning; 0 keeps windows at their initial size. */
  autoTuning: 0 | 1
  timestamps: 0 | 1
  sack: 0 | 1
  windowScaling: 0 | 1
  /** ECN (RFC 3168): 0 off, 1 when the peer requests it, 2 also request it. */
  ecn: 0 | 1 | 2
  /** 0 off, 1 when the backlog overflows, 2 always (RFC 4987). */
  synCookies: 0 | 1 | 2
  /** Maximum half-open connections of all listeners together. */
  synBacklog: number
  synRetries: number
  synAckRetries: number
  /**
   * R1 and R2 of RFC 9293 §3.8.3. R1: retransmission timeouts before the path is suspected and the program notified.
   * R2: time in ms before the connection is aborted.
   */
  r1Retries: number
  r2Ms: number
  /**
   * Initial, minimum and maximum retransmission timeout (RFC 6298). The minimum is Linux's, not the RFC's
   * (src/stack/inet/tcp/tcp.ts).
   */
  rtoInitialMs: number
  rtoMinMs: number
  rtoMaxMs: number
  delayedAckMs: number
  /** Keep-alive defaults, for connections that enable it without giving times (MUST-24 to 29). */
  keepIdleMs: number
  keepIntervalMs: number
  keepProbes: number
  /** Twice the maximum segment lifetime (MUST-13: Linux's 60 s). */
  timeWaitMs: number
  timeWaitMax: number
  /** Time limit of FIN-WAIT-2 for an orphaned connection. */
  finWait2Ms: number
  connectionsMax: number
  /** Maximum connections per peer address that only advertise zero windows (against Sockstress). */
  zeroWindowPerSource: number
  challengeAcksPerSecond: number
  /** Stack-wide limit on resets per second in reply to stray segments. */
  resetsPerSecond: number
  /** Maximum out-of-order segments held per connection. */
  reassemblySegments: number
  initialWindowSegments: number
  mssMin: number
  /** RFC 4821/8899: 0 off, 1 when a black hole is suspected, 2 always. */
  mtuProbing: 0 | 1 | 2
  /**
   * 0 sends as fast as the windows allow. 1 paces at 1.2 times `cwnd / srtt`, or 2 times in slow start (`pacing.ts`).
   */
  pacing: 0 | 1
  portFirst: number
  portLast: number
}

export const TCP_SETTINGS: Readonly<TcpSettings> = {
  congestion: 'cubic',
  memoryBytes: 48 * 1024 * 1024,
  receiveBytes: 256 * 1024,
  receiveBytesMax: 8 * 1024 * 1024,
  sendBytes: 256 * 1024,
  sendBytesMax: 8 * 1024 * 1024,
  autoTuning: 1,
  timestamps: 1,
  sack: 1,
  windowScaling: 1,
  ecn: 1,
  synCookies: 1,
  synBacklog: 4_096,
  synRetries: 6,
  synAckRetries: 5,
  r1Retries: 3,
  r2Ms: 924_600,
  rtoInitialMs: 1_000,
  rtoMinMs: 200,
  rtoMaxMs: 120_000,
  delayedAckMs: 40,
  keepIdleMs: 7_200_000,
  keepIntervalMs: 75_000,
  keepProbes: 9,
  timeWaitMs: 60_000,
  timeWaitMax: 65_536,
  finWait2Ms: 60_000,
  connectionsMax: 262_144,
  zeroWindowPerSource: 256,
  challengeAcksPerSecond: 10,
  resetsPerSecond: 1_000_000,
  reassemblySegments: 8_192,
  initialWindowSegments: 10,
  mssMin: 48,
  mtuProbing: 1,
  pacing: 0,
  portFirst: 32_768,
  portLast: 60_999,
}

/**
 * The limits that follow from buffers above the default size. They grow in proportion, unless they are `given`.
 * @param windowBytes - the largest buffer that a connection will ask for by itself
 */
export function limitsForBuffers(
  given: Readonly<Partial<TcpSettings>>,
  windowBytes = 0,
): Partial<Pick<TcpSettings, 'memoryBytes' | 'reassemblySegments'>> {
  const { receiveBytesMax = 0, sendBytesMax = 0 } = given
  const scale = Math.max(receiveBytesMax, sendBytesMax, windowBytes) / TCP_SETTINGS.receiveBytesMax
  if (scale <= 1) return {}
  return {
    memoryBytes: given.memoryBytes ?? Math.min(2 ** 31 - 1, Math.ceil(scale * TCP_SETTINGS.memoryBytes)),
    reassemblySegments: given.reassemblySegments ?? Math.ceil(scale * TCP_SETTINGS.reassemblySegments),
  }
}

/** Maximum next hops in addition to those of routes. A balancer uses one per backend. */
export const HOPS_MAX = 1_024

/**
 * Settings of one connection. Immutable: a change makes a new object, so that connections with equal settings share
 * one.
 * @sealed
 */
export interface ConnectionSettings {
  readonly noDelay: boolean
  /**
   * Holds back partial segments until it is turned off, or for 200 ms. For a program that writes a message in pieces.
   */
  readonly cork: boolean
  readonly keepAlive: boolean
  /** Keep-alive idle time, in ms; 0 for the stack's default. */
  readonly keepIdleMs: number
  readonly keepIntervalMs: number
  readonly keepProbes: number
  /** User timeout (RFC 5482): how long data may stay unacknowledged; 0 uses the retransmission limit R2. */
  readonly userTimeoutMs: number
  /** TTL or hop limit; 0 for IP's default. */
  readonly ttl: number
  readonly trafficClass: number
  /** Maximum segment size to announce and send; 0 for the path's. */
  readonly maxSegment: number
  /** Fixed receive buffer size; 0 for auto-tuning. */
  readonly receiveBytes: number
  /**
   * Initial receive buffer size for auto-tuning, if larger than the stack's. For programs that read large messages
   * whole: a nearby sender would otherwise stall after each window, waiting for an acknowledgment.
   */
  readonly firstReceiveBytes: number
  /**
   * Limit on unsent and unacknowledged bytes. The message that reaches the limit is accepted whole, and none after it.
   */
  readonly sendBytes: number
  readonly congestion: CongestionName
  /** Urgent data stays in the stream (RFC 6093's advice); otherwise the user is notified of it. */
  readonly urgentInline: boolean
  /** Disables delayed acknowledgments. */
  readonly quickAck: boolean
  /** Whether the user is notified of errors that do not end the connection (RFC 9293 §3.9.1.8). */
  readonly troubleReports: boolean
}

/**
 * Packs the TTL (low byte) and the traffic class without its ECN bits (next byte) into one word, for segments that have
 * no control block.
 */
export const ipMarks = ({ ttl, trafficClass }: ConnectionSettings): number =>
  ttl | ((trafficClass & 0xfc) << 8)

export const CONNECTION_SETTINGS: ConnectionSettings = {
  noDelay: false,
  cork: false,
  keepAlive: false,
  keepIdleMs: 0,
  keepIntervalMs: 0,
  keepProbes: 0,
  userTimeoutMs: 0,
  ttl: 0,
  trafficClass: 0,
  maxSegment: 0,
  receiveBytes: 0,
  firstReceiveBytes: 0,
  sendBytes: 0,
  congestion: 'cubic',
  urgentInline: true,
  quickAck: false,
  troubleReports: true,
}

/** Options of `TcpConnection.connect`. */
export interface TcpConnectOptions {
  /**
   * An IP address; names are not resolved here. A v4-mapped address is treated as IPv4. 0.0.0.0 and :: mean this host.
   */
  readonly address: string
  readonly port: number
  /** One of the stack's addresses; IP chooses by default. */
  readonly localAddress?: string
  /** Local port. The default, 0, picks one as in RFC 6056. */
  readonly localPort?: number
  /** Whether {@link localPort} may be one that this stack listens on. */
  readonly reuseAddress?: boolean
  readonly settings?: Partial<ConnectionSettings>
  /** Name of a custom transport that the stack has loaded. Default: `tcp`. */
  readonly transport?: string | undefined
}

/** Options of `TcpListener.open`. */
export interface TcpListenOptions {
  /** Local address. Default: `::`, which also accepts IPv4 unless `ipv6Only`; `0.0.0.0` accepts only IPv4. */
  readonly address?: string
  /** Port to listen on; 0 for any free port. */
  readonly port: number
  /** Connections that may wait to be accepted; 511 by default. */
  readonly backlog?: number
  readonly ipv6Only?: boolean
  readonly reuseAddress?: boolean
  /**
   * Allows several listeners on one address and port, if they all set this option. A hash of the client's address and
   * port selects the listener.
   */
  readonly reusePort?: boolean
  /** Initial settings of accepted connections. */
  readonly settings?: Partial<ConnectionSettings>
  /** Name of a custom transport that the stack has loaded. Default: `tcp`. */
  readonly transport?: string | undefined
}

export const CONNECT_FIELDS = ['address', 'port', 'localAddress', 'localPort', 'reuseAddress', 'settings']
export const LISTEN_FIELDS = [
  'address',
  'port',
  'backlog',
  'ipv6Only',
  'reuseAddress',
  'reusePort',
  'settings',
]
