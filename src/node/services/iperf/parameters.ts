/** The parameters that client and server agree on before a test, and their wire format. */
import * as v from 'valibot'
import { withoutOptions } from '../../../stack/base/named-options.ts'
import { DATAGRAM_HEADER_BYTES } from './datagram-header.ts'
import { BLOCK_BYTES_MAX, OMIT_SECONDS_MAX, SECONDS_MAX, STREAMS_MAX } from './limits.ts'
import { IE_RECEIVE_PARAMETERS, IE_UNIMPLEMENTED, type Refusal } from './protocol.ts'

type Direction = 'forward' | 'reverse' | 'both'

/** One test. Exactly one of `seconds`, `bytes` and `blocks` sets its length; the other two are 0. */
export interface TestParameters {
  readonly protocol: 'tcp' | 'udp'
  /** `forward`: the client sends. */
  readonly direction: Direction
  /** Number of connections per direction. */
  readonly parallel: number
  readonly seconds: number
  /** Bytes to transfer over all connections together. */
  readonly bytes: number
  readonly blocks: number
  /** Seconds at the start that are not counted. */
  readonly omitSeconds: number
  /** Size of one write or datagram, in bytes. A UDP client may give 0: then the path decides ({@link fitToPath}). */
  readonly blockBytes: number
  /** Rate limit per connection; 0 for none. */
  readonly bitsPerSecond: number
  /** A second limit per connection, which is kept with small writes and so without bursts (`--fq-rate`). */
  readonly pacedBitsPerSecond?: number | undefined
  /** Blocks that are sent together under a rate limit; by default 1. */
  readonly burstBlocks?: number | undefined
  /** How often a sender with a rate limit checks whether it may send; by default {@link PACE_US}. */
  readonly paceUs?: number | undefined
  /** The type of service or traffic class of the data's packets. */
  readonly trafficClass?: number | undefined
  /** Whether the server adds its own report to its results. */
  readonly wantsServerOutput?: boolean | undefined
  /** At the server: the client is a newer iperf3, which would wait for ever for the rest of a block. */
  readonly wantsWholeBlocks?: boolean | undefined
  readonly noDelay: boolean
  /** Congestion control; by default that of each side's node. */
  readonly congestion?: string | undefined
  /** Maximum segment size; 0 for the path's default. */
  readonly maxSegment: number
  /** Size of the buffers on both sides, in bytes; 0 to let them grow. */
  readonly windowBytes: number
  /** Whether UDP packet counters have 64 bits. */
  readonly wideCounters: boolean
}

/** iperf3's MAX_TCP_BUFFER. */
const WINDOW_BYTES_MAX = 512 * 1024 * 1024
export const TCP_BLOCK_BYTES = 128 * 1024
export const TEST_SECONDS = 10
/** Datagram size of a UDP test if the path is unknown: it fits a packet of 1,500 bytes over IPv6 too. */
const UDP_BLOCK_BYTES = 1_448
/** Default rate of a UDP test, as in iperf3. */
export const UDP_BITS_PER_SECOND = 1024 * 1024
export const DATAGRAM_BYTES_MAX = 65_507
/** iperf3's default `pacing_timer`, and the shortest that a node keeps. */
export const PACE_US = 1_000
/** The version of iperf3 that a node's client names. Like that one, it counts every byte as it arrives. */
const OWN_VERSION = '3.12'

/**
 * Sets the datagram size to the control connection's segment size, as iperf3 does, unless the user chose a size.
 * @param segmentBytes - null if unknown
 */
export function fitToPath(parameters: TestParameters, segmentBytes: number | null): TestParameters {
  if (parameters.protocol !== 'udp' || parameters.blockBytes !== 0) return parameters
  const blockBytes = segmentBytes === null ? UDP_BLOCK_BYTES : Math.min(segmentBytes, DATAGRAM_BYTES_MAX)
  return { ...parameters, blockBytes }
}

const integer = (min: number, max: number, otherwise = 0) =>
  v.optional(v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max)), otherwise)
const flag = v.optional(
  v.pipe(
    v.union([v.boolean(), v.number()]),
    v.transform(value => value === true || (typeof value === 'number' && value !== 0)),
  ),
  false,
)

/**
 * The other keys of iperf3 are labels (`title`, `extra_data`), or ask for what a node does anyway
 * (`zerocopy`, `skip_rx_copy`, `gro`). Unknown keys pass, since each new version sends some without being asked.
 */
const wireSchema = v.looseObject({
  tcp: flag,
  udp: flag,
  sctp: flag,
  omit: integer(0, OMIT_SECONDS_MAX),
  time: integer(0, SECONDS_MAX),
  num: integer(0, Number.MAX_SAFE_INTEGER),
  blockcount: integer(0, Number.MAX_SAFE_INTEGER),
  parallel: integer(1, STREAMS_MAX, 1),
  reverse: flag,
  bidirectional: flag,
  len: integer(1, BLOCK_BYTES_MAX, TCP_BLOCK_BYTES),
  bandwidth: integer(0, Number.MAX_SAFE_INTEGER),
  nodelay: flag,
  congestion: v.optional(v.string()),
  /** The control with its options. iperf3 ignores this key, and would pass options in `congestion` to its kernel. */
  putnext_congestion: v.optional(v.pipe(v.string(), v.maxLength(256))),
  MSS: integer(0, 65_535),
  window: integer(0, WINDOW_BYTES_MAX),
  udp_counters_64bit: flag,
  TOS: integer(0, 255),
  fqrate: integer(0, Number.MAX_SAFE_INTEGER),
  burst: integer(0, 1_000),
  pacing_timer: integer(0, 2 ** 31, PACE_US),
  get_server_output: flag,
  mptcp: flag,
  server_affinity: v.optional(v.number()),
  flowlabel: flag,
  repeating_payload: flag,
  dont_fragment: flag,
  gso: flag,
  client_version: v.optional(v.string(), OWN_VERSION),
})

