/** The modules that a node loaded from files: loading, reloading, and replacing their earlier versions. */
import { StackError } from '../base/errors.ts'
import type { Disk } from '../machine/disk.ts'
import type { AnyModule } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { CodeSource, SignedCode, SigningConfig } from '../trust/signatures/signed-code.ts'
import type { NodeConfig } from './config.ts'
import { loadModuleFile } from './module-loader.ts'
import { nameModules } from './module-names.ts'
import { type Reloaded, replaceInstances } from './reload.ts'
import { answersFor } from './stray-faults.ts'

export class OwnModules {
  /** The gate for all code of users; null if the node runs unsigned code. */
  signed: SignedCode | null = null
  private readonly runtime: Runtime
  private readonly disk: Disk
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
    this.signed = new SignedCode(signing, directory, this.disk, ({ file, keyId, claims }) => {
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
    return reloaded
  }

  /**
   * Loads the modules that a configuration lists, or pushes by file or package.
   * @returns the configuration's links, with module names in place of files and packages
   */
  async setUp(config: NodeConfig, directory = '.'): Promise<NodeConfig['links']> {
    const { registry } = this.runtime
    if (config.signing !== undefined) await this.requireSignatures(config.signing, directory)
    for (const file of config.modules) await this.load(file, directory)
    const load = (file: string): Promise<string[]> => this.load(file, directory)
    const { links, autopush } = await nameModules(config, { registry, directory, load })
    for (const [driver, specs] of Object.entries(autopush)) {
      for (const { module } of specs) registry.find(module)
      registry.setAutopush(driver, specs)
    }
    return links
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
