/**
 * All that a plug-in may do to a node, in the order of the node's life. Plug-ins take their turns at each hook by their
 * `order`. `Node.setUp` and `Node.end` show the hooks of the start and the end among the core's own steps.
 *
 * Every folder of `node` calls hooks, and the hooks name the types of those folders. So this file alone may import
 * types from the folders above it. It must import no values from them.
 */
import type { IncomingMessage } from 'node:http'
import type { ObjectEntries } from 'valibot'
import type { AnyModule } from '../stack/streams/module.ts'
import type { CodeGate, GatedNode, SigningConfig } from './base/code-source.ts'
import type { NodeConfig } from './config/schema.ts'
import type { ServicesConfig } from './config/services.ts'
import type { ControlRoute } from './control/control-plugin.ts'
import type { MockIssuer } from './gateway/mocks/mock-root.ts'
import { givenPlugins, type Plugin } from './given-plugins.ts'
import type { Node, NodeStatus } from './node.ts'
import type { RunNode } from './process/node-life.ts'
import type { ProgramNode } from './processors/program-tasks.ts'
import type { ServicesHost } from './running/hooks.ts'
import type { NodeOutline, ServiceContext, ServiceInfo } from './services/declaration.ts'
import type { MetricFamily } from './status/metrics.ts'
import type { StartContext } from './steps.ts'

export interface NodePlugin extends Plugin {
  // Reading the file

  /** Schemas of its keys, all optional in a file. Add their types to the interface `PluginKeys`. */
  readonly keys?: ObjectEntries
  /** The key before which its keys are listed. They come last by default. */
  readonly keysBefore?: string
  /** Those of its keys with which a node may share a process; see `ServiceInfo.sharesProcess`. */
  readonly sharedKeys?: readonly string[]
  /** Its services by their keys under `services`, in start order. Add their types to the interface `Services`. */
  readonly services?: Readonly<Record<string, ServiceInfo>>
  /** Side effects and secrets of its keys, and of its services' options. */
  readonly effects?: OptionEffects
  /** Fills in the values that follow from other keys, before the checks. */
  complete?(config: NodeConfig): NodeConfig
  /** Reports mistakes that no single value shows. It is called for every file, also one without its keys. */
  check?(config: NodeConfig, reportError: (path: readonly (string | number)[], message: string) => void): void

  // Starting

  /** The documented members of `Node`, for users' programs. Only `node-members.ts` has this hook: a plug-in keeps its own state. */
  readonly members?: Partial<Node> & ThisType<Node>
  /** Protocol modules that every node can push without loading a file. */
  readonly builtinModules?: readonly AnyModule[]
  /** Returns its hooks around the services. It is called once for each processor, before anything has started. */
  aroundServices?(node: ServicesHost): ServiceHooks
  /** Registers its handlers of tasks on each processor but the first, before that one has links. */
  joinProcessor?(node: ProgramNode): void
  /** Runs on the first processor when filter, links and routes are there. If it fails, the node does not start. */
  beforeServices?(node: Node, start: StartContext): HookWork

  // Running

  /** Its routes on the control port. */
  readonly routes?: readonly ControlRoute[]
  /** Wraps every POST and every upgrade on the control port. `body` is valid JSON, or empty. */
  aroundChange?(node: Node, request: IncomingMessage, body: string, run: () => unknown): unknown
  /** Returns its fields of `GET /status`. Add their types to the interface `NodeStatus`. */
  status?(node: Node): Partial<NodeStatus>
  /** Returns its gauges for `GET /metrics`. */
  gauges?(node: Node): MetricFamily[]

  // Ending

  /** Runs on each processor before the network closes, also after a failed start. `delivers` is false on a kill. */
  servicesClosed?(node: Node, delivers: boolean): HookWork

  // Roles, which reach through the whole life

  /** The role of the plug-in `centre`. */
  readonly agent?: NodeAgent
  /** The role of the plug-in `trust`. Only one plug-in may have it. */
  readonly security?: SecurityProvider
}

/** A hook that has nothing to do returns no promise, so that it does not change the order of a simulation. */
export type HookWork = Promise<void> | undefined

export type KeySet = Pick<NodePlugin, 'keys' | 'keysBefore'>

