/** Converts values to XDR bytes and back, for storage. */
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import type { XdrCodec } from './codec.ts'
import { XdrDecoder } from './decoder.ts'
import { XdrEncoder } from './encoder.ts'
import { decodeMessage, encodeMessage } from './message.ts'
import { XdrOpaque } from './opaque.ts'

/** Arena size. Generous, since untouched memory costs nothing. */
const ARENA_BYTES = 32 * 1024 * 1024

/** Arena shared by all instances. It is empty between calls. */
let arena: Arena | null = null

export class XdrBytes {
  private readonly arena = (arena ??= new Arena({ sizeBytes: ARENA_BYTES }))
  private readonly encoder: XdrEncoder
  private readonly decoder = new XdrDecoder({}, true)

  /** @param borrows - saves a copy of longer opaque values. Not for a user's codec, which may reuse a buffer */
  constructor(borrows = false) {
    this.encoder = new XdrEncoder(this.arena, {}, borrows)
  }

  /** @throws XdrError if the value is not of the type */
  encode<T>(of: XdrCodec<T>, value: T): Uint8Array {
    const view = this.view(of, value)
    const bytes = view.toBytes()
    view.free()
    return bytes
  }

  /** Like {@link encode}, for a caller that copies the bytes to their place. It must free the view before it returns. */
  view<T>(of: XdrCodec<T>, value: T): XdrOpaque {
    const mp = encodeMessage(this.encoder, of, value)
    return XdrOpaque.fromMessage(mp, msgdsize(mp))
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
