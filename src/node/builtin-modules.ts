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