/** The hooks of one plug-in around the services of one processor. */
export interface ServiceHooks {
  /** Runs before the services start, and before each change of them. Virtual time does not notice an import in `load`. */
  prepare?(services: ServicesConfig, load: <Code>(load: () => Promise<Code>) => Promise<Code>): HookWork
  /** Returns its members of each service's context. Add their types to the interface `ServiceContext`. */
  context?(owner: object): Partial<ServiceContext>
  /** Runs after a change of the services. @param owners - those of the contexts whose services still run */
  changed?(owners: ReadonlySet<object>): HookWork
  /** Returns its counters, by the name of their group. */
  counters?(): Readonly<Record<string, Readonly<Record<string, number>>>>
  /** Runs while the node closes: before each service, and with null after the last. */
  closing?(next: ServiceInfo | null): HookWork
}

/** Runs a node for a controller elsewhere, as the kubelet does: it supervises the process and applies configurations. */
export interface NodeAgent {
  /** Resolves to null, unless the agent's supervisor has started this `node run`. Then `text` replaces the file. */
  joinSupervisor(env: NodeJS.ProcessEnv): Promise<{ readonly text: string; readonly run: RunNode } | null>
  /** Returns true for the nodes of this agent. The hooks below are called only for those. */
  manages(config: NodeConfig): boolean
  /** Loads the supervisor, which `node run` runs in place of the node. */
  loadSupervisor(): Promise<RunNode>
  /** Replaces the start of the services. The agent calls `start.startServices`, now or while the node runs. */
  insteadOfServices(node: Node, start: StartContext): Promise<void>
  /** Runs as the last step of the start. */
  started(node: Node): void
  /** Resolves when the services have started. `Node.serving` waits for it. */
  serving(node: Node): HookWork
  /** Applies the file of `POST /config` in place of the node. */
  applyFile(node: Node, file: Record<string, unknown>, reopen: readonly string[]): HookWork
  /** Runs as the first step of the end, on each processor and also after a failed start. */
  ending(node: Node): void
}

/** Certificates and signatures, of which the core implements none. */
export interface SecurityProvider {
  /** Returns true if the node's services speak TLS, so that their `underTrust` applies. */
  protects(config: NodeOutline): boolean
  /** Returns the warnings of a dry run. */
  warnings(config: NodeConfig): readonly string[]
  /** Returns a key of `modules.trusted` as one word. `given` is the key, or the path of its file. @throws StackError */
  readKeyWord(given: string, directory: string): string
  /** Opens the loader of signed code. `node` is null for a trial before the start. @throws StackError */
  openGate(config: SigningConfig, directory: string, node: GatedNode | null): Promise<CodeGate>
  /** Runs on the first processor, each time before it gives the others their services. */
  shareCredentials(node: ProgramNode): void
  /** Runs on each other processor, when it has the first one's configuration and before its services change. */
  followCredentials(node: ProgramNode): Promise<void>
  /** Starts to renew the certificate: after the services, and before programs in other processes can connect. */
  startRenewal(node: Node, start: StartContext): HookWork
  /** Returns further fields for the answer to `POST /programs`. */
  programFacts(node: Node): object | undefined
  /** Makes the certificate authority for the mocks of a gateway. */
  makeMockIssuer(): Promise<MockIssuer>
}

/**
 * The options that do, or hold, more than a plain setting, as `services.files.directory`. `*` stands for any key or
 * item of a list. A test fails for each option that accepts a path and is not listed.
 */
export interface OptionEffects {
  /** Options that run programs without a signature, or let local programs into the node's memory. */
  readonly runs?: readonly string[]
  /** Options that name a file which the node writes, or let clients name one. */
  readonly writes?: readonly string[]
  /** Options that choose files for clients to read, which may be the node's key. */
  readonly serves?: readonly string[]
  /** Options that accept a path and do none of this: text, files that are read and not passed on, and verified code. */
  readonly harmless?: readonly string[]
  /** Options whose values no report shows. */
  readonly secret?: readonly string[]
  /** Lists of a program and its arguments. Any argument may be a password, as in `ipmitool -P`, so all are secrets. */
  readonly commands?: readonly string[]
  /** Maps of options for a module or a user's service. They have no schema here, so a secret is known by its name. */
  readonly foreign?: readonly string[]
}

export const nodePlugins = (): readonly NodePlugin[] => givenPlugins()

export const agentOf = (config: NodeConfig): NodeAgent | undefined =>
  nodePlugins().find(({ agent }) => agent?.manages(config))?.agent

export const securityProvider = (): SecurityProvider | undefined =>
  nodePlugins().find(({ security }) => security !== undefined)?.security
