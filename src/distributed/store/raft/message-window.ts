/** Limits the append messages in flight to one member. */

const MESSAGES_MAX = 64
const BYTES_MAX = 4 * 1024 * 1024

export class MessageWindow {
  /** Ring buffers with each message's last index and size. */
  private readonly lastIndexes = new Float64Array(MESSAGES_MAX)
  private readonly sizes = new Float64Array(MESSAGES_MAX)
  private first = 0
  private count = 0
  private bytes = 0

  /** Whether the window is full. A single message may exceed it. */
  get isFull(): boolean {
    return this.count === MESSAGES_MAX || this.bytes >= BYTES_MAX
  }

  add(last: number, bytes: number): void {
    const at = (this.first + this.count) % MESSAGES_MAX
    this.lastIndexes[at] = last
    this.sizes[at] = bytes
    this.count++
    this.bytes += bytes
  }

  /** Frees the messages acknowledged up to `index`. */
  free(index: number): void {
    while (this.count > 0 && this.lastIndexes[this.first]! <= index) {
      this.bytes -= this.sizes[this.first]!
      this.first = (this.first + 1) % MESSAGES_MAX
      this.count--
    }
  }

  clear(): void {
    this.count = this.bytes = 0
  }
}
