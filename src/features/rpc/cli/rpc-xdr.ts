/** Converts between values and the base64-encoded XDR used in call requests. */

import { encodeMessage, type XdrCodec, XdrDecoder, XdrEncoder } from '../../../distributed/rpc/xdr/index.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'

const ARENA_BYTES = 4 * 1024 * 1024

/** @throws XdrError if the value is not of the type */
export function toBase64<T>(codec: XdrCodec<T>, value: T): string {
  const mp = encodeMessage(new XdrEncoder(new Arena({ sizeBytes: ARENA_BYTES })), codec, value, 'args')
  const size = messageBytes(mp)
  const bytes = Buffer.alloc(size)
  if (size > 0) readMessage(mp, 0, bytes, 0, size, 'edge')
  freemsg(mp)
  return bytes.toString('base64')
}

/** @throws XdrError if the bytes do not begin with a value of the type */
export function fromBase64<T>(codec: XdrCodec<T>, text: string): T {
  const arena = new Arena({ sizeBytes: ARENA_BYTES })
  const mp = esballoc(arena, Buffer.from(text, 'base64'), () => {})
  if (mp === null) throw new StackError('ERR_NO_BUFFERS', 'no foreign block is left')
  const decoder = new XdrDecoder()
  try {
    decoder.start(mp, 'result')
    const value = codec.decode(decoder)
    // Allow trailing bytes, as C clients do.
    decoder.leave()
    return value
  } finally {
    freemsg(mp)
  }
}
