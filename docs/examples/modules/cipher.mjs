// @ts-check
/**
 * Encrypts a link. Push it on both ends, with the same `secret`. It drops packets that were not encrypted with that key.
 *
 * If more than two nodes share the link, list the addresses of the other nodes with the key under `peers`. The packets
 * of all other nodes then pass unchanged.
 *
 * This is only an example: it never changes its key, and accepts replayed packets. For real secrets, use WireGuard.
 *
 * Each packet is wrapped in a copy of its IP header, so that routers can still forward it:
 *
 *   | header, with protocol 253 | nonce, 12 bytes | the whole packet, AES-128-GCM | tag, 16 bytes |
 */
import { createCipheriv, createDecipheriv, createHash } from 'node:crypto'
import { Packet, PacketReader } from 'putnext/packet'
import {
  CTL_LINK_INFO,
  controlCode,
  freemsg,
  LINK_CSUM,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  M_CTL,
  M_DATA,
  maskLinkCapabilities,
  messageFrom,
  msgdsize,
  narrowLink,
  putnext,
  readMessage,
  readOptions,
  unshare,
} from 'putnext/streams'

/** For experiments (RFC 3692). */
const PROTOCOL = 253
const NONCE_BYTES = 12
const TAG_BYTES = 16
/** The longest header that is copied: IPv6, or IPv4 with all its options. */
const HEADER_BYTES_MAX = 60
const PACKET_BYTES_MAX = 65_535
/** A device can neither checksum nor split an encrypted packet. */
const UNWANTED = LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO

const reader = new PacketReader()
const outer = new Packet()

/**
 * @typedef {object} State
 * @property {Buffer} key
 * @property {readonly import('putnext/packet').PacketAddress[] | null} peers null for all nodes on the link
 * @property {Buffer} nonce its last four bytes count the packets
 * @property {Buffer} packet the bytes of the current packet
 * @property {{ sealed: number, opened: number, refused: number }} counters
 */

/** @type {import('putnext/streams').ModuleInfo<State>} */
export const cipher = {
  name: 'cipher',
  hiwat: 65_536,
  lowat: 16_384,
  open: (q, options) => ({
    ...readOptions('cipher', options, settingsOf),
    nonce: newNonce(q),
    packet: Buffer.alloc(PACKET_BYTES_MAX),
    counters: { sealed: 0, opened: 0, refused: 0 },
  }),
  close: () => {},
  write: { put: seal },
  read: { put: open },
  counters: state => state.counters,
}

/**
 * Encrypts an outgoing packet.
 * @param {import('putnext/streams').Queue<State>} q
 * @param {import('putnext/streams').Mblk} mp
 */
function seal(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  const { key, peers, packet, counters } = q.state
  reader.read(mp)
  if (peers !== null && !peers.some(peer => reader.destinationIs(peer))) return putnext(q, mp)
  const bytes = msgdsize(mp)
  readMessage(mp, 0, packet, 0, bytes, 'stack')
  const header = headerBytes()
  // GCM is broken if a nonce is used twice.
  if (q.state.nonce.readUInt32BE(8) === 0xffff_ffff) q.state.nonce = newNonce(q)
  const { nonce } = q.state
  nonce.writeUInt32BE(nonce.readUInt32BE(8) + 1, 8)
  const sealing = createCipheriv('aes-128-gcm', key, nonce)
  const body = sealing.update(packet.subarray(0, bytes))
  sealing.final()
  const whole = Buffer.concat([packet.subarray(0, header), nonce, body, sealing.getAuthTag()])
  counters.sealed++
  send(q, mp, whole, true)
}

/**
 * Decrypts an incoming packet.
 * @param {import('putnext/streams').Queue<State>} q
 * @param {import('putnext/streams').Mblk} mp
 */
