/** The kinds of streams, which drivers declare in `DriverInfo.streamKind`, and what each kind promises. */

/**
 * - `connection`: carries a byte stream. The driver's state is an {@link AbortableEnd}.
 * - `listener`: announces connections. The driver's state is an {@link AnnouncingEnd}.
 * - `datagram`: a datagram socket.
 * - `control`: any other stream above a protocol, such as the one that holds its links.
 * - `link`: the stream of a device, and of any driver that declares nothing.
 */
export type StreamKind = 'connection' | 'listener' | 'datagram' | 'control' | 'link'

/** First word of the M_PROTO that goes up a connection after the peer's last data. @see T_ORDREL_IND of TPI */
export const ORDREL_IND = 0x103
/** First word of the M_PROTO that goes down a connection after this side's last data. @see T_ORDREL_REQ of TPI */
export const ORDREL_REQ = 0x104

/** The part of a connection's state that every transport has. */
export interface AbortableEnd {
  /** Why the connection ended; null while it is open. */
  readonly reason: string | null
  /** If true, no more messages are sent upstream. */
  silent: boolean
  /** Resets the connection. */
  abort(): void
}

/** The part of a listener's state that every transport has. */
export interface AnnouncingEnd {
  /** Announces the waiting connections again, for a program that missed the first announcement. */
  notifyAgain(): void
}

export interface DrivenStream {
  readonly driver: { readonly name: string; streamKind?(state: unknown): StreamKind }
  readonly driverState: unknown
}

/** Wakes no resting stream. A stream has its kind only once the driver's `open` has returned. */
export function kindOfStream({ driver, driverState }: DrivenStream): StreamKind {
  return driver.streamKind === undefined || driverState === undefined
    ? 'link'
    : driver.streamKind(driverState)
}
