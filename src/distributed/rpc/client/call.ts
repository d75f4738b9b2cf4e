/** The state and encoding of one client call. */

import { classifyAll, declareCounters, PROTOCOL, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, linkb, messageBytes } from '../../../stack/streams/mblk/message.ts'
import { REPLY_FAULTS, writeCall } from '../message.ts'
import type { ProcedureMetrics } from '../procedure-metrics.ts'
import type { RpcProcedure } from '../stub-types.ts'
import { type XdrEncoder, xdrVoid } from '../xdr/index.ts'
import { CallSlot } from './core.ts'
import type { RpcClientSession } from './session.ts'

export const ENGINE_COUNTERS = declareCounters({
  transmissions: TALLY,
  retransmissions: TALLY,
  'no-buffers': TALLY,
  connections: TALLY,
  'connections-lost': REQUESTED,
  'connections-failed': REQUESTED,
  /** Connections lost because of a malformed or oversized record. */
  'record-faults': PROTOCOL,
  /** Delivery errors, such as ICMP reports that a datagram did not arrive. */
  troubles: PROTOCOL,
  sessions: TALLY,
  /** Session requests that the server denied or does not support. */
  'sessions-denied': REQUESTED,
  /** Calls whose session the server did not know. */
  'sessions-rejected': PROTOCOL,
  'timed-out': TALLY,
  cancelled: REQUESTED,
  /** Calls refused because too many were queued. */
  busy: REQUESTED,
  /** Replies to calls that were already answered or abandoned. */
  'late-replies': PROTOCOL,
  /** Replies with an xid that this client never used. */
  'foreign-replies': PROTOCOL,
  'results-undecodable': REQUESTED,
  /** Replies with extra bytes after the result. They are accepted, as C implementations do. */
  'results-longer': TALLY,
  ...classifyAll(REPLY_FAULTS, PROTOCOL),
})

/** A client's counters across all procedures. */
export const CLIENT_COUNTERS = ENGINE_COUNTERS.names

export type ClientCounter = (typeof CLIENT_COUNTERS)[number]

/** A client's counters for each procedure. */
export const CLIENT_PROCEDURE_COUNTERS = [
  'calls',
  'transmissions',
  'ok',
  /** Calls for which the server returned an error or undecodable results. */
  'answered',
  'refused',
  'unknown',
] as const

type ClientProcedureMetrics = ProcedureMetrics<(typeof CLIENT_PROCEDURE_COUNTERS)[number]>

/** The NULL procedure, number 0 of every program (a convention of RFC 5531 §12.1). */
export function nullProcedure(program: number, version: number): RpcProcedure<void, void> {
  const name = `${program}.${version}.NULL`
  return { name, program, version, procedure: 0, isIdempotent: true, argument: xdrVoid, result: xdrVoid }
}

const IDLE = nullProcedure(0, 0) as unknown as RpcProcedure<unknown, unknown>
/** Epoch of a call that needs a header before it is sent. */
export const NO_EPOCH = -1

export class ClientCall extends CallSlot {
  procedure = IDLE
  metrics: ClientProcedureMetrics | null = null
  /** The encoded call. Kept until the call ends if it may be retransmitted, otherwise until it is sent. */
  message: Mblk | null = null
  headerBytes = 0
  /** Session epoch whose credentials are in the call's header. */
  epoch = NO_EPOCH
  /** Whether the call was encoded under a session, which makes the server keep its reply. */
  inSession = false
  /** The xid that this call's header reports as the client's oldest outstanding call, if the header has that field. */
  oldestReported = 0
  /** Whether this call is a session request. */
  isSessionRequest = false
  /** How many times the server rejected this call's session as unknown. */
  rejections = 0
  resolve: (value: unknown) => void = ignore
  reject: (error: unknown) => void = ignore
  /** The signal that cancels the call: see `ClientSignals`. */
  signal: AbortSignal | null = null

  /** Releases all references before the slot is reused. */
  clear(): void {
    const { message } = this
    this.message = null
    this.signal = null
    this.procedure = IDLE
    this.metrics = null
    this.resolve = ignore
    this.reject = ignore
    this.epoch = NO_EPOCH
    this.inSession = false
    this.isSessionRequest = false
    this.rejections = 0
    if (message !== null) freemsg(message)
  }
}

function ignore(): void {}

/**
 * Encodes a call: a header for the current session, then the arguments.
 * @throws XdrError if the arguments do not match their type or no block is left; any error from their codec
 */
export function encodeCall(
  xdr: XdrEncoder,
  call: ClientCall,
  session: RpcClientSession,
  oldestXid: number,
  leftUs: number,
  argument: unknown,
): void {
  xdr.start('argument')
  writeHeader(xdr, call, session, oldestXid, leftUs)
  call.headerBytes = xdr.size
  xdr.put(argument, call.procedure.argument)
}

/**
 * Replaces a call's header with one for the current session.
 * @throws XdrError if no block is left; the call is unchanged then
 */
export function renewHeader(
  xdr: XdrEncoder,
  call: ClientCall,
  session: RpcClientSession,
  oldestXid: number,
  leftUs: number,
): void {
  xdr.start()
  writeHeader(xdr, call, session, oldestXid, leftUs)
  const headerBytes = xdr.size
  const message = xdr.finish()
  const old = call.message!
  adjmsg(old, call.headerBytes)
  const rest = dropEmptyHead(old)
  if (messageBytes(rest) === 0) freemsg(rest)
  else linkb(message, rest)
  call.message = message
  call.headerBytes = headerBytes
}

function writeHeader(
  xdr: XdrEncoder,
  call: ClientCall,
  session: RpcClientSession,
  oldestXid: number,
  leftUs: number,
): void {
  const { program, version, procedure } = call.procedure
  const verifier = session.verifier(oldestXid, leftUs)
  writeCall(xdr, call.xid, program, version, procedure, session.credentials, verifier)
  call.epoch = session.isReady ? session.epoch : NO_EPOCH
  call.inSession = session.isBound
  call.oldestReported = oldestXid
}

/** Writes the call that asks for a session. @throws XdrError */
export function encodeSessionRequest(xdr: XdrEncoder, call: ClientCall, session: RpcClientSession): void {
  const { program, version, procedure } = call.procedure
  xdr.start()
  writeCall(xdr, call.xid, program, version, procedure, session.beginRequest())
  call.message = xdr.finish()
}