function open(q, mp) {
  if (mp.type === M_CTL && controlCode(mp) === CTL_LINK_INFO) {
    const info = unshare(mp)
    if (info === null) return
    maskLinkCapabilities(info, UNWANTED)
    narrowLink(info, HEADER_BYTES_MAX + NONCE_BYTES + TAG_BYTES)
    return putnext(q, info)
  }
  if (mp.type !== M_DATA) return putnext(q, mp)
  const { key, peers, packet, counters } = q.state
  reader.read(mp)
  if (peers !== null && !peers.some(peer => reader.sourceIs(peer))) return putnext(q, mp)
  const bytes = Math.min(msgdsize(mp), PACKET_BYTES_MAX)
  readMessage(mp, 0, packet, 0, bytes, 'stack')
  const plain = opened(packet.subarray(0, bytes), key)
  if (plain === null) {
    counters.refused++
    return freemsg(mp)
  }
  counters.opened++
  send(q, mp, plain, false)
}

/**
 * @param {Buffer} whole
 * @param {Buffer} key
 * @returns {Buffer | null} null if the packet was not encrypted with this key
 */
function opened(whole, key) {
  const header = headerBytes()
  const start = header + NONCE_BYTES
  const end = whole.length - TAG_BYTES
  if (end <= start || reader.protocol !== PROTOCOL) return null
  const opening = createDecipheriv('aes-128-gcm', key, whole.subarray(header, start))
  opening.setAuthTag(whole.subarray(end))
  const plain = opening.update(whole.subarray(start, end))
  try {
    opening.final()
    return plain
  } catch {
    return null
  }
}

/**
 * Makes a nonce of eight random bytes and a counter. In virtual time, the bytes are the same in each run.
 * @param {import('putnext/streams').Queue<State>} q
 * @returns {Buffer}
 */
function newNonce({ stream: { runtime } }) {
  const nonce = Buffer.alloc(NONCE_BYTES)
  nonce.writeInt32BE(runtime.identity.int32(), 0)
  nonce.writeInt32BE(runtime.identity.int32(), 4)
  return nonce
}

/**
 * Frees a message, and sends `bytes` in its place.
 * @param {import('putnext/streams').Queue<State>} q
 * @param {import('putnext/streams').Mblk} mp
 * @param {Buffer} bytes
 * @param {boolean} isSealed
 */
function send(q, mp, bytes, isSealed) {
  const { nextHop } = mp
  freemsg(mp)
  const next = messageFrom(q.stream.runtime.arena, bytes, 0, bytes.length, 'stack')
  // Without a free block the packet is lost, as it could be on any link.
  if (next === null) return
  next.nextHop = nextHop
  const ready = isSealed ? wrapHeader(next) : next
  if (ready !== null) putnext(q, ready)
}

/** Size of the IP header that `reader` has read, without IPv6's extension headers. */
const headerBytes = () => (reader.family === 6 ? 40 : (reader.u8(0) & 15) * 4)

/**
 * Gives the copied header the new length and protocol. The setters mend IPv4's checksum, and the payload has none.
 * @param {import('putnext/streams').Mblk} mp
 */
function wrapHeader(mp) {
  outer.open(mp)
  if (outer.family === 6) {
    outer.set16(4, outer.size - 40)
    outer.set8(6, PROTOCOL)
  } else {
    outer.set16(2, outer.size)
    // The packet inside may be a fragment. This one is whole.
    outer.set16(6, 0)
    outer.set8(9, PROTOCOL)
  }
  return outer.take()
}

/**
 * @param {import('putnext/packet').PacketModuleOptions} options
 * @returns {Pick<State, 'key' | 'peers'>}
 */
function settingsOf(options) {
  const secret = options.text('secret')
  if (secret.length < 8) options.refuse('"secret" needs at least 8 characters, the same at both ends')
  const peers = options.list('peers', peer => options.address(peer), [])
  if (peers.length === 0 && options.given.peers != null)
    options.refuse('"peers" is empty: list their addresses, or leave it out to encrypt for all nodes')
  return {
    key: createHash('sha256').update(secret).digest().subarray(0, 16),
    peers: peers.length > 0 ? peers : null,
  }
}

/** For "putnext module check". */
export const compliance = {
  transparent: false,
  open: { secret: 'only a test' },
  bad: [
    undefined,
    {},
    { secret: 'short' },
    { secret: 'long enough', more: 1 },
    { secret: 'long enough', peers: ['web'] },
    { secret: 'long enough', peers: [] },
  ],
}
