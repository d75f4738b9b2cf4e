/** An element of a set or of a verdict map. */

/** Lowest and highest value, both included. */
export type ValueRange = readonly [bigint, bigint]

export type RuleVerdict =
  | { readonly kind: 'accept' | 'drop' | 'continue' | 'return' }
  | { readonly kind: 'jump' | 'goto'; readonly chain: string }

export interface SetElement {
  /** A range for each part of the key. */
  readonly ranges: readonly ValueRange[]
  /** The key as `list` prints it. */
  readonly text: string
  readonly verdict?: RuleVerdict
  readonly timeoutMs?: number
  readonly expiresMs?: number
  readonly hasLimit?: true
  readonly comment?: string
}

export const verdictText = (verdict: RuleVerdict): string =>
  'chain' in verdict ? `${verdict.kind} ${verdict.chain}` : verdict.kind
