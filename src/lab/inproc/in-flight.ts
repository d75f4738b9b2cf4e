/**
 * Delayed packets wait in their sender's `impair`. When the sender ends they move to the receiver's memory,
 * and wait there for the rest of their time.
 *
 * Queued packets move too, with the times that the present rate gives them, so a later rate does not apply to them.
 */

import { Wires } from '../../node/links/wires.ts'
import { instant } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { WireEnd } from '../../stack/driver/wire.ts'
import { Impair, ImpairLine } from '../../stack/module/impair/impair.ts'
import { Spill, unpark } from '../../stack/module/impair/spill.ts'
import { SHORTAGES } from '../../stack/streams/health/drops.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { AnyQueue } from '../../stack/streams/module.ts'
import { putnext } from '../../stack/streams/putnext.ts'
import { bcanput, putq, rmvq } from '../../stack/streams/queue.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import type { ImpairInput } from '../topology/schema.ts'

class Arrivals {
  private readonly line = new ImpairLine('packets in flight')
  /** When the link has sent the last of these packets, on the receiver's clock. */
  sentAt = 0
  private readonly spill = new Spill()
  private readonly timer = new Timer(() => this.deliver())
  private readonly q: AnyQueue

  /** @param q - the read queue of the receiver's end of the wire */
  constructor(q: AnyQueue) {
    this.q = q
    q.stream.runtime.ends.add(() => this.discard())
  }

  /**
   * Takes the packets of the sender's lowest `count` impairments. Each passes those below it, whose delays add up.
   * @param startUs - when the remaining delays begin, on the receiver's clock
   */
  take(lowestFirst: readonly Impair[], count: number, startUs: number): void {
    for (let level = 0; level < count; level++) {
      const { out, q, runtime } = lowestFirst[level]!
      const offsetUs = startUs - runtime.clock.now()
      out.emptyQueue()
      if (level === 0) this.sentAt = Math.max(this.sentAt, out.freeAt + offsetUs)
      for (let due = out.line.firstDue; due !== null; due = out.line.firstDue) {
        // Going through the wire checks, counts and copies the packet.
        const before = this.q.last
        putnext(q.other, out.line.shift())
        for (let sent = this.q.last; sent !== null && sent !== before; sent = this.q.last) {
          rmvq(this.q, sent)
          this.line.add(this.spill.park(sent), instant(due + offsetUs))
        }
        this.take(lowestFirst, level, due + offsetUs)
      }
    }
  }

  deliver(all = false): void {
    const { line, q } = this
    const { clock, timers, drops } = q.stream.runtime
    if (all) this.sentAt = 0
    while (line.firstDue !== null && (all || line.firstDue <= clock.now())) {
      const mp = unpark(line.shift())
      if (mp === null) drops.at(SHORTAGES, q.stream.name)['no-buffers']++
      else if (!q.stream.isClosed && bcanput(q, mp.band)) putq(q, mp)
      else {
        if (!all && !q.stream.isClosed && !(q.state as WireEnd).peer!.isPeerHeld)
          drops.at(SHORTAGES, q.stream.name).overrun++
        freemsg(mp)
      }
    }
    if (line.firstDue !== null) timers.arm(this.timer, line.firstDue)
  }

  discard(): void {
    this.sentAt = 0
    this.q.stream.runtime.timers.cancel(this.timer)
    while (this.line.packets > 0) freemsg(this.line.shift())
  }
}

const arrivalsAt = new WeakMap<Stream, Arrivals>()

/** The read queue at the other end of a wire; null for another kind of link, or if that end is closed. */
export const peerQueueOf = (stream: Stream): AnyQueue | null =>
  (stream.isClosed ? null : (stream.bottom.state as Partial<WireEnd> | null)?.peer?.q) ?? null

/** The instances of `impair` on a link, the lowest first. */
export function impairsOn(stream: Stream): Impair[] {
  const found: Impair[] = []
  for (let q = stream.isClosed ? null : stream.bottom.next; q !== null; q = q.next)
    if (q.state instanceof Impair) found.push(q.state)
  return found
}

/** Hands the packets that a link delays to the other end, if the link is a wire. */
function handOverInFlight(sender: Stream): void {
  const peer = peerQueueOf(sender)
  if (peer === null) return
  const lowestFirst = impairsOn(sender)
  if (lowestFirst.every(({ out }) => out.waiting.packets === 0)) return
  const arrivals = arrivalsAt.getOrInsertComputed(peer.stream, () => new Arrivals(peer))
  arrivals.take(lowestFirst, lowestFirst.length, peer.stream.runtime.clock.now())
  arrivals.deliver()
}

export class LabWires extends Wires {
  override closing(stream: Stream): void {
    for (const { out } of impairsOn(stream)) if (out.rate.meter !== null) out.rate.meter.outlivesSender = true
    handOverInFlight(stream)
  }
}

/** As with packets that wait in their sender, a cut loses these, and clearing the link delivers them. */
export function impairInFlight(receiver: Stream, impair: ImpairInput | null): void {
  if (impair === null) arrivalsAt.get(receiver)?.deliver(true)
  else if (impair.partition) arrivalsAt.get(receiver)?.discard()
}

/** A sender that starts again must not use the time in which its link still sends the old packets. */
export function waitForInFlight(impair: Impair, receiver: Stream): void {
  const leftUs = (arrivalsAt.get(receiver)?.sentAt ?? 0) - receiver.runtime.clock.now()
  if (leftUs <= 0) return
  impair.out.occupy(instant(impair.runtime.clock.now() + leftUs))
  impair.arm()
}
