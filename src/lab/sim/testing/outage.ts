/** A module right above a link's driver, with which a rule breaks that link and repairs it. */
import * as link from '../../../stack/streams/link-info.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Stream } from '../../../stack/streams/stream.ts'

/** Each kind of outage, as the words of a rule's name. In both, all packets are lost. */
export const OUTAGES = { carrier: 'a loss of the carrier', silent: 'a silent loss of all packets' } as const
export type OutageKind = keyof typeof OUTAGES
export const OUTAGE_KINDS = Object.keys(OUTAGES) as OutageKind[]

function put(q: AnyQueue, mp: Mblk): void {
  const { kind }: LinkBreaker = q.state
  if (kind !== null && mp.type === M_DATA) return freemsg(mp)
  if (kind !== 'carrier' || link.controlCode(mp) !== link.CTL_LINK_INFO) return putnext(q, mp)
  const info = { ...link.readLinkInfo(mp)!, up: false }
  freemsg(mp)
  putnext(q, link.makeLinkInfo(q.stream.runtime.arena, info)!)
}

const breakerModule: ModuleInfo<LinkBreaker> = builtIn({
  name: 'breaker',
  hiwat: 2,
  lowat: 1,
  open: (_q, breaker) => breaker as LinkBreaker,
  close() {},
  read: { put },
  write: { put },
})

export class LinkBreaker {
  kind: OutageKind | null = null
  private readonly queues: AnyQueue[] = []

  /** Makes the stream one of those that break together. Call it before other modules are pushed. */
  add(stream: Stream): Stream {
    stream.push(breakerModule, this)
    this.queues.push(stream.find(breakerModule.name).other)
    return stream
  }

  /** @param kind - null repairs the links */
  set(kind: OutageKind | null): void {
    const changesCarrier = kind === 'carrier' || this.kind === 'carrier'
    this.kind = kind
    // The driver's answer passes this module, which corrects it.
    if (changesCarrier) for (const q of this.queues) putnext(q, link.makeLinkQuery(q.stream.runtime.arena)!)
  }
}
