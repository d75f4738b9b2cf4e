/** A server's options, counters and default limits. */

import {
  classifyAll,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  REQUESTED,
  TALLY,
} from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CallerGate, CallerGateOptions } from '../../../stack/socket/caller-gate.ts'
import type { RpcmodOptions } from '../channel/rpcmod.ts'
import { CALL_FAULTS, type CallFault } from '../message.ts'
import type { LatencySummary } from '../procedure-metrics.ts'
import type { RpcTrace } from '../trace.ts'
import type { XdrDecoderOptions } from '../xdr/decoder.ts'
import type { Authenticate } from './auth.ts'
import type { RpcRelays } from './relays.ts'
import type { ServiceOptions } from './service-queue.ts'

/**
 * Limits on at-most-once state.
 *
 * If the server has no room to keep a reply, it does not run the call. A session's handle has 128 random bits, which
 * prevents guessing but not eavesdropping. A client that gets no session asks again every 30 s.
 */
export interface AtMostOnceOptions {
  /** Maximum concurrent sessions. Default: 1,024. 0 disables sessions. */
  readonly maxSessions?: number
  /** Most unanswered calls of a session, 256 by default; sent to the client. */
  readonly windowCalls?: number
  /** Idle time after which a session expires, in ms. Default: 5 minutes. */
  readonly sessionIdleMs?: number
  /** Maximum memory for one session's cached replies, in bytes. Default: 1 MiB. */
  readonly maxSessionBytes?: number
  /**
   * Bytes of memory for all kept replies, 8 MiB by default, at most a quarter of the arena. Half is first come, first
   * served; the other half is divided among the sessions.
   */
  readonly maxKeptBytes?: number
  /**
   * Maximum cached datagram calls without a session. Default: 4,096. Replies of up to 256 bytes to such calls are
   * exempt from all byte limits.
   */
  readonly maxCalls?: number
  /**
   * How long replies to calls without a session are cached, in ms. Default: 60,000, longer than any client retransmits.
   */
  readonly retentionMs?: number
  /**
   * Whether to also cache calls that arrive over connections without a session. Default: false. A client whose
   * connection broke may then resend its calls over a new connection from the same address. A call still runs if the
   * cache is full.
   */
  readonly streams?: boolean
}

/** Options of a server; each has a default. */
export interface RpcServerOptions {
  /** How calls are served, unless overridden in {@link RpcServer.add}. */
  readonly service?: ServiceOptions
  /** Limits on the state that makes duplicate calls run only once. */
  readonly atMostOnce?: AtMostOnceOptions
  /**
   * On a stack with `trust`: the name under `allow` that says who may call, or a function that returns it for a program
   * number. Default: the node's service that runs the server, or else `rpc`. In a node file, a name that no
   * service has needs a dot, as `shop.orders`.
   */
  readonly rule?: string | ((program: number) => string | undefined)
  /** Checks the callers' addresses. Without it, the server admits every host. @internal */
  readonly gate?: CallerGate | CallerGateOptions | undefined
  /** Admits a call past the gate if it returns true for the first 8 bytes of the arguments. @internal */
  readonly isKnownKey?: ((key: bigint, program: number) => boolean) | undefined
  /** Sees the first 16 bytes of the arguments of a call on a connection that the gate has refused. @internal */
  readonly onRefused?: ((program: number, start: Buffer, address: string) => void) | undefined
  /** Relays the connections of clients that ask for it, and accepts those of other relays. @internal */
  readonly relays?: RpcRelays | undefined
  /** Custom check of credentials, in addition to the server's built-in checks. */
  readonly authenticate?: Authenticate
  /**
   * Maximum concurrent connections. Default: 10,000. A further one displaces the oldest connection that has sent no
   * call, or else one that has been idle for 5 minutes. It is reset if there is none.
   */
  readonly maxConnections?: number
  /** Limits on a connection's unsent replies. Default: 1,024 replies and 4 MiB. Beyond them, its calls are not read. */
  readonly maxWaitingReplies?: number
  readonly maxWaitingReplyBytes?: number
  /** Time after which a connection that reads none of its pending replies is closed, in ms. Default: 30,000. */
  readonly stallMs?: number
  /**
   * Maximum time a call may be queued before it is shed, in ms. Default: 5,000 for a call without a session. A call in
   * a session is also shed after half of its caller's timeout.
   */
  readonly maxWaitMs?: number
  /**
   * Maximum queued or running calls per connection. Further calls are not read until one ends. Default: no limit,
   * though the queues are bounded.
   */
  readonly maxCallsPerConnection?: number
  /** Maximum calls read from one connection before others get their turn. Default: 128. */
  readonly callsPerTurn?: number
  /**
   * Measures one in this many calls that are answered at once, 16 by default: reading the clock costs more than a null
   * call.
   */
  readonly measureEvery?: number
  /** Limits for decoding. */
  readonly decoder?: XdrDecoderOptions
  /** Limits of records on TCP. */
  readonly records?: RpcmodOptions
  /** Called for each call that ends. */
  readonly trace?: RpcTrace
  /**
   * Called with a handler's exception (other than an `RpcStatusError`) and the procedure's name. Peers never see the
   * exception. By default, the first exception from each place in the code becomes a process warning. It also gets the
   * exceptions of `authenticate`, `rule` and `secretWord`. An exception from `onError` itself is an uncaught
   * exception.
   */
  readonly onError?: (error: unknown, where: string) => void
  /** Returns 32 unpredictable bits, as an int32, for session handles. From the runtime's `identity` by default. */
  readonly secretWord?: () => number
}

