/** The file of a user's service. */

import { statSync } from 'node:fs'
import type { ImportedFile } from '../../../../node/services/declaration.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { ServiceModule } from './service.ts'

type Import = () => Promise<ImportedFile>

interface LoadedModule {
  readonly path: string
  readonly module: ServiceModule
  readonly changedMs: number | undefined
}

export class ProgramFile {
  private readonly importFile: Import
  private loaded: LoadedModule

  private constructor(importFile: Import, loaded: LoadedModule) {
    this.importFile = importFile
    this.loaded = loaded
  }

  /** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
  static async load(importFile: Import): Promise<ProgramFile> {
    return new ProgramFile(importFile, await load(importFile))
  }

  get module(): ServiceModule {
    return this.loaded.module
  }

  /**
   * Returns the module, reloaded if its file was edited. If the file is gone, keeps the loaded version.
   * @throws StackError `ERR_BAD_CONFIG`
   */
  async latest(): Promise<ServiceModule> {
    const changedMs = mtimeOf(this.loaded.path)
    if (changedMs !== undefined && changedMs !== this.loaded.changedMs)
      this.loaded = await load(this.importFile)
    return this.module
  }
}

const mtimeOf = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs

async function load(importFile: Import): Promise<LoadedModule> {
  const { path, exported, whereThrown } = await importFile()
  const module = (typeof exported.start === 'function' ? exported : exported.default) as
    | Partial<ServiceModule>
    | undefined
  if (typeof module?.start !== 'function')
    throw new StackError('ERR_BAD_CONFIG', `the service ${path} exports no function start()`, {
      hint: 'write: export function start({ host, names, store, state }) { return { services: [...] } }',
    })
  return { path, module: withErrorLocation(module as ServiceModule, whereThrown), changedMs: mtimeOf(path) }
}

/** Wraps a module so that errors from its `start()` name the file and the line. */
const withErrorLocation = (
  module: ServiceModule,
  whereThrown: ImportedFile['whereThrown'],
): ServiceModule => ({
  ...(module.stateVersion === undefined ? {} : { stateVersion: module.stateVersion }),
  start: async context => {
    try {
      return await module.start(context)
    } catch (cause) {
      const text = cause instanceof Error ? cause.message : String(cause)
      throw new Error(`${whereThrown(cause)}: ${text}`, { cause })
    }
  },
})
