// Secure conversations: write the receiving end. Both ends have a fresh key, as after a handshake of TLS.
// Check it with: putnext course check conversations
import { createCipheriv, createDecipheriv } from 'node:crypto'

const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16

/** Returns a function that seals a text:  | nonce, which ends with the datagram's number | encrypted text | tag |  */
export function makeSender(key) {
  let number = 0
  return text => {
    const nonce = Buffer.alloc(NONCE_BYTES)
    nonce.writeUInt32BE(++number, NONCE_BYTES - 4)
    const cipher = createCipheriv(CIPHER, key, nonce)
    return Buffer.concat([nonce, cipher.update(text, 'utf8'), cipher.final(), cipher.getAuthTag()])
  }
}

/**
 * Returns a function that gets each datagram, and returns its text, or null to drop it. It never throws.
 * The network loses datagrams; Mallory changes them, repeats them, and makes up her own.
 *
 *   const decipher = createDecipheriv(CIPHER, key, nonce)
 *   decipher.setAuthTag(tag)
 *   decipher.update(bytes)   returns decrypted bytes, which prove nothing yet
 *   decipher.final()         throws unless the tag fits the key, the nonce and those bytes
 */
export function makeReceiver(key) {
  // The hole begins.
  let newest = 0
  return datagram => {
    if (datagram.length < NONCE_BYTES + TAG_BYTES) return null
    const number = datagram.readUInt32BE(NONCE_BYTES - 4)
    if (number <= newest) return null
    const decipher = createDecipheriv(CIPHER, key, datagram.subarray(0, NONCE_BYTES))
    decipher.setAuthTag(datagram.subarray(-TAG_BYTES))
    const text = decipher.update(datagram.subarray(NONCE_BYTES, -TAG_BYTES))
    try {
      decipher.final()
    } catch {
      return null
    }
    // The number counts only now: a forged one must not shut out the real datagrams.
    newest = number
    return text.toString()
  }
  // The hole ends.
}
