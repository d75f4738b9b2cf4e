// Secure conversations: write the receiving end of TLS 1.3, from the moment when the handshake has given it its keys.
// Check it with: putnext course check conversations
import { createDecipheriv } from 'node:crypto'

const CIPHER = 'aes-128-gcm'
const HEADER_BYTES = 5
const TAG_BYTES = 16

/** Returns the nonce of a record. The sender counts its records from 0, and does not send their numbers. */
export function nonceOf(iv, number) {
  const nonce = Buffer.from(iv)
  nonce.writeUInt32BE((nonce.readUInt32BE(8) ^ number) >>> 0, 8)
  return nonce
}

/** Returns the text in a decrypted record, whose last byte only says that it is data. */
export const textOf = plain => plain.subarray(0, -1).toString()

/**
 * Returns a function that gets each record, and returns its text, or null to refuse it. It never throws.
 * A record is  | header | encrypted bytes | tag |.  Mallory changes, repeats, removes and invents records.
 * TCP has repaired all accidents, so one bad record means an attack: accept nothing after it.
 *
 *   const decipher = createDecipheriv(CIPHER, key, nonce)
 *   decipher.setAAD(header)   the tag also covers these bytes, which are not encrypted
 *   decipher.setAuthTag(tag)  throws if the tag has a wrong length
 *   decipher.update(bytes)    returns decrypted bytes, which prove nothing yet
 *   decipher.final()          throws unless the tag fits the key, the nonce and all those bytes
 */
export function makeReceiver({ key, iv }) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
