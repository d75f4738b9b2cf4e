// The packets of babel.ts (RFC 8966 §4). Prefixes, addresses and router ids are text.
import { formatAddress, packetAddress } from 'putnext/packet'
import { type BorrowedMblk, getBytes, messageBytes } from 'putnext/streams'

const MAGIC_AND_VERSION = 0x2a02
const [HELLO, IHU, ROUTER_ID, NEXT_HOP, UPDATE, SEQNO_REQUEST] = [4, 5, 6, 7, 8, 10]
/** Bytes of each TLV's body before its address (§4.6). */
const FIXED = { [HELLO]: 6, [IHU]: 6, [ROUTER_ID]: 10, [NEXT_HOP]: 2, [UPDATE]: 10, [SEQNO_REQUEST]: 14 }
/** The address encodings (§4.1.4), and the bytes of an address in each. */
const [WILDCARD, IPV4, IPV6, LINK_LOCAL, IPV4_VIA_IPV6] = [0, 1, 2, 3, 4]
const ADDRESS_BYTES = [0, 4, 16, 8, 4]
/** Most updates in one packet, so that it fits the smallest MTU of IPv6. */
const UPDATES_MAX = 30

/** `to` is the prefix, and `id` the router that is its origin. */
export type Update = { to: string; id: string; seqno: number; metric: number }
export type SeqnoRequest = { to: string; id: string; seqno: number; hops: number }
/** `to` is null if the message is for any neighbour, or retracts all prefixes. */
export type Message =
  | { type: 'hello'; intervalCs: number }
  | { type: 'ihu'; to: string | null; cost: number; intervalCs: number }
  | { type: 'update'; update: Update; via: string; intervalCs: number }
  | { type: 'retraction'; to: string | null }
  | { type: 'request'; request: SeqnoRequest }

const u16 = (value: number) => [(value >> 8) & 0xff, value & 0xff]
const tlv = (type: number, ...body: number[]) => [type, body.length, ...body]
const packet = (body: number[]) => Buffer.of(...u16(MAGIC_AND_VERSION), ...u16(body.length), ...body)

function encode(prefix: string) {
  const [address = '', length] = prefix.split('/')
  const { v4, v6 } = packetAddress(address)
  const whole = [...(v4 ?? v6 ?? [])].flatMap(word => [...u16(word >> 16), ...u16(word)])
  const bits = Number(length ?? 8 * whole.length)
  if (!Number.isInteger(bits) || bits < 0 || bits > 8 * whole.length)
    throw new Error(`${prefix} is no prefix`)
  return { encoding: v4 ? IPV4 : IPV6, bits, whole, bytes: whole.slice(0, Math.ceil(bits / 8)) }
}

/** Formats the first `bits` of an address. */
function textOf(bytes: Buffer, bits: number): string {
  const kept = Buffer.from(
    bytes.map((byte, at) => byte & (0xff00 >> Math.min(8, Math.max(0, bits - 8 * at)))),
  )
  return kept.length === 4 ? kept.join('.') : formatAddress(kept.toString('hex').replace(/.{4}(?!$)/g, '$&:'))
}

/** Gives a prefix or an address the form that prefixes have in messages. */
export function prefixOf(text: string): string {
  const { whole, bits } = encode(text)
  return `${textOf(Buffer.from(whole), bits)}/${bits}`
}

export const hello = (seqno: number, intervalCs: number) =>
  packet(tlv(HELLO, 0, 0, ...u16(seqno), ...u16(intervalCs)))

/** "I heard you". It names no address, so it must be sent by unicast. */
export const ihu = (cost: number, intervalCs: number) =>
  packet(tlv(IHU, WILDCARD, 0, ...u16(cost), ...u16(intervalCs)))

export function seqnoRequest({ to, id, seqno, hops }: SeqnoRequest): Buffer {
  const { encoding, bits, bytes } = encode(to)
  return packet(
    tlv(SEQNO_REQUEST, encoding, bits, ...u16(seqno), hops, 0, ...Buffer.from(id, 'hex'), ...bytes),
  )
}

