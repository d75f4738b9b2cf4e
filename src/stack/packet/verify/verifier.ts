/**
 * `verify: true`: judges each packet at each hop of a link, and blames the module that got a right one and passed on a
 * wrong one. It wraps put procedures, so the data path of other stacks has no test for it.
 *
 * `putnext lab status` names the node, the link, the module and the reason, and exits with code 3. In JSON, that is
 * `wrongPackets`. The event `stream.wrong-packet` shows the headers before and after the module, for the 1st, 10th and
 * 100th invalid packet and so on. `putnext plumb` shows the counter `wrong-packets`, and the verdict has a warning. A
 * module between two kernel interfaces is listed under the node `fabric`.
 *
 * A module is not reported for passing on or unwrapping a packet that was already invalid, for example after `impair`
 * corrupted it. The check can miss errors in these cases:
 *
 * - For each invalid packet that the module drops, one invalid output goes unreported.
 * - For 10 s after the module receives an invalid packet, invalid packets that it sends from a timer or from `service`
 *   go unreported.
 * - Writes to shared blocks are detected only during `put`.
 * - At each boundary between modules, the check reassembles at most 16 datagrams at a time, each with up to 256
 *   fragments.
 */
import { seconds } from '../../base/time.ts'
import { isLinkStream } from '../../checks/hosted-driver.ts'
import { CTL_LINK_INFO, controlCode, LINK_FRAMES, readLinkInfo } from '../../streams/link-info.ts'
import { freeb } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { dupToSend } from '../../streams/mblk/only-sent.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import type { AnyQueue } from '../../streams/module.ts'
import type { StreamVerifier } from '../../streams/runtime.ts'
import type { Stream } from '../../streams/stream.ts'
import { DECLARE_ADVICE, PacketValidator, SHARED_BYTES_CHANGED } from './judge.ts'
import { blocksOf, formatSnapshot, type PacketSnapshot, parseSnapshot, takeSnapshot } from './snapshot.ts'

/** Time for which a module may hold a wrong packet, and pass on copies or parts of it. */
const HOLD_TIME = seconds(10)

/** A packet that a put procedure is working on. */
interface Arrival {
  readonly packet: PacketSnapshot
  readonly isInvalid: boolean
  /** Views of its shared blocks with their former bytes, until the module passes something on. */
  readonly shared: (readonly [Mblk, Buffer])[]
}

class ModuleRecord {
  arrival: Arrival | null = null
  /** Number of packets that came wrong, and have not left. */
  invalidInputs = 0
  exemptUntil = 0
  violations = 0
  /** The direction and problem of the latest packet that was logged. */
  reason: string | undefined
}

const isVerified = (q: AnyQueue): boolean =>
  q.next !== null && q.other.next !== null && (q.info.packets ?? 'ip') === 'ip'

/** Whether a packet may have been damaged inside a tunnel, where the judge did not see it. */
function wasWrapped(outer: PacketSnapshot, inner: PacketSnapshot): boolean {
  const p = parseSnapshot(outer)
  if (inner.bytes.length > p.payloadBytes) return false
  return p.checksumAt < 0 || outer.bytes.includes(inner.bytes, p.payloadAt)
}

export class LinkVerifier implements StreamVerifier {
  private readonly wrapped = new WeakSet<AnyQueue>()
  private readonly records = new WeakMap<AnyQueue, ModuleRecord>()
  /** Whether the driver carries frames, for each stream that has reported a link. */
  private readonly links = new WeakMap<Stream, boolean>()

  cover(read: AnyQueue): void {
    const { stream } = read
    if (!isLinkStream(stream)) return
    this.wrapped.delete(read)
    for (const q of [read, read.other, stream.bottom.other]) if (!this.wrapped.has(q)) this.wrap(q)
  }

  counters(read: AnyQueue): Record<string, number> {
    const blamed = this.records.get(read)?.violations ?? 0
    return blamed === 0 ? {} : { 'wrong-packets': blamed }
  }

  reason(read: AnyQueue): string | undefined {
    return this.records.get(read)?.reason
  }

  private recordOf(q: AnyQueue): ModuleRecord {
    const read = q.isRead ? q : q.other
    if (!this.records.has(read)) this.records.set(read, new ModuleRecord())
    return this.records.get(read)!
  }