export interface ServerSettings {
  readonly maxConnections: number
  readonly maxWaitingReplies: number
  readonly maxWaitingReplyBytes: number
  readonly stallMs: number
  /** Maximum queueing time in ms; Infinity if not configured. */
  readonly maxWaitMs: number
  /** The same for a call without a session, whose deadline is unknown. @internal */
  readonly maxPlainWaitMs: number
  readonly maxCallsPerConnection: number
  readonly callsPerTurn: number
  readonly measureEvery: number
  readonly maxSessions: number
  readonly windowCalls: number
  readonly sessionIdleMs: number
  readonly maxSessionBytes: number
  readonly maxKeptBytes: number
  readonly maxCalls: number
  readonly retentionMs: number
  readonly remembersStreams: boolean
}

const PLAIN_WAIT_MS = 5_000

const DEFAULTS: Omit<ServerSettings, 'remembersStreams' | 'maxPlainWaitMs'> = {
  maxConnections: 10_000,
  maxWaitingReplies: 1_024,
  maxWaitingReplyBytes: 4 * 1024 * 1024,
  stallMs: 30_000,
  maxWaitMs: Number.POSITIVE_INFINITY,
  maxCallsPerConnection: Number.POSITIVE_INFINITY,
  callsPerTurn: 128,
  measureEvery: 16,
  maxSessions: 1_024,
  windowCalls: 256,
  sessionIdleMs: 300_000,
  maxSessionBytes: 1024 * 1024,
  maxKeptBytes: 8 * 1024 * 1024,
  maxCalls: 4_096,
  retentionMs: 60_000,
}

const MAY_BE_ZERO = new Set(['maxSessions', 'maxConnections'])

/** @throws StackError `ERR_BAD_CONFIG` */
export function serverSettings(options: RpcServerOptions): ServerSettings {
  const given: Record<string, unknown> = { ...options, ...options.atMostOnce }
  const settings: Record<string, number> = { ...DEFAULTS }
  for (const name of Object.keys(DEFAULTS)) {
    const value = given[name]
    if (value === undefined) continue
    const least = MAY_BE_ZERO.has(name) ? 0 : 1
    if (!(typeof value === 'number' && value >= least)) {
      throw new StackError('ERR_BAD_CONFIG', `${JSON.stringify(value)} is not a valid ${name} of a server`)
    }
    settings[name] = value
  }
  const remembersStreams = options.atMostOnce?.streams ?? false
  const maxPlainWaitMs = options.maxWaitMs ?? PLAIN_WAIT_MS
  return { ...settings, remembersStreams, maxPlainWaitMs } as unknown as ServerSettings
}

