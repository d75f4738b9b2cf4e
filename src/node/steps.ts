/**
 * The options of a node's start, and the hooks that `Node` calls, in the order of its life cycle. `Node.setUp` and
 * `Node.end` show them among the core's own steps.
 */

import type { Shim } from '../stack/host/shim.ts'
import type { Machine } from '../stack/machine/machine.ts'
import type { Arena } from '../stack/streams/mblk/arena.ts'
import type { EventLog } from './base/event-log.ts'
import type { NodeConfig } from './config/schema.ts'
import type { HookWork } from './features.ts'
import type { Wires } from './links/wires.ts'
import type { NetworkFactory } from './network/network.ts'
import type { NodeHost } from './node-host.ts'
import type { ConfiguredParts } from './running/apply-settings.ts'
import type { MetricFamily } from './status/metrics.ts'

/** Options of `Node.start`: what a configuration file cannot express. */
export interface NodeOptions {
  /** The machine the node runs on: time, randomness, devices. This host by default; a simulation has others. */
  readonly machine?: Machine
  /** Arena shared by nodes that are joined by wires. Default: a new arena of the configured size. */
  readonly arena?: Arena
  /** Wire registry, shared by the nodes to be joined. */
  readonly wires?: Wires
  /** Native addon for this host's devices; null to run without devices. Loaded by default. */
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
  readonly adoptedLink?: { takeDescriptor(): number; onLinked(node: Node): void }
}

/** The insides of a node that the hooks of its start may use. */
export interface StartContext extends ConfiguredParts {
  readonly options: NodeOptions
  readonly version: string
  readonly machine: Machine
  /** Starts the services of the current configuration. Call it once. */
  startServices(): Promise<void>
  /** Keeps Node's inspector, which runs any code, out of the whole process until it ends. */
  blockInspector(reason: string): void
}

export interface LifecycleHooks {
  /** Runs on the first processor when filter, links and routes are there. If it fails, the node does not start. */
  beforeServices?(node: NodeHost, start: StartContext): HookWork
  /** Runs on the first processor after the services or their agent, and before programs in other processes can connect. */
  afterServices?(node: NodeHost, start: StartContext): HookWork
  /** Returns its fields of `GET /status`. */
  status?(node: NodeHost): object
  /** Returns its gauges for `GET /metrics`. */
  gauges?(node: NodeHost): MetricFamily[]
  /** Runs on each processor before the network closes, also after a failed start. `delivers` is false on a kill. */
  servicesClosed?(node: NodeHost, delivers: boolean): HookWork
}

/** The part of a `NodeAgent` that runs inside the node. It may change the node, so `Host` is the node's class. */
export interface AgentHooks<Host> {
  /** Returns true for the nodes of this agent. The hooks below are called only for those. */
  manages(config: NodeConfig): boolean
  /** Replaces the start of the services. The agent calls `start.startServices`, now or while the node runs. */
  insteadOfServices(node: Host, start: StartContext): Promise<void>
  /** Runs as the last step of the start. */
  started(node: Host): void
  /** Resolves when the services have started. `Node.serving` waits for it. */
  serving(node: Host): HookWork
  /** Applies the file of `POST /config` in place of the node. */
  applyFile(node: Host, file: Record<string, unknown>, reopen: readonly string[]): HookWork
  /** Runs as the first step of the end, on each processor and also after a failed start. */
  ending(node: Host): void
}

/** Begins the step of each feature in turn, and yields those for which the caller must wait before the next. */
export function* runHookSteps<Hooks>(
  features: readonly Hooks[],
  step: (feature: Hooks) => HookWork,
): Generator<Promise<void>> {
  for (const feature of features) {
    const work = step(feature)
    if (work !== undefined) yield work
  }
}
