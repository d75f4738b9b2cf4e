/** The libuv handles under Node's own sockets, as its modules use them. */
import type { AddressAndPort } from './messages.ts'

export interface NodeHandle {
  /** The file descriptor, or negative if there is none. */
  readonly fd: number
  close(done?: () => void): void
  ref(): void
  unref(): void
  hasRef(): boolean
}

/** The result of `getsockname` and `getpeername`. */
export interface NameOut {
  address?: string
  port?: number
  family?: string
}

export interface NodeConnectRequest {
  oncomplete(
    status: number,
    handle: NodeTcpHandle,
    request: NodeConnectRequest,
    isReadable: boolean,
    isWritable: boolean,
  ): void
}

export interface NodeTcpHandle extends NodeHandle {
  readonly bytesRead: number
  /** Takes over a descriptor. */
  open(fd: number): number
  bind(address: string, port: number, flags?: number): number
  bind6(address: string, port: number, flags: number): number
  listen(backlog: number): number
  connect(request: NodeConnectRequest, address: string, port: number): number
  connect6(request: NodeConnectRequest, address: string, port: number): number
  getsockname(out: NameOut): number
  getpeername(out: NameOut): number
  setNoDelay(isOn: boolean): number
  setKeepAlive(isOn: boolean, delaySeconds: number, intervalSeconds?: number, count?: number): number
  setTypeOfService(value: number): number
  getTypeOfService(): number
  reset(done?: () => void): number
  onconnection?(status: number, client: NodeTcpHandle | undefined): void
}

export interface SendRequest {
  readonly address?: string
}

export interface NodeUdpHandle extends NodeHandle {
  bind(address: string, port: number, flags: number): number
  bind6(address: string, port: number, flags: number): number
  getsockname(out: NameOut): number
  send(request: SendRequest, list: readonly Uint8Array[], count: number, ...to: [number, string] | []): number
  /** @param bytes - size of the data, or a negative errno */
  onmessage?(
    bytes: number,
    handle: NodeUdpHandle,
    data?: Buffer,
    from?: { address: string; family: string; port: number; size: number },
  ): void
}

/** A query of Node's resolver. */
export interface QueryRequest {
  /** `error` is a code such as `ENOTFOUND`. */
  oncomplete(error: string | number | null, found?: string[], ttls?: number[]): void
}

/** Family, address and port of a name server. */
export type ServerTuple = readonly [4 | 6, string, number]

/** The handle under `dns.Resolver`. */
export interface ResolverHandle {
  queryA(request: QueryRequest, name: string): number
  queryAaaa(request: QueryRequest, name: string): number
  queryPtr(request: QueryRequest, name: string): number
  /** Takes an address of each family, in any order. @throws TypeError */
  setLocalAddress(first: string, second?: string): void
  /** @returns 0, or an error code */
  setServers(servers: readonly ServerTuple[]): number
  getServers(): [string, number][]
}

/** A request of `dns.lookup`; `error` is a libuv error number. */
interface LookupRequest {
  oncomplete(error: number | null, addresses?: string[]): void
}

/** A request of `dns.lookupService`. */
interface ReverseRequest {
  oncomplete(error: number | null, name?: string, service?: string): void
}

export interface Cares {
  readonly GetNameInfoReqWrap: new () => ReverseRequest
  getnameinfo(request: ReverseRequest, address: string, port: number): number
  /** Drops the zone. @returns undefined if the text is no address */
  canonicalizeIP(text: string): string | undefined
  readonly ChannelWrap: { readonly prototype: ResolverHandle }
  readonly QueryReqWrap: new () => QueryRequest
  getaddrinfo(
    request: LookupRequest,
    name: string,
    family: number,
    hints: number,
    order: number | boolean,
  ): number
}

/** The arguments of `spawn`, `exec`, `fork` and their synchronous forms, as Node has normalized them. */
export interface SpawnOptions {
  readonly args?: readonly string[]
  /** Environment entries in the form `NAME=VALUE`. */
  envPairs?: readonly string[]
}

interface Bindings {
  readonly cares_wrap: Cares
  readonly tcp_wrap: {
    readonly TCP: new (type: number) => NodeTcpHandle
    readonly constants: { readonly SOCKET: number; readonly SERVER: number }
  }
  readonly stream_wrap: { readonly streamBaseState: Int32Array; readonly kReadBytesOrError: number }
  readonly spawn_sync: { spawn(options: SpawnOptions): unknown }
  readonly udp_wrap: { readonly UDP: new () => NodeUdpHandle }
}

/** `process.binding` is the only way to the classes that Node's modules use. */
export const bindingOf = <K extends keyof Bindings>(name: K): Bindings[K] =>
  (process as unknown as { binding(name: K): Bindings[K] }).binding(name)

/** An address as the kernel would report it: `::1` for `0:0::01`. */
export const canonicalAddress = (text: string): string =>
  text.includes('%') ? text : (bindingOf('cares_wrap').canonicalizeIP(text) ?? text)

export function fillName({ address, port }: AddressAndPort, out: NameOut): number {
  out.address = address
  out.family = address.includes(':') ? 'IPv6' : 'IPv4'
  out.port = port
  return 0
}

/** A field that Node keeps under a symbol of its own. */
export function hiddenField(object: object, description: string): unknown {
  const symbol = Object.getOwnPropertySymbols(object).find(each => each.description === description)
  return symbol === undefined ? undefined : (object as Record<symbol, unknown>)[symbol]
}

/** The socket of `node:net` or `node:tls` that a handle belongs to. Its own handle may be TLS's, on top of that one. */
interface HandleOwner {
  readonly _handle: { onread(): void } | null
}

/**
 * Reports a failed read as libuv does, so that the current reader decides what follows: an agent, for one, drops an
 * idle socket without an error.
 * @param status - a negative errno
 */
export function failRead(handle: object, status: number): void {
  const { streamBaseState, kReadBytesOrError } = bindingOf('stream_wrap')
  streamBaseState[kReadBytesOrError] = status
  ;(hiddenField(handle, 'owner_symbol') as HandleOwner | undefined)?._handle?.onread()
}

export type HandleMethods<H> = Record<string, (this: H, ...args: never[]) => unknown>

/**
 * Replaces methods of a handle class. A kernel socket that the program got as a descriptor keeps Node's original
 * methods.
 */
export function replaceMethods<H extends NodeHandle>(
  prototype: H,
  isOfKernel: (handle: H) => boolean,
  methods: HandleMethods<H>,
): void {
  const all = prototype as unknown as typeof methods
  for (const [name, replacement] of Object.entries(methods)) {
    const nodes = all[name]
    if (nodes === undefined) continue
    all[name] = function (...args) {
      return (isOfKernel(this) ? nodes : replacement).apply(this, args)
    }
  }
}
