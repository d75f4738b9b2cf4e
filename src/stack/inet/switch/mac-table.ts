/** A switch's table from MAC address to port: IEEE 802.1D §7.8 and §7.9. It has no I/O. */

/** Table capacity. While the table is full, frames for unlearnt addresses are flooded to all ports. */
export const MAC_TABLE_SIZE = 8_192
/** Time after which an idle address is forgotten, in µs. */
const AGE_US = 300_000_000
/** Shortest time between two searches of a full table for aged addresses, in µs. */
const SWEEP_US = 1_000_000

/**
 * A chained hash table. Entries are numbered from 1; 0 ends a chain. `high` may have a VLAN ID in its upper 16 bits.
 */
export class MacTable {
  private readonly buckets = new Int32Array(2 * MAC_TABLE_SIZE)
  private readonly next = new Int32Array(MAC_TABLE_SIZE + 1)
  private readonly high = new Int32Array(MAC_TABLE_SIZE + 1)
  private readonly low = new Int32Array(MAC_TABLE_SIZE + 1)
  /** Port number of each entry, from 1. 0 marks a free entry. */
  private readonly ports = new Int32Array(MAC_TABLE_SIZE + 1)
  /** When each address last sent a frame. Index 0 holds the earliest time of the next sweep. */
  private readonly lastSeenUs = new Float64Array(MAC_TABLE_SIZE + 1)
  /** First of the free entries. */
  private free = 0
  private readonly recent: Float64Array
  private readonly seed: number

  /** @param recent - holds the current time at index 0; passing the time as an argument would allocate per frame */
  constructor(recent: Float64Array, seed: number) {
    this.recent = recent
    this.seed = seed
    this.flushPort(0)
  }

  private bucketOf(high: number, low: number): number {
    let h = Math.imul(low ^ this.seed, 0x9e3779b1)
    h = Math.imul(h ^ (h >>> 15) ^ high, 0x85ebca77)
    return (h ^ (h >>> 16)) & (this.buckets.length - 1)
  }

  private entryOf(high: number, low: number): number {
    let entry = this.buckets[this.bucketOf(high, low)]!
    while (entry !== 0 && (this.low[entry] !== low || this.high[entry] !== high)) entry = this.next[entry]!
    return entry
  }

  private isFresh(entry: number): boolean {
    return this.recent[0]! - this.lastSeenUs[entry]! < AGE_US
  }

  /**
   * Records that an address was seen on a port. @returns false if the table is full; known addresses are never evicted
   */
  learn(high: number, low: number, port: number): boolean {
    const entry = this.entryOf(high, low) || this.add(high, low)
    if (entry === 0) return false
    this.ports[entry] = port
    this.lastSeenUs[entry] = this.recent[0]!
    return true
  }

  private add(high: number, low: number): number {
    if (this.free === 0 && this.recent[0]! >= this.lastSeenUs[0]!) {
      this.lastSeenUs[0] = this.recent[0]! + SWEEP_US
      this.flushPort(0)
    }
    const entry = this.free
    if (entry === 0) return 0
    this.free = this.next[entry]!
    this.high[entry] = high
    this.low[entry] = low
    this.chain(entry)
    return entry
  }

  private chain(entry: number): void {
    const bucket = this.bucketOf(this.high[entry]!, this.low[entry]!)
    this.next[entry] = this.buckets[bucket]!
    this.buckets[bucket] = entry
  }

  /** @returns the port that leads to an address, 0 if it is unknown */
  find(high: number, low: number): number {
    const entry = this.entryOf(high, low)
    return this.isFresh(entry) ? this.ports[entry]! : 0
  }

  /** Removes a port's addresses and all expired ones. @param port - 0 to remove only expired addresses */
  flushPort(port: number): void {
    this.buckets.fill(0)
    this.free = 0
    for (let entry = MAC_TABLE_SIZE; entry > 0; entry--) {
      if (this.ports[entry] === port || !this.isFresh(entry)) this.ports[entry] = 0
      if (this.ports[entry] !== 0) this.chain(entry)
      else {
        this.next[entry] = this.free
        this.free = entry
      }
    }
  }

  /** Number of addresses learnt on a port. */
  count(port: number): number {
    let count = 0
    for (let entry = 1; entry <= MAC_TABLE_SIZE; entry++)
      if (this.ports[entry] === port && this.isFresh(entry)) count++
    return count
  }
}
