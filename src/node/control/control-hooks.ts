/** The hooks of features on the control port, and the form of a route. */
import type { IncomingMessage } from 'node:http'
import type { GenericSchema } from 'valibot'
import type { NodeConfig } from '../config/schema.ts'
import type { Node } from '../node.ts'
import type { ControlContext } from './context.ts'

export interface RouteHandler {
  /** Checks the body. A handler without one gets none. */
  readonly schema?: GenericSchema
  /** @returns the JSON response, unless the handler wrote the response itself */
  readonly run: (context: ControlContext) => unknown
}

/** A route has its handler, or loads it for the first request. */
export type ControlRoute = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /** Description shown in the list at `/`. */
  readonly summary: string
} & (RouteHandler | { readonly load: () => Promise<RouteHandler> })

export interface ControlHooks {
  readonly routes?: readonly ControlRoute[]
  /** Wraps every POST and every upgrade. `body` is valid JSON, or empty. */
  aroundChange?(node: Node, request: IncomingMessage, body: string, run: () => unknown): unknown
  /** Returns further fields for the answer to `POST /programs`. */
  programFacts?(config: NodeConfig): object | undefined
}
