/** The modules that every node can push without loading anything. */

import { nullModule } from '../../stack/driver/null.ts'
import { captureModule } from '../../stack/module/capture/capture-file.ts'
import { impairModule } from '../../stack/module/impair/impair.ts'
import type { AnyModule } from '../../stack/streams/module.ts'
import type { Registry } from '../../stack/streams/registry.ts'
import { type Features, hooksOf } from '../features.ts'

export interface ModuleHooks {
  /** Protocol modules that every node can push without loading a file. */
  readonly builtinModules?: readonly AnyModule[]
}

export function registerBuiltinModules(features: Features, registry: Registry): void {
  const ofFeatures = hooksOf<ModuleHooks>(features).flatMap(feature => feature.builtinModules ?? [])
  for (const info of [captureModule, impairModule, nullModule, ...ofFeatures]) registry.register(info)
}

/** Modules that are loaded at their first use. A user's module of the same name comes first. */
const LAZY: ReadonlyMap<string, () => Promise<AnyModule>> = new Map([
  ['filter', async () => (await import('../../stack/inet/filter/module.ts')).filterModule],
])

export const LAZY_MODULES: readonly string[] = [...LAZY.keys()]

/** Registers the module of that name, if it is one of {@link LAZY_MODULES} and the name is free. */
export async function loadLazyModule(registry: Registry, name: string): Promise<void> {
  const info = registry.has(name) ? undefined : await LAZY.get(name)?.()
  if (info !== undefined && !registry.has(name)) registry.register(info)
}
