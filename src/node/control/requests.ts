/** Schemas of the request bodies of a control port, checked before anything is done. `plumbing` has its own. */

import * as v from 'valibot'
import { port, text, whole } from '../base/check-request.ts'
import { IPERF_PORT } from '../services/iperf/declaration.ts'
import { BLOCK_BYTES_MAX, OMIT_SECONDS_MAX, SECONDS_MAX, STREAMS_MAX } from '../services/iperf/limits.ts'

/** POST /ping */
export const pingRequest = v.strictObject({
  address: text,
  count: v.optional(whole(1, 1_000_000), 4),
  intervalMs: v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(3_600_000)), 1_000),
  bytes: v.optional(whole(0, 65_507), 56),
  timeoutMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(3_600_000)), 1_000),
  ttl: v.optional(whole(1, 255)),
})

/** POST /reach */
export const reachRequest = v.strictObject({
  addresses: v.pipe(v.array(text), v.maxLength(1_024)),
  timeoutMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(60_000)), 2_000),
  /** Asks for the late replies to earlier requests of the same name. */
  series: v.optional(v.strictObject({ name: v.pipe(v.string(), v.maxLength(64)), sequence: v.number() })),
})

/** POST /config: a whole node file, as JSON. */
export const configRequest = v.strictObject({
  config: v.unknown(),
  reopen: v.optional(v.array(text), []),
  /** True if a lab has checked the impairments, together with its events. */
  isOfLab: v.optional(v.boolean()),
})

/** Query parameters of GET /udp, which upgrades to datagrams. */
export const udpRequest = v.strictObject({
  /** Destination address; absent for an endpoint that listens. */
  to: v.optional(text),
  toPort: v.optional(whole(1, 65_535)),
  port: v.optional(whole(0, 65_535), 0),
  address: v.optional(text),
})

const anyPort = v.optional(whole(0, 65_535), 0)

/**
 * Query parameters of GET /tcp, which upgrades to a byte stream. It connects, or accepts a connection that a listener
 * announced.
 */
export const tcpRequest = v.union(
  [
    v.strictObject({ accept: v.pipe(v.number(), v.integer(), v.minValue(1)) }),
    v.strictObject({
      to: text,
      toPort: port,
      port: anyPort,
      address: v.optional(text),
      timeoutMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(3_600_000))),
      trust: v.optional(v.literal('1')),
      serverName: v.optional(v.pipe(text, v.maxLength(254))),
      /** A user's transport, in place of TCP. */
      transport: v.optional(text),
    }),
  ],
  'must be {to, toPort, port, address, timeoutMs, trust, serverName, transport} or {accept}',
)

/** POST /tcp/listen */
export const tcpListenRequest = v.strictObject({
  port: anyPort,
  address: v.optional(text),
  /** Number of connections to accept before the listener closes. */
  count: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1))),
})

/** POST /tcp/reset */
export const tcpResetRequest = v.strictObject({ port: v.optional(port), peers: v.optional(v.array(text)) })

/** POST /programs */
export const programsRequest = v.strictObject({ path: text })
export type ProgramsRequest = v.InferOutput<typeof programsRequest>

/** POST /serve: an HTTP server for a directory. */
export const serveRequest = v.strictObject({
  directory: v.pipe(v.string(), v.nonEmpty(), v.maxLength(4_096)),
  port: v.optional(port, 80),
  address: v.optional(text),
  listings: v.optional(v.boolean(), true),
  hidden: v.optional(v.boolean(), false),
  symlinks: v.optional(v.picklist(['none', 'inside', 'all']), 'inside'),
})

const intervalSeconds = v.optional(v.pipe(v.number(), v.minValue(0.1), v.maxValue(60)), 1)

/** A user's transport in place of TCP. */
const transport = v.optional(text)

/** POST /iperf */
export const iperfRequest = v.variant('role', [
  v.strictObject({
    role: v.literal('server'),
    port: v.optional(port, IPERF_PORT),
    address: v.optional(text),
    intervalSeconds,
    transport,
    /** Stop the server after one test. */
    once: v.optional(v.boolean(), false),
  }),
  v.strictObject({
    role: v.literal('client'),
    address: text,
    port: v.optional(port, IPERF_PORT),
    protocol: v.optional(v.picklist(['tcp', 'udp']), 'tcp'),
    transport,
    direction: v.optional(v.picklist(['forward', 'reverse', 'both']), 'forward'),
    parallel: v.optional(whole(1, STREAMS_MAX), 1),
    seconds: v.optional(whole(1, SECONDS_MAX)),
    bytes: v.optional(whole(1, Number.MAX_SAFE_INTEGER)),
    blocks: v.optional(whole(1, Number.MAX_SAFE_INTEGER)),
    omitSeconds: v.optional(whole(0, OMIT_SECONDS_MAX), 0),
    /** Block size in bytes. Default: 128 KiB for TCP, 1,448 for UDP. */
    blockBytes: v.optional(whole(1, BLOCK_BYTES_MAX)),
    /** Rate limit per connection, 0 for none; the default for UDP is 1 Mbit/s. */
    bitsPerSecond: v.optional(whole(0, Number.MAX_SAFE_INTEGER)),
    /** A second rate limit per connection, kept without bursts. */
    pacedBitsPerSecond: v.optional(whole(1, Number.MAX_SAFE_INTEGER)),
    trafficClass: v.optional(whole(0, 255)),
    wantsServerOutput: v.optional(v.boolean()),
    congestion: v.optional(v.pipe(v.string(), v.maxLength(256))),
    noDelay: v.optional(v.boolean(), false),
    maxSegment: v.optional(whole(0, 65_535), 0),
    windowBytes: v.optional(whole(0, 512 * 1024 * 1024), 0),
    intervalSeconds,
    /** Timeout in ms for the server's answer in each step. */
    timeoutMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(3_600_000)), 10_000),
  }),
])

export type PingRequest = v.InferOutput<typeof pingRequest>
export type ReachRequest = v.InferOutput<typeof reachRequest>
export type PingOptions = v.InferInput<typeof pingRequest>
export type ConfigRequest = v.InferOutput<typeof configRequest>
export type UdpRequest = v.InferOutput<typeof udpRequest>
export type TcpRequest = v.InferOutput<typeof tcpRequest>
export type TcpListenRequest = v.InferOutput<typeof tcpListenRequest>
export type TcpListenInput = v.InferInput<typeof tcpListenRequest>
export type ServeRequest = v.InferOutput<typeof serveRequest>
export type IperfRequest = v.InferOutput<typeof iperfRequest>
export type IperfOptions = v.InferInput<typeof iperfRequest>
export type ServeOptions = v.InferInput<typeof serveRequest>
