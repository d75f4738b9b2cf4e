/** Converts values to XDR bytes and back, for storage. */
import { unfilled } from '../../../stack/base/unfilled.ts'
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { XdrCodec } from './codec.ts'
import { XdrDecoder } from './decoder.ts'
import { XdrEncoder } from './encoder.ts'
import { decodeMessage, encodeMessage } from './message.ts'

/** Arena size. Generous, since untouched memory costs nothing. */
const ARENA_BYTES = 32 * 1024 * 1024

/** Arena shared by all instances. It is empty between calls. */
let arena: Arena | null = null

export class XdrBytes {
  private readonly arena = (arena ??= new Arena({ sizeBytes: ARENA_BYTES, viewLimit: 64 }))
  private readonly encoder = new XdrEncoder(this.arena)
  private readonly decoder = new XdrDecoder({}, true)

  /** @throws XdrError if the value is not of the type */
  encode<T>(of: XdrCodec<T>, value: T): Uint8Array {
    const mp = encodeMessage(this.encoder, of, value)
    const bytes = unfilled(msgdsize(mp))
    readMessage(mp, 0, bytes, 0, bytes.length, 'edge')
    freemsg(mp)
    return bytes
  }

  /**
   * @param bytes - must not change afterwards: longer opaque values are views of them
   * @throws XdrError if the bytes are not exactly one value of the type
   */
  decode<T>(of: XdrCodec<T>, bytes: Uint8Array): T {
    const mp = esballoc(this.arena, bytes, () => {})!
    try {
      return decodeMessage(this.decoder, of, mp)
    } finally {
      freemsg(mp)
    }
  }
}
