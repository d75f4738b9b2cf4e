/** Starts the services in a node's configuration in list order, and stops them in reverse order. */
import { resolve } from 'node:path'
import type { SharedStore } from '../cluster/late-store.ts'
import { PACKAGE_ROOT } from '../host/package-path.ts'
import type { Disk } from '../machine/disk.ts'
import type { Machine } from '../machine/machine.ts'
import { NO_CLUSTER } from '../service/cluster-options.ts'
import type { RunningService, ServiceContext, ServiceInfo } from '../service/declaration.ts'
import type { SocketHost } from '../socket/host.ts'
import type { ListenOptions } from '../socket/stream-listener.ts'
import { auditOf } from '../transport/audit.ts'
import { trustOf } from '../transport/trust.ts'
import type { NodeGate } from '../trust/gate/node-gate.ts'
import type { SignedCode } from '../trust/signatures/signed-code.ts'
import type { NodeConfig } from './config.ts'
import { configured, type ServicesConfig } from './config-services.ts'
import { currentAddresses, ownAddress } from './live-addresses.ts'
import { importFile } from './module-loader.ts'
import type { Network } from './network.ts'
import type { PartCounters } from './node-metrics.ts'

interface ServicesHost extends SocketHost {
  readonly name: string
  readonly config: NodeConfig
  readonly disk: Disk
  readonly network: Network
  openPrograms(path: string): Promise<{ readonly path: string }>
}

interface Started {
  readonly name: string
  readonly options: unknown
  readonly running: RunningService
}

export class RunningServices {
  private readonly node: ServicesHost
  private readonly machine: Partial<Machine>
  private readonly started = new Map<object, Started & { readonly part: string }>()
  private gate: NodeGate | null = null
  /** The clients of stores, by their addresses and port. */
  private readonly stores = new Map<string, SharedStore>()
  private signedCode: SignedCode | null = null

  constructor(node: ServicesHost, machine: Partial<Machine> = {}) {
    this.node = node
    this.machine = machine
  }

  /**
   * @param directory - base directory for relative paths in the configuration
   * @throws StackError; {@link close} and {@link release} then stop the services already started
   */
  async start(
    services: ServicesConfig,
    directory: string,
    signal?: AbortSignal,
    signedCode: SignedCode | null = null,
  ): Promise<void> {
    const { config, network, runtime } = this.node
    this.signedCode = signedCode
    const trust = trustOf(runtime)
    if (trust !== null) {
      await this.machine.atRest?.()
      this.gate = (await import('./service-gate.ts')).startGate(
        runtime,
        trust,
        services,
        config.trust?.plain ?? [],
      )
    }
    await network.startServices?.(services, directory)
    for (const { name, info, options } of configured(services)) {
      if (network.startServices !== undefined && info.belongsToNetwork === true) continue
      await this.machine.atRest?.()
      const part = info.belongsToNetwork === true ? 'services' : name
      const context = this.contextOf(name, directory, signal)
      this.started.set(info, { name, part, options, running: await info.start(options, context) })
    }
  }

  private contextOf(service: string, directory: string, startSignal?: AbortSignal): ServiceContext {
    const { node } = this
    const { name, disk } = node
    return {
      ...(this.gate === null ? { host: node, network: node.network } : socketsOf(node, service)),
      ...{ name, disk, startSignal, find: this.find, store: this.store },
      forService: hosted => this.contextOf(hosted, directory, startSignal),
      warn: (event, text) => node.runtime.event('warn', event, text),
      path: relative => resolve(directory, relative),
      address: () => ownAddress(node),
      addresses: () => currentAddresses(node),
      importFile: file => importFile(file, directory, this.signedCode),
      signedCode: this.signedCode,
      cluster: node.config.cluster,
      machineSockets: async () => (await import('./machine-sockets.ts')).machineSockets(node.runtime),
      loadFileCheck: async () => (await import('./file-mistakes.ts')).mistakesOf,
      packageKeys: node.config.centre?.trusted ?? node.config.signing?.trusted,
      audit: auditOf(node.runtime),
      programEnvironment: () => programEnvironment(node),
    }
  }

  readonly find: ServiceContext['find'] = <Options, Running extends RunningService>(
    service: ServiceInfo<Options, Running>,
  ) => (this.started.get(service) as { options: Options; running: Running } | undefined) ?? null

  private readonly store: ServiceContext['store'] = async (location, event = 'cluster.no-store') => {
    const { SharedStore } = await import('../cluster/late-store.ts')
    const { store, port } = location ?? this.node.config.cluster ?? NO_CLUSTER
    const key = `${store.toSorted()} ${port}`
    const shared = this.stores.get(key) ?? new SharedStore(this.node, store, port)
    this.stores.set(key, shared)
    shared.warnAs(event)
    return shared.client
  }

  get counters(): PartCounters {
    const parts: Record<string, Record<string, number>> = {}
    for (const {
      part,
      running: { counters },
    } of this.started.values())
      if (counters !== undefined) parts[part] = { ...parts[part], ...counters }
    if (this.gate === null) return parts
    return { ...parts, gate: { ...this.gate.counters }, tls: { ...trustOf(this.node.runtime)?.counters } }
  }

  /** Closes all services, even if one fails to close, as a store on a broken disk does. */
  async close(): Promise<void> {
    for (const { name, running } of this.lastFirst())
      try {
        // Close the store clients first: they end their sessions, which may be in the node's own store.
        if (name === 'store') await this.closeStores()
        await running.close?.()
      } catch (error) {
        this.node.runtime.event('error', `${name}.ended`, (error as Error).message)
      }
    await this.closeStores()
  }

  private async closeStores(): Promise<void> {
    await Promise.all([...this.stores.values()].map(store => store.close()))
    this.stores.clear()
  }

  abandon(): void {
    for (const { running } of this.lastFirst()) running.abandon?.()
  }

  release(): void {
    for (const { running } of this.lastFirst()) running.release?.()
  }

  private lastFirst(): Started[] {
    return [...this.started.values()].reverse()
  }
}

/** Views of a node whose sockets follow the rule of one service. */
function socketsOf(node: ServicesHost, service: string): Pick<ServiceContext, 'host' | 'network'> {
  const listenStreams = (options: ListenOptions) => node.network.listenStreams({ service, ...options })
  return { host: viewOf(node, { service }), network: viewOf(node.network, { listenStreams }) }
}

/** Returns an object that has the properties of `own`, and passes all else on to `target`. */
function viewOf<T extends object>(target: T, own: object): T {
  return new Proxy(target, {
    get(_, key) {
      const value: unknown = Reflect.get(Object.hasOwn(own, key) ? own : target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

async function programEnvironment(node: ServicesHost): Promise<Record<string, string>> {
  const { controlSocketPath, defaultPortPath, portPathBeside } = await import('./state-dir.ts')
  const control = node.config.control ?? controlSocketPath(node.name)
  const port = control === false ? defaultPortPath(node.name) : portPathBeside(control)
  const { path } = await node.openPrograms(port)
  const preload = `${PACKAGE_ROOT}dist/ipc/program/preload.js`.replace(/["\\]/g, '\\$&')
  return {
    NODE_OPTIONS: `--require="${preload}"`,
    PUTNEXT_PORT: path,
    ...(control === false ? {} : { PUTNEXT_CONTROL: control }),
  }
}
