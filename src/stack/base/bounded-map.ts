/** A map of at most `limit` keys. A further key displaces the oldest; `set` does not change the age of a key. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  private readonly limit: number

  constructor(limit: number) {
    super()
    this.limit = limit
  }

  override set(key: Key, value: Value): this {
    if (super.set(key, value).size > this.limit) this.delete(this.keys().next().value!)
    return this
  }

  /** Like `set`, but a key that is present becomes the newest. */
  setNewest(key: Key, value: Value): void {
    this.delete(key)
    this.set(key, value)
  }
}

/** For use per packet: drops old keys in bulk. Keeps the `size` keys that were set last, and at most twice as many. */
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
