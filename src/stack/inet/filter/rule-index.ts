/**
 * Finds the few rules of a long chain that a packet can match, by bit vectors (Lakshman and Stiliadis, SIGCOMM 1998).
 * The values of each field word are cut into intervals, each with a bit for every rule that allows it. A rule whose
 * bit is set for all words is a candidate, and is then run in full. So the index may allow too much, never too little.
 */
import { F_VOLATILE, SIGN } from './fields.ts'
import { elementsOf, type FilterRule, type FilterTable } from './rules/rule-set.ts'
import type { ValueRange } from './rules/set-element.ts'
import { wordCount } from './rules/value-types.ts'
import { splitWords } from './rules/values.ts'

/** Rules that one index covers. Its memory grows with the square of this number. */
export const INDEX_RULES = 1_024
/** A word gets a column only if that is likely to spare this many rules: running fewer is faster than the search. */
const SPARED_RULES_MIN = 1
/** A match with more elements is left to its own search. */
const ELEMENTS_MAX = 32
const WORD_MAX = 0xffff_ffff

/** Unsigned values of one word, both ends included. */
type WordRange = readonly [number, number]

/** The values that each word of a range can have. Behind the first word that varies, these are all. */
function project([low, high]: ValueRange, count: number): WordRange[] {
  const [lows, highs] = [splitWords(low, count), splitWords(high, count)]
  const varies = lows.findIndex((word, i) => word !== highs[i])
  return lows.map((word, i) => (varies >= 0 && i > varies ? [0, WORD_MAX] : [word >>> 0, highs[i]! >>> 0]))
}

/** The values that a rule needs in each word before its first statement that has an effect. */
function ruleConstraints(table: FilterTable, { statements }: FilterRule): Map<number, readonly WordRange[]> {
  const needs = new Map<number, readonly WordRange[]>()
  for (const one of statements) {
    if (one.kind !== 'match' && one.kind !== 'vmap') break
    const not = one.kind === 'match' && one.not
    const named = typeof one.set === 'string' ? table.sets.get(one.set)! : null
    const isSmall =
      named === null
        ? one.set.length <= ELEMENTS_MAX
        : named.dynamic === null && named.timeoutMs === null && named.elements.size <= ELEMENTS_MAX
    const elements = isSmall ? elementsOf(table, one.set) : []
    for (const [i, { word, type, mask }] of isSmall ? one.key.entries() : []) {
      if (word >= F_VOLATILE) continue
      const ranges = elements.map(element => element.ranges[i]!)
      if (one.key.length === 1 && type.bits <= 8 && (not || mask !== undefined)) {
        needs.set(word, bytesThatMatch(ranges, Number(mask ?? 0xff), not))
      } else if (!not && mask === undefined) {
        const projected = ranges.map(range => project(range, wordCount(type)))
        for (let k = 0; k < wordCount(type); k++) {
          const own = projected.map(words => words[k]!)
          if (!own.some(([low, high]) => low === 0 && high === WORD_MAX)) needs.set(word + k, own)
        }
      }
    }
    if (one.kind === 'vmap') break
  }
  return needs
}

/** The values of a one-byte field that pass a match. */
function bytesThatMatch(ranges: readonly ValueRange[], mask: number, not: boolean): WordRange[] {
  const isListed = new Uint8Array(256)
  for (const [low, high] of ranges) isListed.fill(1, Number(low), Number(high) + 1)
  const runs: [number, number][] = []
  for (let value = 0; value < 256; value++) {
    if ((isListed[value & mask] === 1) === not) continue
    const last = runs.at(-1)
    if (last?.[1] === value - 1) last[1] = value
    else runs.push([value, value])
  }
  return runs
}

interface IndexColumn {
  readonly word: number
  /** First value of each interval, with {@link SIGN} flipped. */
  readonly starts: Int32Array
  /** Position of the column's rows of bits, one for each interval. */
  readonly first: number
}

/** One word of the fields, with the values that each rule needs there. */
interface WordConstraints {
  readonly word: number
  readonly needs: readonly (readonly WordRange[] | undefined)[]
  /** The row of each interval by its first value, ascending. */
  readonly rowOf: ReadonlyMap<number, number>
  /** For each rule, the estimated share of packets that it allows. */
  readonly shares: readonly number[]
}

function wordConstraints(word: number, constraints: WordConstraints['needs']): WordConstraints {
  const edges = new Set([0])
  for (const ranges of constraints) for (const [low, high] of ranges ?? []) edges.add(low).add(high + 1)
  edges.delete(WORD_MAX + 1)
  const rowOf = new Map([...Uint32Array.from(edges).sort()].map((value, row) => [value, row]))
  // Packets are assumed to resemble the rules: an interval weighs more for each range that begins there.
  const below = new Int32Array(rowOf.size + 1).fill(1, 1)
  for (const ranges of constraints) for (const [low] of ranges ?? []) below[rowOf.get(low)! + 1]! += 2
  for (let row = 1; row < below.length; row++) below[row]! += below[row - 1]!
  const total = below[rowOf.size]!
  const weightOf = ([low, high]: WordRange): number =>
    below[rowOf.get(high + 1) ?? rowOf.size]! - below[rowOf.get(low)!]!
  const shares = constraints.map(ranges =>
    Math.min(1, (ranges?.reduce((sum, range) => sum + weightOf(range), 0) ?? total) / total),
  )
  return { word, needs: constraints, rowOf, shares }
}

