/** Messages with entries that a member has not answered yet: how many may be on their way. */

const MESSAGES_MAX = 64
const BYTES_MAX = 4 * 1024 * 1024

export class MessageWindow {
  /** The last entry and the size of each, in a ring. */
  private readonly lasts = new Float64Array(MESSAGES_MAX)
  private readonly sizes = new Float64Array(MESSAGES_MAX)
  private first = 0
  private count = 0
  private bytes = 0

  /** One message may be larger than the window. */
  get isFull(): boolean {
    return this.count === MESSAGES_MAX || this.bytes >= BYTES_MAX
  }

  add(last: number, bytes: number): void {
    const at = (this.first + this.count) % MESSAGES_MAX
    this.lasts[at] = last
    this.sizes[at] = bytes
    this.count++
    this.bytes += bytes
  }

  /** Entries up to `index` have arrived. */
  free(index: number): void {
    while (this.count > 0 && this.lasts[this.first]! <= index) {
      this.bytes -= this.sizes[this.first]!
      this.first = (this.first + 1) % MESSAGES_MAX
      this.count--
    }
  }

  clear(): void {
    this.count = this.bytes = 0
  }
}
