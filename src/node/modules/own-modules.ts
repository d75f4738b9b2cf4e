/** The modules that a node loaded from files: loading, reloading, and replacing their earlier versions. */

import { basename } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { checkResult, clearReplacedFailures } from '../../stack/checks/code-failure.ts'
import { blockInspector } from '../../stack/host/process/inspector-block.ts'
import type { Disk } from '../../stack/machine/disk.ts'
import type { AnyDiscipline } from '../../stack/module/impair/discipline.ts'
import { registerQueue } from '../../stack/module/impair/disciplines.ts'
import type { AnyModule } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { type AuditAction, auditOf } from '../../stack/transport/audit.ts'
import type { CongestionControl } from '../../stack/transport/congestion/control.ts'
import { registerCongestionControl } from '../../stack/transport/congestion/define.ts'
import { isProtocol, protocolHosts } from '../../stack/transport/custom.ts'
import type { CodeGate, CodeSource } from '../base/code-source.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Features } from '../features.ts'
import { signatures } from '../security.ts'
import { checkAutopushDriver } from './autopush-drivers.ts'
import { nameModules } from './module-names.ts'
import type { Reloaded } from './reload.ts'
import { attributeErrors, endStrayFailures } from './stray-faults.ts'

/** Largest number of loads that wait for an audit log. */
const PENDING_AUDIT_MAX = 1_024

/** The modules of a file that was read. */
export interface ReadModules {
  /** It differs after an edit. */
  readonly version: string
  /** @returns the names of the modules */
  load(): string[]
  reload(): Reloaded[]
  /** Throws if {@link reload} would, and replaces nothing. */
  tryReload(): void
  /**
   * Runs `act` when no outdated instance keeps data of a connection outside its queues.
   * @throws StackError `ERR_BUSY` if that takes too long
   */
  whenIdle<Result>(act: () => Result): Promise<Result>
}

export class OwnModules {
  private readonly features: Features
  /** The gate for all code of users; null if the node runs unsigned code. */
  signed: CodeGate | null = null
  private readonly runtime: Runtime
  private readonly disk: Disk
  private readonly pendingAudit: AuditAction[] = []
  private readonly names = new Set<string>()
  /** The file of each protocol, as it was named. */
  private readonly protocols = new Map<string, { file: string; definition: object }>()
  private config: Pick<NodeConfig, 'modules' | 'protocols'> = { modules: [] }

  constructor(features: Features, runtime: Runtime, disk: Disk) {
    this.features = features
    this.runtime = runtime
    this.disk = disk
  }

  private source(allowsOlder: boolean): CodeSource | null {
    return allowsOlder ? (this.signed?.allowingOlder ?? null) : this.signed
  }

  /** Every processor checks signatures, but only the first remembers versions and writes to the audit log. */
  private get keepsRecords(): boolean {
    return (this.runtime.siblings?.index ?? 0) === 0
  }

  /** @returns the names of the modules */
  async load(file: string, directory?: string, allowsOlder = false): Promise<string[]> {
    return (await this.read(file, directory, allowsOlder)).load()
  }

  async reload(file: string, directory?: string, allowsOlder = false): Promise<Reloaded[]> {
    const { whenIdle, reload } = await this.read(file, directory, allowsOlder)
    return whenIdle(reload)
  }

  /** Checks and imports a file. Its modules are not in use yet. */
  async read(file: string, directory?: string, allowsOlder = false): Promise<ReadModules> {
    const { runtime } = this
    // A node without modules from files never loads this code, nor the files below.
    const { loadModuleFile } = await import('./module-loader.ts')
    const loaded = await loadModuleFile(file, directory, this.source(allowsOlder)).catch(error => {
      const reason = error.message.replaceAll(file, basename(file))
      if (this.signed !== null) runtime.watcher?.mark({ kind: 'trust', text: `refuses a module: ${reason}` })
      throw error
    })
    const { modules, controls, queues, version } = loaded
    if (this.signed === null)
      runtime.watcher?.mark({ kind: 'service', text: `loads ${basename(file)}, and checks no signature` })
    const [versions, { bufferedBytes, whenDrained }, { useVersion }, { refuseDuplicateNames }] =
      await Promise.all([
        import('./reload.ts'),
        import('./drain-wait.ts'),
        import('./old-versions.ts'),
        import('../../stack/transport/duplicate-names.ts'),
      ])
    const load = (): string[] => {
      refuseDuplicateNames(modules, name => this.listedElsewhere(name, file))
      attributeErrors(runtime, loaded)
      this.register(modules, controls, queues, file)
      useVersion(runtime, 'module', version)
      const names = [...modules, ...controls, ...queues].map(({ name }) => name)
      this.audit({ action: 'code.loaded', detail: { file, modules: names } })
      return names
    }
    const admit = (): void => {
      refuseDuplicateNames(modules)
      for (const { name } of modules)
        if (!this.names.has(name) && runtime.registry.has(name))
          throw new StackError('ERR_ADDR_IN_USE', `${name} is a built-in module: give yours another name`)
      for (const info of modules)
        if (isProtocol(info)) info.checkOptions?.(this.config.protocols?.[info.name])
      attributeErrors(runtime, loaded)
    }
    const reload = (): Reloaded[] => {
      admit()
      const reloaded = [
        ...versions.replaceInstances(runtime, modules),
        ...controls.map(versions.reloadedControl),
        ...queues.map(versions.reloadedQueue),
      ]
      this.register(modules, controls, queues, file)
      for (const info of modules) clearReplacedFailures(runtime, 'plain', info, isProtocol(info))
      endStrayFailures(runtime, [...controls, ...queues])
      this.audit({
        action: 'code.replaced',
        detail: { file, modules: reloaded.map(({ module, instances }) => ({ module, instances })) },
      })
      const warnings = useVersion(runtime, 'module', version)
      const results = reloaded.map(one => versions.unlessIdle(runtime, one))
      return warnings.length === 0 ? results : results.map(one => ({ ...one, warnings }))
    }
    const tryReload = (): void => {
      admit()
      versions.trySuccessors(runtime, modules)
    }
    const whenIdle = <Result>(act: () => Result): Promise<Result> =>
      whenDrained(runtime, () => versions.outdatedInstances(runtime, modules), bufferedBytes, act, 'refuse')
    return { version: `${version.url} ${version.changedMs}`, load, reload, tryReload, whenIdle }
  }

