/** DHCP (RFC 2131) in plain words. A message's type is an option, and lies beyond the bytes that the timeline keeps. */
import { formatV4Word } from '../../../stack/base/address/address.ts'
import { formatMac } from '../../../stack/base/address/mac.ts'
import { i32, u16 } from '../../../stack/base/bytes.ts'
import { BOOT_REPLY, BOOT_REQUEST, DHCP_SERVER_PORT, FIELD } from '../../../stack/base/dhcp.ts'
import type { PacketHead } from './head.ts'
import type { Dissection } from './payload-dissectors.ts'

const hasFields = (head: PacketHead): boolean => !head.isTcp && head.payload.length >= FIELD.serverName

export const isDhcpRequest = (head: PacketHead): boolean =>
  head.destinationPort === DHCP_SERVER_PORT && hasFields(head) && head.payload[0] === BOOT_REQUEST

export const isDhcpReply = (head: PacketHead): boolean =>
  head.sourcePort === DHCP_SERVER_PORT && hasFields(head) && head.payload[0] === BOOT_REPLY

/** The number that a client chooses, and that the server repeats. */
export const dhcpIdOf = ({ payload }: PacketHead): number => i32(payload, FIELD.xid) >>> 0

export function dissectDhcp(head: PacketHead): Dissection | null {
  const isReply = isDhcpReply(head)
  if (!isReply && !isDhcpRequest(head)) return null
  const { payload } = head
  const address = i32(payload, isReply ? FIELD.yours : FIELD.client)
  const subject = address === 0 ? '' : ` for ${formatV4Word(address)}`
  return {
    summary: `DHCP: ${isReply ? 'reply' : 'request'}${subject}`,
    fields: [
      ['DHCP id', String(dhcpIdOf(head))],
      ['client', formatMac(u16(payload, FIELD.hardware), i32(payload, FIELD.hardware + 2))],
    ],
  }
}