/** @returns an option of iperf3's client that this server cannot honour. Most concern only the side that sends. */
function unsupportedOption(wire: v.InferOutput<typeof wireSchema>): string | null {
  if (wire.sctp) return 'SCTP'
  if (wire.mptcp) return 'Multipath TCP'
  if (wire.server_affinity !== undefined) return '--affinity for the server'
  if (!wire.reverse && !wire.bidirectional) return null
  if (wire.flowlabel) return 'sending with --flowlabel'
  if (wire.repeating_payload) return 'sending with --repeating-payload'
  if (wire.udp && wire.dont_fragment) return 'sending with --dont-fragment'
  if (wire.udp && wire.gso) return 'sending with --gsro'
  if (wire.bandwidth > 0 && wire.pacing_timer < PACE_US)
    return `sending with a --pacing-timer below ${PACE_US}`
  return null
}

/** The parameters without those of TCP, if the test is of UDP. */
export const settingsInUse = (parameters: TestParameters): TestParameters =>
  parameters.protocol === 'udp' ? { ...parameters, maxSegment: 0, congestion: undefined } : parameters

/** The parameters, or the reason they were refused. */
type ReadParameters =
  | { readonly kind: 'parameters'; readonly parameters: TestParameters }
  | ({ readonly kind: 'refused' } & Refusal)

/** Reads what a client sent. */
export function readParameters(value: unknown): ReadParameters {
  const result = v.safeParse(wireSchema, value)
  const refused = (reason: string, code = IE_RECEIVE_PARAMETERS): ReadParameters => ({
    kind: 'refused',
    reason,
    code,
  })
  if (!result.success) {
    const [issue] = result.issues
    return refused(`${v.getDotPath(issue) ?? 'parameters'}: ${issue.message}`)
  }
  const wire = result.output
  const unsupported = unsupportedOption(wire)
  if (unsupported !== null) return refused(`${unsupported} is not implemented`, IE_UNIMPLEMENTED)
  if (wire.udp && wire.len > DATAGRAM_BYTES_MAX)
    return refused(`len: a datagram has at most ${DATAGRAM_BYTES_MAX} bytes`)
  if (wire.udp && wire.len < DATAGRAM_HEADER_BYTES)
    return refused(`len: a datagram has at least ${DATAGRAM_HEADER_BYTES} bytes`)
  return {
    kind: 'parameters',
    parameters: {
      protocol: wire.udp ? 'udp' : 'tcp',
      direction: wire.bidirectional ? 'both' : wire.reverse ? 'reverse' : 'forward',
      parallel: wire.parallel,
      seconds: wire.time,
      bytes: wire.num,
      blocks: wire.blockcount,
      omitSeconds: wire.omit,
      blockBytes: wire.len,
      bitsPerSecond: wire.bandwidth,
      pacedBitsPerSecond: wire.fqrate || undefined,
      burstBlocks: wire.burst || undefined,
      paceUs: wire.pacing_timer > PACE_US ? wire.pacing_timer : undefined,
      trafficClass: wire.TOS || undefined,
      wantsServerOutput: wire.get_server_output || undefined,
      wantsWholeBlocks: wire.client_version !== OWN_VERSION || undefined,
      noDelay: wire.nodelay,
      congestion: wire.putnext_congestion ?? wire.congestion,
      maxSegment: wire.MSS,
      windowBytes: wire.window,
      wideCounters: wire.udp_counters_64bit,
    },
  }
}

/** Returns the parameters as a client sends them. As in iperf3 3.12: the same keys and order, with defaults omitted. */
export function wireParameters(parameters: TestParameters): Record<string, unknown> {
  const { protocol, direction, bitsPerSecond, noDelay, maxSegment, windowBytes, wideCounters } = parameters
  return {
    [protocol]: true,
    omit: parameters.omitSeconds,
    // The protocol has whole seconds. The client ends the test, so it may do that sooner.
    time: Math.ceil(parameters.seconds),
    num: parameters.bytes,
    blockcount: parameters.blocks,
    ...(maxSegment === 0 ? {} : { MSS: maxSegment }),
    ...(noDelay ? { nodelay: true } : {}),
    parallel: parameters.parallel,
    ...(direction === 'reverse' ? { reverse: true } : {}),
    ...(direction === 'both' ? { bidirectional: true } : {}),
    ...(windowBytes === 0 ? {} : { window: windowBytes }),
    len: parameters.blockBytes,
    ...(bitsPerSecond === 0 ? {} : { bandwidth: bitsPerSecond }),
    ...(parameters.pacedBitsPerSecond ? { fqrate: parameters.pacedBitsPerSecond } : {}),
    pacing_timer: parameters.paceUs ?? PACE_US,
    ...(parameters.burstBlocks ? { burst: parameters.burstBlocks } : {}),
    ...(parameters.trafficClass ? { TOS: parameters.trafficClass } : {}),
    ...(parameters.congestion === undefined ? {} : { congestion: withoutOptions(parameters.congestion) }),
    ...(parameters.congestion?.includes(':') ? { putnext_congestion: parameters.congestion } : {}),
    ...(parameters.wantsServerOutput ? { get_server_output: 1 } : {}),
    ...(wideCounters ? { udp_counters_64bit: 1 } : {}),
    client_version: OWN_VERSION,
  }
}

/** One connection of a test, as one side sees it. */
export interface StreamPlan {
  readonly number: number
  /** Whether this side sends. */
  readonly sending: boolean
}
