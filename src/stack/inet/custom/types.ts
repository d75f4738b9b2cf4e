/** The interface between the stack and a user's protocol. See docs/reference/protocols.md. */
import type { StackError } from '../../base/errors.ts'
import type { PacketModuleOptions } from '../../base/module-options.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { CloseReason } from '../../transport/close-reason.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { SocketName } from '../../transport/names.ts'
import type { OwnedRoute } from '../../transport/route-owner.ts'
import type { ConnectionSettings } from '../../transport/settings.ts'

/** The result of a definition's `options`. A definition without them can be called without it. */
// biome-ignore lint/suspicious/noConfusingVoidType: the default of `Options`
type OptionsArgument<Options> = [Options] extends [void] ? [options?: Options] : [options: Options]

/** An IP protocol number or a UDP port, for both families. */
export type ProtocolClaim = { readonly ip: number } | { readonly udp: number }

/** A timer of a user-defined protocol. It runs on the stack's clock, so it also works in virtual time. @sealed */
export interface ProtocolTimer {
  readonly armed: boolean
  /** Arms the timer, for one call. A protocol or a connection can have 1,024 armed timers. */
  set(delayMs: number): void
  cancel(): void
}

/** The two ends of a datagram. A path never changes, so a protocol may keep it. @sealed */
export interface ProtocolPath {
  /** This node's end. For a datagram that has arrived it is the destination, which may be a group or a broadcast. */
  readonly local: SocketName
  readonly remote: SocketName
  /** The name of the link by which the datagram came, or leaves; null if it is unknown. */
  readonly link: string | null
  /** The TTL or hop limit. From `pathTo`, 0 stands for the node's default. */
  readonly hopLimit: number
  /** The type of service or traffic class, with the bits of ECN. */
  readonly trafficClass: number
  /** False for a multicast or a broadcast. */
  readonly isUnicast: boolean
  copy(): ProtocolPath
}

/** How the datagrams of a path are sent. */
export interface ProtocolPathOptions {
  /** Over UDP: the peer's port, by default the claimed one. */
  readonly port?: number | undefined
  /**
   * Over UDP: the port to send from, by default the claimed one. 0 stands for one free port from 49,152 up. The protocol
   * also receives on each such port, and keeps up to 1,024 of them until it stops.
   */
  readonly sourcePort?: number | undefined
  /** The name of the link to leave by. By default the routes choose. */
  readonly link?: string | undefined
  /** One of the node's addresses. By default the routes choose. */
  readonly source?: string | undefined
  /** From 1 to 255. The default is 1 for a multicast, and otherwise the node's. */
  readonly hopLimit?: number | undefined
  /** From 0, the default, to 255. */
  readonly trafficClass?: number | undefined
  /** If true, a datagram that exceeds the path MTU causes a path error, and is not fragmented. */
  readonly dontFragment?: boolean | undefined
  /** If true, this node also receives its own multicast or broadcast. */
  readonly loopback?: boolean | undefined
}

/** The ICMP errors that a protocol can send. */
export type ProtocolRejection =
  'port-unreachable' | 'protocol-unreachable' | 'host-unreachable' | 'network-unreachable' | 'prohibited'

