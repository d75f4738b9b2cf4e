/** One call of a client: what it keeps until it ends, and how it is written. */
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, linkb, messageBytes } from '../streams/mblk/message.ts'
import { CallSlot } from './client-core.ts'
import type { RpcClientSession } from './client-session.ts'
import { REPLY_FAULTS, writeCall } from './message.ts'
import type { ProcedureMetrics } from './procedure-metrics.ts'
import type { RpcProcedure } from './stub-types.ts'
import { type XdrEncoder, xdrVoid } from './xdr/index.ts'

/** A client's counters across all procedures. */
export const CLIENT_COUNTERS = [
  'transmissions',
  'retransmissions',
  'no-buffers',
  'connections',
  'connections-lost',
  'connections-failed',
  /** Connections lost since what came was no record, or more than one may hold. */
  'record-faults',
  /** ICMP said that a datagram did not arrive, and the like. */
  'troubles',
  'sessions',
  /** A server that has no sessions, or gives this client none. */
  'sessions-denied',
  /** Calls whose session the server did not know. */
  'sessions-rejected',
  'timed-out',
  'cancelled',
  /** Calls refused because too many waited. */
  'busy',
  /** To calls that were answered or given up before. */
  'late-replies',
  /** With an xid that this client never used. */
  'foreign-replies',
  'results-undecodable',
  /** Taken, as C does: bytes follow the result. */
  'results-longer',
  ...REPLY_FAULTS,
] as const

export type ClientCounter = (typeof CLIENT_COUNTERS)[number]

/** A client's counters for each procedure. */
export const CLIENT_PROCEDURE_COUNTERS = [
  'calls',
  'transmissions',
  'ok',
  /** The server answered an error, or results that cannot be decoded. */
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
/** The epoch of a call that has to get a header before it is sent. */
export const NO_EPOCH = -1

export class ClientCall extends CallSlot {
  procedure = IDLE
  metrics: ClientProcedureMetrics | null = null
  /** The encoded call: of one that may be sent again until it ends, else until it was sent. */
  message: Mblk | null = null
  headerBytes = 0
  /** Under which credentials the header was written: of the client's session. */
  epoch = NO_EPOCH
  /** It was encoded under a session, which has the server keep its reply. */
  inSession = false
  /** The xid that its header gives as the client's oldest call, if the header has one. */
  oldestSaid = 0
  /** It asks for a session. */
  asksForSession = false
  /** How often the server did not know the session that it went under. */
  rejections = 0
  resolve: (value: unknown) => void = ignore
  reject: (error: unknown) => void = ignore
  /** The signal that cancels the call: see `ClientSignals`. */
  signal: AbortSignal | null = null

  /** Lets go of everything, before the slot is used again. */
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
    this.asksForSession = false
    this.rejections = 0
    if (message !== null) freemsg(message)
  }
}

function ignore(): void {}

/**
 * Writes a call: its header for the session as it is now, and its arguments.
 * @throws XdrError if the arguments are not of the type, or no block is left; what their codec throws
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
 * Gives a call the header of the session as it is now, in place of the one it has.
 * @throws XdrError if no block is left: the call is as it was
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
  call.oldestSaid = oldestXid
}

/** Writes the call that asks for a session. @throws XdrError */
export function encodeSessionRequest(xdr: XdrEncoder, call: ClientCall, session: RpcClientSession): void {
  const { program, version, procedure } = call.procedure
  xdr.start()
  writeCall(xdr, call.xid, program, version, procedure, session.ask())
  call.message = xdr.finish()
}
