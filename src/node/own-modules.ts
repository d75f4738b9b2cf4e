/** The modules that a node loaded from files: loading, reloading, and replacing their earlier versions. */
import { StackError } from '../base/errors.ts'
import type { Disk } from '../machine/disk.ts'
import type { AnyModule } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import { type AuditAction, auditOf } from '../transport/audit.ts'
import type { CodeSource, SignedCode, SigningConfig } from '../trust/signatures/signed-code.ts'
import type { NodeConfig } from './config.ts'
import { loadModuleFile } from './module-loader.ts'
import { nameModules } from './module-names.ts'
import { type Reloaded, replaceInstances } from './reload.ts'
import { answersFor } from './stray-faults.ts'

/** Largest number of loads that wait for an audit log. */
const EARLY_MAX = 1_024

export class OwnModules {
  /** The gate for all code of users; null if the node runs unsigned code. */
  signed: SignedCode | null = null
  private readonly runtime: Runtime
  private readonly disk: Disk
  private readonly early: AuditAction[] = []
  private readonly names = new Set<string>()

  constructor(runtime: Runtime, disk: Disk) {
    this.runtime = runtime
    this.disk = disk
  }

  private source(allowsOlder: boolean): CodeSource | null {
    return allowsOlder ? (this.signed?.allowingOlder ?? null) : this.signed
  }

  private async requireSignatures(signing: SigningConfig, directory: string): Promise<void> {
    const { SignedCode } = await import('../trust/signatures/signed-code.ts')
    this.signed = new SignedCode(signing, directory, this.disk, ({ file, keyId, claims, digest }) => {
      this.note({
        action: 'code.verified',
        detail: { file, key: keyId, name: claims.name, version: claims.version, digest },
      })
      const { version = 'none', check = 'unknown' } = claims
      this.runtime.event(
        'info',
        'code.verified',
        `${file}: key ${keyId}, version ${version}, check: ${check}`,
      )
    })
  }

  /** @returns the names of the modules */
  async load(file: string, directory?: string, allowsOlder = false): Promise<string[]> {
    const { modules, names } = await loadModuleFile(file, directory, this.source(allowsOlder))
    answersFor(this.runtime, names, modules)
    this.register(modules)
    this.note({ action: 'code.loaded', detail: { file, modules: modules.map(({ name }) => name) } })
    return modules.map(({ name }) => name)
  }

  async reload(file: string, directory?: string, allowsOlder = false): Promise<Reloaded[]> {
    const { registry } = this.runtime
    const { modules, names } = await loadModuleFile(file, directory, this.source(allowsOlder))
    for (const { name } of modules)
      if (!this.names.has(name) && registry.has(name))
        throw new StackError(
          'ERR_ADDR_IN_USE',
          `${name} is a module of Putnext's own: give yours another name`,
        )
    answersFor(this.runtime, names, modules)
    const reloaded = replaceInstances(this.runtime, modules)
    this.register(modules)
    this.note({
      action: 'code.replaced',
      detail: { file, modules: reloaded.map(({ module, instances }) => ({ module, instances })) },
    })
    return reloaded
  }

  /**
   * Loads the modules that a configuration lists, or pushes by file or package.
   * @returns the configuration's links, with module names in place of files and packages
   */
  async setUp(config: NodeConfig, directory = '.'): Promise<NodeConfig['links']> {
    if (config.signing !== undefined) await this.requireSignatures(config.signing, directory)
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
    for (const file of config.modules) if (!before.modules.includes(file)) await load(file)
    const { links, autopush } = await nameModules(config, { registry, directory, load })
    for (const driver of Object.keys(before.autopush)) registry.setAutopush(driver, [])
    for (const [driver, specs] of Object.entries(autopush)) {
      for (const { module } of specs) registry.find(module)
      registry.setAutopush(driver, specs)
    }
    return links
  }

  /** Writes to the audit log, which opens only after the first modules were loaded. */
  private note(action: AuditAction): void {
    const audit = auditOf(this.runtime)
    if (audit !== null) audit.record(action).catch(() => {})
    else if (this.early.length < EARLY_MAX) this.early.push(action)
  }

  /** Records the loads that happened before the audit log was open. */
  async recordLoads(): Promise<void> {
    await Promise.all(this.early.splice(0).map(action => auditOf(this.runtime)?.record(action)))
  }

  private register(modules: readonly AnyModule[]): void {
    const { registry } = this.runtime
    for (const info of modules) {
      if (this.names.has(info.name)) registry.unregister(info.name)
      registry.register(info)
      this.names.add(info.name)
    }
  }
}
