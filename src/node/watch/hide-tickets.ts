/**
 * Overwrites the tickets of pages in copies of packets. A page may be on any port of any machine, so they are found by
 * their form in HTTP. The result depends only on the bytes, so the timeline still finds a packet at each node.
 */
import { IPPROTO_TCP } from '../../stack/base/wire.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'

const STAR = 0x2a

/**
 * A ticket in a link, in a cookie, or after `Authorization`. It has at least 16 characters, unless the copy ends within
 * it. Other values stay, since they are the user's data.
 */
const NAMED_TICKET = /(ticket=|putnext-[\da-f]{8}=|Bearer )(?:[\w%-]{16,}(?![\w%.-])|[\w%-]+$)/g
/** The first word of a segment that begins within a request line or a header: the name may be in the previous one. */
const CONTINUED_TICKET =
  /^(?:(?:earer|arer|rer|er|r)? )?[\w%=-]{4,}(?=(?:&\S*)? HTTP\/1|; [\w-]+[=;]|\r\n(?:\r\n|[\w-]+: ))/

const reader = new PacketCursor()

/** @param packet - changed in place; it may be cut or malformed; @param ipAt - offset of its IP header */
export function hideTickets(packet: Buffer, ipAt = 0): Buffer {
  const text = packet.toString('latin1')
  for (const { 0: found, 1: name, index } of text.matchAll(NAMED_TICKET))
    packet.fill(STAR, index + name!.length, index + found.length)
  reader.readBytes(packet, ipAt)
  const at = ipAt + reader.payloadAt
  const continued = reader.protocol === IPPROTO_TCP ? CONTINUED_TICKET.exec(text.slice(at)) : null
  return continued === null ? packet : packet.fill(STAR, at, at + continued[0].length)
}
