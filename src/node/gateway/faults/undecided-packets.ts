/**
 * A fault for a prefix cannot judge a stand-in before `connect` has passed it and its name is resolved. So the first
 * packets of such a flow wait here for the verdict.
 */

import { formatAddress } from '../../../stack/base/address/address.ts'
import type { Timer } from '../../../stack/base/timers.ts'
import { IPPROTO_TCP, IPPROTO_UDP, SYN } from '../../../stack/base/wire.ts'
import type { PacketCursor } from '../../../stack/packet/reader.ts'
import { SHORTAGES } from '../../../stack/streams/health/drops.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Queue } from '../../../stack/streams/queue.ts'
import type { DialedAddress } from '../names/destinations.ts'
import type { GatewayFlow } from '../types.ts'

/** Most packets that wait in one fault. Further ones are dropped. */
const WAITING_MAX = 4_096

/** The flow that a packet of the program may begin; null if it begins none. */
export function flowOpenedBy(packet: PacketCursor, destination: DialedAddress): GatewayFlow | null {
  const { protocol, sourcePort } = packet
  const port = protocol === IPPROTO_TCP || protocol === IPPROTO_UDP ? sourcePort : packet.icmpIdentifier
  if (port < 0 || (protocol === IPPROTO_TCP && (packet.tcpFlags & SYN) === 0)) return null
  return { ...destination, sourceAddress: formatAddress(packet.source()!), sourcePort: port }
}

export class UndecidedPackets {
  private readonly q: Queue<unknown>
  private readonly put: (mp: Mblk) => void
  private readonly timer: Timer
  private readonly waiting = new Set<Mblk>()
  private readonly decided: Mblk[] = []

  /** @param put - takes each packet again */
  constructor(q: Queue<unknown>, put: (mp: Mblk) => void) {
    this.q = q
    this.put = put
    this.timer = q.stream.runtime.timer(q, () => this.release())
  }

  /** Hands back the packets whose verdict has come. Call it before a later packet, which must not overtake them. */
  release(): void {
    if (this.decided.length === 0) return
    for (const mp of this.decided.splice(0)) if (this.waiting.delete(mp)) this.put(mp)
  }

  hold(mp: Mblk, verdict: Promise<unknown>): void {
    if (this.waiting.size >= WAITING_MAX) {
      this.q.stream.runtime.drops.at(SHORTAGES, 'gateway').overrun++
      return freemsg(mp)
    }
    this.waiting.add(mp)
    void verdict.then(() => {
      const { timers, clock } = this.q.stream.runtime
      if (this.waiting.has(mp) && this.decided.push(mp) === 1) timers.arm(this.timer, clock.now())
    })
  }

  close(): void {
    this.q.stream.runtime.timers.cancel(this.timer)
    for (const mp of this.waiting) freemsg(mp)
    this.waiting.clear()
  }
}
