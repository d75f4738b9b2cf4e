/** The options of a gateway, and what its parts share. */

import type { Server } from 'node:net'
import type { Counters } from '../../stack/base/counters.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import type { AnyModule, FaultPolicy } from '../../stack/streams/module.ts'
import type { Node } from '../node.ts'
import type { MockIssuer } from '../security.ts'
import type { HostsAliases } from './names/guest-hosts.ts'
import type { OutsideNode } from './relay/through-node.ts'

/** A TCP connection, the UDP datagrams between two ports, or the pings to one address, as the program addressed it. */
export interface GatewayFlow {
  readonly protocol: 'tcp' | 'udp' | 'icmp'
  readonly address: string
  /** Destination port; 0 for a ping. */
  readonly port: number
  readonly sourceAddress: string
  readonly sourcePort: number
}

/** A flow that a program opens, with the host name that the program resolved for it. */
export interface NamedFlow extends GatewayFlow {
  /** Name that the program looked up to get the address; null if there was none. */
  readonly name: string | null
}

/** A module to push on the program's side of a flow. */
export interface FlowModule {
  readonly module: string | AnyModule
  readonly options?: unknown
  /** Overrides the module's own `onFault`. With either value, a failure ends the flow. */
  readonly onFault?: FaultPolicy | undefined
}

/** The fate of a flow. Modules are listed from the top down, so the last is nearest to the program. */
export type FlowVerdict =
  | {
      readonly action: 'pass'
      /** Destination of the host's socket. Its family may differ from the flow's. */
      readonly address: string
      /** Further addresses of the destination's name, which TCP tries in turn after a failure. */
      readonly others: readonly string[]
      readonly port: number
      readonly modules: readonly FlowModule[]
    }
  | { readonly action: 'refuse' }
  | { readonly action: 'drop' }
  | {
      /** Only for TCP. */
      readonly action: 'serve'
      readonly modules: readonly FlowModule[]
      /** Takes over the established connection, on which the modules are pushed. It never throws. */
      readonly serve: (connection: TcpConnection) => void
    }

/** A module, its name or its file, alone or with options. */
export type ConnectModule = string | AnyModule | FlowModule

/**
 * The decision about a flow: pass it on, refuse it, drop it silently, redirect it, or hand it to a mock server.
 *
 * Each entry of `modules` is a module object, a name, a file or `{ module, options }`. The last module is nearest to
 * the program, whose data travels up. A module that fails ends its flow, whatever its `onFault`. Pings bypass the
 * modules. A UDP flow's module receives each datagram as one M_DATA message.
 *
 * Node cannot reset a TLS socket. To send a reset from a mock, use `https.createServer()`, keep the socket from its
 * `connection` event, and call `resetAndDestroy()` on that socket.
 */
export type ConnectAnswer =
  | 'pass'
  | 'refuse'
  | 'drop'
  | Server
  | {
      /** Another destination, as the host sees it: `HOST:PORT`. */
      readonly redirect?: string
      readonly server?: Server
      /** Ends TLS in front of a `server` that has none of its own. By default only on port 443. */
      readonly tls?: boolean
      readonly modules?: readonly ConnectModule[]
    }

/**
 * Decides what the gateway does with a new flow.
 *
 * The flow is refused if `connect` throws, returns any other value, or takes longer than `limits.decideMs`. It is also
 * refused if `connect` returns `'pass'` for a name that does not resolve. The option `onError` receives the reason.
 *
 * After a failed attempt, most clients try the other address family. So that one refusal fails one client call, the
 * next flow to the same name and port in the other family gets the same result, without a call of `connect` or an entry
 * in `calls`. This applies for 1 s plus the delay of the faults.
 *
 * With this function, the gateway answers each lookup with a placeholder address, unless the name is in `/etc/hosts`:
 *
 * - If a TCP flow is passed, the gateway tries up to 16 allowed addresses of the name, one after another. For UDP and
 *   ping, it uses the first address.
 * - If you use rules, the rule for the name itself must cover the port.
 * - The search list applies only to address queries. Queries for other record types get an empty answer, unless a rule
 *   allows the name.
 *
 * The counter group `gateway-flows` counts the decisions.
 */
export type ConnectFunction = (flow: NamedFlow) => ConnectAnswer | PromiseLike<ConnectAnswer>

