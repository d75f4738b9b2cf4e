/**
 * The gate of a node with `trust`: listeners and bound UDP ports ask it when they open, so a service is closed without
 * any code of its own. `src/distributed/trust/gate` implements it.
 */
import type { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import { protocolHosts } from './custom.ts'
import type { PeerIdentity } from './trust.ts'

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
