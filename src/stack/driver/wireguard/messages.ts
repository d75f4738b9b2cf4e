/** The four messages of WireGuard (§5.4.2 to §5.4.7 of its paper). Integers are little-endian. */
import { TAG_BYTES } from './primitives.ts'

/** Message types. The first word of a message is its type, with three reserved bytes of zero. */
export const INITIATION = 1
export const RESPONSE = 2
export const COOKIE_REPLY = 3
export const DATA = 4

/** Offset of the sender's index in an initiation and in a response. */
export const SENDER = 4

export const INITIATION_EPHEMERAL = 8
export const INITIATION_STATIC = 40
export const INITIATION_TIMESTAMP = 88
export const INITIATION_BYTES = 148

export const RESPONSE_RECEIVER = 8
export const RESPONSE_EPHEMERAL = 12
export const RESPONSE_EMPTY = 44
export const RESPONSE_BYTES = 92

/** Offsets of the two MACs of an initiation or a response, from its end. */
export const MAC1 = -32
export const MAC2 = -16

/** Offset of the receiver's index in a cookie reply and in a data message. */
export const RECEIVER = 4

export const COOKIE_NONCE = 8
export const COOKIE_SEALED = 32
export const COOKIE_REPLY_BYTES = 64

export const DATA_COUNTER = 8
export const DATA_HEADER_BYTES = 16
export const DATA_OVERHEAD_BYTES = DATA_HEADER_BYTES + TAG_BYTES
