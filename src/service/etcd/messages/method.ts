/** Every call of etcd's interface, as clients and servers name it. */
import type { MessageType } from '../../protobuf/fields.ts'

/** Which side sends many messages in one call. */
export type Streaming = 'none' | 'responses' | 'both'

export interface Method<Q, A> {
  /** Path of the call over gRPC. */
  readonly path: string
  readonly request: MessageType<Q>
  readonly response: MessageType<A>
  readonly streaming: Streaming
  /** Where a POST over HTTP with JSON does the same. */
  readonly httpPaths: readonly string[]
}

export const method =
  (service: string, streaming: Streaming = 'none') =>
  <Q, A>(
    name: string,
    request: MessageType<Q>,
    response: MessageType<A>,
    ...httpPaths: string[]
  ): Method<Q, A> => ({
    path: `/${service}/${name}`,
    ...{ request, response, streaming },
    httpPaths: httpPaths.map(path => `/v3/${path}`),
  })
