/** Distinguishes a user's driver from other modules. */

import { type AnyModule, isBuiltIn, isDriver } from '../../stack/streams/module.ts'
import { isProtocol } from '../../stack/transport/custom.ts'

export const isOwnDriver = (info: AnyModule): boolean =>
  isDriver(info) && !isBuiltIn(info) && !isProtocol(info)
