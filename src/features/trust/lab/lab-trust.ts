/** The key `trust` of lab files. It loads no certificate code: see `lab-authority.ts`. */

import * as v from 'valibot'
import type { LabParseContext } from '../../../lab/lab-feature.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { LabNode } from '../../../lab/topology/topology.ts'
import type { Features } from '../../../node/features.ts'
import type { LabNodeTrust } from '../options.ts'
import { allowSchema, plainSchema } from '../options.ts'
import { ruleNames, unknownRules } from '../trust-rules.ts'

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}
const LIFETIME = /^([1-9]\d{0,5})(s|m|min|h|d)$/
const NOT_A_LIFETIME = 'must be a time as 30s, 10min, 12h or 90d'
/** Long, since only a lab with `services.authority` renews certificates while their nodes run. */
const DEFAULT_LIFETIME = '365d'

export const labTrustSchema = v.union(
  [
    v.boolean(),
    v.strictObject({
      allow: v.optional(allowSchema),
      plain: v.optional(plainSchema),
      lifetime: v.pipe(
        v.optional(v.pipe(v.string(NOT_A_LIFETIME), v.regex(LIFETIME, NOT_A_LIFETIME))),
        v.description(`Lifetime of the certificate that a node gets at each start (${DEFAULT_LIFETIME})`),
      ),
    }),
  ],
  'must be true, false, or {allow, plain, lifetime}',
)

type Services = Readonly<Record<string, unknown>>
type LabTrustInput = v.InferOutput<typeof labTrustSchema>

interface TrustKey {
  readonly trust?: LabTrustInput | undefined
}
export interface LabWithTrust extends LabInput<TrustKey>, TrustKey {}

/**
 * Merges a node's own settings into the lab's. Leaves out the lab's rules for other nodes' own services.
 * @returns null for a node without a certificate
 */
function nodeTrustOf(
  features: Features,
  services: Services,
  ofLab: LabTrustInput = false,
  ofNode: LabTrustInput = ofLab,
): LabNodeTrust | null {
  if (ofNode === false) return null
  const [lab, node] = [ofLab, ofNode].map(one => (typeof one === 'object' ? one : {}))
  const [, count, unit] = LIFETIME.exec(node!.lifetime ?? lab!.lifetime ?? DEFAULT_LIFETIME)!
  const unknown = unknownRules(lab!.allow ?? {}, ruleNames(features, services)).map(([name]) => name)
  const shared = Object.entries(lab!.allow ?? {}).filter(([name]) => !unknown.includes(name))
  const plain = node!.plain ?? lab!.plain
  return {
    allow: { ...Object.fromEntries(shared), ...(ofNode === ofLab ? {} : node!.allow) },
    ...(plain === undefined ? {} : { plain }),
    lifetimeMs: Number(count) * UNIT_MS[unit!]!,
  }
}

/** The rules that name no service of these nodes. */
const strayRules = (
  features: Features,
  trust: LabTrustInput | undefined,
  nodes: readonly { readonly services: Services }[],
) =>
  unknownRules(typeof trust === 'object' ? (trust.allow ?? {}) : {}, [
    ...new Set(nodes.flatMap(({ services }) => ruleNames(features, services))),
  ])

export function installTrust(
  nodes: readonly LabNode[],
  { features, input, complain }: LabParseContext<LabWithTrust>,
): LabNode[] {
  for (const [rule, message] of strayRules(features, input.trust, nodes))
    complain(['trust', 'allow', rule], message)
  return nodes.map(node => {
    const { name, kind, services } = node
    const own = input.nodes[name]?.trust
    for (const [rule, message] of strayRules(features, own, [node]))
      complain(['nodes', name, 'trust', 'allow', rule], message)
    if (kind === 'switch' && own) complain(['nodes', name, 'trust'], 'a switch has no certificate')
    if (own === false && input.trust)
      return { ...node, allowAfterJoin: nodeTrustOf(features, services, input.trust)!.allow }
    const trust = kind === 'switch' ? null : nodeTrustOf(features, services, input.trust, own)
    return trust === null ? node : { ...node, trust }
  })
}
