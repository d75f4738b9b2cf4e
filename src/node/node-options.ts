/** The options of a node's start. */

import type { Shim } from '../stack/host/shim.ts'
import type { Machine } from '../stack/machine/machine.ts'
import type { Arena } from '../stack/streams/mblk/arena.ts'
import type { EventLog } from './base/event-log.ts'
import type { Wires } from './links/wires.ts'
import type { NetworkFactory } from './network/network.ts'

/** Options of `Node.start`: what a configuration file cannot express. */
export interface NodeOptions {
  /** The machine the node runs on: time, randomness, devices. This host by default; a simulation has others. */
  readonly machine?: Machine
  /** Arena shared by nodes that are joined by wires. Default: a new arena of the configured size. */
  readonly arena?: Arena
  /** Wire registry, shared by the nodes to be joined. */
  readonly wires?: Wires
  /** Native shim for this host's devices; null to run without devices. Loaded by default. */
  readonly shim?: Shim | null
  /** Base directory for the configuration's module paths; the working directory by default. */
  readonly directory?: string
  /** Log that receives all events, including those of startup. */
  readonly events?: EventLog
  readonly network?: NetworkFactory
  /** Stops waiting for `services.app` or a service of `services.own` to start: `start` then throws the signal's reason. */
  readonly signal?: AbortSignal
}

/** Not for programs. */
export interface StartHooks<Node> {
  /** For the thread of a further processor: joins its node to the first. */
  readonly follows?: (node: Node) => Promise<void>
  /** Called before the node has links, modules or services, so that a watch sees its whole start. */
  readonly onCreated?: ((node: Node) => void) | undefined
  /** For a guest's node: the device of its link, set up already, and a call before the first packet is read. */
  readonly adopts?: { takeDescriptor(): number; onLinked(node: Node): void }
}