/** Bounds on the connections, flows and names that a gateway keeps. */
export interface GatewayLimits {
  /** Maximum number of concurrent TCP connections. Default: 16,384. */
  readonly connections: number
  /** Maximum number of SYNs that wait for a decision or for the host's `connect`. Default: 4,096. */
  readonly waitingSyns: number
  /** Maximum number of concurrent UDP flows in each direction. Default: 4,096. */
  readonly udpFlows: number
  /**
   * Maximum number of remembered pairs of host name and address, beyond which the oldest is `forgotten`. It also bounds
   * the names with placeholder addresses (`refused-full`), and the destinations of `--list`. Default: 16,384.
   */
  readonly names: number
  /** Longest wait for an answer of `connect`, in ms. Default: 10,000. */
  readonly decideMs: number
}

export interface GatewayOptions {
  /** Decides each flow that the rules allow. Without it, those pass. */
  readonly connect?: ConnectFunction | undefined
  /** Rules such as `*.example.org:443`. If given, all other destinations are refused. */
  readonly allow?: readonly string[] | undefined
  /** Receives one message for each destination that the rules refuse, with the rule that would allow it. */
  readonly onRefused?: ((message: string) => void) | undefined
  /**
   * Ports of the host's loopback that programs reach as `localhost` or `host.putnext.internal`. If the server listens
   * in only one address family, TCP falls back to that family. If a program starts to listen on such a port, new
   * connections to `localhost` go to that program, while `host.putnext.internal` still reaches the host. In a capture,
   * the source address of a connection to `localhost` ends in 127.
   */
  readonly hostPorts?: readonly number[] | undefined
  /**
   * Ports of the host that are forwarded to the guest's IPv4 address, each as `[ADDRESS:]HOST_PORT:PORT[/udp]`. The
   * network fails to start if one is in use. A TCP client gets a reset if no program listens. The program sees the
   * client's address, or the gateway's if the client has a loopback address, a link-local address or one of the
   * guest's. A UDP client's datagram allows replies only from `PORT` to that client's address and port.
   */
  readonly publish?: readonly string[] | undefined
  /** Carries flows and lookups in place of the host. The gateway closes it. */
  readonly outside?: OutsideNode | undefined
  readonly limits?: Partial<GatewayLimits> | undefined
  /** The guest's subnets: at most one /24 and one /64. By default, ones to which the host has no route. */
  readonly subnets?: readonly string[] | undefined
  /** The gateway's own addresses, without prefix length, if they are not the usual ones of `subnets`. */
  readonly addresses?: readonly string[] | undefined
  /** Addresses to which published ports lead. */
  readonly guestAddresses?: readonly string[] | undefined
  /** Keeps no list of the called destinations, which costs each flow a tenth of its time. */
  readonly skipsList?: boolean | undefined
  /** Stand-ins in the guest's hosts file. */
  readonly hostsAliases?: HostsAliases | undefined
  /** Certifies mocks. */
  readonly root?: MockIssuer | null | undefined
  /** Receives each failure of `connect` or of its answer. By default it becomes a warning of the process. */
  readonly onError?: ((error: Error, flow: NamedFlow) => void) | undefined
}

export interface GatewayContext {
  readonly node: Node
  readonly options: GatewayOptions
  readonly limits: GatewayLimits
  readonly addresses: readonly string[]
  readonly guestAddresses: readonly string[]
  /** Judges a new flow. It never throws or rejects. No host socket is opened without its `pass`. */
  decide(flow: GatewayFlow): FlowVerdict | Promise<FlowVerdict>
  /** Warns of a problem that can repeat for every flow, once for each text. */
  warnOnce(name: string, text: string): void
  /** Reports that the user's code failed for a flow, as when a module throws on its push. */
  report(error: unknown, flow: GatewayFlow): void
}

/** No part keeps the process alive. */
export interface GatewayPart {
  readonly counters: Readonly<Counters>
  /** Settles once the part serves; a rejection fails the start. */
  readonly ready?: Promise<void>
  /** Amount of the program's data and ends that the host does not have yet. A close waits for 0. */
  readonly unfinished?: number
  /** Number of connections whose data waits for their server or mock to read. Only a close asks for it. */
  readonly behind?: number
  /** Number of connections that were `behind`, and ended without delivering their data. */
  readonly broken?: number
  /** Number of mocks' sockets that hold data without a reader. They keep it after the close. */
  readonly unclaimed?: number
  /** Time that the part adds to a round trip of the program, in ms. */
  readonly roundTripMs?: number
  /** Number of connections that the program's kernel has reset before its FIN, since the last call. */
  countCutOff?(): number
  close(): void | Promise<void>
}
