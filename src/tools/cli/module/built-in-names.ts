/** The names that a user's module cannot have, because a node has them already. */

import type { Features } from '../../../node/features.ts'
import { registerBuiltinModules } from '../../../node/modules/builtin-modules.ts'
import { isBuiltinQueue } from '../../../stack/module/impair/impair-options.ts'
import { Registry } from '../../../stack/streams/registry.ts'
import { findCongestion } from '../../../stack/transport/congestion/controls.ts'

/** Modules and drivers that a node's stack and its loop register. */
const RUNTIME_NAMES = ['ip', 'loop', 'ether', 'icmp', 'tcp', 'udp', 'tun', 'tap', 'ethernet', 'bypass']

/** @param kind - as `module new --kind` names it */
export function isBuiltInName(features: Features, name: string, kind: string): boolean {
  if (kind === 'queue') return isBuiltinQueue(name)
  if (kind === 'congestion') return findCongestion(name) !== undefined
  if (kind === 'state-machine') return false
  const registry = new Registry()
  registerBuiltinModules(features, registry)
  return registry.has(name) || RUNTIME_NAMES.includes(name)
}
