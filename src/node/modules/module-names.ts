/**
 * Loads the modules that a configuration pushes by file or package, and replaces each such reference with the module's
 * name.
 */
import { StackError } from '../../stack/base/errors.ts'
import type { PushSpec, Registry } from '../../stack/streams/registry.ts'
import type { NodeConfig } from '../config/config.ts'
import { loadLazyModule } from './builtin-modules.ts'
import { findModuleFile, isModulePath } from './module-path.ts'

type PushConfig = Pick<NodeConfig, 'links' | 'autopush'>

interface ModuleSource {
  readonly registry: Registry
  /** Base directory for relative paths. */
  readonly directory: string
  /** Loads a file and returns the names of its modules. */
  readonly load: (file: string) => Promise<string[]>
}

/**
 * @throws StackError `ERR_NOT_FOUND` if a file is missing, `ERR_BAD_CONFIG` if a file has several modules; any error
 * from `load`
 */
export async function nameModules(
  { links, autopush }: PushConfig,
  source: ModuleSource,
): Promise<PushConfig> {
  const names = new Map<string, string>()
  const named = async <T extends PushSpec>(specs: readonly T[]): Promise<T[]> => {
    const found: T[] = []
    for (const spec of specs) {
      const name = names.get(spec.module) ?? (await nameOfModule(spec.module, source))
      names.set(spec.module, name)
      found.push({ ...spec, module: name })
    }
    return found
  }
  const drivers: NodeConfig['autopush'] = {}
  for (const [driver, specs] of Object.entries(autopush)) drivers[driver] = await named(specs)
  const own: NodeConfig['links'] = []
  for (const link of links) {
    const driven = link.driver === 'own' ? (await named([link]))[0]! : link
    own.push({ ...driven, modules: await named(link.modules) })
  }
  return { links: own, autopush: drivers }
}

export async function nameOfModule(
  module: string,
  { registry, directory, load }: ModuleSource,
): Promise<string> {
  if (registry.has(module)) return module
  // An unknown name is reported later, when the module is pushed.
  if (!isModulePath(module) && findModuleFile(module, directory) === null) {
    await loadLazyModule(registry, module)
    return module
  }
  const loaded = (await load(module)).filter(name => registry.has(name))
  if (loaded.length === 0)
    throw new StackError(
      'ERR_BAD_CONFIG',
      `${module} has a congestion control or a queue, which cannot be pushed`,
      {
        hint: 'list the file under "modules" at the top, and choose it with "tcp: {congestion: NAME}" or "impair: {queue: NAME}"',
      },
    )
  if (loaded.length === 1) return loaded[0]!
  throw new StackError('ERR_BAD_CONFIG', `${module} has ${loaded.length} modules: ${loaded.join(', ')}`, {
    hint: `load it with "modules: [${module}]" of the node, and push them by these names`,
  })
}
