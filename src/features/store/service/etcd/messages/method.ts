/** Describes the methods of the etcd API, for clients and servers. */
import type { MessageType } from '../../../../../distributed/protobuf/fields.ts'

/** Which side sends many messages in one call. */
export type Streaming = 'none' | 'responses' | 'both'

export interface Method<Q, A> {
  /** Path of the call over gRPC. */
  readonly path: string
  readonly request: MessageType<Q>
  readonly response: MessageType<A>
  readonly streaming: Streaming
  /** Paths of this method in the HTTP JSON gateway. */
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
    request,
    response,
    streaming,
    httpPaths: httpPaths.map(path => `/v3/${path}`),
  })
