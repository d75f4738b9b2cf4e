/** A minimal module and driver, used as placeholders and to measure the cost of the plumbing itself. */

import { type Counters, declareCounters, plainCounters, TALLY } from '../base/counters.ts'
import { LINK_CSUM, LINK_TRUSTED, LINK_TSO4, LINK_TSO6, LINK_USO } from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import { builtIn, type DriverInfo, type ModuleInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { Queue } from '../streams/queue.ts'
import { driverControl } from './driver-control.ts'

/** Module "null": passes everything on. Its cost is the price of a module (`putnext bench modules`). */
export const nullModule: ModuleInfo<null> = builtIn({
  name: 'null',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext },
})

const COUNTERS = declareCounters({
  messages: TALLY,
  bytes: TALLY,
})

/** Counters of a `discard` driver. @sealed */
export interface Discard {
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
}

const DISCARD_LINK = {
  mtu: 65_535,
  capabilities: LINK_CSUM | LINK_TSO4 | LINK_TSO6 | LINK_USO | LINK_TRUSTED,
  up: true,
}

/** Driver "discard": counts and frees every packet, and never sends one. */
export const discardDriver: DriverInfo<Discard> = builtIn({
  driver: true,
  name: 'discard',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => ({ counters: plainCounters(COUNTERS) }),
  close: () => {},
  read: { put: putnext },
  write: { put: discardPut },
  counters: ({ counters }) => counters,
})

function discardPut(q: Queue<Discard>, mp: Mblk): void {
  if (mp.type !== M_DATA) return driverControl(q, mp, DISCARD_LINK)
  const { counters } = q.state
  counters.messages++
  counters.bytes += messageBytes(mp)
  freemsg(mp)
}
