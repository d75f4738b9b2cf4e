/** Starts the services in a node's configuration in list order, changes them, and stops them in reverse order. */

import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { thrownMessage } from '../../stack/base/user-code.ts'
import { recordCodeDeviation } from '../../stack/checks/code-failure.ts'
import { locationOfError } from '../../stack/checks/open-error.ts'
import type { Machine } from '../../stack/machine/machine.ts'
import { auditOf } from '../../stack/transport/audit.ts'
import type { ServiceCalls } from '../../stack/transport/call-tally.ts'
import { admitsPlainText, gateOf } from '../../stack/transport/trust.ts'
import type { CodeGate } from '../base/code-source.ts'
import { runningProtocol, runningStates } from '../base/find-running.ts'
import { configuredServices, portsOf, type ServicesConfig } from '../config/services.ts'
import { hooksOf } from '../features.ts'
import { announcedAddresses, currentAddresses, ownAddress } from '../network/live-addresses.ts'
import type { PartCounters } from '../network/network.ts'
import {
  checkHealth,
  type ListenOptions,
  type RunningService,
  type ServiceContext,
  type ServiceInfo,
} from '../services/declaration.ts'
import type { RunningHooks, ServiceHooks, ServicesHost } from './hooks.ts'

/** A service, or one of those that a declaration hosts for a user. */
interface ServiceUnit {
  /** Its key under `services`. */
  readonly name: string
  readonly hosted: string | null
  readonly info: ServiceInfo
  readonly options: unknown
  /** True if the rule of `trust` allows its ports without TLS; null if it has no such ports. */
  readonly allowsPlaintext: boolean | null
}

interface StartedService extends ServiceUnit {
  readonly running: RunningService
  /** The services that it has looked for. It is restarted with them. */
  readonly uses: ReadonlySet<object>
}

export interface ServicesHealth {
  readonly problems: string[]
  readonly calls: number
  readonly errors: number
  /** A name may come several times. */
  readonly services: ServiceCalls[]
}

/** A service that runs on the first processor. */
export type SpreadService = Pick<StartedService, 'info' | 'options' | 'running'> & { readonly key: string }

/** The services of the other processors, as the first sees them. */
export interface ServiceSpread {
  readonly health: readonly ServicesHealth[]
  /** Stops all other services there. */
  keepOnly(keys: readonly string[]): Promise<void>
  /** Starts or changes those of these services that run on several processors. @param signal - ends the wait */
  run(running: readonly SpreadService[], signal?: AbortSignal): Promise<void>
}

const keyOf = ({ name, hosted }: ServiceUnit): string => (hosted === null ? name : `${name}.${hosted}`)

const isSame = (one: ServiceUnit, other: ServiceUnit): boolean =>
  one.name === other.name && one.hosted === other.hosted

export class RunningServices {
  /** Set on the first of several processors. */
  spread: ServiceSpread | null = null
  /** Set on the other processors: the services that the first has given this one. */
  keys: readonly string[] | null = null
  /** Resolves when the abandoned services have released their files; null if none had any. @internal */
  unlocked: Promise<unknown> | null = null
  private readonly node: ServicesHost
  private readonly machine: Partial<Machine>
  /** In the order of the declarations. */
  private started: StartedService[] = []
  /** Base directory for relative paths; null until the services are started. */
  private directory: string | null = null
  private isEnded = false
  /** The calls and errors of services that were stopped. */
  private readonly stopped = { calls: 0, errors: 0 }
  private readonly hooks: readonly ServiceHooks[]
  /** True if the services start or change while other nodes run, as those of a managed node do. */
  private readonly startsLate: boolean
  private signedCode: CodeGate | null = null

  constructor(node: ServicesHost, machine: Partial<Machine> = {}, startsLate = false) {
    this.node = node
    this.machine = machine
    this.startsLate = startsLate
    this.hooks = hooksOf<RunningHooks>(node.features).flatMap(feature => feature.aroundServices?.(node) ?? [])
  }

