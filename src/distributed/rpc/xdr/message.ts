/** Encodes and decodes a message that consists of one value, with nothing before or after it. */
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { XdrCodec } from './codec.ts'
import type { XdrDecoder } from './decoder.ts'
import type { XdrEncoder } from './encoder.ts'

/**
 * Encodes one value as a message, with the codec `of`.
 * @param root - first part of the path in errors
 * @returns an owned message
 * @throws XdrError if the value is not of the type, or no block is left
 * @example
 * ```js
 * import { Arena, freemsg, messageBytes } from 'putnext/streams'
 * import { decodeMessage, encodeMessage, XdrDecoder, XdrEncoder, xdrArray, xdrInt } from 'putnext/xdr'
 *
 * const numbers = xdrArray(xdrInt, 10)
 * const mp = encodeMessage(new XdrEncoder(new Arena()), numbers, [1, 2, 3])
 * console.log(messageBytes(mp), decodeMessage(new XdrDecoder(), numbers, mp))
 * freemsg(mp)
 * ```
 * Output:
 * ```text
 * 16 [ 1, 2, 3 ]
 * ```
 */
export function encodeMessage<T>(xdr: XdrEncoder, of: XdrCodec<T>, value: T, root = ''): Mblk {
  try {
    xdr.start(root)
    xdr.put(value, of)
    return xdr.finish()
  } catch (error) {
    // A user's codec or getter may throw anything.
    xdr.abort()
    throw error
  }
}

/**
 * Decodes one value from a message, with the codec `of`.
 * @param mp - borrowed
 * @throws XdrError if the message is not exactly one value of the type
 */
export function decodeMessage<T>(xdr: XdrDecoder, of: XdrCodec<T>, mp: BorrowedMblk, root = ''): T {
  try {
    xdr.start(mp, root)
    const value = of.decode(xdr)
    xdr.finish()
    return value
  } catch (error) {
    xdr.abort()
    throw error
  }
}