  /**
   * Loads the modules that a configuration lists, or pushes by file or package.
   * @returns the configuration's links, with module names in place of files and packages
   */
  async setUp(config: NodeConfig, directory = '.'): Promise<NodeConfig['links']> {
    const { runtime, disk } = this
    const audit = this.keepsRecords ? (action: AuditAction) => this.audit(action) : null
    if (config.signing !== undefined) {
      blockInspector(`${config.name} runs only signed code (modules.trusted)`)
      this.signed = await signatures(this.features).openGate(config.signing, directory, {
        runtime,
        disk,
        audit,
      })
    }
    return this.change({ modules: [], autopush: {} }, config, directory)
  }

  /** As {@link setUp}, on a running node. A file that is no longer listed stays loaded, and open streams keep their modules. */
  async change(
    before: Pick<NodeConfig, 'modules' | 'autopush'>,
    config: NodeConfig,
    directory: string,
  ): Promise<NodeConfig['links']> {
    const { registry } = this.runtime
    const load = (file: string): Promise<string[]> => this.load(file, directory)
    this.config = config
    for (const file of config.modules) if (!before.modules.includes(file)) await load(file)
    const { links, autopush } = await nameModules(config, { registry, directory, load })
    for (const [driver, specs] of Object.entries(autopush)) checkAutopushDriver(this.runtime, driver, specs)
    for (const [driver, specs] of Object.entries(autopush))
      for (const info of specs.map(({ module }) => registry.find(module)))
        checkResult(this.runtime, info, 'checkDriver', info.checkDriver?.(driver), driver)
    for (const driver of Object.keys(before.autopush)) registry.setAutopush(driver, [])
    for (const [driver, specs] of Object.entries(autopush)) registry.setAutopush(driver, specs)
    return links
  }

  /** The definition of a protocol, if another of the listed files has it. */
  private listedElsewhere(name: string, file: string): object | undefined {
    const former = this.protocols.get(name)
    const isListed = former !== undefined && former.file !== file && this.config.modules.includes(former.file)
    return isListed ? former.definition : undefined
  }

  /** Writes to the audit log, which opens only after the first modules were loaded. */
  private audit(action: AuditAction): void {
    if (!this.keepsRecords) return
    const audit = auditOf(this.runtime)
    if (audit !== null) audit.record(action).catch(() => {})
    else if (this.pendingAudit.length < PENDING_AUDIT_MAX) this.pendingAudit.push(action)
  }

  /** Records the loads that happened before the audit log was open. */
  async recordLoads(): Promise<void> {
    await Promise.all(this.pendingAudit.splice(0).map(action => auditOf(this.runtime)?.record(action)))
  }

  private register(
    modules: readonly AnyModule[],
    controls: readonly CongestionControl[],
    queues: readonly AnyDiscipline[],
    file: string,
  ): void {
    for (const queue of queues) registerQueue(this.runtime, queue)
    for (const control of controls) registerCongestionControl(this.runtime, control)
    const { registry } = this.runtime
    for (const info of modules) {
      const isNameFree = this.names.has(info.name) || !registry.has(info.name)
      // A lab also gives its files to switches, which have no IP.
      if (isProtocol(info) && isNameFree && protocolHosts.has(this.runtime)) {
        info.install(this.runtime, { options: this.config.protocols?.[info.name] })
        this.protocols.set(info.name, { file, definition: info.definition })
      }
      if (this.names.has(info.name)) registry.unregister(info.name)
      registry.register(info)
      this.names.add(info.name)
    }
  }
}
