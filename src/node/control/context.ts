import type { Server } from 'node:http'
import type { NodeConfig } from '../config/schema.ts'
import type { Node } from '../node.ts'
import type { Captures } from '../plumbing/captures.ts'
import type { RouteContext } from './control-hooks.ts'

/** Stands in front of the control port of a node that shares its process. */
export interface ControlGate {
  /** Called before the server listens. */
  attach(server: Server): void
  /** Called for each POST and each upgrade. @throws StackError to refuse it */
  admit(path: string, body: unknown): void
  /** Checks the file of `POST /config`. @throws StackError */
  checkConfig(file: unknown): Promise<NodeConfig>
}

/** The context of the core's own routes, which may change the node. @sealed */
export interface ControlContext extends RouteContext {
  readonly node: Node
  readonly captures: Captures
  /** Counters of the control port itself. */
  readonly counters: Readonly<Record<string, number>>
  readonly shutdown: () => void
  readonly gate?: ControlGate | undefined
}