  /**
   * @param directory - base directory for relative paths in the configuration
   * @throws StackError; {@link close} and {@link release} then stop the services already started
   */
  async start(
    services: ServicesConfig,
    directory: string,
    signal?: AbortSignal,
    signedCode: CodeGate | null = null,
  ): Promise<void> {
    this.signedCode = signedCode
    this.directory = directory
    await this.prepare(services)
    await this.node.network.startServices?.(services, directory)
    for (const unit of this.unitsOf(services)) await this.startOne(unit, signal)
    await this.runOnOthers(signal)
  }

  private async runOnOthers(signal?: AbortSignal): Promise<void> {
    const running = this.started.map(each => ({ ...each, key: keyOf(each) }))
    if (!this.isEnded) await this.spread?.run(running, signal)
  }

  async keepOnly(keys: readonly string[]): Promise<void> {
    for (const service of this.inStopOrder()) if (!keys.includes(keyOf(service))) await this.stopOne(service)
  }

  /** Lets the features prepare for these services. */
  async prepare(services = this.node.config.services): Promise<void> {
    for (const hooks of this.hooks) {
      const work = hooks.prepare?.(services, async load => {
        await this.machine.atRest?.()
        return this.still(load)
      })
      if (work !== undefined) await work
    }
  }

  /**
   * Stops, restarts and starts single services, until they are those of the node's configuration.
   * @throws StackError; it may be called again
   */
  async change(): Promise<void> {
    const { services } = this.node.config
    if (this.directory === null) return this.prepare()
    const wanted = this.unitsOf(services)
    const isAmong = (units: readonly ServiceUnit[], unit: ServiceUnit): boolean =>
      units.some(
        each =>
          isSame(each, unit) &&
          each.allowsPlaintext === unit.allowsPlaintext &&
          isDeepStrictEqual(each.options, unit.options),
      )
    const changed = new Set<object>(
      wanted.filter(unit => !isAmong(this.started, unit)).map(({ info }) => info),
    )
    const stale: StartedService[] = []
    for (const old of this.started) {
      if (isAmong(wanted, old) && ![...old.uses].some(info => changed.has(info))) continue
      changed.add(old.info)
      stale.push(old)
    }
    for (const old of stale.toReversed())
      if (old.info.change === undefined || !wanted.some(unit => isSame(unit, old))) await this.stopOne(old)
    // Their ports must be free on all processors before another service takes them.
    await this.spread?.keepOnly(this.started.map(keyOf))
    await this.prepare()
    const place = (unit: ServiceUnit): number => wanted.findIndex(each => isSame(each, unit))
    for (const unit of wanted) {
      const old = this.started.find(each => isSame(each, unit))
      if (old === undefined) await this.startOne(unit)
      else if (stale.includes(old)) {
        Object.assign(old, unit)
        unit.info.change!(unit.options, old.running)
      }
      this.started.sort((a, b) => place(a) - place(b))
    }
    const owners = new Set(this.started.map(({ uses }) => uses))
    for (const hooks of this.hooks) await hooks.changed?.(owners)
    await this.runOnOthers()
  }

  private unitsOf(services: ServicesConfig): ServiceUnit[] {
    const { network, runtime } = this.node
    const units = configuredServices(this.node.features, services).flatMap(
      ({ name, info, options }): ServiceUnit[] => {
        if (network.startServices !== undefined && info.belongsToNetwork === true) return []
        if (info.split !== undefined)
          return Object.entries(info.split(options)).map(([hosted, own]) => {
            return { name, hosted, info, options: own, allowsPlaintext: admitsPlainText(runtime, hosted) }
          })
        const ports = [...portsOf(info, options, false), ...portsOf(info, options, true)]
        const mayOpen =
          info.usesUdpToo === true || ports.some(port => port.protocol === 'udp' || port.plain === true)
        return [
          {
            name,
            hosted: null,
            info,
            options,
            allowsPlaintext: mayOpen ? admitsPlainText(runtime, name) : null,
          },
        ]
      },
    )
    return units.filter(unit => this.keys?.includes(keyOf(unit)) ?? true)
  }