/** The stack's half of a protocol without connections. @sealed */
export interface ProtocolPort {
  readonly runtime: Runtime
  /**
   * Returns a path on which the protocol can send to an address, a multicast group or a broadcast address. It throws if
   * there is no route.
   * @param port - over UDP: the peer's port, by default the claimed one. Or all options of the path
   */
  pathTo(address: string, port?: number | ProtocolPathOptions): ProtocolPath
  /**
   * Sends one datagram on a path. A `Uint8Array` is copied. An answer on the path of a received datagram follows the
   * routes, and has a unicast source and the default hop limit and traffic class.
   * @returns false if the datagram was dropped for lack of room, or because the path's link is gone
   */
  send(path: ProtocolPath, data: BorrowedMblk | Uint8Array): boolean
  /** Returns the payload size that fits the path MTU. Larger datagrams are fragmented. */
  payloadMax(path: ProtocolPath): number
  timer(callback: () => void): ProtocolTimer
  /**
   * Returns the Internet checksum of a datagram that is to be sent. Its checksum field must hold 0.
   * @param path - gives the pseudo-header; null for a checksum without one
   * @param coveredBytes - how much of `data` is summed; by default all
   */
  checksum(path: ProtocolPath | null, data: BorrowedMblk | Uint8Array, coveredBytes?: number): number
  /** Returns true if the checksum in a datagram that has arrived is right. The arguments are those of {@link checksum}. */
  verifyChecksum(path: ProtocolPath | null, data: BorrowedMblk | Uint8Array, coveredBytes?: number): boolean
  /**
   * Answers a datagram with an ICMP error that quotes it, within the node's rate limit. A multicast or broadcast gets
   * none. The quoted IPv4 header has the identification 0.
   * @param reason - by default `port-unreachable`
   */
  reject(path: ProtocolPath, data: BorrowedMblk, reason?: ProtocolRejection): void
  /**
   * Joins a multicast group on the link of that name, now or whenever the node has such a link. After 10 s without the
   * link, the node logs `protocol.no-link`. A protocol can join 64 groups.
   */
  join(group: string, link: string): void
  /** Undoes {@link join}. */
  leave(group: string, link: string): void
  /** Lists the links that are up. */
  links(): readonly LinkAddresses[]
  /**
   * Adds an address to a link and announces it, unless the protocol holds it already. It goes when the protocol stops
   * or throws. A protocol can hold 256 addresses.
   * @param address - may have a prefix length, which adds a route to its subnet
   * @param link - by default the link that leads to the address
   */
  holdAddress(address: string, link?: string): void
  /** Removes an address that the protocol holds. */
  releaseAddress(address: string): void
  /**
   * Adds a route, or replaces the protocol's own route to that prefix without a gap. It goes when the protocol stops or
   * throws. It waits for a link that the node lacks, and after 10 s of that the log and the verdict report it.
   * @returns false if the protocol has 4,096 other routes
   */
  addRoute(route: OwnedRoute): boolean
  /** Removes the protocol's route to a prefix, if it has one. */
  removeRoute(to: string): void
  /**
   * Adds 1 to a counter, which `putnext plumb` shows. After 64 names, or 32 in a protocol with `sockets`, new ones are
   * counted as `other`.
   */
  count(name: string): void
}

/** The callbacks through which a user-defined protocol receives packets and errors. */
export interface ProtocolHandlers {
  /**
   * Called for each datagram. Fragments are already reassembled. While 1 MiB is queued, further packets are dropped.
   */
  input(path: ProtocolPath, data: BorrowedMblk): void
  /**
   * Called for an error on a path. Directly over IP, only datagrams of at least 8 bytes cause one. The codes are:
   *
   * - `ERR_FRAGMENT_NEEDED`: a packet was too big and has been lost. `payloadMax` is now lower.
   * - `ERR_NOT_SUPPORTED`: the peer does not support the IP protocol number.
   * - `ERR_CONN_REFUSED`: the UDP port is closed at the peer.
   * - `ERR_HOST_UNREACHABLE`, `ERR_NETWORK_UNREACHABLE`, `ERR_ACCESS`: there is no route, or a filter rejected the
   *   packet.
   * @param quote - the start of the datagram, as ICMP has quoted it; null if this node has refused to send it
   */
  pathError?(path: ProtocolPath, error: StackError, quote?: BorrowedMblk | null): void
  /** Called after the start, and whenever the result of `port.links()` has changed. */
  linksChanged?(): void
  /** Returns the protocol's state, which `putnext plumb` shows. */
  describe?(): object
  /** Called when the node stops, or a new version of the protocol has started. */
  stop?(): void
}

/** Describes a user-defined protocol that sends and receives single packets. */
export interface ProtocolDefinition<Handlers extends ProtocolHandlers = ProtocolHandlers, Options = void> {
  /** Up to 32 lower-case letters, digits and dashes. Two files cannot define the same name. */
  readonly name: string
  readonly over: ProtocolClaim
  /** Reads the protocol's entry under `protocols` in the node file. `start` gets the result. */
  options?(options: PacketModuleOptions): Options
  /** The result may have further members, for services that find it with `protocol()`. */
  start(port: ProtocolPort, ...options: OptionsArgument<Options>): Handlers
}

/**
 * The stack's half of a connection. Every call borrows its message, so a protocol cannot leak one. A wrong message or
 * size from outside the handlers and timers does not throw, but resets the connection.
 * @sealed
 */
