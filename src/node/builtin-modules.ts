/** The modules that every node can push without loading anything. */

import { nullModule } from '../driver/null.ts'
import { captureModule } from '../module/capture/capture-file.ts'
import { impairModule } from '../module/impair/impair.ts'
import { rpcmod } from '../rpc/rpcmod.ts'
import type { AnyModule } from '../streams/module.ts'
import type { Registry } from '../streams/registry.ts'
import { integrityModule } from '../trust/integrity/integrity.ts'

const BUILTIN: readonly AnyModule[] = [captureModule, impairModule, integrityModule, nullModule, rpcmod]

export function registerBuiltinModules(registry: Registry): void {
  for (const info of BUILTIN) registry.register(info)
}

/** Modules that are loaded at their first use. A user's module of the same name comes first. */
const LAZY: ReadonlyMap<string, () => Promise<AnyModule>> = new Map([
  ['filter', async () => (await import('../inet/filter/module.ts')).filterModule],
])

export const LAZY_MODULES: readonly string[] = [...LAZY.keys()]

/** Registers the module of that name, if it is one of {@link LAZY_MODULES} and the name is free. */
export async function loadLazyModule(registry: Registry, name: string): Promise<void> {
  const info = registry.has(name) ? undefined : await LAZY.get(name)?.()
  if (info !== undefined && !registry.has(name)) registry.register(info)
}
