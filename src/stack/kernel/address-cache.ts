/**
 * Converts between Node's text addresses and the words of control blocks. Most datagrams have the same source as the
 * one before.
 */
import {
  formatV4Word,
  formatV6Words,
  type IpAddress,
  isMapped,
  parseAddress,
  UNSPECIFIED_V6,
  unmapped,
} from '../base/address/address.ts'
import { hasZone } from '../base/address/zone.ts'
import { REMOTE } from '../transport/unitdata.ts'
import { isHostZone } from './host-addresses.ts'

export class AddressCache {
  private readonly family: 4 | 6
  private inText = ''
  private inAddress: IpAddress = UNSPECIFIED_V6
  private readonly outWords = new Int32Array(4)
  private outText = ''

  constructor(family: 4 | 6) {
    this.family = family
  }

  /** Parses an address from Node. A v4-mapped address becomes IPv4. */
  parseCached(text: string): IpAddress {
    if (text !== this.inText) {
      this.inAddress = this.parse(text)
      this.inText = text
    }
    return this.inAddress
  }

  parse(text: string): IpAddress {
    return unmapped(parseAddress(text) ?? UNSPECIFIED_V6)
  }

  /**
   * Formats a control block's remote address for a socket of this family.
   * @param at - the block's first word
   * @returns '' for a link-local address on a link that the machine lacks, because the kernel would pick another link
   */
  textAt(words: Int32Array, at: number): string {
    const { outWords } = this
    let same = this.outText !== ''
    for (let i = 0; i < 4; i++) {
      const word = words[at + REMOTE + i]!
      if (outWords[i] !== word) same = false
      outWords[i] = word
    }
    if (same) return this.outText
    const [w0, w1, w2, w3] = outWords as unknown as readonly [number, number, number, number]
    const v4 = isMapped(w0, w1, w2)
    if (v4) this.outText = this.family === 4 ? formatV4Word(w3) : `::ffff:${formatV4Word(w3)}`
    else this.outText = formatV6Words(w0, w1, w2, w3)
    if (w1 !== 0 && hasZone(w0) && !isHostZone(this.outText)) this.outText = ''
    return this.outText
  }
}
