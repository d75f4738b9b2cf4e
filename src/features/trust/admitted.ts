/** Names the callers that the gate of a guarded service admits, from the node's configuration. */

import type { PlacedService } from '../../node/config/services.ts'
import { isGuarded } from '../../node/services/declaration.ts'
import { ANYONE, implicitCallers } from '../../node/status/port-access.ts'
import { type Callers, DEFAULT_CALLERS } from '../../stack/socket/caller-gate.ts'
import type { ProductConfig } from '../shared/product-types.ts'

/** The service's own `from`, which also applies under `trust`. */
export function ownFrom({ name, info, entry }: PlacedService, config: ProductConfig): Callers | undefined {
  if (!isGuarded(info)) return undefined
  const fromOf = (options: unknown) => (options as { readonly from?: Callers } | null)?.from
  const own = fromOf(entry) ?? (name === 'etcd' ? fromOf(config.services.store) : undefined)
  if (own === 'anyone' || !own?.includes(DEFAULT_CALLERS)) return own
  const defaultCallers = config.trust === undefined ? (config.from ?? []) : 'anyone'
  return defaultCallers === 'anyone'
    ? defaultCallers
    : own.flatMap(one => (one === DEFAULT_CALLERS ? defaultCallers : one))
}

/** The callers of a port on a node without `trust`. */
export function admittedBy(
  owner: PlacedService,
  config: ProductConfig,
  isKernel: boolean,
): readonly string[] {
  const { name, info } = owner
  if (!isGuarded(info)) return ANYONE
  const { jobs, nfs } = config.services
  const from = ownFrom(owner, config) ?? (name === 'jobs' ? undefined : config.from) ?? []
  if (from === 'anyone') return ANYONE
  const others =
    name === 'nfs'
      ? Object.values(nfs!.exports).flatMap(({ hosts = [] }) => hosts)
      : name === 'console'
        ? []
        : ['its members', ...(name === 'jobs' ? jobs!.submitters : [])]
  return [...new Set([...implicitCallers(isKernel), ...others, ...from])]
}
