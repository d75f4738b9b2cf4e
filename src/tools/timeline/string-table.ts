/** Numbers for texts that many events share. 0 is the empty text. */

/** Texts that share a Bloom filter of their n-grams, so that a search for a rare part skips nearly all of them. */
const TEXTS_PER_FILTER = 64
const FILTER_BITS = 12
/** Characters of the longest n-gram. */
const NGRAM_MAX = 3

/** Calls `visit` with a bit number for each n-gram of a text. */
function eachNgram(text: string, visit: (bit: number) => unknown): void {
  for (let start = 0; start < text.length; start++)
    for (let at = start, hash = 0; at < start + NGRAM_MAX && at < text.length; at++) {
      hash = Math.imul((hash >>> 7) + text.charCodeAt(at) + 1, 0x9e37_79b1)
      visit(hash >>> (32 - FILTER_BITS))
    }
}

export class StringTable {
  readonly texts: string[] = []
  private readonly numbers = new Map<string, number>()
  private readonly filters: Uint8Array[] = []

  constructor() {
    this.intern('')
  }

  intern(text: string): number {
    const known = this.numbers.get(text)
    if (known !== undefined) return known
    const number = this.texts.push(text) - 1
    this.numbers.set(text, number)
    if (number % TEXTS_PER_FILTER === 0) this.filters.push(new Uint8Array(2 ** FILTER_BITS / 8))
    const filter = this.filters.at(-1)!
    eachNgram(text, bit => (filter[bit >> 3]! |= 1 << (bit & 7)))
    return number
  }

  /** @returns -1 for a text that no event has */
  find(text: string): number {
    return this.numbers.get(text) ?? -1
  }

  /** Returns a function that searches a text and those near it for a part, and writes `yes` or `no` for each. */
  searcher(part: string, found: Uint8Array, yes: number, no: number): (number: number) => void {
    const { texts, filters } = this
    const bits: number[] = []
    eachNgram(part, bit => bits.push(bit))
    return number => {
      const start = number - (number % TEXTS_PER_FILTER)
      const end = Math.min(start + TEXTS_PER_FILTER, texts.length)
      const filter = filters[start / TEXTS_PER_FILTER]!
      if (bits.every(bit => (filter[bit >> 3]! >> (bit & 7)) & 1))
        for (let at = start; at < end; at++) found[at] = texts[at]!.includes(part) ? yes : no
      else found.fill(no, start, end)
    }
  }
}