/** @param ipv4 - this node's address on the link. Without one, IPv4 gets an IPv6 next hop (RFC 9229) */
export function* updates(list: Update[], intervalCs: number, ipv4?: string) {
  const nextHop = ipv4 ? tlv(NEXT_HOP, IPV4, 0, ...encode(ipv4).whole) : []
  const tlvs = list.map(({ to, id, seqno, metric }) => {
    const { encoding, bits, bytes } = encode(to)
    const head = [encoding === IPV4 && !ipv4 ? IPV4_VIA_IPV6 : encoding, 0, bits, 0]
    const update = tlv(UPDATE, ...head, ...[intervalCs, seqno, metric].flatMap(u16), ...bytes)
    return [...tlv(ROUTER_ID, 0, 0, ...Buffer.from(id, 'hex')), ...update]
  })
  while (tlvs.length > 0) yield packet([nextHop, ...tlvs.splice(0, UPDATES_MAX)].flat())
}

function* tlvsIn(bytes: Buffer) {
  for (let at = 0; at < bytes.length;) {
    const type = bytes.readUInt8(at++)
    if (type === 0) continue // one byte of padding
    const end = at + 1 + (bytes[at] ?? 0)
    if (end > bytes.length) return
    yield { type, body: bytes.subarray(at + 1, end) }
    at = end
  }
}

/** Yields the valid messages of a packet. Earlier TLVs set defaults for later ones (§4.5). */
export function* parse(data: BorrowedMblk, sender: string): Generator<Message> {
  const all = Buffer.alloc(messageBytes(data))
  getBytes(data, 0, all)
  if (all.length < 4 || all.readUInt16BE(0) !== MAGIC_AND_VERSION) return
  if (all.length < 4 + all.readUInt16BE(2)) return
  const prefixes: Buffer[] = []
  const nextHops = new Map([[IPV6, sender]])
  let id: string | undefined
  for (const { type, body } of tlvsIn(all.subarray(4, 4 + all.readUInt16BE(2)))) {
    const fixed = FIXED[type]
    if (fixed === undefined || body.length < fixed) continue
    const encoding = type === HELLO || type === ROUTER_ID ? WILDCARD : body.readUInt8(0)
    const size = ADDRESS_BYTES[encoding] ?? -1
    const bits = type === UPDATE ? body.readUInt8(2) : type === SEQNO_REQUEST ? body.readUInt8(1) : 8 * size
    const [flags, omitted] = type === UPDATE ? [body.readUInt8(1), body.readUInt8(3)] : [0, 0]
    const end = fixed + Math.ceil(bits / 8) - omitted
    if (bits > 8 * size || end < fixed || end > body.length || (omitted > 0 && !prefixes[encoding])) continue
    const implied = Buffer.from(encoding === LINK_LOCAL ? 'fe80000000000000' : '', 'hex')
    const head = prefixes[encoding]?.subarray(0, omitted) ?? Buffer.of()
    const bytes = Buffer.concat([implied, head, body.subarray(fixed, end)], size === 4 ? 4 : 16)
    // IPv4-mapped addresses, and link-local ones outside fe80::/64, are invalid.
    if (size > 4 && /^(0{20}ffff|(?!fe80{13})fe[89ab])/.test(bytes.toString('hex'))) continue
    const length = 8 * implied.length + bits
    const to = encoding === WILDCARD ? null : `${textOf(bytes, length)}/${length}`
    const family = encoding === IPV4 ? IPV4 : IPV6
    if (flags & 0x80) prefixes[encoding] = bytes
    if (flags & 0x40) id = bytes.toString('hex').padStart(16, '0').slice(-16)
    if (type === ROUTER_ID) id = body.toString('hex', 2, 10)
    if (type === NEXT_HOP && to && encoding !== IPV4_VIA_IPV6) nextHops.set(family, textOf(bytes, length))
    // §4.4: a TLV with an unknown mandatory sub-TLV is ignored.
    if (tlvsIn(body.subarray(end)).some(sub => sub.type >= 128)) continue
    const word = (at: number) => body.readUInt16BE(at)
    const via = nextHops.get(family)
    if (type === HELLO && word(4) > 0) yield { type: 'hello', intervalCs: word(4) }
    else if (type === IHU) yield { type: 'ihu', to, cost: word(2), intervalCs: word(4) }
    else if (type === UPDATE && word(8) === 0xffff) yield { type: 'retraction', to }
    else if (type === UPDATE && to && id && via)
      yield { type: 'update', update: { to, id, seqno: word(6), metric: word(8) }, via, intervalCs: word(4) }
    else if (type === SEQNO_REQUEST && to) {
      const request = { to, id: body.toString('hex', 6, 14), seqno: word(2), hops: body.readUInt8(4) }
      yield { type: 'request', request }
    }
  }
}