/** Chooses the words that exclude the most rules which the words before have left. */
function chooseWords(constraints: readonly Map<number, readonly WordRange[]>[]): WordConstraints[] {
  const tested = new Set(constraints.flatMap(constraint => [...constraint.keys()]))
  const words = [...tested].map(word =>
    wordConstraints(
      word,
      constraints.map(constraint => constraint.get(word)),
    ),
  )
  const selected: WordConstraints[] = []
  for (let probabilities = constraints.map(() => 1); ;) {
    const gains = words.map(({ shares }) =>
      probabilities.reduce((sum, probability, i) => sum + probability * (1 - shares[i]!), 0),
    )
    const most = Math.max(...gains)
    if (most < SPARED_RULES_MIN) return selected
    const best = words.splice(gains.indexOf(most), 1)[0]!
    selected.push(best)
    probabilities = probabilities.map((probability, i) => probability * best.shares[i]!)
  }
}

function fillRows(rows: Int32Array, { needs, rowOf }: WordConstraints, rowWords: number): void {
  // Flip a rule's bit where its ranges begin and end, then accumulate the rows.
  for (const [rule, ranges = [[0, WORD_MAX] as const]] of needs.entries()) {
    let covered = 0
    for (const [low, high] of ranges.toSorted((a, b) => a[0] - b[0])) {
      if (high < covered) continue
      for (const edge of [Math.max(low, covered), high + 1])
        if (edge <= WORD_MAX) rows[rowOf.get(edge)! * rowWords + (rule >> 5)]! ^= 1 << rule
      covered = high + 1
    }
  }
  for (let at = rowWords; at < rows.length; at++) rows[at]! ^= rows[at - rowWords]!
}

export class RuleIndex {
  /** A bit for each candidate, valid after {@link select}. Chains form no loops, so no index is in use twice. */
  readonly candidates: Int32Array
  private readonly columns: readonly IndexColumn[]
  /** A row that has all rules, and then the rows of each column. */
  private readonly rows: Int32Array

  /** @param rules - at most {@link INDEX_RULES} */
  constructor(table: FilterTable, rules: readonly FilterRule[]) {
    const rowWords = Math.ceil(rules.length / 32)
    const selected = chooseWords(rules.map(rule => ruleConstraints(table, rule)))
    this.candidates = new Int32Array(rowWords)
    this.rows = new Int32Array(selected.reduce((sum, { rowOf }) => sum + rowOf.size, 1) * rowWords)
    for (let rule = 0; rule < rules.length; rule++) this.rows[rule >> 5]! |= 1 << rule
    let end = rowWords
    this.columns = selected.map(one => {
      const first = end
      end += one.rowOf.size * rowWords
      fillRows(this.rows.subarray(first, end), one, rowWords)
      return { word: one.word, starts: Int32Array.from(one.rowOf.keys(), value => value ^ SIGN), first }
    })
  }

  select(fields: Int32Array): void {
    const { candidates, rows } = this
    const rowWords = candidates.length
    // Four columns in one pass, since the loop costs more than its work. Each `| 0` spares a check for overflow.
    for (let column = 0, unset = -1; unset !== 0 || column < this.columns.length; column += 4, unset = 0) {
      const a = this.rowAt(column, fields)
      const b = this.rowAt(column + 1, fields)
      const c = this.rowAt(column + 2, fields)
      const d = this.rowAt(column + 3, fields)
      for (let i = 0; i < rowWords; i++)
        candidates[i] =
          (candidates[i]! | unset) &
          rows[(a + i) | 0]! &
          rows[(b + i) | 0]! &
          rows[(c + i) | 0]! &
          rows[(d + i) | 0]!
    }
  }

  /** The position of a packet's row in a column. Behind the last column, it is the row that has all rules. */
  private rowAt(column: number, fields: Int32Array): number {
    if (column >= this.columns.length) return 0
    const { word, starts, first } = this.columns[column]!
    const value = fields[word]! ^ SIGN
    // The step is taken by arithmetic, since the processor cannot predict this comparison.
    let row = 0
    for (let left = starts.length | 0; left > 1;) {
      const half = left >> 1
      row = (row + Math.imul(half, +(starts[(row + half) | 0]! <= value))) | 0
      left = (left - half) | 0
    }
    return first + Math.imul(row, this.candidates.length)
  }
}
