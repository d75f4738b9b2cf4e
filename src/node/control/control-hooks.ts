/** The hooks of features on the control port, and the form of a route. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { GenericSchema } from 'valibot'
import type { NodeHost } from '../node-host.ts'

/** The request that a route gets. */
export interface RouteContext {
  readonly node: NodeHost
  readonly url: URL
  /** The request body, validated against the route's schema. Undefined if the route has none. */
  readonly body: unknown
  readonly response: ServerResponse
  /** Aborted when the client disconnects or the port closes. */
  readonly signal: AbortSignal
}

export interface RouteHandler<Context = RouteContext> {
  /** Checks the body. A handler without one gets none. */
  readonly schema?: GenericSchema
  /** @returns the JSON response, unless the handler wrote the response itself */
  readonly run: (context: Context) => unknown
}

/** A route has its handler, or loads it for the first request. */
export type ControlRoute<Context = RouteContext> = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /** Description shown in the list at `/`. */
  readonly summary: string
} & (RouteHandler<Context> | { readonly load: () => Promise<RouteHandler<Context>> })

export interface ControlHooks {
  readonly routes?: readonly ControlRoute[]
  /** Wraps every POST and every upgrade. `body` is valid JSON, or empty. */
  aroundChange?(node: NodeHost, request: IncomingMessage, body: string, run: () => unknown): unknown
}
