/** The key `trust` of lab files. It loads no certificate code: see `lab-authority.ts`. */
import * as v from 'valibot'
import { allowSchema, type TrustConfig } from '../node/config-trust.ts'

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}
const LIFETIME = /^([1-9]\d{0,5})(s|m|min|h|d)$/
const NOT_A_LIFETIME = 'must be a time as 30s, 10min, 12h or 90d'
/** A lab's certificates are not renewed while their nodes run. */
const DEFAULT_LIFETIME = '365d'

export const labTrustSchema = v.union(
  [
    v.boolean(),
    v.strictObject({
      allow: v.optional(allowSchema),
      lifetime: v.pipe(
        v.optional(v.pipe(v.string(NOT_A_LIFETIME), v.regex(LIFETIME, NOT_A_LIFETIME))),
        v.description(`Lifetime of the certificate that a node gets at each start (${DEFAULT_LIFETIME})`),
      ),
    }),
  ],
  'must be true, false, or {allow, lifetime}',
)

type LabTrustInput = v.InferOutput<typeof labTrustSchema>

export interface LabNodeTrust {
  readonly allow: TrustConfig['allow']
  readonly lifetimeMs: number
}

/** Merges a node's own settings into the lab's. @returns null for a node without a certificate */
export function nodeTrustOf(
  ofLab: LabTrustInput = false,
  ofNode: LabTrustInput = ofLab,
): LabNodeTrust | null {
  if (ofNode === false) return null
  const [lab, node] = [ofLab, ofNode].map(one => (typeof one === 'object' ? one : {}))
  const [, count, unit] = LIFETIME.exec(node!.lifetime ?? lab!.lifetime ?? DEFAULT_LIFETIME)!
  return { allow: { ...lab!.allow, ...node!.allow }, lifetimeMs: Number(count) * UNIT_MS[unit!]! }
}
