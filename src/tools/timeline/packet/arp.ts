/** ARP (RFC 826, RFC 5227) in plain words. */

import { formatMac } from '../../../stack/base/address/mac.ts'
import { i32, u16 } from '../../../stack/base/bytes.ts'
import { ARP_REPLY } from '../../../stack/base/wire.ts'
import type { PacketHead } from './head.ts'
import type { Dissection } from './payload-dissectors.ts'

const OPERATION = 6
const SENDER_MAC = 8

export const isArpReply = ({ bytes }: PacketHead): boolean => u16(bytes, OPERATION) === ARP_REPLY

export function dissectArp(head: PacketHead): Dissection {
  const { bytes, source, destination } = head
  const mac = formatMac(u16(bytes, SENDER_MAC), i32(bytes, SENDER_MAC + 2))
  const request =
    source === '0.0.0.0'
      ? `is ${destination} free?`
      : source === destination
        ? `${source} is mine`
        : `who has ${destination}?`
  return {
    summary: `ARP: ${isArpReply(head) ? `${source} is at ${mac}` : request}`,
    fields: [
      ['protocol', `ARP ${isArpReply(head) ? 'reply' : 'request'}`],
      ['sender', `${source} at ${mac}`],
      ['target', destination],
    ],
  }
}