  private async startOne(unit: ServiceUnit, signal?: AbortSignal): Promise<void> {
    const { name, hosted, info, options } = unit
    const uses = new Set<object>()
    if (this.machine.isDryRun && (info.dryRun || info.needsRealTime || info.loadsCode))
      return void (await info.dryRun?.(options, this.makeContext(name, uses)))
    const start = async () => info.start(options, this.makeContext(name, uses, signal))
    await this.machine.atRest?.()
    if (this.isEnded) return
    // A user's service may wait for other nodes, so virtual time must go on.
    const running = await (hosted === null ? this.still(start) : start())
    if (!this.isEnded) return void this.started.push({ ...unit, running, uses })
    running.abandon?.()
    running.release?.()
  }

  private async stopOne(service: StartedService): Promise<void> {
    const { running } = service
    if (this.isEnded) return
    this.started = this.started.filter(each => each !== service)
    for (const step of [
      () => count(this.stopped, service),
      () => running.close?.(),
      () => running.release?.(),
    ])
      try {
        await step()
      } catch (error) {
        this.reportCloseFault(service, error)
      }
  }

  private reportCloseFault({ name, hosted, running }: StartedService, error: unknown): void {
    const { runtime } = this.node
    const [reason, location] = [thrownMessage(error), locationOfError(running, error)]
    if (hosted !== null)
      recordCodeDeviation(runtime, {
        noun: 'service',
        module: hosted,
        stream: 'services',
        reason,
        place: location,
      })
    runtime.event('error', `${name}.ended`, reason)
  }

  /** Runs work that loads code. Virtual time stands still meanwhile. */
  async still<T>(work: () => Promise<T>): Promise<T> {
    // The other nodes start services only while their world stands still anyway.
    return this.startsLate && this.machine.still !== undefined ? this.machine.still(work) : work()
  }

  private makeContext(service: string, uses: Set<object>, startSignal?: AbortSignal): ServiceContext {
    const directory = this.directory!
    const { node } = this
    const { name, disk, processors = null } = node
    const isNamed = gateOf(node.runtime) !== null || processors !== null
    const context: ServiceContext = {
      ...(isNamed ? socketsOf(node, service) : { host: node, network: node.network }),
      processor: { index: processors?.index ?? 0, count: processors?.count ?? 1 },
      features: node.features,
      name,
      node,
      disk,
      startSignal,
      find: other => {
        uses.add(other)
        return this.find(other)
      },
      protocol: protocol => runningProtocol(node.runtime, protocol) as never,
      instances: (module, link) => runningStates(node.runtime, module, link) as never,
      forService: hosted => this.makeContext(hosted, uses, startSignal),
      warn: (event, text) => node.runtime.event('warn', event, text),
      path: relative => resolve(directory, relative),
      address: () => ownAddress(node),
      addresses: () => currentAddresses(node),
      announcedAddresses: () => announcedAddresses(node),
      still: work => this.still(work),
      importFile: file =>
        this.still(async () =>
          (await import('../modules/module-loader.ts')).importService(
            node.runtime,
            file,
            directory,
            this.signedCode,
          ),
        ),
      signedCode: this.signedCode,
      machineSockets: async () =>
        (await import('../network/machine-sockets.ts')).machineSockets(node.runtime),
      metrics: async () => node.whole?.during(['metrics'], () => node.metrics()) ?? node.metrics(),
      audit: auditOf(node.runtime),
      programEnvironment: async () => (await import('./program-environment.ts')).programEnvironment(node),
      hasKernelAbove: () =>
        node.config.links.some(link => 'above' in link && link.above === true && link.netns === undefined),
    }
    return Object.assign(context, ...this.hooks.map(hooks => hooks.context?.(uses)))
  }

  readonly find: ServiceContext['find'] = <Options, Running extends RunningService>(
    service: ServiceInfo<Options, Running>,
  ) =>
    (this.started.find(({ info }) => info === (service as object)) as
      | { options: Options; running: Running }
      | undefined) ?? null

  /** The users' services that a declaration runs, by name. @internal */
  hostedBy<Options, Running extends RunningService>(
    service: ServiceInfo<Options, Running>,
  ): Map<string, Running> {
    const hosts = this.started.filter(({ info, hosted }) => info === (service as object) && hosted !== null)
    return new Map(hosts.map(({ hosted, running }) => [hosted!, running as Running]))
  }

