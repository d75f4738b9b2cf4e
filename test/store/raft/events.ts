/** What happens when, in a time of its own: a heap by time, and by order of planning. */

interface Planned {
  readonly at: number
  readonly number: number
  readonly happen: () => void
}

export class Events {
  /** Microseconds. */
  now = 0
  private readonly heap: Planned[] = []
  private count = 0

  plan(at: number, happen: () => void): void {
    const { heap } = this
    const planned = { at: Math.max(at, this.now), number: this.count++, happen }
    let hole = heap.length
    while (hole > 0) {
      const parent = (hole - 1) >> 1
      if (!isBefore(planned, heap[parent]!)) break
      heap[hole] = heap[parent]!
      hole = parent
    }
    heap[hole] = planned
  }

  /** @returns false if nothing is left before `end` */
  next(end: number): boolean {
    const first = this.heap[0]
    if (first === undefined || first.at > end) return false
    const last = this.heap.pop()!
    if (last !== first) this.sink(last)
    this.now = first.at
    first.happen()
    return true
  }

  private sink(planned: Planned): void {
    const { heap } = this
    let hole = 0
    for (;;) {
      let child = 2 * hole + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (!isBefore(heap[child]!, planned)) break
      heap[hole] = heap[child]!
      hole = child
    }
    heap[hole] = planned
  }
}

const isBefore = (one: Planned, other: Planned): boolean =>
  one.at < other.at || (one.at === other.at && one.number < other.number)