/** A server's counters, in addition to those for each procedure. */
export const SERVER_COUNTERS = declareCounters({
  /** Calls with a readable header. */
  calls: TALLY,
  replies: TALLY,
  ...classifyAll(CALL_FAULTS, PROTOCOL),
  /** Calls answered with MSG_DENIED. */
  'denied-rpc-version': PROTOCOL,
  'denied-auth': PROTOCOL,
  /** Calls among `denied-auth` that the rules of `trust`, or a service's `from`, refused. */
  'denied-trust': REQUESTED,
  /** Connections that began TLS (RFC 9289). */
  'tls-probes': TALLY,
  /** Calls answered with the status that the counter names. */
  'prog-unavail': PROTOCOL,
  'prog-mismatch': PROTOCOL,
  'proc-unavail': PROTOCOL,
  'garbage-args': PROTOCOL,
  'system-err': REQUESTED,
  /** Calls with extra bytes after the arguments. They are run, as C implementations do. */
  'args-longer': TALLY,
  /**
   * Calls answered with SYSTEM_ERR without being run. In order: the queue was full; the deadline passed; no more
   * replies may be cached; the server is stopping.
   */
  'shed-queue-full': REQUESTED,
  'shed-deadline': REQUESTED,
  'shed-replies-full': REQUESTED,
  'shed-stopping': REQUESTED,
  /**
   * Duplicate calls (at-most-once). In order: dropped because the original is in progress; answered with the cached
   * reply; dropped because the reply was too large to cache.
   */
  'duplicate-in-progress': PROTOCOL,
  'duplicate-answered': TALLY,
  'duplicate-unkept': PROTOCOL,
  /** Duplicates that were refused because the original call was refused. */
  'duplicate-shed': REQUESTED,
  /**
   * Calls dropped without being run. In order: the client has the reply or gave up; the xid belongs to another call;
   * the call is beyond the window or cannot be cached.
   */
  'duplicate-stale': PROTOCOL,
  'duplicate-changed': PROTOCOL,
  'duplicate-beyond': PROTOCOL,
  /** Calls that their client abandoned while they were in progress. */
  'given-up': REQUESTED,
  /** Calls that were not started, and replies that were not delivered, because their connection was gone. */
  'connection-gone': PROTOCOL,
  'reply-too-long': PROTOCOL,
  /** No block was left for a reply. */
  'no-buffers': NO_MEMORY,
  connections: TALLY,
  'connections-refused': REQUESTED,
  /** Connections closed to make room for a new one, because they had sent no call, or none for 5 minutes. */
  'connections-displaced': PROTOCOL,
  /** Connections closed because they read no reply for `stallMs`. */
  'connections-stalled': REQUESTED,
  /** Connections closed when memory was low, because they held the most unread replies. */
  'connections-late': limit(
    'memory',
    'with unread replies closed, as memory was short',
    'read replies sooner; in a node file, raise "arena: {size}"',
    'connection',
  ),
  /** Connections closed because of a malformed or oversized record (RFC 5531 §11). */
  'record-faults': PROTOCOL,
  /** Times that reading a connection was paused because of unsent replies. */
  'reading-held': TALLY,
  /** Errors in sending or delivering a datagram. */
  trouble: PROTOCOL,
})

/** The name of a counter that a server keeps across all procedures. */
export type ServerCounter = (typeof SERVER_COUNTERS.names)[number]
export type { CallFault }

/** A server's counters for each procedure. */
export const PROCEDURE_COUNTERS = [
  'calls',
  /** Calls answered with SUCCESS. */
  'answered',
  /** Calls whose arguments did not match the declared type. */
  'garbage-args',
  /** The handler answered with a status. */
  'refused',
  /** The handler threw, or its result did not match the declared type. */
  'failed',
  'shed',
  'duplicates',
  /** The reply was no longer awaited. */
  'cancelled',
] as const

/** The name of a counter that a server keeps for each procedure. */
export type ProcedureCounter = (typeof PROCEDURE_COUNTERS)[number]

/** One procedure of {@link RpcServer.describe}. */
export interface ProcedureSummary {
  readonly name: string
  readonly counters: Readonly<Record<ProcedureCounter, number>>
  readonly latency: LatencySummary
}
