/**
 * The interface that a node needs from the network above its links; `inet-network.ts` implements it with the Internet
 * protocols.
 */

import type { InetStack } from '../../stack/inet/stack.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { AddressLink } from '../base/address-link.ts'
import type { PacketBalancer } from '../base/packet-balancer.ts'
import type { NodeConfig, RouteConfig } from '../config/config.ts'
import type { ServicesConfig } from '../config/services.ts'
import type { StreamNetwork, StreamSocket } from '../services/declaration.ts'

/** Counters of the parts of the network, by part and name. */
export type PartCounters = Readonly<Record<string, Readonly<Record<string, number>>>>

export type { ListenOptions, StreamListener } from '../services/declaration.ts'

/** The name and addresses with which a link is attached below IP. */
export interface AttachOptions {
  readonly name: string
  /** Addresses with their prefix lengths. */
  readonly addresses: readonly string[]
  /** Addresses for which the node accepts packets, while another node answers neighbour requests for them. */
  readonly silent?: readonly string[] | undefined
  readonly isTunnel?: boolean
  /** As in a node file. @internal */
  readonly source?: { readonly link: string; readonly except?: readonly string[] | undefined } | undefined
}

/** The parameters of one ICMP echo request (ping). */
export interface EchoRequest {
  readonly address: string
  readonly sequence: number
  /** Payload size after the ICMP header, in bytes. */
  readonly bytes: number
  readonly timeoutMs: number
  readonly ttl?: number
  readonly signal?: AbortSignal
  /** Called with the round-trip time in ms if the reply comes after the timeout, but within a minute. */
  readonly onLate?: (milliseconds: number) => void
}

/** The outcome of one echo request. */
export type EchoResult =
  | {
      readonly kind: 'reply'
      readonly sequence: number
      readonly from: string
      readonly bytes: number
      readonly ttl: number
      readonly milliseconds: number
    }
  | { readonly kind: 'timeout'; readonly sequence: number }
  | { readonly kind: 'error'; readonly sequence: number; readonly reason: string }

/** A received UDP datagram, with the address and port of its sender. */
export interface Datagram {
  readonly from: string
  readonly port: number
  readonly data: Uint8Array
}

/** The options for opening a UDP socket on a node's network. */
export interface DatagramOptions {
  readonly family: 4 | 6
  /** Local port; 0 or omitted for any free port. */
  readonly port?: number
  /** Local address to bind to. Default: all of the node's addresses. */
  readonly address?: string
  /** The only peer: datagrams from others are not received, and its ICMP errors are reported. */
  readonly connect?: { readonly address: string; readonly port: number }
}

/** One UDP endpoint of the node's own stack. */
export interface DatagramEndpoint {
  readonly port: number
  onDatagram: ((datagram: Datagram) => void) | null
  /** An ICMP error or another failure that concerns this endpoint. */
  onError: ((error: Error) => void) | null
  /**
   * Sends one datagram.
   * @param to - null for the peer of a connected endpoint
   */
  send(data: Uint8Array, to: { readonly address: string; readonly port: number } | null): Promise<void>
  close(): void
}

/** The options for opening a TCP connection on a node's network. */
export interface StreamOptions {
  /** An IP address. */
  readonly address: string
  readonly port: number
  /** Local address, one of the node's. Default: chosen by the stack. */
  readonly localAddress?: string
  /** Local port; 0 or omitted for any free port. */
  readonly localPort?: number
  /** Whether the connection uses TLS with the certificate of the node's `trust`. */
  readonly isTrusted?: boolean
  /** The name that the server's certificate must then contain. Default: the address. */
  readonly serverName?: string | undefined
  /** A user's transport, in place of TCP. */
  readonly transport?: string | undefined
}

/** The protocol layer of a node, available as `node.network`. It attaches links, holds the routes and opens sockets. */
export interface Network extends StreamNetwork {
  /** Attaches a link below IP. @throws StackError */
  attach(stream: Stream, options: AttachOptions): void
  detach(name: string): void
  addRoute(route: RouteConfig): void
  removeRoute(route: RouteConfig): void
  /** Reports to the routes whether a lab has cut a link. @internal */
  setCut?(link: string, isCut: boolean): void
  describeRoutes?: InetStack['describeRoutes']
  /** Applies the differences in `forwarding`, `limits` and `tcp`. @throws StackError */
  configure?(before: NodeConfig, after: NodeConfig): void
  /** Describes interfaces, addresses, routes and endpoints as a JSON value, for display. */
  describe(): unknown
  counters(): PartCounters
  ping(request: EchoRequest): Promise<EchoResult>
  /**
   * Opens a UDP socket.
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ADDRESS`
   */
  openDatagrams(options: DatagramOptions): DatagramEndpoint
  /**
   * Opens a connection.
   * @param signal - aborts the attempt
   * @throws StackError `ERR_CONN_REFUSED`, `ERR_TIMED_OUT`, `ERR_HOST_UNREACHABLE`, …, or an error for invalid options
   */
  openStream(options: StreamOptions, signal?: AbortSignal): Promise<StreamSocket>
  /** Takes over a floating address (one that moves between nodes) until {@link releaseAddress}. @throws StackError */
  holdAddress?(address: string): void
  releaseAddress?(address: string): void
  /** @internal */
  linkOf?(address: string): AddressLink | null
  /** See `InetStack.describeInterfaces`. @internal */
  describeInterfaces?: InetStack['describeInterfaces']
  /** For the node's guard: see `InetStack.mirrorTo`. @internal */
  mirrorTo?: InetStack['mirrorTo']
  /** For a node with several processors: see `InetStack.share`. @internal */
  share?: InetStack['share']
  /** For simulated tests: makes a link stand for a whole LAN with this prefix length. */
  makeLan?(link: string, length: number): void
  /** See `InetStack.filter`. */
  filter?: InetStack['filter']
  /** Makes this network a load balancer in front of other nodes. Call it only once. */
  balance?(): Promise<PacketBalancer>
  /**
   * Starts echo, discard, chargen, files, iperf and rpcbind. Without this method the node starts them itself.
   * @param directory - base directory for relative paths in `services`
   */
  startServices?(services: ServicesConfig, directory: string): Promise<void> | void
  /** Whether gracefully closed connections still have data that the peer has not received. */
  isDelivering?(): boolean
  /** Bytes that programs have written but peers have not acknowledged, including on open connections. */
  readonly unacknowledged?: number
  /**
   * Amount still undelivered on gracefully closed connections; 0 once peers have everything. A closing node waits a
   * bounded time for it to reach 0.
   */
  readonly unfinished?: number
  /** Closes services and endpoints and detaches the links from IP. The links' streams stay open. */
  close(): void
}

/** Creates the protocol layer for a node. */
export type NetworkFactory = (runtime: Runtime, config: NodeConfig) => Network
