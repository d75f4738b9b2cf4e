/** The rules of a node with `trust`: those of its file, and the defaults that its services declare. */
import { DECLARED } from './config-services.ts'
import type { TrustConfig } from './config-trust.ts'
import { didYouMean } from './did-you-mean.ts'

type Rules = TrustConfig['allow']

/** The callers of a service that has no rule. */
export const DEFAULT_CALLERS: readonly string[] = ['node:*', 'person:*']

export const withDefaultRules = (allow: Rules = {}): Rules =>
  Object.assign({}, ...DECLARED.map(([, { underTrust }]) => underTrust?.rules), allow)

/**
 * The names that `trust.allow` may have. Built-in services count even if they are off, so that nodes can share rules.
 * @param services - of a node or lab file
 */
export const ruleNames = (services: Readonly<Record<string, unknown>>): string[] => [
  'rpc',
  ...new Set(
    DECLARED.flatMap(([name, { underTrust }]) => [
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
