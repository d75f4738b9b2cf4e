/** A map that keeps the keys that were set last: at least `size` of them, and at most twice as many. */
export class RecentMap<Key, Value> {
  private young = new Map<Key, Value>()
  private old = new Map<Key, Value>()
  private readonly size: number

  constructor(size: number) {
    this.size = size
  }

  get(key: Key): Value | undefined {
    return this.young.get(key) ?? this.old.get(key)
  }

  set(key: Key, value: Value): void {
    if (this.young.set(key, value).size < this.size) return
    this.old = this.young
    this.young = new Map()
  }
}
