/** Records sorted by key. A key is a string with one character per byte, so that keys compare as bytes do. */

export interface Keyed {
  readonly key: string
}

/**
 * Maximum records per chunk before it is split. A lookup searches two arrays; an insert moves half a chunk on average.
 */
const CHUNK_MAX = 512

export class SortedKeys<T extends Keyed> {
  /** The chunks. None is empty, except the first in an empty map. */
  private readonly chunks: T[][] = [[]]
  /**
   * Cache of the keys that were looked up. A map of all keys would be slow to build, and most keys of a large store are
   * never looked up.
   */
  private readonly found = new Map<string, T>()
  private count = 0

  get size(): number {
    return this.count
  }

  get(key: string): T | undefined {
    const known = this.found.get(key)
    if (known !== undefined) return known
    const last = this.chunks.at(-1)!.at(-1)
    if (last === undefined || key > last.key) return undefined
    const chunk = this.chunks[this.chunkOf(key)]!
    const record = chunk[lowerBound(chunk, key)]
    if (record?.key !== key) return undefined
    this.found.set(key, record)
    return record
  }

  /** Adds a record whose key is new. */
  add(record: T): void {
    this.count++
    const last = this.chunks.at(-1)!
    if (last.length === 0 || record.key > last.at(-1)!.key) {
      // Appending in key order, as from a snapshot, leaves full chunks rather than half-full ones.
      if (last.length < CHUNK_MAX) last.push(record)
      else this.chunks.push([record])
      return
    }
    const at = this.chunkOf(record.key)
    const chunk = this.chunks[at]!
    chunk.splice(lowerBound(chunk, record.key), 0, record)
    if (chunk.length > CHUNK_MAX) this.chunks.splice(at + 1, 0, chunk.splice(CHUNK_MAX / 2))
  }

  delete(key: string): void {
    this.found.delete(key)
    const at = this.chunkOf(key)
    const chunk = this.chunks[at]!
    const place = lowerBound(chunk, key)
    if (chunk[place]?.key !== key) return
    chunk.splice(place, 1)
    this.count--
    if (chunk.length === 0 && this.chunks.length > 1) this.chunks.splice(at, 1)
  }

  /**
   * Visits the records from `start` to before `end`, in order; nothing may be added or deleted meanwhile.
   * @param end - null for all that follow
   * @param visit - returns false to stop
   */
  visit(start: string, end: string | null, visit: (record: T) => boolean): void {
    for (
      let at = this.chunkOf(start), from = lowerBound(this.chunks[at]!, start);
      at < this.chunks.length;
      at++
    ) {
      const chunk = this.chunks[at]!
      for (let i = from; i < chunk.length; i++) {
        const record = chunk[i]!
        if ((end !== null && record.key >= end) || !visit(record)) return
      }
      from = 0
    }
  }

  /** The last chunk that begins at or before `key`. */
  private chunkOf(key: string): number {
    const { chunks } = this
    let [low, high] = [0, chunks.length - 1]
    while (low < high) {
      const middle = (low + high + 1) >> 1
      if (chunks[middle]![0]!.key <= key) low = middle
      else high = middle - 1
    }
    return low
  }
}

function lowerBound(chunk: readonly Keyed[], key: string): number {
  let [low, high] = [0, chunk.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (chunk[middle]!.key < key) low = middle + 1
    else high = middle
  }
  return low
}
