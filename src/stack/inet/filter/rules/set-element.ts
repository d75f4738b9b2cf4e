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
  /** When an element of a set that is not dynamic expires. */
  readonly endsUs?: number
  readonly hasLimit?: true
  readonly comment?: string
}

/** The elements that have not expired, each with the time that it has left. */
export const elementsAt = (elements: Iterable<SetElement>, nowUs: number): SetElement[] =>
  [...elements]
    .filter(({ endsUs }) => endsUs === undefined || endsUs > nowUs)
    .map(one => (one.endsUs === undefined ? one : { ...one, expiresMs: (one.endsUs - nowUs) / 1_000 }))

export const verdictText = (verdict: RuleVerdict): string =>
  'chain' in verdict ? `${verdict.kind} ${verdict.chain}` : verdict.kind
