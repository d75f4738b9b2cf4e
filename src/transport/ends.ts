/**
 * The interface that a program's side needs from the driver's end of its stream, in addition to messages. It is
 * implemented by this stack's TCP (`connection.ts`, `listening.ts`), and by a port to a stack in another process. Such
 * a port learns some values only later, names above all.
 */
import type { StackError } from '../base/errors.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { CloseReason } from './close-reason.ts'
import type { SocketName } from './names.ts'
import type { ConnectionSettings } from './settings.ts'
import type { StateName } from './states.ts'
import type { TcpInfo } from './tcp-info.ts'

/** The state of a connection's driver end. */
export interface ConnectionEnd {
  readonly stateName: StateName
  readonly local: SocketName
  readonly remote: SocketName
  /** Why it is over; null while it lives. */
  readonly reason: CloseReason | null
  /** The error that a program sees for that reason; null while it lives, or if it ended in order. */
  readonly error: StackError | null
  /** Bytes still to be read until the end of urgent data. */
  readonly urgentAhead: number
  readonly settings: ConnectionSettings
  /** Nothing goes up any more. */
  silent: boolean
  /**
   * Some data delivered to its program will not be read, though nothing is queued here: the data is in another process.
   */
  losesData?: boolean
  /** Changes settings. @throws StackError `ERR_BAD_ARGUMENT` */
  change(settings: Partial<ConnectionSettings>): void
  /** A snapshot; null once it is over, or where it would have to be asked for (`tcp.info`). */
  info(): TcpInfo | null
  /** Bytes of the largest message that keeps to the bound of what waits to be sent, or nearly so. */
  readonly messageRoom: number
  /** Enables a queue again when there may be blocks of memory. */
  retryLater(q: AnyQueue): void
  /** Ends this side's data at once if nothing is in front of it. @returns false if an ORDREL_REQ has to go down behind the data */
  shutdownNow(): boolean
  /** Resets it. */
  abort(): void
}

/** The state of a listener's driver end. It is also what the open options of an accepted connection's stream name (`accept`). */
export interface ListeningEnd {
  readonly local: SocketName
  /** Whether it listens. If not yet, a CONN_CON comes up when it does, a DISCON_IND if it does not. */
  readonly isOpen: boolean
  /** Why it does not. */
  readonly error: StackError | null
  /** Whether a connection waits; if not, a CONN_IND comes up when one does. */
  readonly hasNext: boolean
  /** Changes settings: of what it answers from now on, and of the connections that come. @throws StackError `ERR_BAD_ARGUMENT` */
  change(settings: Partial<ConnectionSettings>): void
  /** Announces the waiting connections again, for a program that missed the first announcement. */
  notifyAgain(): void
}
