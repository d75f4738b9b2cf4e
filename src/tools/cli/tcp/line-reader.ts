/** Splits byte chunks into lines of bounded length, so that an endless line cannot exhaust memory. */

const NEWLINE = 0x0a

export class LineReader {
  private readonly limit: number
  private readonly onLine: (text: string | null) => void
  private parts: Uint8Array[] = []
  private size = 0
  /** The current line is too long, so its remainder is discarded. */
  private skipping = false

  /**
   * @param limit - maximum line length in bytes
   * @param onLine - receives each line without its terminator, or null if it was too long
   */
  constructor(limit: number, onLine: (text: string | null) => void) {
    this.limit = limit
    this.onLine = onLine
  }

  take(chunk: Uint8Array): void {
    let start = 0
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      this.add(chunk.subarray(start, end))
      this.finish()
      start = end + 1
    }
    if (start < chunk.length) this.add(chunk.subarray(start))
  }

  /** Signals end of input, and emits a final unterminated line. */
  end(): void {
    if (this.size > 0 || this.skipping) this.finish()
  }

  private add(part: Uint8Array): void {
    if (this.skipping) return
    this.size += part.length
    if (this.size <= this.limit) {
      this.parts.push(part)
      return
    }
    this.parts = []
    this.skipping = true
  }

  private finish(): void {
    const line = this.skipping ? null : new TextDecoder().decode(Buffer.concat(this.parts, this.size))
    this.parts = []
    this.size = 0
    this.skipping = false
    this.onLine(line)
  }
}
