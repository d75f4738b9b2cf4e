/** The server's view of a call, whether it arrived over gRPC or as JSON over HTTP/1.1. */

import type { PeerIdentity } from '../../stack/transport/trust.ts'
import type { MessageType } from '../protobuf/fields.ts'
import type { GrpcError } from './status.ts'

/** The metadata that a client sends with a call. */
export interface CallHeaders {
  /** The caller's verified identity; null without `trust`, and for a caller without a certificate. */
  readonly peer: PeerIdentity | null
  /** The client's IP address. */
  readonly address: string
  /** @param name - in lower case @returns the first header of that name; empty if there is none */
  header(name: string): string
}

/** A streaming call: bidirectional, or streamed by the server only. */
export interface Exchange<Q, A> extends CallHeaders {
  /** Called for each request. */
  onRequest: (request: Q) => void
  /** Called when the client has sent its last request. */
  onRequestsEnd: () => void
  /** Called once if the client is gone before the call ended. */
  onCancel: () => void
  /** Called when the client accepts answers again, after {@link needsDrain}. */
  onDrain: () => void
  /** Whether answers are queued for the client. If so, pause sending. */
  readonly needsDrain: boolean
  /** Whether the call has ended or its client is gone. */
  readonly isClosed: boolean
  send(answer: Partial<A>): void
  /** @param error - null on success */
  end(error: GrpcError | null): void
}

/** Context of a call with one request and one response. */
export interface CallContext extends CallHeaders {
  /** Size of the request as received, in bytes. */
  readonly requestBytes: number
  /** Whether the client is gone. */
  readonly isCancelled: boolean
  /** Called once if the client is gone before it has its answer. */
  onCancel: (() => void) | null
}

/** Describes a gRPC method. */
export interface GrpcMethod<Q, A> {
  readonly path: string
  readonly request: MessageType<Q>
  readonly response: MessageType<A>
  /** Paths at which the method is served as JSON over HTTP/1.1. */
  readonly httpPaths?: readonly string[]
}

/** The handler for calls of one method. */
export type MethodHandler =
  | {
      readonly kind: 'one'
      readonly method: GrpcMethod<unknown, unknown>
      /** @throws GrpcError */
      readonly answer: (request: unknown, context: CallContext) => unknown
    }
  | {
      readonly kind: 'many'
      readonly method: GrpcMethod<unknown, unknown>
      readonly begin: (exchange: Exchange<unknown, unknown>) => void
    }

type HandlerResult<A> = Partial<A> | Promise<Partial<A>>

export const unaryHandler = <Q, A>(
  method: GrpcMethod<Q, A>,
  answer: (request: Q, context: CallContext) => HandlerResult<A>,
): MethodHandler => ({ kind: 'one', method, answer }) as MethodHandler

export const streamingHandler = <Q, A>(
  method: GrpcMethod<Q, A>,
  begin: (exchange: Exchange<Q, A>) => void,
): MethodHandler => ({ kind: 'many', method, begin }) as MethodHandler
