/** A stream of modules in the cable. Both of its ends lead to other streams. */

import { declareCounters, limit } from '../../stack/base/counters.ts'
import { driverControl } from '../../stack/driver/index.ts'
import { pushable } from '../../stack/module/outbound.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  type LinkInfo,
  makeLinkQuery,
  readLinkInfo,
} from '../../stack/streams/link-info.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { canputnext, getq, putq, qenable } from '../../stack/streams/queue.ts'
import type { PushSpec } from '../../stack/streams/registry.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { Stream } from '../../stack/streams/stream.ts'

const LIMITS = declareCounters({
  behind: limit(
    'overrun',
    "dropped, because the link's modules did not keep up",
    'send fewer packets, or raise the hiwat of a module that holds packets back',
    'frame',
  ),
  wrapped: limit(
    'overrun',
    "dropped, because the link's modules cannot read them",
    'list the modules after "ether"',
    'frame',
  ),
})

/** Consumes a frame. */
export type FrameSink = (mp: Mblk) => void

const MARKS = { hiwat: 1024 * 1024, lowat: 256 * 1024, close: (): void => {} }

export class CableStage {
  readonly stream: Stream
  above: FrameSink = freemsg
  below: FrameSink = freemsg
  /** The stage for which frames wait at the bottom while it is full. */
  private outlet: CableStage | null = null
  /** The `LINK_*` bits that the modules leave. */
  capabilities = 0
  /** Number of frames that found the modules' queues full, or could not be given to them. */
  lost = 0
  private readonly label: string
  /** True once a frame that the modules cannot get has been logged. */
  hasWarned = false

  /** @param bottom - the options of a TAP device, or the link that is reported to the modules */
  constructor(
    runtime: Runtime,
    name: string,
    bottom: { readonly tap: object } | LinkInfo,
    modules: readonly PushSpec[] = [],
  ) {
    this.stream =
      'tap' in bottom
        ? Stream.open(runtime, 'tap', { name, options: bottom.tap })
        : Stream.open(runtime, this.driver(bottom), { name })
    try {
      for (const { module, options, onFault } of modules.toReversed())
        this.stream.push(pushable(module), options, onFault)
      const read = { put: (q: AnyQueue, mp: Mblk): void => this.atTop(q, mp) }
      this.stream.push(builtIn({ ...MARKS, name: 'splice', open: () => null, read, write: { put: putnext } }))
    } catch (error) {
      this.stream.close()
      throw error
    }
    this.label = `link ${this.stream.name}`
    const query = makeLinkQuery(runtime.arena)
    if (query !== null) this.down(query)
  }

  readonly down: FrameSink = mp => this.enter(this.stream.top.other, mp)
  readonly up: FrameSink = mp => this.enter(this.stream.bottom, mp)

  close(): void {
    this.stream.close()
  }

  /** Counts a frame that did not get through the modules. */
  countDrop(reason: (typeof LIMITS.names)[number]): void {
    this.lost++
    if (!this.stream.isClosed) this.stream.runtime.drops.at(LIMITS, this.label)[reason]++
  }

  waitFor(outlet: CableStage): void {
    this.outlet = outlet
    outlet.stream.onWritable = () => qenable(this.stream.bottom.other)
  }

  private get isBlocked(): boolean {
    return this.outlet !== null && !canputnext(this.outlet.stream.top.other)
  }

  private enter(q: AnyQueue, mp: Mblk): void {
    if (!this.stream.isClosed && canputnext(q)) return putnext(q, mp)
    this.countDrop('behind')
    freemsg(mp)
  }

  private atTop(q: AnyQueue, mp: Mblk): void {
    if (mp.type === M_DATA) return this.above(mp)
    if (controlCode(mp) !== CTL_LINK_INFO) return putnext(q, mp)
    this.capabilities = readLinkInfo(mp)?.capabilities ?? 0
    freemsg(mp)
  }

  private driver(link: LinkInfo): DriverInfo<null> {
    const put = (q: AnyQueue, mp: Mblk): void => {
      if (mp.type !== M_DATA) driverControl(q, mp, link)
      else if (q.first !== null || this.isBlocked) putq(q, mp)
      else this.below(mp)
    }
    const service = (q: AnyQueue): void => {
      while (q.first !== null && !this.isBlocked) this.below(getq(q)!)
    }
    return builtIn({
      ...MARKS,
      name: 'cable',
      driver: true,
      open: () => null,
      read: { put: putnext },
      write: { put, service },
    })
  }
}
