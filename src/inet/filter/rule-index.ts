/**
 * Finds the few rules of a long chain that a packet can match, by bit vectors (Lakshman and Stiliadis, SIGCOMM 1998).
 * The values of each field word are cut into intervals, each with a bit for every rule that allows it. A rule whose
 * bit is set for all words is a candidate, and is then run in full. So the index may allow too much, never too little.
 */
import { F_VOLATILE, SIGN } from './fields.ts'
import { elementsOf, type FilterRule, type FilterTable } from './rules/rule-set.ts'
import type { ValueRange } from './rules/set-element.ts'
import { largestOf, wordsOf } from './rules/value-types.ts'
import { splitWords } from './rules/values.ts'

/** Rules that one index covers. Its memory grows with the square of this number. */
export const INDEX_RULES = 1_024
/** A word gets a column only if this many rules test it: running fewer rules is faster than the search. */
const COLUMN_RULES_MIN = 4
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
function needsOf(table: FilterTable, { statements }: FilterRule): Map<number, readonly WordRange[]> {
  const needs = new Map<number, readonly WordRange[]>()
  for (const one of statements) {
    if (one.kind !== 'match' && one.kind !== 'vmap') break
    const not = one.kind === 'match' && one.not
    const named = typeof one.set === 'string' ? table.sets.get(one.set)! : null
    const isSmall =
      named === null
        ? one.set.length <= ELEMENTS_MAX
        : named.dynamic === null && named.elements.size <= ELEMENTS_MAX
    const elements = isSmall ? elementsOf(table, one.set) : []
    for (const [i, { word, type, mask }] of isSmall ? one.key.entries() : []) {
      if (word >= F_VOLATILE) continue
      const ranges = elements.map(element => element.ranges[i]!)
      if (one.key.length === 1 && type.bits <= 8 && (not || mask !== undefined)) {
        const values = Array.from({ length: 256 }, (_, value) => value).filter(value => {
          const masked = BigInt(value) & (mask ?? largestOf(type))
          return ranges.some(([low, high]) => low <= masked && masked <= high) !== not
        })
        needs.set(word, runsOf(values))
      } else if (!not && mask === undefined) {
        const projected = ranges.map(range => project(range, wordsOf(type)))
        for (let k = 0; k < wordsOf(type); k++) {
          const own = projected.map(words => words[k]!)
          if (!own.some(([low, high]) => low === 0 && high === WORD_MAX)) needs.set(word + k, own)
        }
      }
    }
    if (one.kind === 'vmap') break
  }
  return needs
}

/** Ascending numbers as ranges. */
function runsOf(values: readonly number[]): WordRange[] {
  const runs: [number, number][] = []
  for (const value of values) {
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
  /** A row of bits for each interval. */
  readonly rows: Int32Array
}

function makeColumn(
  word: number,
  needs: readonly (readonly WordRange[] | undefined)[],
  rowWords: number,
): IndexColumn {
  const edges = needs.flatMap(ranges => ranges?.flatMap(([low, high]) => [low, high + 1]) ?? [])
  const starts = [...new Set([0, ...edges])].filter(value => value <= WORD_MAX).sort((a, b) => a - b)
  const rowOf = new Map(starts.map((value, row) => [value, row]))
  // Flip a rule's bit where its ranges begin and end, then accumulate the rows.
  const rows = new Int32Array(starts.length * rowWords)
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
  return { word, starts: Int32Array.from(starts, value => value ^ SIGN), rows }
}

export class RuleIndex {
  /** A bit for each candidate, valid after {@link select}. Chains form no loops, so no index is in use twice. */
  readonly candidates: Int32Array
  private readonly all: Int32Array
  private readonly columns: readonly IndexColumn[]

  /** @param rules - at most {@link INDEX_RULES} */
  constructor(table: FilterTable, rules: readonly FilterRule[]) {
    const rowWords = Math.ceil(rules.length / 32)
    this.candidates = new Int32Array(rowWords)
    this.all = new Int32Array(rowWords)
    for (let rule = 0; rule < rules.length; rule++) this.all[rule >> 5]! |= 1 << rule
    const needs = rules.map(rule => needsOf(table, rule))
    this.columns = Array.from({ length: F_VOLATILE }, (_, word) => needs.map(need => need.get(word))).flatMap(
      (ofWord, word) =>
        ofWord.filter(Boolean).length < COLUMN_RULES_MIN ? [] : makeColumn(word, ofWord, rowWords),
    )
  }

  select(fields: Int32Array): void {
    const { candidates, columns } = this
    const rowWords = candidates.length
    let before = this.all
    for (let c = 0; c < columns.length; c++) {
      const { word, starts, rows } = columns[c]!
      const value = fields[word]! ^ SIGN
      // The step is taken by arithmetic, since the processor cannot predict this comparison.
      let row = 0
      for (let left = starts.length; left > 1; ) {
        const half = left >> 1
        row += Math.imul(half, +(starts[row + half]! <= value))
        left -= half
      }
      for (let i = 0, at = row * rowWords; i < rowWords; i++, at++) candidates[i] = before[i]! & rows[at]!
      before = candidates
    }
    if (columns.length === 0) for (let i = 0; i < rowWords; i++) candidates[i] = before[i]!
  }
}
