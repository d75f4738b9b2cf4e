/** The module "(outbound)" stands above and below other modules, and leads incoming packets past them. */

import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type ModuleInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { Queue } from '../streams/queue.ts'

/** No registry has this module: only labs use it, and only in pairs. */
export const OUTBOUND = '(outbound)'

/** Its option, and its state, is true for the lower one of a pair. */
export const outboundModule: ModuleInfo<boolean> = builtIn({
  name: OUTBOUND,
  // Packets leave the upper one without having entered it, so it cannot be judged.
  packets: 'none',
  hiwat: 65_536,
  lowat: 16_384,
  open: (_, options) => options === true,
  close: () => {},
  read: { put: bypass },
  write: { put: putnext },
})

function bypass(q: Queue<boolean>, mp: Mblk): void {
  let upper: AnyQueue | null = q.state && mp.type === M_DATA ? q.next : null
  while (upper !== null && upper.info !== outboundModule) upper = upper.next
  putnext(upper ?? q, mp)
}

/** The argument of `Stream.push` for a module's name in a link's list. */
export const pushable = (name: string): string | ModuleInfo<boolean> =>
  name === OUTBOUND ? outboundModule : name
