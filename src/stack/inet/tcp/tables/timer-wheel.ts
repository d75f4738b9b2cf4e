/**
 * A hierarchical timer wheel for some 10^5 deadlines: 4 levels of 256 slots, with 1 ms slots in the first. Setting and
 * clearing take constant time and do not allocate once the arrays have grown. Times are wrapping int32 milliseconds, so
 * a deadline must be less than 2^31 ms away.
 */
const SLOT_BITS = 8
const SLOTS = 1 << SLOT_BITS
const SLOT_MASK = SLOTS - 1
const LEVELS = 4
const WORDS = SLOTS / 32
const ENTRIES_MIN = 64
/** Maximum entries of a slot scanned to find its earliest deadline. */
const SCAN_MAX = 16

/** The wheel itself. Its entries are numbers starting at 1. */
export class DeadlineWheel {
  /** Entries that are set. */
  size = 0
  /** The wheel's position in ms. All earlier times have been processed. */
  private cursor = 0
  /** The slot at `cursor` is being drained. Deadlines set for that time or earlier fire a millisecond later. */
  private draining = false
  /** First entry of each slot, level by level; 0 if there is none. */
  private readonly heads = new Int32Array(LEVELS * SLOTS)
  /** One bit for each slot that is not empty. */
  private readonly occupied = new Int32Array(LEVELS * WORDS)
  /** Number of non-empty slots per level. */
  private readonly used = new Int32Array(LEVELS)
  private deadlines = new Int32Array(ENTRIES_MIN)
  private nexts = new Int32Array(ENTRIES_MIN)
  /** Each entry's predecessor. It is `-1 - slot` for the first entry of a slot, and 0 for an entry that is not set. */
  private prevs = new Int32Array(ENTRIES_MIN)
  /** Cached result of {@link pollAt}, while it is valid: no later than the earliest deadline. */
  private earliest = 0
  private isEarliestCached = false
  /** Number of entries ever allocated, and the head of their free list, which continues in `nexts`. */
  private allocated = 0
  private firstFree = 0

  /** Allocates an entry number, for callers that do not number their entries themselves. */
  allocate(): number {
    const entry = this.firstFree
    if (entry === 0) return ++this.allocated
    this.firstFree = this.nexts[entry]!
    return entry
  }

  /** Frees an entry from {@link allocate}. Its deadline must not be set. */
  free(entry: number): void {
    this.nexts[entry] = this.firstFree
    this.firstFree = entry
  }

  isSet(entry: number): boolean {
    return entry < this.prevs.length && this.prevs[entry] !== 0
  }

  /** The deadline of an entry that is set. */
  deadline(entry: number): number {
    return this.deadlines[entry]!
  }

  /** Sets or moves a deadline. @param entry - from 1 on; arrays grow to hold it */
  set(entry: number, atMs: number, nowMs: number): void {
    if (entry >= this.prevs.length) this.grow(entry)
    else if (this.prevs[entry] !== 0) this.unlink(entry)
    if (this.size === 0 && !this.draining) this.cursor = nowMs
    const floor = (this.cursor + (this.draining ? 1 : 0)) | 0
    const at = ((atMs - floor) | 0) < 0 ? floor : atMs
    this.deadlines[entry] = at
    this.link(entry, at)
    if (this.size === 1 || (this.isEarliestCached && ((at - this.earliest) | 0) < 0)) {
      this.earliest = at
      this.isEarliestCached = true
    }
  }

  /** Cancels an entry's deadline, if it is set. */
  clear(entry: number): void {
    if (this.isSet(entry)) this.unlink(entry)
  }

