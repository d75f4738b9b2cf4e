/** Finds the causes of an event. A cause is proved if a mark names it, a message shows it, or a fault forces it. */
import { HELD_NAME, isCallStep } from '../../stack/base/mark.ts'
import type { WhyReply } from './api-types.ts'
import { CauseList, type KnownEvents, quoted, SIBLINGS_MAX } from './cause-list.ts'
import type { Describer } from './describe.ts'
import { CALL, type EventTable, LINK, PACKET, SENT, type StoredMark } from './event-table.ts'
import { PacketCauses } from './why-packet.ts'

/** Time before a silence in which a fault that has ended may still be its cause, in µs. */
const AFTERMATH_US = 3_000_000
/** Longest time from a step of a procedure to its answer, in µs. Code that runs for the first time is slow. */
const REPLY_US = 2_000
/** Most steps of a series that the search for its trigger passes. */
const SERIES_MAX = 64
/** Shortest silence that is a reason by itself, in µs. */
const SILENCE_US = 100_000

export const explain = (known: KnownEvents, index: number): WhyReply =>
  new CauseFinder(known, index).explain()

class CauseFinder {
  private readonly known: KnownEvents
  private readonly table: EventTable
  private readonly describer: Describer
  private readonly index: number
  private readonly list: CauseList
  private readonly packets: PacketCauses
  /** The first silence or fault that was found, as a sentence. */
  private root: string | null = null

  constructor(known: KnownEvents, index: number) {
    this.known = known
    this.table = known.table
    this.describer = known.describer
    this.index = index
    this.list = new CauseList(known, index, (cause, depth) => this.explainEvent(cause, depth))
    this.packets = new PacketCauses(this.list, index)
  }

  explain(): WhyReply {
    const { index, describer, table } = this
    this.explainEvent(index, 1)
    const { causes } = this.list
    const { pathNotes: fate, origin } = this.packets
    const isPacket = table.columns.kind[index] === PACKET
    const main = isPacket ? causes.find(({ event }) => event.id === table.first + origin) : causes[0]
    const cause =
      main && `${main.isProved ? 'Cause' : 'Before it'}: ${this.sentenceOf(main.event.id - table.first)}`
    const reasons = (isPacket ? [...fate, cause, this.root] : [this.root ?? cause]).filter(Boolean)
    return {
      event: describer.describe(index),
      summary: `${this.sentenceOf(index)} ${reasons.join(' ') || 'The timeline shows no cause.'}`,
      details: describer.detailsOf(index),
      causes,
    }
  }

  private sentenceOf(index: number): string {
    const { lane, kind, text } = this.describer.describe(index)
    const sentence = (words: string): string => (/[.?]$/.test(words) ? words : `${words}.`)
    if (kind === 'packet') {
      const verb = this.table.has(index, SENT) ? 'sends' : 'receives'
      return sentence(`${lane} ${verb}${this.describer.namesPeer(index) ? ' a packet' : ''} ${text}`)
    }
    if (kind === 'fault') return `The lab plays "${text}".`
    if (kind === 'finding') return sentence(text)
    return sentence(`${lane}${kind === 'log' || kind === 'gap' ? ' reports:' : ''} ${text}`)
  }

  private explainEvent(index: number, depth: number): void {
    const entry = this.table.entryAt(index)
    if (entry === null) this.packets.explainPacket(index, depth)
    else if (entry.type === 'mark') this.explainMark(index, entry, depth)
    else if (entry.type === 'fault') this.explainFault(index, depth)
    else if (depth > 1) return
    else if (entry.type === 'finding' && entry.deviation !== undefined)
      this.root = 'No setting asked for this, so results from this time may be wrong.'
    else if (entry.type === 'finding') this.explainFinding(index, entry.isProblem)
    else this.root = 'The node had more events than it may report.'
  }

  private explainMark(index: number, { causes, misses, name }: StoredMark, depth: number): void {
    const { list } = this
    const { first, columns } = this.table
    const { lane, kind } = columns
    for (const cause of causes.map(id => id - first)) {
      if (!list.note(cause, depth, 'because', true)) continue
      if (lane[cause] !== lane[index]) this.packets.noteCarrier(cause, index, depth + 1)
      this.explainEvent(cause, depth + 1)
    }
    if (misses !== undefined) return this.explainSilence(index, misses, depth)
    if (kind[index] === LINK) {
      if (!name?.startsWith(HELD_NAME)) return list.pursue(list.triggerOf(index), depth, 'right after', false)
      const before = list.lookback.latest(index, -1, at => lane[at] === lane[index])
      if (this.table.has(before, SENT)) list.pursue(before, depth, 'the packet', true)
    } else if (causes.length === 0) this.guessCauses(index, depth)
  }

  /** Offers likely causes for a mark that names none. A chain of guesses explains nothing, so it has one at most. */
  private guessCauses(index: number, depth: number): void {
    const { list, table } = this
    if (!list.isProvedDownTo(depth)) return
    const earlier = this.earlierWithKey(index)
    // The end of a lease removes its keys, and other nodes act on that.
    if (
      table.markAt(earlier)?.misses !== undefined &&
      table.columns.lane[earlier] !== table.columns.lane[index]
    )
      return list.pursue(earlier, depth, 'earlier, with the same key', false)
    if (depth > 1) return
    const call = this.enclosingCall(index)
    if (call >= 0) list.pursue(call, depth, 'in the call', false)
    else list.pursue(this.findTrigger(index), depth, 'right after', false)
    list.note(earlier, depth, 'earlier, with the same key', false)
  }

