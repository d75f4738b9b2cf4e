/** The rules of a node with `trust`: those of its file, and the defaults that its services declare. */

import { configuredServices, declaredServices } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import type { NodeFeature } from '../../node/node-feature.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import type { ProductConfig, ProductServices } from '../shared/product-types.ts'
import type { TrustConfig } from './options.ts'

type Rules = TrustConfig['allow']

/** The callers of a service that has no rule. */
export const DEFAULT_CALLERS: readonly string[] = ['node:*', 'person:*', 'balancer:*']

/** The services that admit only nodes, each with the reason. */
const nodesOnly = (features: Features, services: ProductServices): [name: string, reason: string][] =>
  configuredServices(features, services).flatMap(({ name, info, options }) => {
    const reason = info.underTrust?.onlyNodes?.(options) ?? null
    return reason === null ? [] : [[name, reason]]
  })

export function withDefaultRules(features: Features, services: ProductServices, allow: Rules = {}): Rules {
  const defaults = declaredServices(features).map(([name, { underTrust }]) => {
    const inherited = underTrust?.inherits === undefined ? undefined : allow[underTrust.inherits]
    return { ...underTrust?.rules, ...(inherited === undefined ? {} : { [name]: inherited }) }
  })
  // These do for a caller whatever it asks, so a certificate that was issued for another purpose is not enough.
  const closed = configuredServices(features, services).flatMap(({ name, info, options }) =>
    info.underTrust?.obeysCallers === true ? (info.underTrust.hosted?.(options) ?? [name]) : [],
  )
  return Object.assign(
    {},
    ...closed.map(name => ({ [name]: ['node:*', 'group:root'] })),
    ...defaults,
    ...nodesOnly(features, services).map(([name]) => ({ [name]: ['node:*'] })),
    allow,
  )
}

/** The rules that would give a node's rights to other callers. */
const tooWideRules = (
  features: Features,
  services: ProductServices,
  allow: Rules,
): [name: string, message: string][] =>
  nodesOnly(features, services).flatMap(([name, reason]) => {
    const others = allow[name]?.filter(caller => !caller.startsWith('node:')) ?? []
    return others.length === 0
      ? []
      : [[name, `${reason}: list only nodes, and leave out ${others.join(', ')}`]]
  })

/**
 * The names that `trust.allow` may have. Built-in services count even if they are off, so that nodes can share rules.
 * @param services - of a node or lab file
 */
export const ruleNames = (features: Features, services: Readonly<Record<string, unknown>>): string[] => [
  'rpc',
  ...new Set(
    declaredServices(features).flatMap(([name, { underTrust }]) => [
      ...(underTrust?.hosted?.(services[name] ?? {}) ?? [name]),
      ...Object.keys(underTrust?.rules ?? {}),
    ]),
  ),
]

/** The rules that name no service, which would otherwise leave the intended service with its default callers. A name with a dot is one that a program chose. */
export const unknownRules = (allow: Rules, known: readonly string[]): [name: string, message: string][] =>
  Object.keys(allow)
    .filter(name => !known.includes(name) && !name.includes('.'))
    .map(name => [name, `no service is called ${JSON.stringify(name)}; ${didYouMean(name, known)}`])

export const checkRules: NonNullable<NodeFeature['check']> = (
  { trust, services }: ProductConfig,
  report,
  features,
) => {
  if (trust === undefined) return
  const wrong = [
    ...unknownRules(trust.allow, ruleNames(features, services)),
    ...tooWideRules(features, services, trust.allow),
  ]
  for (const [name, message] of wrong) report(['trust', 'allow', name], message)
}
