/** Reads sorted runs as one: by key, and records of one key in the order of the runs. */
import { StackError } from '../../../../../stack/base/errors.ts'
import { compareKeys } from '../keys.ts'
import type { BytesSource } from './bytes-source.ts'

const TAB = 9
const LF = 10
const WINDOW_BYTES = 65_536
const FIRST_BYTES = 6

/** A cursor at a run's next record. Its bytes are valid until the cursor advances. */
export class SortedRun {
  bytes = Buffer.allocUnsafe(WINDOW_BYTES)
  from = 0
  keyTo = 0
  /** Index of the record's LF. */
  to = -1
  /** The first bytes of the key as a number, which decides most comparisons. */
  first = 0
  readonly order: number
  private readonly source: BytesSource
  private filled = 0
  private position = 0

  constructor(source: BytesSource, order: number) {
    this.source = source
    this.order = order
  }

  /** @returns false at the end */
  next(): boolean {
    const from = this.to + 1
    let end = this.bytes.indexOf(LF, from)
    this.from = from
    // Bytes beyond `filled` are stale.
    while (end < 0 || end >= this.filled) {
      if (!this.fill()) return false
      end = this.bytes.indexOf(LF, this.from)
    }
    const tab = this.bytes.indexOf(TAB, this.from)
    if (tab < 0 || tab > end)
      throw new StackError('ERR_DAMAGED', 'a file between map and reduce is damaged', {
        hint: 'start the job again',
      })
    this.keyTo = tab
    this.to = end
    let first = 0
    for (let at = this.from, stop = at + FIRST_BYTES; at < stop; at++)
      first = first * 256 + (at < tab ? this.bytes[at]! : 0)
    this.first = first
    return true
  }

  /** Moves the unread bytes to the front of the buffer, and reads more. */
  private fill(): boolean {
    const rest = this.filled - this.from
    if (rest > this.bytes.length / 2) {
      const more = Buffer.allocUnsafe(this.bytes.length * 2)
      more.set(this.bytes.subarray(this.from, this.filled))
      this.bytes = more
    } else this.bytes.copyWithin(0, this.from, this.filled)
    this.from = 0
    this.filled = rest
    const count = this.source.read(this.bytes.subarray(rest), this.position)
    this.position += count
    this.filled += count
    return count > 0
  }
}

export class Merge {
  /** Heap of runs; the first has the next record. */
  private readonly runs: SortedRun[] = []

  constructor(sources: readonly BytesSource[]) {
    for (const [order, source] of sources.entries()) {
      const run = new SortedRun(source, order)
      if (!run.next()) continue
      this.runs.push(run)
      for (let at = this.runs.length - 1; at > 0;) {
        const parent = (at - 1) >> 1
        if (!this.isBefore(at, parent)) break
        this.swap(at, parent)
        at = parent
      }
    }
  }

  /** The run whose record is next; null at the end. */
  get first(): SortedRun | null {
    return this.runs[0] ?? null
  }

  next(): void {
    const { runs } = this
    if (!runs[0]!.next()) {
      const last = runs.pop()!
      if (runs.length === 0) return
      runs[0] = last
    }
    for (let at = 0; ;) {
      let min = at
      for (let child = 2 * at + 1; child < runs.length && child <= 2 * at + 2; child++)
        if (this.isBefore(child, min)) min = child
      if (min === at) return
      this.swap(at, min)
      at = min
    }
  }

  private swap(a: number, b: number): void {
    const run = this.runs[a]!
    this.runs[a] = this.runs[b]!
    this.runs[b] = run
  }

  private isBefore(a: number, b: number): boolean {
    const left = this.runs[a]!
    const right = this.runs[b]!
    if (left.first !== right.first) return left.first < right.first
    const order = compareKeys(left.bytes, left.from, left.keyTo, right.bytes, right.from, right.keyTo)
    return order < 0 || (order === 0 && left.order < right.order)
  }
}
