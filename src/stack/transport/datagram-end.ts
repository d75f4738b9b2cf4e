/**
 * The calls that a program needs from the driver of a datagram stream, besides messages (`unitdata.ts`) and the requests
 * `udp.bind`, `udp.connect`, `udp.disconnect`, `udp.name` and `udp.set`. Implemented by this stack's UDP
 * (`inet/udp/endpoint.ts`), and by every other driver that declares the kind `datagram`.
 */
import type { Stream } from '../streams/stream.ts'
import { kindOfStream } from '../streams/stream-kinds.ts'
import type { SocketName } from './names.ts'

/** An endpoint's local and remote addresses; the answer to most requests. */
export interface EndpointNames {
  /** Local address; null until the endpoint is bound. */
  readonly local: SocketName | null
  readonly remote: SocketName | null
}

/** The state of an endpoint's driver end. */
export interface DatagramEnd {
  /** The endpoint's local and remote addresses. */
  readonly names: EndpointNames
  /** True if refusals of datagrams arrive after the call that sent them: see {@link BARRIER_REQUEST}. */
  readonly refusesLate?: boolean
}

/** A request without effect. Its answer arrives after the refusals of all datagrams sent before it. */
export const BARRIER_REQUEST = 'udp.name'

/**
 * Notifies UDP of datagrams that a socket buffer outside the stack has dropped, so it counts them. The argument has
 * their numbers: `{ received, sent }`.
 */
export const DROPPED_REQUEST = 'udp.dropped'

/** @returns null unless the stream is a datagram socket */
export const datagramEndOf = (stream: Stream): DatagramEnd | null =>
  kindOfStream(stream) === 'datagram' ? (stream.driverState as DatagramEnd) : null
