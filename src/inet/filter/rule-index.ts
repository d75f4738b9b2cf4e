/**
 * Finds the few rules of a long chain that a packet can match, by bit vectors (Lakshman and Stiliadis, SIGCOMM 1998).
 * The values of each field word are cut into intervals, each with a bit for every rule that allows it. A rule whose
 * bit is set for all words is a candidate, and is then run in full. So the index may allow too much, never too little.
 */
import { F_VOLATILE, SIGN } from './fields.ts'
import { elementsOf, type FilterRule, type FilterTable } from './rules/rule-set.ts'
import type { ValueRange } from './rules/set-element.ts'
import { wordsOf } from './rules/value-types.ts'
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
        needs.set(word, bytesThatMatch(ranges, Number(mask ?? 0xff), not))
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
  /** A row of bits for each interval. */
  readonly rows: Int32Array
}

/** One word of the fields, with the values that each rule needs there. */
interface WordNeeds {
  readonly word: number
  readonly needs: readonly (readonly WordRange[] | undefined)[]
  /** The row of each interval by its first value, ascending. */
  readonly rowOf: ReadonlyMap<number, number>
  /** For each rule, the estimated share of packets that it allows. */
  readonly shares: readonly number[]
}

function wordNeeds(word: number, needs: WordNeeds['needs']): WordNeeds {
  const edges = new Set([0])
  for (const ranges of needs) for (const [low, high] of ranges ?? []) edges.add(low).add(high + 1)
  edges.delete(WORD_MAX + 1)
  const rowOf = new Map([...Uint32Array.from(edges).sort()].map((value, row) => [value, row]))
  // Packets are assumed to resemble the rules: an interval weighs more for each range that begins there.
  const below = new Int32Array(rowOf.size + 1).fill(1, 1)
  for (const ranges of needs) for (const [low] of ranges ?? []) below[rowOf.get(low)! + 1]! += 2
  for (let row = 1; row < below.length; row++) below[row]! += below[row - 1]!
  const total = below[rowOf.size]!
  const weightOf = ([low, high]: WordRange): number =>
    below[rowOf.get(high + 1) ?? rowOf.size]! - below[rowOf.get(low)!]!
  const shares = needs.map(ranges =>
    Math.min(1, (ranges?.reduce((sum, range) => sum + weightOf(range), 0) ?? total) / total),
  )
  return { word, needs, rowOf, shares }
}

/** Chooses the words that exclude the most rules which the words before have left. */
function chooseWords(needs: readonly Map<number, readonly WordRange[]>[]): WordNeeds[] {
  const tested = new Set(needs.flatMap(need => [...need.keys()]))
  const words = [...tested].map(word =>
    wordNeeds(
      word,
      needs.map(need => need.get(word)),
    ),
  )
  const chosen: WordNeeds[] = []
  for (let chances = needs.map(() => 1); ; ) {
    const gains = words.map(({ shares }) =>
      chances.reduce((sum, chance, i) => sum + chance * (1 - shares[i]!), 0),
    )
    const most = Math.max(...gains)
    if (most < SPARED_RULES_MIN) return chosen
    const best = words.splice(gains.indexOf(most), 1)[0]!
    chosen.push(best)
    chances = chances.map((chance, i) => chance * best.shares[i]!)
  }
}

function makeColumn({ word, needs, rowOf }: WordNeeds, rowWords: number): IndexColumn {
  const starts = [...rowOf.keys()]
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
    this.columns = chooseWords(rules.map(rule => needsOf(table, rule))).map(one => makeColumn(one, rowWords))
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
