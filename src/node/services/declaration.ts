/**
 * Declares a service of a node. From the declaration alone, the node reads the options, checks ports and dependencies,
 * starts the service, collects its counters and closes it. Every node loads every declaration, so import the server
 * only in `start`.
 */

import type { Duplex } from 'node:stream'
import type * as v from 'valibot'
import type { Disk } from '../../stack/machine/disk.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import type { AnyModule } from '../../stack/streams/module.ts'
import type { Audit } from '../../stack/transport/audit.ts'
import type { AddressLink } from '../base/address-link.ts'
import type { CodeGate } from '../base/code-source.ts'
import type { ModuleState } from '../base/find-running.ts'
import type { PacketBalancer } from '../base/packet-balancer.ts'
import type { Features } from '../features.ts'
import type { LimitReporter } from './service-limit.ts'

/** The interface required of a connection; the sockets of `putnext/net` and of `node:net` both implement it. */
export interface StreamSocket extends Duplex {
  readonly localAddress?: string | undefined
  readonly localPort?: number | undefined
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  setNoDelay(noDelay?: boolean): unknown
  destroySoon(): unknown
  resetAndDestroy(): unknown
}

/** Options of `listenStreams` of a node's network. */
export interface ListenOptions {
  readonly port: number
  /** Local address to listen on. Default: all of the node's addresses, in both families. */
  readonly address?: string
  /** On a node with `trust`: the rule that admits callers. Without it, the listener has no TLS. */
  readonly service?: string
}

/** A node's listener. Each connection is a `node:net`-style socket that stays half-open after the peer's FIN. */
export interface StreamListener {
  readonly address: string
  readonly port: number
  onConnection: ((socket: StreamSocket) => void) | null
  /** Stops listening. Accepted connections stay open. */
  close(): void
}

