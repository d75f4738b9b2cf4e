import type { Server, ServerResponse } from 'node:http'
import type { NodeConfig } from '../config/schema.ts'
import type { Node } from '../node.ts'
import type { Captures } from '../plumbing/captures.ts'

/** Stands in front of the control port of a node that shares its process. */
export interface ControlGate {
  /** Called before the server listens. */
  attach(server: Server): void
  /** Called for each POST and each upgrade. @throws StackError to refuse it */
  admit(path: string, body: unknown): void
  /** Checks the file of `POST /config`. @throws StackError */
  checkConfig(file: unknown): Promise<NodeConfig>
}

/** The context passed to a route of the control port. @sealed */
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
  readonly gate?: ControlGate | undefined
}
