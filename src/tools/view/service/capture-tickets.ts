/** Overwrites tickets in a capture that a page sends. Its reader may have no right to the pages that they open. */
import { hideTickets } from '../../../node/watch/hide-tickets.ts'
import { ETHERNET_HEADER_SIZE } from '../../../stack/base/wire.ts'
import {
  LINKTYPE_ETHERNET,
  PACKET_HEADER_BYTES,
  PCAPNG_INTERFACE,
  PCAPNG_PACKET,
} from '../../../stack/module/capture/pcapng.ts'

/** Offsets in a block of pcapng. */
const SIZE_AT = 4
const BODY_AT = 8
const CAPTURED_AT = 20

/** @param chunks - a pcapng file of Putnext, cut anywhere @returns its whole blocks */
export async function* withoutTickets(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  /** Offset of the IP header, for each interface. */
  const ipAt: number[] = []
  let rest = Buffer.alloc(0)
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk])
    rest = bytes
    while (rest.length > BODY_AT && rest.length >= rest.readUInt32LE(SIZE_AT)) {
      const type = rest.readUInt32LE(0)
      if (type === PCAPNG_INTERFACE)
        ipAt.push(rest.readUInt16LE(BODY_AT) === LINKTYPE_ETHERNET ? ETHERNET_HEADER_SIZE : 0)
      if (type === PCAPNG_PACKET) {
        const end = PACKET_HEADER_BYTES + rest.readUInt32LE(CAPTURED_AT)
        hideTickets(rest.subarray(PACKET_HEADER_BYTES, end), ipAt[rest.readUInt32LE(BODY_AT)])
      }
      rest = rest.subarray(Math.max(BODY_AT, rest.readUInt32LE(SIZE_AT)))
    }
    if (rest.length < bytes.length) yield bytes.subarray(0, bytes.length - rest.length)
  }
}