  /** The trigger of a step, which is neither a call that its node has just made, nor a step of the same series. */
  private findTrigger(index: number): number {
    const { list, table } = this
    const { kind } = table.columns
    let trigger = list.triggerOf(index)
    for (let left = SERIES_MAX; left > 0; left--) {
      const mark = table.markAt(trigger)
      const isOfSeries =
        kind[trigger] === kind[index] && mark?.causes.length === 0 && mark.misses === undefined
      if (!isOfSeries && !isCallStep(mark?.name, 'call')) break
      trigger = list.triggerOf(trigger)
    }
    return trigger
  }

  /** The start of the procedure that the node answers right after a step. It may have run others in between. */
  private enclosingCall(index: number): number {
    const { table } = this
    const { lane, kind, us } = table.columns
    const next = this.list.lookback.next(index, us[index]! + REPLY_US, at => lane[at] === lane[index])
    const reply = kind[next] === CALL ? table.markAt(next) : null
    const start = reply && isCallStep(reply.name, 'answer') ? (reply.causes[0] ?? -1) - table.first : -1
    return start < index ? start : -1
  }

  private explainSilence(index: number, address: string, depth: number): void {
    const { table, list, describer } = this
    const { lookback } = list
    const { lanes } = this.known
    const { lane, us } = table.columns
    const [own, peer] = [lane[index]!, lanes.ofAddress(address) || lanes.ofNode(address)]
    // A node's packets to itself are not on the timeline.
    if (peer === own) return
    const [node, name] = [lanes.names[own]!, peer === 0 ? address : lanes.names[peer]!]
    const isFromPeer = (at: number): boolean =>
      lookback.isData(at, own, peer, 0) && (peer !== 0 || table.headAt(at).source === address)
    const last = lookback.latest(index, -1, isFromPeer)
    const lost = lookback.all(index, last, at => lookback.isData(at, peer, own, SENT) && describer.isLost(at))
    const isSilent = last < 0 || lost.length > 0 || us[index]! - us[last]! >= SILENCE_US
    if (isSilent) list.note(last, depth, 'silence since the last packet to', true)
    const link =
      lost.length === 1 ? 'lost on the way' : `lost on the way, the first of ${lost.length} packets`
    list.note(lost.at(-1) ?? -1, depth, link, true)
    let faults = list.noteFaults(name, node, last < 0 ? index : last, index, depth)
    if (faults.length === 0) {
      // A peer that has started again may send packets, but not those that the node waits for.
      const earlier = lookback.latest(index, -1, at => us[at]! < us[index]! - AFTERMATH_US)
      faults = list.noteFaults(name, node, Math.max(0, earlier), index, depth, false)
    }
    if (!isSilent && faults.length === 0) return
    const time = last < 0 ? '' : ` for ${((us[index]! - us[last]!) / 1e6).toFixed(2)} s`
    const silence = `${node} had no message from ${name}${time}`
    const reason = list.isProvedDownTo(depth) ? 'The reason' : 'The likely reason'
    this.root ??= `${reason}: ${silence}${faults.length === 0 ? '' : `, after ${quoted(faults)}`}.`
  }

  private explainFinding(index: number, isProblem: boolean): void {
    const { table, list } = this
    const id = table.first + index
    let oldest = index
    for (let count = 0; count < SIBLINGS_MAX; count++) {
      const earlier = this.earlierWithKey(oldest)
      if (!list.note(earlier, 1, 'with the same key', false)) break
      oldest = earlier
    }
    const { conditions } = this.known
    const during = oldest === index ? [] : conditions.faultsBetween(table.first + oldest, id)
    const faults = during.length === 0 && isProblem ? conditions.faultsBetween(0, id) : during
    const latest = faults.slice(-SIBLINGS_MAX)
    for (const { from, until } of latest)
      list.note(from - table.first, 1, until > id ? 'during the fault' : 'after the fault', false)
    if (latest.length > 0) this.root = `The lab had played ${quoted(latest)}.`
    else if (!isProblem && oldest === index) this.root = 'It is a result of the lab.'
  }

  private explainFault(index: number, depth: number): void {
    const id = this.table.first + index
    const ended = this.known.conditions
      .faultsBetween(id, id)
      .filter(({ from, until }) => until === id && from < id)
    for (const { from } of ended) this.list.note(from - this.table.first, depth, 'ends', true)
    if (depth > 1) return
    this.root =
      ended.length === 0 ? 'It comes from the lab file or from a user.' : `That ends ${quoted(ended)}.`
  }

  private earlierWithKey(index: number): number {
    const { subject, kind } = this.table.columns
    if (subject[index] === 0) return -1
    return this.list.lookback.latest(index, -1, at => subject[at] === subject[index] && kind[at] !== PACKET)
  }
}
