/**
 * The datagrams between the relays of a lab. A message, such as a frame, is cut into chunks that fit any path, so no
 * link depends on the outer MTU or on IP fragments. Integers are little-endian.
 *
 *     in the clear: version (2), sending machine (2), salt (8), counter (8)
 *     encrypted:    tunnel (4), length of the message (4), index of the chunk (2), kind (2), the chunk
 *     tag (16)
 *
 * The tag also protects the clear fields: the first three go into the key, and the counter is the nonce.
 */
import { deriveKeys, TAG_BYTES } from '../../stack/driver/wireguard/primitives.ts'

export const TUNNEL_VERSION = 1

/** Offsets in a datagram. */
export const [AT_VERSION, AT_SENDER, AT_SALT, AT_COUNTER, AT_SEALED] = [0, 2, 4, 12, 20]
/** Offsets in its plain text. */
export const [AT_TUNNEL, AT_LENGTH, AT_INDEX, AT_KIND, AT_PIECE] = [0, 4, 8, 10, 12]

/** Kinds of messages. A frame begins with its virtio header, so GSO packets cross as they cross a veth. */
export const [FRAME, STATE, PROBE, PROBE_REPLY] = [0, 1, 2, 3]

/** Size of a full datagram: IPv6's least MTU, less the headers of IPv6 and UDP. */
export const DATAGRAM_BYTES = 1_232
export const OVERHEAD_BYTES = AT_SEALED + AT_PIECE + TAG_BYTES
export const CHUNK_BYTES = DATAGRAM_BYTES - OVERHEAD_BYTES
/** Most chunks of a message. They hold the largest IP packet with its virtio, Ethernet and VLAN headers. */
export const CHUNKS_MAX = 56
export const MESSAGE_BYTES_MAX = CHUNKS_MAX * CHUNK_BYTES

/**
 * Derives the key for one direction between two machines.
 * @param salt - 64 random bits that the sender chose at its start, so a second start repeats no nonce under one key
 */
export function directionKey(labKey: Uint8Array, from: number, to: number, salt: Int32Array): Uint8Array {
  const label = `putnext tunnel ${TUNNEL_VERSION} from ${from} to ${to} salt ${salt.join(' ')}`
  return deriveKeys(labKey, Buffer.from(label))[0]
}
