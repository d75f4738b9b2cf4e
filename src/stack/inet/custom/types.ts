/** The interface between the stack and a user's protocol. docs/reference/transports.md describes each member. */
import type { StackError } from '../../base/errors.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { CloseReason } from '../../transport/close-reason.ts'
import type { SocketName } from '../../transport/names.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'

/** An IP protocol number or a UDP port, for both families. */
export type ProtocolClaim = { readonly ip: number } | { readonly udp: number }

/** A timer of a user-defined protocol. It runs on the stack's clock, so it also works in virtual time. @sealed */
export interface ProtocolTimer {
  readonly armed: boolean
  set(delayMs: number): void
  cancel(): void
}

/** The two ends of a datagram. A path never changes, so a protocol may keep it. @sealed */
export interface ProtocolPath {
  readonly local: SocketName
  readonly remote: SocketName
  copy(): ProtocolPath
}

/** The stack's half of a protocol without connections. @sealed */
export interface ProtocolPort {
  readonly runtime: Runtime
  /**
   * Returns a path on which the protocol can send to an address.
   * @param port - over UDP: the peer's port, by default the claimed one
   */
  pathTo(address: string, port?: number): ProtocolPath
  /**
   * Sends one datagram on a path.
   * @returns false if the datagram was dropped for lack of room
   */
  send(path: ProtocolPath, data: BorrowedMblk | Uint8Array): boolean
  payloadMax(path: ProtocolPath): number
  timer(callback: () => void): ProtocolTimer
}

/** The callbacks through which a user-defined protocol receives packets and errors. */
export interface ProtocolHandlers {
  input(path: ProtocolPath, data: BorrowedMblk): void
  pathError?(path: ProtocolPath, error: StackError): void
  stop?(): void
}

/** Describes a user-defined protocol that sends and receives single packets. */
export interface ProtocolDefinition<Handlers extends ProtocolHandlers = ProtocolHandlers> {
  readonly name: string
  readonly over: ProtocolClaim
  /** The result may have further members, for services that find it with `protocol()`. */
  start(port: ProtocolPort): Handlers
}

/** The stack's half of a connection. Every call borrows its message, so a protocol cannot leak one. @sealed */
export interface TransportConnection {
  readonly runtime: Runtime
  readonly local: SocketName
  readonly remote: SocketName
  readonly settings: ConnectionSettings
  readonly isClient: boolean
  /** Monotonic time, in ms. */
  readonly nowMs: number
  /** Payload bytes that fit the path MTU. */
  readonly payloadMax: number
  /** The header that {@link send} sends. */
  readonly header: DataView
  /** Whether the program has ended its data, and {@link take} has returned all of it. */
  readonly writeEnded: boolean
  send(data?: BorrowedMblk | null): boolean
  /** Takes the program's next bytes, and holds them until {@link free}. */
  take(maxBytes: number): BorrowedMblk | null
  /** Holds a received payload until {@link free}. @returns null if memory is short */
  keep(data: BorrowedMblk): BorrowedMblk | null
  free(held: BorrowedMblk | null): void
  /**
   * Passes received data to the program.
   * @returns false if the program has no room; `ready` is called when it has
   */
  deliver(data: BorrowedMblk): boolean
  deliverEnd(): void
  established(): void
  end(reason: CloseReason): void
  timer(callback: () => void): ProtocolTimer
}

/** The protocol's half of a connection. */
export interface TransportHandlers {
  input(header: DataView, data: BorrowedMblk): void
  /** The connection is new, or its program has written, ended or read. */
  ready(): void
  /** Sends a packet that the peer answers, for keep-alive. */
  probe(): void
  /** Sends a reset; the connection ends afterwards. */
  reset(): void
  pathError?(error: StackError): void
}

/** Describes a user-defined transport protocol that has connections. */
export interface TransportDefinition {
  readonly name: string
  readonly over: ProtocolClaim
  readonly headerBytes: number
  /** Even offset in the header of an Internet checksum, which the stack writes and verifies. */
  readonly checksumAt?: number
  /** Further settings that the protocol honours. */
  readonly settings?: readonly (keyof ConnectionSettings)[]
  /** Whether a packet asks for a new connection. */
  opens(header: DataView): boolean
  /** Answers a packet that has no connection and no listener. @returns whether to send `reply` */
  refuse(header: DataView, reply: DataView): boolean
  connection(connection: TransportConnection): TransportHandlers
}