  private wrap(queue: AnyQueue): void {
    const { put } = queue
    const validator = new PacketValidator()
    this.wrapped.add(queue)
    queue.put = (q, mp) => {
      const from = q.other.next?.other
      if (controlCode(mp) === CTL_LINK_INFO && from === q.stream.bottom)
        this.links.set(q.stream, ((readLinkInfo(mp)?.capabilities ?? 0) & LINK_FRAMES) !== 0)
      if (mp.type !== M_DATA || from === undefined || !this.links.has(q.stream)) return put(q, mp)
      if (!isVerified(from) && !isVerified(q)) return put(q, mp)
      const packet = takeSnapshot(mp, this.hasFramesAbove(q.isRead ? from.other : q))
      const problem = validator.findProblem(packet)?.text ?? null
      if (isVerified(from)) this.leave(from, packet, problem)
      if (!isVerified(q)) return put(q, mp)
      const record = this.recordOf(q)
      const outer = record.arrival
      this.enter(q, mp, packet, problem !== null)
      try {
        put(q, mp)
      } finally {
        this.releaseShared(q, null)
        record.arrival = outer
      }
    }
  }

  private hasFramesAbove(write: AnyQueue): boolean {
    for (let q: AnyQueue | null = write; q !== null; q = q.next) if (q.info.name === 'ether') return false
    return this.links.get(write.stream)!
  }

  private enter(q: AnyQueue, mp: Mblk, packet: PacketSnapshot, isInvalid: boolean): void {
    const record = this.recordOf(q)
    const views = blocksOf(mp).flatMap(bp => (bp.dblk.ref > 1 && dupToSend(bp)) || [])
    record.arrival = {
      packet,
      isInvalid,
      shared: views.map(view => [view, takeSnapshot(view).bytes]),
    }
    if (!isInvalid) return
    record.invalidInputs++
    record.exemptUntil = q.stream.runtime.clock.now() + HOLD_TIME
  }

  private leave(q: AnyQueue, packet: PacketSnapshot, problem: string | null): void {
    this.releaseShared(q, packet)
    if (problem === null) return
    const record = this.recordOf(q)
    const { arrival } = record
    const isExcused =
      arrival === null
        ? q.stream.runtime.clock.now() < record.exemptUntil
        : arrival.isInvalid || wasWrapped(arrival.packet, packet)
    if (record.invalidInputs > 0) record.invalidInputs--
    else if (!isExcused) this.reportViolation(q, problem, packet)
  }

  private releaseShared(q: AnyQueue, after: PacketSnapshot | null): void {
    const shared = this.recordOf(q).arrival?.shared.splice(0) ?? []
    if (shared.some(([view, bytes]) => !bytes.equals(takeSnapshot(view).bytes)))
      this.reportViolation(q, SHARED_BYTES_CHANGED, after)
    for (const [view] of shared) freeb(view)
  }

  /** Counts every packet, and logs the 1st, the 10th, the 100th and so on. */
  private reportViolation(q: AnyQueue, problem: string, after: PacketSnapshot | null): void {
    const record = this.recordOf(q)
    const label =
      q.stream.instances().find(({ queue }) => queue === q || queue === q.other)?.label ?? q.info.name
    // Not `code`, which would fail a measurement whose module damages packets on purpose.
    q.stream.runtime.deviations.note({
      kind: 'skipped',
      place: `${q.stream.name}/${label}`,
      count: 1,
      unit: 'packet',
      text: `made wrong by the module: ${problem}`,
      remedy: 'fix the module; the event stream.wrong-packet shows a packet before and after it',
    })
    if (!Number.isInteger(Math.log10(++record.violations))) return
    record.reason = `going ${q.isRead ? 'up' : 'down'}: ${problem}`
    const lines = [
      `${q.stream.name}/${label}: wrong packet ${record.violations}, ${record.reason}`,
      record.arrival && formatSnapshot('before', record.arrival.packet),
      after && formatSnapshot('after', after),
      problem !== SHARED_BYTES_CHANGED && DECLARE_ADVICE,
    ]
    q.stream.runtime.event('warn', 'stream.wrong-packet', lines.filter(Boolean).join('\n'))
  }
}