  /**
   * Removes and returns the next expired entry. Call it repeatedly until none is left.
   * @returns 0 if there is none
   */
  take(nowMs: number): number {
    if (((nowMs - this.earliest) | 0) >= 0) this.isEarliestCached = false
    while (this.size > 0 && ((nowMs - this.cursor) | 0) >= 0) {
      const now = this.cursor
      if ((now & SLOT_MASK) === 0) this.cascade(now)
      const entry = this.heads[now & SLOT_MASK]!
      if (entry !== 0) {
        this.unlink(entry)
        this.draining = true
        return entry
      }
      this.draining = false
      this.advance(nowMs)
    }
    if (((nowMs - this.cursor) | 0) >= 0) this.cursor = (nowMs + 1) | 0
    this.draining = false
    return 0
  }

  /** When to call {@link take} again, no later than the earliest deadline; null if none is set. */
  pollAt(): number | null {
    if (this.size === 0) return null
    if (!this.isEarliestCached) {
      this.earliest = this.findEarliest()
      this.isEarliestCached = true
    }
    return this.earliest
  }

  /** Advances the cursor to the next non-empty slot, the next cascade boundary, or past `nowMs`. */
  private advance(nowMs: number): void {
    const { used, cursor } = this
    let to: number
    if (used[0]! > 0) {
      const slot = this.nextSlot(0, (cursor + 1) & SLOT_MASK)
      const distance = ((slot - cursor - 1) & SLOT_MASK) + 1
      const boundary = SLOTS - (cursor & SLOT_MASK)
      to = (cursor + Math.min(distance, boundary)) | 0
    } else if (used[1]! > 0) to = ((cursor | 0xff) + 1) | 0
    else if (used[2]! > 0) to = ((cursor | 0xffff) + 1) | 0
    else to = ((cursor | 0xffffff) + 1) | 0
    this.cursor = ((to - nowMs) | 0) > 0 ? (nowMs + 1) | 0 : to
  }

  /** Moves entries down from the higher-level slots that start at `now`. */
  private cascade(now: number): void {
    if ((now & 0xffff) === 0) {
      if ((now & 0xffffff) === 0) this.cascadeSlot(3, now >>> 24)
      this.cascadeSlot(2, (now >>> 16) & SLOT_MASK)
    }
    this.cascadeSlot(1, (now >>> 8) & SLOT_MASK)
  }

  private cascadeSlot(level: number, slot: number): void {
    const index = (level << SLOT_BITS) | slot
    for (let entry = this.heads[index]!; entry !== 0; entry = this.heads[index]!) {
      this.unlink(entry)
      this.link(entry, this.deadlines[entry]!)
    }
  }

  /** @param at - `cursor` or later */
  private link(entry: number, at: number): void {
    const distance = (at - this.cursor) >>> 0
    const level = distance < 0x100 ? 0 : distance < 0x10000 ? 1 : distance < 0x1000000 ? 2 : 3
    const slot = (at >>> (level << 3)) & SLOT_MASK
    const index = (level << SLOT_BITS) | slot
    const first = this.heads[index]!
    this.nexts[entry] = first
    this.prevs[entry] = -1 - index
    this.heads[index] = entry
    this.size++
    if (first !== 0) {
      this.prevs[first] = entry
      return
    }
    this.occupied[index >> 5]! |= 1 << (index & 31)
    this.used[level]!++
  }

  private unlink(entry: number): void {
    const before = this.prevs[entry]!
    const next = this.nexts[entry]!
    this.prevs[entry] = 0
    this.size--
    if (next !== 0) this.prevs[next] = before
    if (before > 0) {
      this.nexts[before] = next
      return
    }
    const index = -1 - before
    this.heads[index] = next
    if (next !== 0) return
    this.occupied[index >> 5]! &= ~(1 << (index & 31))
    this.used[index >> SLOT_BITS]!--
  }

  /** The first non-empty slot of a level from `start` on, wrapping around. The level must not be empty. */
  private nextSlot(level: number, start: number): number {
    const base = level * WORDS
    let word = start >> 5
    let bits = this.occupied[base + word]! & (-1 << (start & 31))
    while (bits === 0) {
      word = (word + 1) & (WORDS - 1)
      bits = this.occupied[base + word]!
    }
    return (word << 5) | (31 - Math.clz32(bits & -bits))
  }

