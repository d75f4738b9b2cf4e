import { once } from 'node:events'
import { Socket } from 'node:net'
import { expect, it } from 'vitest'
import { missing, shim, titleWithSkipReason } from '../../host/testing/requirements.ts'
import { RelayEnd } from './relay-end.ts'

const reason = missing('shim')

it.skipIf(reason !== '')(
  titleWithSkipReason('what was written before the other end closed is kept', reason),
  async () => {
    const ends = new Int32Array(2)
    expect(shim!.unixPair(ends)).toBe(0)
    const near = new RelayEnd(ends[0]!)
    const far = new Socket({ fd: ends[1]!, readable: true, writable: true, allowHalfOpen: true })
    const written = Buffer.from(Uint8Array.from({ length: 150_000 }, (_, at) => at % 251))
    far.end(written)
    await once(far, 'finish')
    far.destroy()
    await once(far, 'close')
    near.write('nobody reads this')
    await expect(once(near, 'close')).rejects.toThrow('EPIPE')
    expect(Buffer.concat(near.unread).equals(written)).toBe(true)
  },
)
