/** Ranges of names: `n1..25` stands for n1 to n25. */

/** The look-behind keeps the search in a long word linear. */
export const NAME_RANGE = /(?<![a-z0-9-])([a-z0-9-]*[a-z-])(\d{1,9})\.\.(\d{1,9})/

/** The number of texts that {@link spellOutRange} returns. */
export function rangeLength(text: string, most: number): number {
  const [, , from = 0, to = 0] = NAME_RANGE.exec(text) ?? []
  const length = Number(to) - Number(from) + 1
  return length > most ? 0 : Math.max(0, length)
}

/**
 * Returns the text once for each number of its first range. A leading zero, as in `n01..25`, sets the width.
 * @returns nothing if the range counts downwards, or has more than `most` names
 */
export function spellOutRange(text: string, most: number): string[] {
  const [range, stem, from = ''] = NAME_RANGE.exec(text) ?? []
  if (range === undefined) return [text]
  return Array.from({ length: rangeLength(text, most) }, (_, i) =>
    text.replace(range, stem + String(Number(from) + i).padStart(from.length, '0')),
  )
}
