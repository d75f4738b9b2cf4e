/** One queue's part of a count that several queues share, such as the bytes that wait for a segment. */
import type { SharedNumber } from '../../base/shared-number.ts'

export class SharedCount {
  /** Which of a shared number's two values holds the count. */
  private readonly index: 0 | 1
  private shared: SharedNumber | null = null
  private part = 0

  constructor(index: 0 | 1) {
    this.index = index
  }

  /** The sum of the other queues' parts. */
  get othersTotal(): number {
    return this.shared === null ? 0 : this.shared.value[this.index]! - this.part
  }

  /** Sets this queue's part. It leaves the count that it had shared before, if that is another one. */
  publish(shared: SharedNumber | null, part: number): void {
    if (shared !== this.shared) this.set(0)
    this.shared = shared
    this.set(part)
  }

  private set(part: number): void {
    const { shared } = this
    if (shared === null || part === this.part) return
    shared.lock()
    shared.value[this.index]! += part - this.part
    shared.unlock()
    this.part = part
  }
}