/** Where a service gets its connections. */
export interface StreamNetwork {
  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ADDRESS` */
  listenStreams(options: ListenOptions): Promise<StreamListener>
}

export interface ServicePort {
  readonly protocol: 'udp' | 'tcp'
  readonly port: number
  /** Under `trust`: this TCP port has no TLS, so the service opens it only if its rule says `anyone`. */
  readonly plain?: boolean
}

export const onTcp = ({ port }: { readonly port: number }): ServicePort[] => [{ protocol: 'tcp', port }]

export const onUdpAndTcp = ({ port }: { readonly port: number }): ServicePort[] => [
  { protocol: 'udp', port },
  { protocol: 'tcp', port },
]

/** A running service. Services stop in reverse start order. */
export interface RunningService {
  /** A managed node reports the counters `calls` and `errors`, from which an upgrade computes the error rate. */
  readonly counters?: Readonly<Record<string, number>>
  /**
   * Returns a sentence while the service does not do its job, or could not if it stands by. A managed node calls it for
   * each report, so it must be quick.
   */
  health?(): string | null | undefined
  /** Stops the service gracefully. The node then waits until peers have received what it wrote. */
  close?(): unknown
  /** Stops the service as if its process were killed. Called instead of `close`. */
  abandon?(): unknown
  /** Called last, after `close` or `abandon`, when the node closes its network or goes on without the service. */
  release?(): unknown
}

/** The part of a node's network that services use beside sockets. */
export interface ServiceNetwork extends StreamNetwork {
  describe(): unknown
  holdAddress?(address: string): void
  releaseAddress?(address: string): void
  balance?(): Promise<PacketBalancer>
  /** @internal */
  linkOf?(address: string): AddressLink | null
}

/** A user's file or package, after loading. */
export interface ImportedFile {
  readonly path: string
  readonly exported: Readonly<Record<string, unknown>>
  /** Returns the file and line at which this file's code threw `error`. */
  whereThrown(error: unknown): string
}

/** The parts of a node that a service may show to remote users. */
export interface ObservedNode {
  readonly config: Pick<NodeOutline, 'name' | 'audit'>
  readonly events: { since(): readonly object[]; listen(listener: (event: object) => void): () => void }
  status(): {
    readonly name: string
    readonly links: readonly object[]
    readonly failedModules?: readonly object[]
  }
  plumbing(): readonly object[]
  modules(): readonly string[]
}

/** The context that a node passes to a service at its start. A feature may add members. @sealed */
export interface ServiceContext {
  /**
   * Opens sockets: `createServer(host)` of `putnext/net`, `new RpcServer(host)`. On a node with `trust` they use TLS,
   * and admit callers by the service's rule.
   */
  readonly host: SocketHost
  /** @internal */
  readonly features: Features
  /** Name of the node. */
  readonly name: string
  readonly node: ObservedNode
  /** Number of the processor that runs this instance, 0 for the first, and how many processors the node has. */
  readonly processor: { readonly index: number; readonly count: number }
  readonly disk: Disk
  readonly network: ServiceNetwork
  /** Writes a warning to the node's log. */
  readonly warn: LimitReporter
  /** Aborts when the node's start is given up, as by Ctrl-C. */
  readonly startSignal?: AbortSignal | undefined
  /** Returns the context for a hosted service, whose sockets follow the rule of that name. */
  forService(name: string): ServiceContext
  /** Resolves a path of the node file. */
  path(relative: string): string
  /** The first address at which others reach the node, or null. */
  address(): string | null
  /** All addresses at which others reach the node now. */
  addresses(): readonly string[]
  /** Those of them that the node gives to clients. @internal */
  announcedAddresses(): readonly string[]
  /** Finds a service that started before this one; null if the node does not have it. @internal */
  find<Options, Running extends RunningService>(
    service: ServiceInfo<Options, Running>,
  ): { readonly options: Options; readonly running: Running } | null
  /**
   * Returns the object that `start` of a running protocol has returned. A reload makes a new one, so do not keep it.
   * @throws StackError `ERR_NOT_FOUND`
   */
  protocol<Handlers>(protocol: AnyModule & { definition: { start(...all: never[]): Handlers } }): Handlers
  /**
   * Returns the state of each running instance of a module or driver, on one link or on all.
   * @throws StackError `ERR_NOT_FOUND` if none runs, `ERR_NOT_SUPPORTED` with several processors
   */
  instances<Module extends AnyModule>(module: Module, link?: string): ModuleState<Module>[]
  /** The kernel's sockets, for the calls of a service with `kernel: true`. They end with the node. */
  machineSockets(): Promise<SocketHost>
  /** Loads a file or package that the node file names. @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
  importFile(file: string): Promise<ImportedFile>
  /** Runs work that loads code, while virtual time stands still. @internal */
  still?<T>(work: () => Promise<T>): Promise<T>
  /** Reads the node's metrics, in the text format of Prometheus. */
  metrics(): Promise<string>
  /** The node's audit log; null if it keeps none. */
  readonly audit?: Audit | null
  /** Set if the node runs only signed code: a service must get all code of users through it or `importFile`. */
  readonly signedCode?: CodeGate | null
  /** Returns the environment variables that make a Node.js program use this node's sockets, as `putnext run` does. */
  programEnvironment(): Promise<Record<string, string>>
  /** Whether the node's own network namespace is above it, so that its child processes go through it. @internal */
  hasKernelAbove?(): boolean
}

/** A mistake in a node file that the options schema cannot detect. */
export interface OptionProblem {
  /** The option that is wrong; without it, the service as a whole. */
  readonly key?: string
  readonly message: string
}

/** The parts of a node file that {@link ServiceInfo.check} sees. */
export interface NodeOutline {
  readonly name: string
  readonly kind: string
  readonly forwarding: boolean
  readonly trust?: object | undefined
  readonly audit?: { readonly directory: string; readonly whenFull: 'refuse' | 'continue' } | undefined
  readonly services: Readonly<Record<string, unknown>>
}

/**
 * How a lab file interprets an option. `node`: a node's name, which is replaced by its address. `path`: a path relative
 * to the lab file. `own-folder`: such a path, under which each node gets its own folder. `module`: a user's file or
 * package. `callers`: a node's name in a list, which is replaced by all its addresses.
 */
export type LabMeaning = 'node' | 'callers' | 'path' | 'own-folder' | 'module'

/**
 * A service's differences from the default under `trust`. By default its TCP ports speak TLS and admit callers by the
 * rule of its name, and its UDP ports are closed unless that rule says `anyone`.
 */
export interface ServiceTrust<Options> {
  /** Application protocols (ALPN), the preferred one first. */
  readonly protocols?: readonly string[]
  /** Whether the service checks `admission.refusal()` for each call, and so can send refused callers the reason. */
  readonly checksCalls?: boolean
  /** Whether the service seals its connections and admits callers itself. */
  readonly hasOwnTls?: boolean
  /** The ports under `trust`, if they differ. */
  ports?(options: Options): readonly ServicePort[]
  /** Rules that apply unless the node file has one of the same name. */
  readonly rules?: Readonly<Record<string, readonly string[]>>
  /** Whether it changes data for every caller, with no permissions per user. It then admits nodes and `group:root` by default. */
  readonly obeysCallers?: boolean
  /** The reason why the service admits only nodes with these options; null if its rule may name any caller. */
  onlyNodes?(options: Options): string | null
  /** The service whose rule applies unless this one has its own, because both give access to the same data. */
  readonly inherits?: string
  /** Names of the user's services that this one runs. Each has its own rule. */
  hosted?(options: Options): readonly string[]
}

export interface ServiceInfo<
  Options = unknown,
  Running extends RunningService = RunningService,
  Input = unknown,
> {
  /**
   * The most that a caller can do: get `answers`, read or write `data`, `control` a node or a cluster, or run `code`.
   * All but the first make the service guarded: see {@link isGuarded}.
   * @internal
   */
  readonly grants: 'answers' | 'data' | 'control' | 'code'
  /** The reason why every host may call the service, although it grants more than answers. */
  readonly openBecause?: string
  /**
   * Schema of the service's entry under `services`; yields null if the service is off. The manual and the editor schema
   * are generated from it.
   */
  readonly options: v.GenericSchema<Input, Options | null>
  /** Description and example of the service's required option. A service that has none can be enabled by name alone. */
  readonly required?: readonly [what: string, example: string]
  /**
   * Services that this one depends on, each with the error message shown if a node file omits it. They come earlier in
   * the service list.
   */
  readonly needs?: Readonly<Record<string, string>>
  /** Further services that this one finds if the node has them. It restarts when they change, as with `needs`. */
  uses?(node: NodeOutline): readonly string[]
  /**
   * Whether the service belongs to the network: its counters appear under `services`, and a network that has
   * `startServices` starts it instead of the node.
   */
  readonly belongsToNetwork?: boolean
  /** How a lab file interprets options, by option path. In a path, `*` matches any key, and lists are traversed. The empty path is the service's entry itself. */
  readonly inLab?: Readonly<Record<string, LabMeaning>>
  /** Whether the service uses the cluster's store by default. If so, a lab stops its node before the store's nodes. */
  readonly usesClusterStore?: boolean
  /** True if a centre may need the service. A managed node then starts its services without waiting for a centre. */
  readonly precedesCentre?: boolean
  /** Whether the service forwards packets. If so, a lab enables forwarding on its node. */
  readonly forwards?: boolean
  /** The default port of a service whose connections carry RPC, and so use the node's `transport`. */
  readonly rpcPort?: number
  /** Whether the service opens its TCP ports on UDP too. If so, `kernel: true` applies to both. */
  readonly usesUdpToo?: boolean
  /** Whether the service needs the host's files or streams. Labs in virtual time then leave it out. */
  readonly needsRealTime?: boolean
  /** The service uses the host's files in virtual time too. The clock of `simulate()` then waits for them. */
  readonly usesRealFiles?: boolean
  /**
   * Makes `node run` tune V8. `long-loops`: leave the compiler as it is, since V8 optimizes them better after more
   * profiling. `off-heap`: much data lies outside the heap, so collect less often.
   */
  readonly workload?: 'long-loops' | 'off-heap'
  /** The counters of work that was done and of work that failed, if the service has no `calls` and `errors`. */
  readonly errorRate?: { readonly done: readonly string[]; readonly failed: readonly string[] }
  /** Services that a running node cannot start, stop or change while it has this one, which may be among them. */
  readonly fixes?: readonly string[]
  /**
   * How many processors run the service, at most. Each has an instance of its own, and they share nothing but their
   * ports. By default the first processor runs it alone.
   * @param running - the instance on the first processor
   */
  processors?(options: NoInfer<Options>, running: NoInfer<Running>): number | 'all'
  /** The reason why a node with this service cannot have several processors. */
  readonly needsOneProcessor?: string
  /**
   * True if a node with this service may share a process. The service must use only the node's sockets and timers, keep
   * no state in variables of a module, start no program or thread, and never block on the disk.
   */
  readonly sharesProcess?: boolean
  /** True if the service's `abandon` resolves when it has released the locks on its files. @internal */
  readonly locksFiles?: boolean
  /** True if the service runs a user's code. */
  readonly loadsCode?: boolean
  /** Divides the options among users' services, by name. Each is started, and restarted, by itself. */
  split?(options: NoInfer<Options>): Readonly<Record<string, NoInfer<Options>>>
  /**
   * Returns the entry of one result of `split`, if users' services have the keys of a built-in one: `port`, `directory`,
   * `kernel` and `address`. Each then has its ports and its rule under its own name.
   * @internal
   */
  entryOf?(options: NoInfer<Options>): object
  /** Applies new options, or a change of the services that it found, in place of a restart. @throws StackError */
  change?(options: NoInfer<Options>, running: NoInfer<Running>): void
  readonly underTrust?: ServiceTrust<NoInfer<Options>>
  ports?(options: NoInfer<Options>): readonly ServicePort[]
  /** The address at which the service takes connections to a TCP port, if that is not the node's own. */
  addressFor?(options: NoInfer<Options>, port: number): string | undefined
  /** Details that `putnext node status` shows in addition to its ports. */
  describe?(options: NoInfer<Options>): readonly string[]
  /** @param hasTrust - whether the node's services speak TLS */
  check?(options: NoInfer<Options>, node: NodeOutline, hasTrust: boolean): OptionProblem | null
  /**
   * Makes the checks of `start` in a dry run, and changes nothing on the host. Without it, a dry run starts the service
   * on a simulated machine, unless it has `needsRealTime` or `loadsCode`.
   */
  dryRun?(options: NoInfer<Options>, context: ServiceContext): unknown
  /** @throws StackError; the node then closes the services that run already */
  start(options: Options, context: ServiceContext): Running | Promise<Running>
  /**
   * Also opens the service's port on the kernel's sockets, for `kernel: true`. The service itself still starts on the
   * node.
   */
  listenAgain?(options: NoInfer<Options>, running: NoInfer<Running>): Promise<unknown>
}

/** Whether a service admits only its own node and its members, until the user gives `from` or `trust`. */
export const isGuarded = ({ grants, openBecause }: Pick<ServiceInfo, 'grants' | 'openBecause'>): boolean =>
  grants !== 'answers' && openBecause === undefined

/** Infers a declaration's types; the options type comes from the schema. */
export const declareService = <Options, Running extends RunningService, Input>(
  service: ServiceInfo<Options, Running, Input>,
): ServiceInfo<Options, Running, Input> => service

/** Calls the `health()` of a service. A user's may throw, or return anything. @returns the problem, or null */
export function checkHealth(health: () => unknown): string | null {
  try {
    const problem = health() ?? null
    return problem === null || typeof problem === 'string'
      ? problem
      : 'health() must return a sentence or null, at once'
  } catch (error) {
    return `health() threw: ${error instanceof Error ? error.message : error}`
  }
}
