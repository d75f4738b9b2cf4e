/** A server's options, counters and default limits. */
import { StackError } from '../base/errors.ts'
import { CALL_FAULTS, type CallFault } from './message.ts'
import type { LatencySummary } from './procedure-metrics.ts'
import type { RpcmodOptions } from './rpcmod.ts'
import type { Authenticate } from './server-auth.ts'
import type { ServiceOptions } from './service-queue.ts'
import type { RpcTrace } from './trace.ts'
import type { XdrDecoderOptions } from './xdr/decoder.ts'

/** Limits on at-most-once state. */
export interface AtMostOnceOptions {
  /** Sessions at the same time, 1,024 by default; 0 for a server that gives none. */
  readonly maxSessions?: number
  /** Most unanswered calls of a session, 256 by default; sent to the client. */
  readonly windowCalls?: number
  /** Milliseconds without a call after which a session goes, 5 minutes by default. */
  readonly sessionIdleMs?: number
  /** Bytes of memory that the kept replies of one session may hold, 1 MiB by default. */
  readonly maxSessionBytes?: number
  /**
   * Bytes of memory for all kept replies, 8 MiB by default, at most a quarter of the arena. Half is first come, first
   * served; the other half is divided among the sessions.
   */
  readonly maxKeptBytes?: number
  /** Calls by datagrams without a session that are remembered, 4,096 by default; replies of theirs up to 256 bytes are kept beyond all limits of bytes. */
  readonly maxCalls?: number
  /** Milliseconds for which their replies are, 60,000 by default: longer than any client repeats itself. */
  readonly retentionMs?: number
  /**
   * Whether calls over connections without a session are remembered too, false by default. A client whose connection
   * broke may then resend them over another one from the same address. A call still runs if there is no room to
   * remember it.
   */
  readonly streams?: boolean
}

/** Options of a server; each has a default. */
export interface RpcServerOptions {
  /** How calls are served, unless overridden in {@link RpcServer.add}. */
  readonly service?: ServiceOptions
  /** Limits on the state that makes duplicate calls run only once. */
  readonly atMostOnce?: AtMostOnceOptions
  /** Decides about credentials, beside and behind what the server knows by itself. */
  readonly authenticate?: Authenticate
  /** Connections at the same time, 10,000 by default; for one more the oldest goes that no call came of, or it is reset. */
  readonly maxConnections?: number
  /** Replies that wait for a connection to take them, 1,024 and 4 MiB by default: beyond that its calls are not read. */
  readonly maxWaitingReplies?: number
  readonly maxWaitingReplyBytes?: number
  /** Milliseconds after which a connection is ended that takes none of the replies that wait for it, 30,000 by default. */
  readonly stallMs?: number
  /** Milliseconds that a call may wait to be run before it is shed, whatever its caller said; without it half of what its caller said (in a session), else 5,000. */
  readonly maxWaitMs?: number
  /** Calls of one connection that wait or run at the same time; further ones are not read until one ends. No limit by default, but what waits in a queue is bounded. */
  readonly maxCallsPerConnection?: number
  /** Calls of one connection that are taken before others have their turn, 128 by default. */
  readonly callsPerTurn?: number
  /**
   * Measures one in this many calls that are answered at once, 16 by default: reading the clock costs more than a null
   * call.
   */
  readonly measureEvery?: number
  /** Limits of what is decoded. */
  readonly decoder?: XdrDecoderOptions
  /** Limits of records on TCP. */
  readonly records?: RpcmodOptions
  /** Told of each call that ends. */
  readonly trace?: RpcTrace
  /**
   * Called with a handler's exception that is not a status, and the procedure's name; peers never see the exception. By
   * default the first one of each procedure becomes a process warning.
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
  /** Infinity: none of its own. */
  readonly maxWaitMs: number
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

const DEFAULTS: Omit<ServerSettings, 'remembersStreams'> = {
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
  return { ...settings, remembersStreams } as unknown as ServerSettings
}

/** A server's counters, in addition to those for each procedure. */
export const SERVER_COUNTERS = [
  /** With a header that can be read. */
  'calls',
  'replies',
  ...CALL_FAULTS,
  /** Answered MSG_DENIED. */
  'denied-rpc-version',
  'denied-auth',
  /** Answered with that status. */
  'prog-unavail',
  'prog-mismatch',
  'proc-unavail',
  'garbage-args',
  'system-err',
  /** Run, as C does: bytes follow the arguments. */
  'args-longer',
  /** SYSTEM_ERR without being run: the queue was full; the deadline passed; no more replies may be kept; the server stops. */
  'shed-queue-full',
  'shed-deadline',
  'shed-replies-full',
  'shed-stopping',
  /** At-most-once: calls that came again. Dropped, since the first is in the works; answered with the kept reply; dropped, since that was too large to keep. */
  'duplicate-in-progress',
  'duplicate-answered',
  'duplicate-unkept',
  /** Refused again, as the first was. */
  'duplicate-shed',
  /** Dropped, never run: the client has the answer or gave up; the xid is that of another call; beyond the window, or nothing can be remembered of it. */
  'duplicate-stale',
  'duplicate-changed',
  'duplicate-beyond',
  /** Calls in the works that their client gave up. */
  'given-up',
  /** Calls that were not started, and replies that were not delivered, because their connection was gone. */
  'connection-gone',
  'reply-too-long',
  /** No block was left for a reply. */
  'no-buffers',
  'connections',
  'connections-refused',
  /** Ended for a new one, since no call came of it. */
  'connections-displaced',
  /** Ended since it took no reply for the time that is set. */
  'connections-stalled',
  /** Ended since memory was short, and it held the most of those that did not take their replies. */
  'connections-late',
  /** Ended since what came was no record, or more than one may hold (RFC 5531 §11). */
  'record-faults',
  /** How often a connection was not read on, since its replies waited. */
  'reading-held',
  /** A datagram did not arrive. */
  'trouble',
] as const

export type ServerCounter = (typeof SERVER_COUNTERS)[number]
export type { CallFault }

/** A server's counters for each procedure. */
export const PROCEDURE_COUNTERS = [
  'calls',
  /** With SUCCESS. */
  'answered',
  /** Arguments that are not of the type. */
  'garbage-args',
  /** The handler answered with a status. */
  'refused',
  /** The handler threw, or its result was not of the type. */
  'failed',
  'shed',
  'duplicates',
  /** The reply was no longer awaited. */
  'cancelled',
] as const

export type ProcedureCounter = (typeof PROCEDURE_COUNTERS)[number]

/** One procedure of {@link RpcServer.describe}. */
export interface ProcedureSummary {
  readonly name: string
  readonly counters: Readonly<Record<ProcedureCounter, number>>
  readonly latency: LatencySummary
}
