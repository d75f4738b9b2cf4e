/** Sorts the differences between two configurations into those that a running node applies and those that need a restart. */
import { isDeepStrictEqual } from 'node:util'
import { semanticErrors } from '../../../node/config/semantic-checks.ts'
import {
  configuredServices,
  declaredServices,
  optionsOf,
  serviceInstances,
} from '../../../node/config/services.ts'
import type { Features } from '../../../node/features.ts'
import { isDynamic } from '../../../node/links/dynamic-addresses.ts'
import { staysOpen } from '../../../node/links/take-over.ts'
import { kernelAddressOf } from '../../../node/services/options.ts'
import type { ProductConfig } from '../../shared/product-types.ts'

/** Keys of a node file, as `hosts` or `services.echo`. */
export interface ChangedKeys {
  readonly live: readonly string[]
  readonly restart: readonly string[]
}

type Values = Readonly<Record<string, unknown>>

/** Keys whose inner keys change one by one. */
const MAPS = ['services', 'trust', 'limits', 'tcp', 'arena']
const ALWAYS_LIVE = ['hosts', 'dns', 'routes', 'forwarding', 'limits', 'tcp', 'autopush', 'power']

const differingKeys = (before: Values, after: Values): string[] =>
  Object.keys({ ...before, ...after }).filter(key => !isDeepStrictEqual(before[key], after[key]))

export function changedKeys(features: Features, before: ProductConfig, after: ProductConfig): ChangedKeys {
  const keys = differingKeys(before, after).flatMap(key => {
    const [from, to] = [before, after].map(config => (config as Values)[key] as Values | undefined)
    if (!MAPS.includes(key) || from === undefined || to === undefined) return key
    return differingKeys(from, to).map(inner => `${key}.${inner}`)
  })
  const live = keys.filter(key => isLive(features, key, before, after))
  const isSplit = live.length > 0 && live.length < keys.length
  // The live keys may make sense only together with the others, as a route does with its link.
  if (isSplit && semanticErrors(features, withKeys(before, after, live)).length > 0) live.length = 0
  const restart = keys.filter(key => !live.includes(key)).map(key => (key === 'signing' ? 'modules' : key))
  return { live, restart: [...new Set(restart)] }
}

/** The services that run before and after the live part of a change, and restart for it. */
export function restartedServices(features: Features, before: ProductConfig, after: ProductConfig): string[] {
  const applied = withKeys(before, after, changedKeys(features, before, after).live)
  const changed = new Set(differingKeys(before.services, applied.services))
  const retained = configuredServices(features, before.services).filter(
    ({ name }) => optionsOf(applied.services, name) !== null,
  )
  // A service may use one that comes later in the list.
  for (let count = 0; count < changed.size;) {
    count = changed.size
    for (const { name, info } of retained) {
      const used = [...Object.keys(info.needs ?? {}), ...(info.uses?.(before) ?? [])]
      if (used.some(other => changed.has(other))) changed.add(name)
    }
  }
  return retained.flatMap(({ name, info, options }) => {
    if (!changed.has(name) || info.change !== undefined) return []
    if (info.split === undefined) return name
    const [from, to] = [info.split(options), info.split(optionsOf(applied.services, name))]
    return differingKeys(from, to).filter(hosted => hosted in from && hosted in to)
  })
}

function isLive(features: Features, key: string, before: ProductConfig, after: ProductConfig): boolean {
  const [top, inner = ''] = key.split('.')
  switch (top) {
    case 'services':
      return isDeepStrictEqual(before.cluster, after.cluster) && isLiveService(features, inner, before, after)
    case 'trust':
      return inner === 'allow' || inner === 'plain'
    case 'modules':
      // These keys decide whether and how a file's code runs, and need a restart.
      return (['signing', 'replace', 'protocols'] as const).every(one =>
        isDeepStrictEqual(before[one], after[one]),
      )
    case 'filter':
      // The table of connections keeps its first size.
      return before.filter?.connections === after.filter?.connections
    case 'links':
      return before.kind === after.kind && !routesAwaitAddresses(before, after)
    default:
      return ALWAYS_LIVE.includes(top!)
  }
}

/** A link that is opened has no address from DHCP or routers yet, and only a start waits for one before it adds routes. */
const routesAwaitAddresses = (before: ProductConfig, { links, routes }: ProductConfig): boolean =>
  routes.length > 0 && links.some(link => isDynamic(link) && !before.links.some(old => staysOpen(old, link)))

function isLiveService(features: Features, name: string, ...configs: ProductConfig[]): boolean {
  return configs.every(({ services }) => {
    const optionsOf = (service: string): unknown => (services as Values)[service] ?? null
    const isFixed = declaredServices(features).some(
      ([other, { fixes = [] }]) => fixes.includes(name) && optionsOf(other) !== null,
    )
    const isOnKernel = serviceInstances(features, services).some(
      one => one.name === name && kernelAddressOf(one.entry) !== null,
    )
    return !isFixed && !isOnKernel
  })
}

/** Returns `base` with the values that `from` has for these keys. */
export function withKeys(base: ProductConfig, from: ProductConfig, keys: readonly string[]): ProductConfig {
  const copy = (into: Values, source: Values, [key, ...rest]: string[]): Values => {
    const { [key!]: old, ...others } = into
    const value = rest.length === 0 ? source[key!] : copy(old as Values, source[key!] as Values, rest)
    return value === undefined ? others : { ...into, [key!]: value }
  }
  return keys.reduce((config: Values, key) => copy(config, from, key.split('.')), base) as ProductConfig
}