export interface TransportConnection {
  readonly runtime: Runtime
  readonly local: SocketName
  readonly remote: SocketName
  readonly settings: ConnectionSettings
  readonly isClient: boolean
  /** Monotonic time, in ms. */
  readonly nowMs: number
  /** Payload bytes that fit the path MTU. Larger packets are fragmented. */
  readonly payloadMax: number
  /** The header that {@link send} sends. */
  readonly header: DataView
  /** Whether the program has ended its data, and {@link take} has returned all of it. */
  readonly writeEnded: boolean
  /**
   * Sends {@link header}, followed by `data`. Returns false if the packet was dropped locally, which is like a loss.
   */
  send(data?: BorrowedMblk | null): boolean
  /**
   * Takes the program's next bytes, and holds them until {@link free}. The program's writes wait while `sendBytes` (by
   * default 64 KiB) or 256 blocks are not taken.
   */
  take(maxBytes: number): BorrowedMblk | null
  /** Holds a received payload until {@link free}. @returns null if memory is short, so try `deliver` first */
  keep(data: BorrowedMblk): BorrowedMblk | null
  /** Frees a result of {@link take} or {@link keep}. Each must be freed with this call. */
  free(held: BorrowedMblk | null): void
  /**
   * Passes received data to the program. The program has no room before it has accepted the connection, or while
   * `receiveBytes` (by default 256 KiB) are unread.
   * @returns false if the program has no room; `ready` is called when it has
   */
  deliver(data: BorrowedMblk): boolean
  /** Signals the end of the peer's data. Delivering more data afterwards is an error. */
  deliverEnd(): void
  /**
   * Completes the handshake: the client is connected, or the server can accept the connection. A listener drops opening
   * packets while `backlog` connections (by default 511) are not accepted.
   */
  established(): void
  /**
   * Ends the connection and frees all its messages. The reason is `done`, `refused`, `reset` or `timed-out`.
   *
   * `done` throws unless {@link writeEnded} is true. After it, `input` and the timers keep running for 30 s, and
   * `send()` works without a payload, so that a final acknowledgement can be repeated. After any other reason, calls do
   * nothing.
   */
  end(reason: CloseReason): void
  timer(callback: () => void): ProtocolTimer
}

/** The protocol's half of a connection. */
export interface TransportHandlers {
  /** Called for each packet. `data` may be empty. On a server, the opening packet arrives before the first `ready`. */
  input(header: DataView, data: BorrowedMblk): void
  /** The connection is new, or its program has accepted it, written, ended or read. Send and deliver all you can. */
  ready(): void
  /** Sends a packet that the peer answers, for keep-alive. */
  probe(): void
  /** Sends a reset; the connection ends afterwards. */
  reset(): void
  /**
   * Called for a path error. `ERR_NOT_SUPPORTED` and `ERR_CONN_REFUSED` end a handshake. An ICMP error never ends an
   * established connection, because ICMP can be forged.
   */
  pathError?(error: StackError): void
}

/**
 * Describes a user-defined transport protocol that has connections. As with TCP, a node delivers the data of closed
 * connections before it exits.
 */
export interface TransportDefinition<Options = void> {
  readonly name: string
  /** Over UDP, the server uses this port, and each client gets its own. */
  readonly over: ProtocolClaim
  /** Bytes of the header after the two ports, without options. From 4 to 124, which is also the most with options. */
  readonly headerBytes: number
  /**
   * For a header of variable length: returns how many bytes follow the first `headerBytes`. The stack asks it about
   * each packet that it receives or sends. A received packet with an impossible length counts as `malformed`.
   */
  optionBytes?(header: DataView): number
  /**
   * Even offset in the header of an Internet checksum, which the stack writes and verifies. It covers the ports, the
   * header and the payload.
   */
  readonly checksumAt?: number
  /** Whether the checksum also covers IP's pseudo-header, as TCP's does. Only for a transport over IP. */
  readonly pseudoHeader?: boolean
  /**
   * Further socket settings that the transport honours, and reads from `c.settings`. Every transport has `noDelay`,
   * `keepAlive` and its times, `ttl`, `trafficClass`, `maxSegment`, `sendBytes`, `receiveBytes` and `troubleReports`.
   * None has `reusePort`. Urgent data is sent as ordinary data, and `info()` returns null.
   */
  readonly settings?: readonly (keyof ConnectionSettings)[]
  /** Whether a packet asks for a new connection. */
  opens(header: DataView): boolean
  /**
   * Answers a packet that has no connection and no listener. Never answer a reset.
   * @returns whether to send `reply`
   */
  refuse(header: DataView, reply: DataView, payloadBytes?: number): boolean
  /** Reads the transport's entry under `protocols` in the node file. `connection` gets the result. */
  options?(options: PacketModuleOptions): Options
  /** Returns the handlers for a new connection. */
  connection(connection: TransportConnection, ...options: OptionsArgument<Options>): TransportHandlers
}
