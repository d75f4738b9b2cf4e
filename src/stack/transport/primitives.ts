/**
 * The interface between TCP and the program: control messages, and the calls of the stream's driver.
 *
 * The messages are modelled on TPI (T_CONN_IND, T_CONN_CON, T_ORDREL_IND, T_ORDREL_REQ, T_DISCON_IND). Each is an
 * M_PROTO of one or two words, sent in order with the data. Modules pass on those they do not know.
 *
 * The calls are implemented by this stack's TCP (`connection.ts`, `listening.ts`), and by the IPC port to a stack in
 * another process. The IPC port learns some values late, especially addresses and ports.
 */

import type { StackError } from '../base/errors.ts'
import { allocb } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import { M_PCPROTO, M_PROTO } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { AbortableEnd, AnnouncingEnd } from '../streams/stream-kinds.ts'
import type { CloseReason } from './close-reason.ts'
import type { SocketName } from './names.ts'
import type { ConnectionSettings } from './settings.ts'
import type { StateName } from './states.ts'
import type { TcpInfo } from './tcp-info.ts'

export { ORDREL_IND, ORDREL_REQ } from '../streams/stream-kinds.ts'

/** Upstream, to a listener: connections are waiting. Sent again only after the program has found the queue empty. */
export const CONN_IND = 0x101
/** Upstream: the requested connection is established. */
export const CONN_CON = 0x102
/** Upstream, as the last message: the connection has ended. The second word says why. */
export const DISCON_IND = 0x105
/** Upstream, as an M_PCPROTO: the peer announced urgent data (RFC 6093). The bytes themselves stay in the stream. */
export const URGENT_IND = 0x106
/**
 * Upstream, as an M_PCPROTO: a soft error (RFC 9293 §3.9.1.8). The second word is an ICMP error code
 * (`transport/path-errors.ts`), or 0 if sent data is not being acknowledged.
 */
export const SOFT_ERROR_IND = 0x108

/** Downstream: the preceding data is urgent. */
export const URGENT_REQ = 0x107

const REASONS: readonly CloseReason[] = [
  'done',
  'refused',
  'reset',
  'timed-out',
  'unreachable',
  'aborted',
  'no-memory',
]

/** @returns null when no block is left */
export function makePrimitive(arena: Arena, kind: number, detail = 0): Mblk | null {
  const mp = allocb(arena, 8)
  if (mp === null) return null
  mp.type = M_PROTO
  arena.words[mp.rptr >> 2] = kind
  arena.words[(mp.rptr >> 2) + 1] = detail
  mp.wptr += 8
  return mp
}

/** @returns null when no block is left */
export function makeDisconnect(arena: Arena, reason: CloseReason): Mblk | null {
  return makePrimitive(arena, DISCON_IND, REASONS.indexOf(reason))
}

/** Which primitive a message is; 0 if it is none. */
export function primitiveOf(mp: BorrowedMblk): number {
  const { dblk, rptr } = mp
  const proto = mp.type === M_PROTO || mp.type === M_PCPROTO
  if (!proto || mp.wptr - rptr < 8 || (rptr & 3) !== 0 || dblk.sizeClass === null) return 0
  return dblk.arena.words[rptr >> 2]!
}

/** The code of an ICMP error, or 0. @param mp - borrowed: a {@link SOFT_ERROR_IND} */
export function softErrorCode(mp: BorrowedMblk): number {
  return mp.dblk.arena.words[(mp.rptr >> 2) + 1]!
}

/** Why the connection ended. @param mp - borrowed: a {@link DISCON_IND} */
export function disconnectReason(mp: BorrowedMblk): CloseReason {
  return REASONS[mp.dblk.arena.words[(mp.rptr >> 2) + 1]!] ?? 'aborted'
}

/** The state of a connection's driver end. */
export interface ConnectionEnd extends AbortableEnd {
  /** True if this end made the connection, and false if it accepted it. */
  readonly isClient: boolean
  readonly stateName: StateName
  readonly local: SocketName
  readonly remote: SocketName
  /** Why the connection ended; null while it is open. */
  readonly reason: CloseReason | null
  /** The error that a program sees for `reason`; null while the connection is open, or after a graceful close. */
  readonly error: StackError | null
  /** Bytes still to be read until the end of urgent data. */
  readonly urgentAhead: number
  readonly settings: ConnectionSettings
  /**
   * Whether the program leaves received data unread in another process. Closing then resets the connection, even if
   * nothing is queued here.
   */
  losesData?: boolean
  /** True if the peer's end has arrived, perhaps behind unread data. Not every driver knows that. */
  readonly peerEnded?: boolean
  /** Changes settings. @throws StackError `ERR_BAD_ARGUMENT` */
  change(settings: Partial<ConnectionSettings>): void
  /** Returns a snapshot; null once the connection has ended, or if it must be requested with `tcp.info`. */
  info(): TcpInfo | null
  /** The part of {@link info} that the stack knows of a user's transport too. @internal */
  undelivered?(): Pick<TcpInfo, 'notSentBytes' | 'unackedBytes'> | null
  /** Size of the largest message that roughly fits within the send buffer's limit, in bytes. */
  readonly messageRoom: number
  /** Enables a queue again when there may be blocks of memory. */
  retryLater(q: AnyQueue): void
  /**
   * Shuts down sending immediately if no data is queued ahead.
   * @returns false if an ORDREL_REQ must be sent after the data instead
   */
  shutdownNow(): boolean
  /**
   * Sends the written data that only waits for the end of the turn, which a kernel would have sent within the write.
   * A driver that never gathers writes lacks this method.
   */
  flush?(): void
  /** Received bytes that wait behind a gap, if the driver knows them. */
  outOfOrderBytes?(): number
}

/**
 * The state of a listener's driver end. Also passed as the `accept` option when an accepted connection's stream is
 * opened.
 */
export interface ListeningEnd extends AnnouncingEnd {
  readonly local: SocketName
  /** Whether the listener is open. If not yet, a CONN_CON reports success and a DISCON_IND failure. */
  readonly isOpen: boolean
  /** Why the listener is not open. */
  readonly error: StackError | null
  /** Whether a connection is waiting. If not, a CONN_IND is sent upstream when one arrives. */
  readonly hasNext: boolean
  /** Changes the settings for future replies and future connections. @throws StackError `ERR_BAD_ARGUMENT` */
  change(settings: Partial<ConnectionSettings>): void
  /** Announces the waiting connections again when the next one arrives. */
  notifyOfNext?(): void
}
