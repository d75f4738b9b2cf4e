/** A view of the IP packet in an Ethernet frame, for filters. */

import { ETHERNET_HEADER_SIZE } from '../../base/wire.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'

/** The fields of a message that filters read. */
type View = { -readonly [Key in 'bytes' | 'rptr' | 'wptr' | 'cont']: BorrowedMblk[Key] }

export class FramedPacket {
  private readonly view: View = { bytes: new Uint8Array(), rptr: 0, wptr: 0, cont: null }

  /** @returns a view that is valid until the next call */
  of(frame: BorrowedMblk): BorrowedMblk {
    const { view } = this
    let left = ETHERNET_HEADER_SIZE
    let block = frame
    while (left > block.wptr - block.rptr && block.cont !== null) {
      left -= block.wptr - block.rptr
      block = block.cont
    }
    view.bytes = block.bytes
    view.rptr = Math.min(block.rptr + left, block.wptr)
    view.wptr = block.wptr
    view.cont = block.cont
    return view as BorrowedMblk
  }
}
