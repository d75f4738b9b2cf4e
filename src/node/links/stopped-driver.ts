/** Stands in for a user's driver that has failed, or is not open yet. Its link is down, and all packets are dropped. */

import { declareCounters, plainCounters, REQUESTED } from '../../stack/base/counters.ts'
import { MTU_DEFAULT } from '../../stack/base/wire.ts'
import { driverControl } from '../../stack/driver/driver-control.ts'
import { LINK_FRAMES } from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../stack/streams/mblk/types.ts'
import { type AnyDriver, type AnyQueue, builtIn, type LowerInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'

const COUNTERS = declareCounters({
  'dropped-module-fault': REQUESTED,
})

/**
 * @param hasFrames - the link stays one of frames, since its modules may still send some
 * @param reason - null unless the driver has failed
 */
export function stoppedDriver(
  { name, lower }: AnyDriver,
  hasFrames: boolean,
  reason: string | null,
): AnyDriver {
  const down = { mtu: MTU_DEFAULT, capabilities: hasFrames ? LINK_FRAMES : 0, up: false }
  const counters = plainCounters(COUNTERS)
  const drop = (_q: AnyQueue, mp: Mblk): void => {
    if (mp.type === M_DATA) counters['dropped-module-fault']++
    freemsg(mp)
  }
  const marks = { hiwat: 1, lowat: 0 }
  const below: LowerInfo<null> = {
    ...marks,
    read: { put: drop },
    write: { put: putnext },
    link: () => null,
    unlink() {},
  }
  return builtIn<AnyDriver>({
    ...marks,
    driver: true,
    name,
    packets: 'ip',
    open: () => null,
    close() {},
    read: { put: putnext },
    write: { put: (q, mp) => (mp.type === M_DATA ? drop(q, mp) : driverControl(q, mp, down)) },
    counters: () => counters,
    describe: () => (reason === null ? null : { failed: reason }),
    ...(lower && { lower: below }),
  })
}
