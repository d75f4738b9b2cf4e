/** Numbers the next hops of routes, so that a packet can carry its next hop as one small number. */
import type { AddressWords, IpAddress } from '../../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../../base/address/zone.ts'

/** Numbers in a new table. */
const FIRST_CAPACITY = 64

/** The table grows as needed. The limits of routes and of backends bound it. */
export class Gateways {
  /** Four words for each number, as on the wire: without zones. Number 0 is not assigned. */
  words = new Int32Array(4 * FIRST_CAPACITY)
  /** Number of routes that use each gateway, by gateway number. */
  private routes = new Int32Array(FIRST_CAPACITY)
  /** The highest number that was ever assigned. */
  private highest = 0

  /** Adds a reference to a gateway. @returns its number, or 0 if `gateway` is null */
  hold(gateway: IpAddress | null): number {
    if (gateway === null) return 0
    const [w0, w1, w2, w3] = gateway.words
    const wire: AddressWords = [w0, w0 === LINK_LOCAL_WORD ? 0 : w1, w2, w3]
    const number = this.find(wire) || this.freeNumber()
    this.routes[number]!++
    this.highest = Math.max(this.highest, number)
    for (let i = 0; i < 4; i++) this.words[4 * number + i] = wire[i]!
    return number
  }

  private freeNumber(): number {
    const { routes, words } = this
    const free = routes.indexOf(0, 1)
    if (free > 0) return free
    this.routes = new Int32Array(2 * routes.length)
    this.routes.set(routes)
    this.words = new Int32Array(2 * words.length)
    this.words.set(words)
    return routes.length
  }

  /** @param address - as on the wire @returns the gateway's number, or 0 if the address is not a gateway */
  find([w0, w1, w2, w3]: AddressWords): number {
    const { routes, words } = this
    for (let number = 1, at = 4; number <= this.highest; number++, at += 4) {
      const isSame = words[at + 3] === w3 && words[at + 2] === w2 && words[at + 1] === w1 && words[at] === w0
      if (isSame && routes[number] !== 0) return number
    }
    return 0
  }

  /** Drops a reference to a gateway. */
  release(number: number): void {
    if (number !== 0) this.routes[number]!--
  }
}
