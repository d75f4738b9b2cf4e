import type { ServerResponse } from 'node:http'
import type { Node } from '../node.ts'
import type { Captures } from '../plumbing/captures.ts'

/** The context passed to a route of the control port. */
export interface ControlContext {
  readonly node: Node
  readonly captures: Captures
  /** Counters of the control port itself. */
  readonly counters: Readonly<Record<string, number>>
  readonly url: URL
  /** The request body, validated against the route's schema. Undefined if the route has none. */
  readonly body: unknown
  readonly response: ServerResponse
  /** Aborted when the client disconnects or the port closes. */
  readonly signal: AbortSignal
  readonly shutdown: () => void
}
