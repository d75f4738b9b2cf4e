/** The interface that a socket needs from the owner of the stack. */
import type { RemoteInfo } from 'node:dgram'
import type { LookupFunction } from 'node:net'
import type { Keepalive, Runtime } from '../streams/runtime.ts'
import { rpcTransports } from '../transport/rpc-transport.ts'

export type { Keepalive } from '../streams/runtime.ts'

/** Names and their addresses, as in `/etc/hosts`. */
export type Hosts = Readonly<Record<string, readonly string[]>>

export interface ProgramHandle {
  /** Describes why the handle keeps its program running; null if it does not. */
  waitsFor(): string | null
  /** Closes as the kernel does for a dead process: no callback runs. */
  close(): void
}

type OnDatagram = (data: Buffer, remote: RemoteInfo) => void

/** A program that can pause and die apart from this process. @sealed */
export interface HostedProgram {
  readonly handles: { add(handle: ProgramHandle): void; delete(handle: ProgramHandle): void }
  run<T>(work: () => T): T
  /** Replaces `setImmediate` for one of the scheduler's `programEvents`. */
  later(event: () => void): void
  /** Replaces `outsideCallbacks` likewise. */
  outside(event: () => void): void
  /** Returns a function that runs `callback` in a later turn, in the current async context. */
  bind<A extends unknown[]>(callback: (...args: A) => void): (...args: A) => void
  /**
   * As {@link bind}, for the datagrams of one socket, which wait in its receive buffer.
   * @param askedBytes - returns the size that the program has set, or 0
   */
  buffer(receive: OnDatagram, askedBytes: () => number): OnDatagram
  /** The size of that buffer. */
  receiveBytesFor(askedBytes: number): number
}

/** A stack on which sockets can be opened. A `Node` is one, so pass your node wherever a `SocketHost` is expected. */
export interface SocketHost {
  readonly runtime: Runtime
  /**
   * On a node with `trust`: the service that these sockets belong to. Its servers admit callers by the rule of this
   * name, and its connections use TLS. Null exempts them.
   */
  readonly service?: string | null
  /** Name of a custom transport that carries the connections of this host. Default: `tcp`. */
  readonly transport?: string | undefined
  /** Counts the sockets that keep the process alive. Default: the runtime's counter. */
  readonly keepalive?: Keepalive
  /** Host names that all sockets of this host can resolve. */
  readonly hosts?: Hosts
  /**
   * Resolves a name from `hosts`, then from the name servers; null if they do not answer. Sockets use it unless there
   * is a {@link lookup}.
   */
  findName?(name: string, family: 0 | 4 | 6): Promise<readonly string[] | null>
  /** Says what each name server did, after {@link findName} has resolved to null. @internal */
  whyNoName?(name: string): string
  /** Resolves names like `dns.lookup`, for sockets without their own lookup. Default: `lookup.ts`. */
  readonly lookup?: LookupFunction | undefined
  /** The machine's resolver, on the kernel's sockets. Sockets do not use it by themselves. @internal */
  readonly systemLookup?: LookupFunction
  /** Only for `putnext/simulate`. */
  readonly program?: HostedProgram
}

/** The keepalive that keeps the program running while a socket of this stack waits for something. */
export const keepaliveOf = ({ keepalive, runtime }: SocketHost): Keepalive | null =>
  keepalive ?? runtime.keepalive

/** Adds the host's transport to the options of a connection or a listener. */
export const onTransportOf = <T extends object>({ transport }: SocketHost, options: T): T =>
  transport === undefined ? options : { transport, ...options }

/** The transport of a host's RPC: its own, else the one that its node's file names. Undefined for TCP by default. */
export const rpcTransportOf = ({ transport, runtime }: SocketHost): string | undefined =>
  transport ?? rpcTransports.get(runtime)

/** The host for RPC with other systems, such as NFS, which stays on TCP whatever the node's file names. */
export const forOtherSystems = (host: SocketHost): SocketHost =>
  host.transport === undefined && rpcTransports.has(host.runtime) ? withTransport(host, 'tcp') : host

/** The same stack, with a user's transport in place of TCP. */
export function withTransport(host: SocketHost, transport: string): SocketHost {
  const { runtime, service, keepalive, hosts, program } = host
  const names = {
    hosts,
    findName: host.findName?.bind(host),
    whyNoName: host.whyNoName?.bind(host),
    lookup: host.lookup,
  }
  return { runtime, service, keepalive, program, ...names, transport } as SocketHost
}
