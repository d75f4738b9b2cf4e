/**
 * The "copy" module, which sits at every layer boundary in `bench copies`. It passes data through, copies it, or makes
 * it contiguous, so all arms can use the same modules. On a link it can also hide the device's offloads.
 */
import { type Counters, makeCounters } from '../../../stack/base/counters.ts'
import { CTL_LINK_INFO, controlCode, maskLinkCapabilities } from '../../../stack/streams/link-info.ts'
import { allocb, copyHead, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { HEADROOM_BYTES, SUPER_BLOCK_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA, M_PROTO } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Queue } from '../../../stack/streams/queue.ts'

/**
 * `pass` leaves the data alone. `copy` copies it into new blocks, like a layer with its own buffers. `linearise` copies
 * only data that spans several blocks (pullupmsg(9F) of the whole message).
 */
export type CopyMode = 'pass' | 'copy' | 'linearise'

export interface CopyModuleOptions {
  /** `pass` by default. */
  readonly how?: CopyMode
  /** `LINK_*` bits that are hidden from the modules above; none by default. */
  readonly hide?: number
}

const COUNTERS = ['copies', 'copied-bytes', 'no-buffers'] as const

interface CopyState {
  readonly how: CopyMode
  readonly hide: number
  /** `no-buffers` counts messages passed on uncopied because no block was free. */
  readonly counters: Counters<(typeof COUNTERS)[number]>
}

export const copyModule: ModuleInfo<CopyState> = builtIn({
  name: 'copy',
  hiwat: 65_536,
  lowat: 16_384,
  open: (_q, options) => {
    const { how = 'pass', hide = 0 } = (options ?? {}) as CopyModuleOptions
    return { how, hide, counters: makeCounters(COUNTERS) }
  },
  close: () => {},
  read: { put },
  write: { put },
  counters: ({ counters }) => counters,
  describe: ({ how, hide }) => ({ how, hide }),
})

function put(q: Queue<CopyState>, mp: Mblk): void {
  const { state } = q
  if (mp.type === M_DATA) {
    if (state.how !== 'pass') mp = copyOrPass(state, mp)
  } else if (mp.type === M_PROTO) {
    // Between IP and a transport, data follows a control block. Skip that block: every layer rebuilds it anyway.
    const data = mp.cont
    if (state.how !== 'pass' && data !== null) mp.cont = copyOrPass(state, data)
  } else if (state.hide !== 0 && controlCode(mp) === CTL_LINK_INFO) maskLinkCapabilities(mp, state.hide)
  putnext(q, mp)
}

/** @param mp - consumed @returns the same bytes in unshared blocks; `mp` itself if no block is available */
function copyOrPass(state: CopyState, mp: Mblk): Mblk {
  const size = messageBytes(mp)
  if (size === 0 || (state.how === 'linearise' && mp.cont === null)) return mp
  const copy = copyOf(mp, size)
  if (copy === null) {
    state.counters['no-buffers']++
    return mp
  }
  state.counters.copies++
  state.counters['copied-bytes'] += size
  freemsg(mp)
  return copy
}

/** Copies a message into as few blocks as possible. @param mp - borrowed */
function copyOf(mp: Mblk, size: number): Mblk | null {
  const { arena } = mp.dblk
  let first: Mblk | null = null
  let last: Mblk | null = null
  for (let done = 0; done < size;) {
    const part = Math.min(size - done, SUPER_BLOCK_BYTES - HEADROOM_BYTES)
    const bp = allocb(arena, part, HEADROOM_BYTES)
    if (bp === null) {
      if (first !== null) freemsg(first)
      return null
    }
    readMessage(mp, done, bp.dblk.bytes, bp.wptr, part, 'stack')
    bp.wptr += part
    done += part
    if (last === null) {
      copyHead(bp, mp)
      bp.at = mp.at
      first = bp
    } else last.cont = bp
    last = bp
  }
  return first
}
