/** Remembers which name gave which address. Nothing expires, since programs keep addresses beyond their TTL. */

import { type Family, formatV4Word, formatV6Words } from '../../../stack/base/address/address.ts'

/** Invented addresses come from the ranges for benchmarks, 198.18.0.0/15 and 2001:2::/48, which are not routed. */
const SYNTHETIC_V4 = 0xc612_0000
const SYNTHETIC_V6 = 0x2001_0002
export const SYNTHETIC_MAX = 2 ** 17 - 2

export const syntheticAddress = (number: number, family: Family): string =>
  family === 4 ? formatV4Word(SYNTHETIC_V4 + number) : formatV6Words(SYNTHETIC_V6, 0, 0, number)

export class NameMemory {
  private readonly limit: number
  private readonly syntheticMax: number
  /** Pairs of address and name, the oldest first. */
  private readonly pairs = new Set<string>()
  private readonly names = new Map<string, readonly string[]>()
  private readonly numbers = new Map<string, number>()
  /** Names by their invented addresses. An address is never given to a second name. */
  readonly synthetic = new Map<string, string>()

  /** @param reserved - number of stand-ins at the end of the range that are in other use */
  constructor(limit: number, reserved = 0) {
    this.syntheticMax = Math.min(limit, SYNTHETIC_MAX - reserved)
    this.limit = limit
  }

  /** The newest first. */
  namesOf(address: string): readonly string[] {
    const name = this.synthetic.get(address)
    return name === undefined ? (this.names.get(address) ?? []) : [name]
  }

  /** @returns whether the oldest pair was forgotten to make room */
  add(address: string, name: string): boolean {
    const pair = `${address} ${name}`
    this.evict(pair)
    this.names.set(address, [name, ...(this.names.get(address) ?? [])])
    return this.pairs.add(pair).size > this.limit && this.evict(this.pairs.values().next().value!)
  }

  private evict(pair: string): boolean {
    if (!this.pairs.delete(pair)) return false
    const [address = '', name] = pair.split(' ')
    const others = this.names.get(address)!.filter(each => each !== name)
    if (others.length > 0) this.names.set(address, others)
    else this.names.delete(address)
    return true
  }

  /** @returns the address that stands for a name; null if there are too many names */
  synthesize(name: string, family: Family): string | null {
    const number = this.numbers.get(name) ?? this.numbers.size + 1
    if (number > this.syntheticMax) return null
    const address = syntheticAddress(number, family)
    this.numbers.set(name, number)
    this.synthetic.set(address, name)
    return address
  }
}
