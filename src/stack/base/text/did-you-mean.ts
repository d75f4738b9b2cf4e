/** "Did you mean": the known word that is closest to an unknown one. The core uses it, and so it uses no package. */

import { type ErrorCode, StackError } from '../errors.ts'
import { synonymsOf } from './synonyms.ts'

/** Edits (insert, delete, replace, or swap adjacent letters) needed to turn `b` into `a`. */
function editDistance(a: string, b: string): number {
  let before: number[] = []
  let last = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const change = a[i - 1] === b[j - 1] ? 0 : 1
      let least = Math.min(last[j]! + 1, row[j - 1]! + 1, last[j - 1]! + change)
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1])
        least = Math.min(least, before[j - 2]! + 1)
      row.push(least)
    }
    before = last
    last = row
  }
  return last[b.length]!
}

/** @returns the word in `known` that means the same, or else the closest; null if none is close enough to be a typo */
export function nearest(word: string, known: readonly string[]): string | null {
  const dashes = word.startsWith('--') ? '--' : ''
  const synonym = synonymsOf(word).find(ours => known.includes(dashes + ours))
  if (synonym !== undefined && !known.includes(word.toLowerCase())) return dashes + synonym
  let best: string | null = null
  let bestDistance = Math.max(1, Math.floor(word.length / 3)) + 1
  for (const candidate of known) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase())
    if (distance < bestDistance) {
      best = candidate
      bestDistance = distance
    }
  }
  return best
}

/** A hint that suggests the closest word, or else lists all known words. */
export function didYouMean(word: string, known: readonly string[]): string {
  const near = nearest(word, known)
  if (near !== null) return `did you mean "${near}"?`
  return known.length === 0 ? 'none is known here' : `known: ${known.join(', ')}`
}

/** The end of a message: `; did you mean "bob"?`, or '' if no known word is near enough. */
export function suggestion(word: string, known: readonly string[]): string {
  const near = nearest(word, known)
  return near === null ? '' : `; did you mean "${near}"?`
}

/**
 * Refuses a key that is not known, since a misspelled option must not be ignored.
 * @param owner - names the module or call in the message
 * @param noun - the message's word for a key
 */
export function checkKnownKeys(
  owner: string,
  given: object,
  known: readonly string[],
  code: ErrorCode = 'ERR_BAD_CONFIG',
  noun = 'option',
): void {
  const key = Object.keys(given).find(one => !known.includes(one))
  if (key !== undefined)
    throw new StackError(code, `${owner}: unknown ${noun} "${key}"`, { hint: didYouMean(key, known) })
}
