/**
 * The interface between services and a node's `trust`: it puts TLS on their connections, identifies the peer, and
 * checks the rules. Listeners and bound UDP ports ask its gate when they open, so a service is closed without any code
 * of its own. `src/distributed/trust` implements both; a node without `trust` never loads that folder.
 */
import type { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import { protocolHosts } from './custom.ts'

/** The verified identity of a peer, the same for every protocol. */
export interface PeerIdentity {
  /**
   * `node`: joined the cluster. `person`: logged in. `host`: proved only that it has a DNS name or an address.
   * `balancer`: a node that forwards its clients' calls; it has neither the rights nor the groups of that node.
   */
  readonly kind: 'node' | 'person' | 'host' | 'balancer'
  readonly name: string
  /** For a host with several DNS names or addresses: all of them. A rule may name any. */
  readonly hostNames?: readonly string[]
  readonly groups: readonly string[]
  /** Serial number of the certificate, in hexadecimal. */
  readonly serial: string
  /** End of the certificate's validity, in ms since 1970. */
  readonly untilMs: number
  /** For a balancer: the identity in its certificate. */
  readonly node?: PeerIdentity
}

/**
 * An application protocol (ALPN) that a balancer offers after the real one. A Putnext server that has protocols prefers
 * it, and then sees a `balancer` in place of the node. Other servers ignore it.
 */
export const FORWARDED_PROTOCOL = 'putnext-forwarded'

/** The options for starting TLS on a connection with {@link Trust.seal}. */
export interface SealOptions {
  readonly role: 'client' | 'server'
  /** Application protocols (ALPN), the preferred one first. */
  readonly protocols?: readonly string[]
  /** For a client: the name or address that the server's certificate must contain. */
  readonly serverName?: string
  /** Refuses a peer that has only TLS 1.2. */
  readonly needsTls13?: boolean
  /** For a server: accept a client that has no certificate. Its {@link Seal.peer} stays null. */
  readonly allowsAnonymous?: boolean
  /**
   * For a server: complete the handshake even if the client's certificate is bad, so that the protocol above can send
   * the reason. The server must then check {@link Seal.refusal}.
   */
  readonly explainsRefusal?: boolean
}

/** Decides each second whether an open connection's peer may stay, in place of the check of its certificate alone. */
export interface PeerRule {
  refusalOf(peer: PeerIdentity): StackError | null
  onCut?(refusal: StackError): void
}

/** The TLS state of one connection. The connection is reset within a second once its peer is no longer trusted. */
export interface Seal {
  /** Whether the handshake is complete. Data written earlier waits for it, and no data arrives before it. */
  readonly isSealed: boolean
  readonly peer: PeerIdentity | null
  /** The reason why the peer's certificate was refused. {@link peer} is null then. */
  readonly refusal: StackError | null
  /**
   * Whether this side has renewed its certificate since the handshake, or the peer's has expired or was revoked. A
   * connection keeps its first certificates, so a client sends further requests on a new one.
   */
  readonly isStale: boolean
  /** End of the validity of the first of both certificates, in ms since 1970. */
  readonly untilMs?: number
  rule?: PeerRule | null
  /** The agreed application protocol. */
  readonly protocol: string | null
  /** Called once when the handshake ends, before any data arrives. After a failure the connection goes down. */
  onSealed: ((error: StackError | null) => void) | null
}

/** The interface through which services secure their connections with TLS and authorise their callers. */
export interface Trust {
  /** Handshakes and failures of all connections of the stack. */
  readonly counters?: Readonly<Record<string, number>>
  /** Pushes the module `tls` on a TCP connection's stream, which may still be connecting. */
  seal(stream: Stream, options: SealOptions): Seal
  /**
   * Checks the node file's `allow` rules. Every service asks here, for each call, so expiry and revocation also apply to
   * open connections.
   * @param service - a key under `services`, or a name that a program chose
   * @param needsName - ignores `anyone`, which opens a service to callers and vouches for no server
   * @returns null if the peer may call; otherwise the error for the caller
   */
  refusalOf(service: string, peer: PeerIdentity | null, needsName?: boolean): StackError | null
}

const trusts = sharedTable<Runtime, Trust | null>('trusts')

/** The trust of a stack; null if its conversations are in plain text. */
export const trustOf = (runtime: Runtime): Trust | null => trusts.get(runtime) ?? null

export function setTrust(runtime: Runtime, trust: Trust | null): void {
  trusts.set(runtime, trust)
}

/** Whether a service may open ports without TLS: the stack has no `trust`, or the service's rule says `anyone`. */
export const admitsPlainText = (runtime: Runtime, service: string): boolean =>
  (trustOf(runtime)?.refusalOf(service, null) ?? null) === null

export interface GateOptions {
  /**
   * On a node with `trust`: the name of the rule for this port. By default the port's declaration gives it. Null
   * exempts the port, for a program that brings its own TLS.
   */
  readonly service?: string | null | undefined
}

/** The verified client of a sealed connection. @sealed */
export interface Admission {
  /** Null for a client without a certificate, which only the rule `anyone` admits. */
  readonly peer: PeerIdentity | null
  /** Checks the service's rule again, for a call that begins now. */
  refusal(): StackError | null
  /** Time until the client's certificate ends, in ms; infinite if it has none. */
  leftMs(): number
}

/** Performs the handshakes of one listener. */
export interface SealedBacklog {
  /** Names of the rules that callers must satisfy. */
  readonly services: readonly string[]
  /** Begins handshakes on the listener's waiting connections. */
  fill(): void
  /** Takes the oldest connection that is sealed and admitted. */
  next(): { readonly stream: Stream; readonly admission: Admission } | null
  /** Reports the waiting connections again, in a later turn. */
  notifyAgain(): void
  /** Resets the connections that were not taken. */
  close(): void
}

export interface BacklogSource {
  /** Accepts a TCP connection; null if none waits. */
  accept(): Stream | null
  /** Reports that {@link SealedBacklog.next} has a connection. */
  onReady(): void
}

export interface Gate {
  /** @returns null if the port belongs to no service */
  backlogFor(service: string | undefined, port: number, source: BacklogSource): SealedBacklog | null
  /** @throws StackError `ERR_ACCESS` if the port belongs to a service whose rule does not say `anyone` */
  checkDatagrams(service: string | undefined, port: number): void
  /** The services that a port belongs to, for a server that applies their rules itself. */
  servicesAt(port: number): readonly string[]
}

/** The port by which the gate finds a listener's service. Services declare TCP's ports, not those of a user's transport. */
export const gatedPort = (runtime: Runtime, port: number, transport = 'tcp'): number =>
  transport === 'tcp' || transport === protocolHosts.get(runtime)?.replace.tcp ? port : -1

/** The names of the rules that apply to each sealed listener, for reports. */
export const sealedListeners = sharedTable<Stream, readonly string[]>('sealedListeners')

const gates = sharedTable<Runtime, Gate>('gates')

/** The gate of a stack; null unless it is a node with `trust`. */
export const gateOf = (runtime: Runtime): Gate | null => gates.get(runtime) ?? null

export function setGate(runtime: Runtime, gate: Gate): void {
  gates.set(runtime, gate)
}

/** Refuses to bind a UDP port of a closed service. Port 0 is a client's. @throws StackError `ERR_ACCESS` */
export function checkDatagramPort(runtime: Runtime, service: GateOptions['service'], port = 0): void {
  if (port !== 0 && service !== null) gateOf(runtime)?.checkDatagrams(service, port)
}
