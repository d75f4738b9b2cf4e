/** Numbers for texts that many events share. 0 is the empty text. */

/** Texts that are also kept as one string. A search through that is many times faster than one through each. */
const RUN = 64

export class TextNumbers {
  readonly texts: string[] = ['']
  private readonly numbers = new Map<string, number>([['', 0]])
  private readonly runs: string[] = []

  numberOf(text: string): number {
    const known = this.numbers.get(text)
    if (known !== undefined) return known
    const count = this.texts.push(text)
    this.numbers.set(text, count - 1)
    if (count % RUN === 0) this.runs.push(this.texts.slice(-RUN).join('\n'))
    return count - 1
  }

  /** @returns -1 for a text that no event has */
  find(text: string): number {
    return this.numbers.get(text) ?? -1
  }

  /** Returns a test for the texts that contain a part. It searches each text once at most. */
  containing(part: string): (number: number) => boolean {
    const { texts, runs } = this
    // 1 for a match, -1 for none, 0 before the search.
    const found = new Int8Array(texts.length)
    return number => {
      if (found[number] === 0) {
        const start = number - (number % RUN)
        const end = Math.min(start + RUN, texts.length)
        if (runs[start / RUN]?.includes(part) === false) found.fill(-1, start, end)
        else for (let at = start; at < end; at++) found[at] = texts[at]!.includes(part) ? 1 : -1
      }
      return found[number] === 1
    }
  }
}
