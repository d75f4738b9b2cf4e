/** Writes records for the other processors. A record that finds its ring full is lost, as on a link, and counted. */
import type { AddressWords } from '../../base/address/address.ts'
import { type Counters, declareCounters, NO_MEMORY, OVERRUN, REQUESTED, TALLY } from '../../base/counters.ts'
import type { UnintendedDrops } from '../../streams/health/drops.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Mail } from './mail.ts'
import {
  IS_AT,
  IS_CONFIRMED,
  KIND,
  LINK,
  MAC_HIGH,
  MAC_LOW,
  WHO_HAS,
  writeNeighbour,
  writePacket,
  ZONE,
} from './records.ts'

const SHARE_COUNTERS = declareCounters({
  // Copied to the next thread, which may have a socket or a tracked connection for the packet.
  'passed-on': TALLY,
  // Copied to the first thread.
  'given-to-first': TALLY,
  received: TALLY,
  // Returned after no thread accepted them. The peer then gets a single reset or ICMP error.
  unwanted: TALLY,
  // Lost because 2 MiB of packets were already waiting.
  'ring-full': OVERRUN,
  'no-buffers': NO_MEMORY,
  'link-gone': REQUESTED,
})
export type ShareCounters = Counters<(typeof SHARE_COUNTERS.names)[number]>

export class ShareOutbox {
  readonly mail: Mail
  readonly counters: ShareCounters

  constructor(mail: Mail, drops: UnintendedDrops) {
    this.counters = drops.counters(SHARE_COUNTERS, 'threads')
    this.mail = mail
  }

  /** Begins a record, which `mail.send` completes. @param mp - borrowed @returns its first word, or -1 */
  begin(to: number, kind: number, link: IpInterface | null, mp: BorrowedMblk | null): number {
    const ring = this.mail.to[to]!
    const at = ring.reserve(mp === null ? 0 : messageBytes(mp))
    if (at < 0) {
      this.counters['ring-full']++
      return at
    }
    ring.words[at + KIND] = kind
    ring.words[at + LINK] = link?.index ?? 0
    ring.words[at + ZONE] = link?.zone ?? 0
    if (mp !== null) writePacket(ring, at, mp)
    return at
  }

  /** @param mp - consumed */
  sendToPrimary(kind: number, link: IpInterface, mp: Mblk): void {
    this.counters['given-to-first']++
    if (this.begin(0, kind, link, mp) >= 0) this.mail.send(0)
    freemsg(mp)
  }

  sendWhoHas(link: IpInterface, address: AddressWords): void {
    const at = this.begin(0, WHO_HAS, link, null)
    if (at < 0) return
    writeNeighbour(this.mail.to[0]!.words, at, address)
    this.mail.send(0)
  }

  /** Reports a neighbour's hardware address to all other processors. */
  reportNeighbour(
    link: IpInterface,
    address: AddressWords,
    high: number,
    low: number,
    isConfirmed: boolean,
  ): void {
    const { mail } = this
    for (let to = 1; to < mail.count; to++) {
      const at = this.begin(to, IS_AT, link, null)
      if (at < 0) continue
      const { words } = mail.to[to]!
      writeNeighbour(words, at, address)
      words[at + MAC_HIGH] = high
      words[at + MAC_LOW] = low
      words[at + IS_CONFIRMED] = isConfirmed ? 1 : 0
      mail.send(to)
    }
  }
}
