/**
 * No-op modules, each with its own code, so that each needs an indirect call as real modules do.
 * V8 would inline shared code.
 */

import { putnext as checkedPutnext } from '../../../stack/checks/calls/queues.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { type AnyModule, builtIn, type PutProcedure } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Queue } from '../../../stack/streams/queue.ts'

type Q = Queue<null>

// Repeated on purpose: V8 compiles each arrow separately, but closures from a factory would share code.
const PUTS: readonly PutProcedure<null>[] = [
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
  (q: Q, mp: Mblk) => putnext(q, mp),
]

const CHECKED_PUTS: readonly PutProcedure<null>[] = [
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
  (q: Q, mp: Mblk) => checkedPutnext(q, mp),
]

const makeModule = (put: PutProcedure<null>, index: number): AnyModule => ({
  name: `null-${index + 1}`,
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close: () => {},
  read: { put },
  write: { put },
})

/** `null-1` to `null-16`. */
export const NULL_MODULES: readonly AnyModule[] = PUTS.map(makeModule).map(builtIn)

/** Modules as a user writes them, whose calls are checked. */
export const USER_MODULES: readonly AnyModule[] = CHECKED_PUTS.map(makeModule)