  private findEarliest(): number {
    let distance = 0x7fffffff
    for (let level = 0; level < LEVELS; level++) {
      if (this.used[level] === 0) continue
      const shift = level << 3
      // Skip the slot that contains the cursor: it has already cascaded, unless the cursor is exactly at its start.
      const slotsToSkip = level === 0 || (this.cursor & ((1 << shift) - 1)) === 0 ? 0 : 1
      const block = (this.cursor >>> shift) & SLOT_MASK
      const slot = this.nextSlot(level, (block + slotsToSkip) & SLOT_MASK)
      const blocks = ((slot - block - slotsToSkip) & SLOT_MASK) + slotsToSkip
      const slotStartMs = ((this.cursor >> shift) + blocks) << shift
      const at = level === 0 ? slotStartMs : this.earliestIn((level << SLOT_BITS) | slot, slotStartMs)
      distance = Math.min(distance, (at - this.cursor) | 0)
    }
    return (this.cursor + distance) | 0
  }

  /** The earliest deadline in a slot, or the slot's start time if it has too many entries to scan. */
  private earliestIn(index: number, slotStartMs: number): number {
    let entry = this.heads[index]!
    let earliest = this.deadlines[entry]!
    for (let scanned = 0; entry !== 0; entry = this.nexts[entry]!) {
      if (++scanned > SCAN_MAX) return slotStartMs
      if (((this.deadlines[entry]! - earliest) | 0) < 0) earliest = this.deadlines[entry]!
    }
    return earliest
  }

  private grow(entry: number): void {
    const capacity = Math.max(entry + 1, this.prevs.length + (this.prevs.length >> 1))
    this.deadlines = grown(this.deadlines, capacity)
    this.nexts = grown(this.nexts, capacity)
    this.prevs = grown(this.prevs, capacity)
  }
}

function grown(old: Int32Array, capacity: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(capacity)
  larger.set(old)
  return larger
}

/** An object in a {@link TimerWheel}: it holds the number of its entry, 0 while it has none. */
export interface WheelItem {
  wheelEntry: number
}

/**
 * A timer wheel for objects, each with one entry set no later than its earliest deadline. It is lazy: if a deadline is
 * postponed, the entry fires early, and the object checks its deadlines and re-arms itself.
 */
export class TimerWheel<T extends WheelItem> {
  private readonly wheel = new DeadlineWheel()
  private readonly items: (T | null)[] = [null]

  get size(): number {
    return this.wheel.size
  }

  /** Ensures that `item` fires no later than `atMs`. @returns whether its entry changed */
  arm(item: T, atMs: number, nowMs: number): boolean {
    let entry = item.wheelEntry
    if (entry === 0) {
      entry = this.wheel.allocate()
      this.items[entry] = item
      item.wheelEntry = entry
    } else if (((this.wheel.deadline(entry) - atMs) | 0) <= 0) return false
    this.wheel.set(entry, atMs, nowMs)
    return true
  }

  /** Forgets an item, armed or not. */
  disarm(item: T): void {
    const entry = item.wheelEntry
    if (entry === 0) return
    this.wheel.clear(entry)
    this.release(entry, item)
  }

  /** Calls `fn` once for each item that is due. `fn` may arm or disarm any item. */
  expire(nowMs: number, fn: (item: T) => void): void {
    for (let entry = this.wheel.take(nowMs); entry !== 0; entry = this.wheel.take(nowMs)) {
      const item = this.items[entry]!
      this.release(entry, item)
      fn(item)
    }
  }

  /** When to call {@link expire} next, possibly too early. Null if nothing is armed. */
  pollAt(): number | null {
    return this.wheel.pollAt()
  }

  private release(entry: number, item: T): void {
    item.wheelEntry = 0
    this.items[entry] = null
    this.wheel.free(entry)
  }
}