  get counters(): PartCounters {
    const parts: Record<string, Record<string, number>> = {}
    for (const { name, hosted, info, running } of this.started) {
      const { counters } = running
      if (counters === undefined) continue
      const part = info.belongsToNetwork === true ? 'services' : name
      const named = Object.entries(counters).map(([key, value]) => [
        hosted === null ? key : `${hosted}-${key}`,
        value,
      ])
      parts[part] = { ...parts[part], ...Object.fromEntries(named) }
    }
    return Object.assign(parts, ...this.hooks.map(hooks => hooks.counters?.()))
  }

  /** The results of the services' health checks, and the calls that they have counted since the node started. */
  health(): ServicesHealth {
    const sum = { problems: [] as string[], services: [] as ServiceCalls[], ...this.stopped }
    for (const service of this.started) {
      const name = service.hosted ?? service.name
      const problem = healthProblem(service, () => sum.services.push({ name, calls: count(sum, service) }))
      if (problem !== null) sum.problems.push(`the service ${name} is unhealthy: ${problem}`)
    }
    for (const other of this.spread?.health ?? []) {
      sum.problems.push(...other.problems)
      sum.services.push(...other.services)
      sum.calls += other.calls
      sum.errors += other.errors
    }
    return sum
  }

  /** The problem of each unhealthy service on this processor, by the service's name. */
  unhealthy(): Record<string, string> {
    const all = this.started.map(service => [service.hosted ?? service.name, healthProblem(service)])
    return Object.fromEntries(all.filter(([, problem]) => problem !== null))
  }

  /** Closes all services, even if one fails to close, as a store on a broken disk does. */
  async close(): Promise<void> {
    if (this.isEnded) return
    this.isEnded = true
    for (const service of this.inStopOrder())
      try {
        for (const work of this.closing(service.info)) await work
        await service.running.close?.()
      } catch (error) {
        this.reportCloseFault(service, error)
      }
    for (const work of this.closing(null)) await work
  }

  private closing(next: ServiceInfo | null): Promise<void>[] {
    return this.hooks.flatMap(hooks => hooks.closing?.(next) ?? [])
  }

  abandon(): void {
    this.isEnded = true
    for (const { info, running } of this.inStopOrder()) {
      const released = running.abandon?.()
      if (info.locksFiles) this.unlocked = Promise.allSettled([this.unlocked, released])
    }
  }

  release(): void {
    for (const { running } of this.inStopOrder()) running.release?.()
  }

  private inStopOrder(): StartedService[] {
    return this.started.toReversed()
  }
}

/** @param first - other use of the service, which may throw as well if it is a user's */
function healthProblem({ running }: StartedService, first?: () => void): string | null {
  return checkHealth(() => {
    first?.()
    return running.health?.()
  })
}

/**
 * Adds a service's calls and errors. A user's service may have anything under their names.
 * @returns the service's calls
 */
function count(
  sum: { calls: number; errors: number },
  { info, running: { counters = {} } }: StartedService,
): number {
  const total = (names: readonly string[]): number =>
    names
      .map(name => counters[name]!)
      .reduce((all, n) => (Number.isSafeInteger(n) && n > 0 ? all + n : all), 0)
  const { done = [], failed = [] } = info.errorRate ?? {}
  const calls = total(['calls', ...done, ...failed])
  sum.calls += calls
  sum.errors += total(['errors', ...failed])
  return calls
}

/** Views of a node whose sockets follow the rule of one service, and share its ports with other processors. */
function socketsOf(node: ServicesHost, service: string): Pick<ServiceContext, 'host' | 'network'> {
  const listenStreams = (options: ListenOptions) => node.network.listenStreams({ service, ...options })
  return { host: overlay(node, { service }), network: overlay(node.network, { listenStreams }) }
}

/** Returns an object that has the properties of `own`, and passes all else on to `target`. */
function overlay<T extends object>(target: T, own: object): T {
  return new Proxy(target, {
    get(_, key) {
      const value: unknown = Reflect.get(Object.hasOwn(own, key) ? own : target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
