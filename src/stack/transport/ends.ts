/**
 * The calls that a program needs from the driver of a TCP stream, besides messages. Implemented by this stack's TCP
 * (`connection.ts`, `listening.ts`), and by the IPC port to a stack in another process. The IPC port learns some values
 * late, especially addresses and ports.
 */
import type { StackError } from '../base/errors.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { AbortableEnd, AnnouncingEnd } from '../streams/stream-kinds.ts'
import type { CloseReason } from './close-reason.ts'
import type { SocketName } from './names.ts'
import type { ConnectionSettings } from './settings.ts'
import type { StateName } from './states.ts'
import type { TcpInfo } from './tcp-info.ts'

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
