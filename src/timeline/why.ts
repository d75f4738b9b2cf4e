/** Finds the causes of an event. A cause is proved if a mark names it, a message shows it, or a fault forces it. */
import type { Cause, WhyAnswer } from './answers.ts'
import type { Conditions, FaultCondition } from './conditions.ts'
import { type Describer, faultText } from './describe.ts'
import type { MarkEntry, Outline } from './entries.ts'
import {
  BARE_ACK,
  type EventTable,
  FAULT,
  follow,
  PACKET,
  PASSED_ON,
  REPEATED,
  SENT,
  SENT_REPEATEDLY,
} from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { Lookback } from './lookback.ts'
import { isSamePacket } from './sendings.ts'
import { effectsBetween } from './way.ts'

const CAUSES_MAX = 24
const DEPTH_MAX = 10
/** Most causes of one sort that an event gets: faults, or earlier events of its key. */
const SIBLINGS_MAX = 6
/** Longest time between an event and an earlier one of its node that may have set it off, in µs. */
const PROMPT_US = 10_000
/** Time before a silence in which a fault that has ended may still be its cause, in µs. */
const AFTERMATH_US = 3_000_000

export interface KnownEvents {
  readonly outline: Outline
  readonly table: EventTable
  readonly lanes: Lanes
  readonly conditions: Conditions
  readonly describer: Describer
}

export const explain = (known: KnownEvents, place: number): WhyAnswer => new CauseFinder(known).explain(place)

const quoted = (faults: readonly FaultCondition[]): string =>
  faults.map(({ fault }) => `"${faultText(fault)}"`).join(' and ')

class CauseFinder {
  private readonly known: KnownEvents
  private readonly table: EventTable
  private readonly describer: Describer
  private readonly back: Lookback
  private readonly causes: Cause[] = []
  private readonly seen = new Set<number>()
  /** The first silence, loss or fault that was found, as a sentence. */
  private root: string | null = null

  constructor(known: KnownEvents) {
    this.known = known
    this.table = known.table
    this.describer = known.describer
    this.back = new Lookback(known.table)
  }

  explain(place: number): WhyAnswer {
    this.seen.add(place)
    this.ofEvent(place, 1)
    const direct = this.causes.find(({ depth }) => depth === 1)
    const cause =
      direct &&
      `${direct.isProved ? 'Cause' : 'Before it'}: ${this.sentenceOf(direct.event.id - this.table.first)}`
    return {
      event: this.describer.show(place),
      summary: `${this.sentenceOf(place)} ${this.root ?? cause ?? 'The timeline shows no cause.'}`,
      details: this.describer.detailsOf(place),
      causes: this.causes,
    }
  }

  private sentenceOf(place: number): string {
    const { lane, kind, text } = this.describer.show(place)
    if (kind === 'packet')
      return `${lane} ${this.table.has(place, SENT) ? 'sends' : 'receives'} a packet ${text}.`
    if (kind === 'fault') return `The lab plays "${text}".`
    if (kind === 'finding') return `${text.replace(/\.$/, '')}.`
    return `${lane}${kind === 'log' || kind === 'gap' ? ' reports:' : ''} ${text}.`
  }

  private ofEvent(place: number, depth: number): void {
    const entry = this.table.entryAt(place)
    if (entry === null)
      return this.table.has(place, SENT) ? this.ofSending(place, depth) : this.ofReceipt(place, depth)
    if (entry.type === 'mark') return this.ofMark(place, entry, entry.causes ?? [], depth)
    if (depth > 1) return
    if (entry.type === 'finding') this.ofFinding(place, entry.isProblem)
    else if (entry.type === 'fault') this.ofFault(place)
    else this.root = 'The node had more events than it may report.'
  }

  private ofMark(place: number, mark: MarkEntry, causes: readonly number[], depth: number): void {
    const { first, columns } = this.table
    for (const cause of causes.map(id => id - first)) {
      if (!this.note(cause, depth, 'because', true)) continue
      if (columns.lane[cause] !== columns.lane[place]) this.noteCarrier(cause, place, depth + 1)
      this.ofEvent(cause, depth + 1)
    }
    if (mark.misses !== undefined) this.ofSilence(place, mark.misses, depth)
    if (depth > 1 || causes.length > 0 || mark.misses !== undefined) return
    const trigger = this.triggerOf(place)
    this.pursue(trigger, depth, 'right after', false)
    this.noteSameKey(place, 1, 'earlier, with the same key')
  }

  /** Notes the packet that brought the news of a mark to the node of its effect. */
  private noteCarrier(cause: number, effect: number, depth: number): void {
    const { table, back } = this
    const { lane } = table.columns
    const isCarrier = (at: number): boolean =>
      back.isData(at, lane[effect]!, lane[cause]!, 0) && back.originOf(at, lane[cause]!) > cause
    const all = back.all(effect, cause, isCarrier)
    const isVote = (at: number): boolean => /\bvote\b/.test(this.describer.dissectAt(at).summary)
    const votes = this.describer.show(effect).kind === 'vote' ? all.slice(0, CAUSES_MAX).filter(isVote) : []
    const carriers = votes.length > 0 ? votes : all
    this.note(carriers[0] ?? -1, depth, 'in a packet to', carriers.length === 1)
  }

  private ofSilence(place: number, address: string, depth: number): void {
    const { table, back, describer } = this
    const { lanes } = this.known
    const { lane, us } = table.columns
    const [own, peer] = [lane[place]!, lanes.ofAddress(address) || lanes.ofNode(address)]
    const [node, name] = [lanes.names[own]!, peer === 0 ? address : lanes.names[peer]!]
    const isFromPeer = (at: number): boolean =>
      back.isData(at, own, peer, 0) && (peer !== 0 || table.headAt(at).source === address)
    const last = back.latest(place, -1, isFromPeer)
    this.note(last, depth, 'silence since the last packet to', true)
    const lost = back.all(place, last, at => back.isData(at, peer, own, SENT) && describer.isLost(at))
    const link =
      lost.length === 1 ? 'lost on the way' : `lost on the way, the first of ${lost.length} packets`
    this.note(lost.at(-1) ?? -1, depth, link, true)
    let faults = this.noteFaults(name, node, last < 0 ? place : last, place, depth)
    if (faults.length === 0) {
      // A peer that has started again may send packets, but not those that the node waits for.
      const earlier = back.latest(place, -1, at => us[at]! < us[place]! - AFTERMATH_US)
      faults = this.noteFaults(name, node, Math.max(0, earlier), place, depth, false)
    }
    const time = last < 0 ? '' : ` for ${((us[place]! - us[last]!) / 1e6).toFixed(2)} s`
    const silence = `${node} had no message from ${name}${time}`
    this.root ??= `The reason: ${silence}${faults.length === 0 ? '' : `, after ${quoted(faults)}`}.`
  }

  private ofReceipt(place: number, depth: number): void {
    const link = this.table.has(place, SENT_REPEATEDLY) ? 'sent several times by' : 'sent by'
    this.pursue(this.table.senderOf(place), depth, link, true)
  }

  private ofSending(place: number, depth: number): void {
    const { table, back } = this
    const { lane, subject, call } = table.columns
    if (this.describer.isLost(place)) this.ofLoss(place, depth)
    const head = table.headAt(place)
    const isOwnPacket = (at: number, flag: number): boolean =>
      subject[at] === subject[place] && back.isPacket(at, lane[place]!, flag)
    if (table.has(place, PASSED_ON)) {
      const isSame = (at: number): boolean =>
        back.isPacket(at, lane[place]!, 0) && isSamePacket(table.headAt(at), head)
      return this.pursue(back.latest(place, -1, isSame), depth, 'passes on', true)
    }
    if (table.has(place, REPEATED)) {
      const isOriginal = (at: number): boolean =>
        isOwnPacket(at, SENT) &&
        !table.has(at, REPEATED | BARE_ACK) &&
        ((head.sequence - table.headAt(at).sequence) | 0) >= 0
      return this.pursue(back.latest(place, -1, isOriginal), depth, 'repeats', true)
    }
    if (table.has(place, BARE_ACK)) {
      const data = back.latest(place, -1, at => isOwnPacket(at, 0) && !table.has(at, BARE_ACK))
      return void this.note(data, depth, 'acknowledges', false)
    }
    const trigger = this.triggerOf(place)
    const asked = follow(call, place)
    const isMark = trigger >= 0 && table.columns.kind[trigger] !== PACKET
    if (isMark && trigger > asked) this.pursue(trigger, depth, 'right after', false)
    // A chain of guesses from packet to packet explains nothing.
    if (depth > 2) return void this.note(asked, depth, 'answers', true)
    if (asked >= 0) this.pursue(asked, depth, 'answers', true)
    else if (!isMark && subject[trigger] === subject[place]) this.note(trigger, depth, 'right after', false)
  }

  private ofLoss(place: number, depth: number): void {
    const { names } = this.known.lanes
    const { lane, peer } = this.table.columns
    const to = names[peer[place]!]!
    const faults = this.noteFaults(names[lane[place]!]!, to, place, place, depth)
    const packet = depth === 1 ? 'It' : 'An earlier packet'
    const reason = faults.length === 0 ? 'and no fault explains that' : `after ${quoted(faults)}`
    this.root ??= `${packet} did not reach ${to}, ${reason}.`
  }

  private ofFinding(place: number, isProblem: boolean): void {
    const id = this.table.first + place
    const oldest = this.noteSameKey(place, SIBLINGS_MAX, 'with the same key')
    const { conditions } = this.known
    const faults = conditions.faultsBetween(this.table.first + oldest, id)
    const latest = (faults.length === 0 && isProblem ? conditions.faultsBetween(0, id) : faults).slice(
      -SIBLINGS_MAX,
    )
    for (const { from, until } of latest)
      this.note(from - this.table.first, 1, until > id ? 'during the fault' : 'after the fault', false)
    if (latest.length > 0) this.root = `The lab had played ${quoted(latest)}.`
  }

  private ofFault(place: number): void {
    const id = this.table.first + place
    const ended = this.known.conditions
      .faultsBetween(id, id)
      .filter(({ from, until }) => until === id && from < id)
    for (const { from } of ended) this.note(from - this.table.first, 1, 'ends', true)
    this.root =
      ended.length === 0 ? 'It comes from the lab file or from a person.' : `That ends ${quoted(ended)}.`
  }

  /** The latest step, fault or received data of the event's node, if it came just before. */
  private triggerOf(place: number): number {
    const { lane, us, flags, kind } = this.table.columns
    const isTrigger = (at: number): boolean =>
      lane[at] === lane[place] && (flags[at]! & (SENT | BARE_ACK)) === 0 && kind[at]! <= FAULT
    return this.back.since(place, us[place]! - PROMPT_US, isTrigger)
  }

  /** Notes the latest events with the key of one. @returns the place of the oldest of them, or else its own */
  private noteSameKey(place: number, count: number, link: string): number {
    const { subject, kind } = this.table.columns
    let oldest = place
    for (let left = subject[place] === 0 ? 0 : count; left > 0; left--) {
      const at = this.back.latest(oldest, -1, one => subject[one] === subject[place] && kind[one] !== PACKET)
      if (at < 0) break
      this.note(at, 1, link, false)
      oldest = at
    }
    return oldest
  }

  /** Notes the faults on the way between two events: those that stop all packets, or else those that hinder them. */
  private noteFaults(
    from: string,
    to: string,
    start: number,
    end: number,
    depth: number,
    mayProve = true,
  ): FaultCondition[] {
    const { first } = this.table
    const effectOf = effectsBetween(this.known.outline, from, to)
    const all = this.known.conditions.faultsBetween(first + start, first + end)
    const stopping = all.filter(one => effectOf(one) === 'stops')
    const faults = (stopping.length > 0 ? stopping : all.filter(effectOf)).slice(-SIBLINGS_MAX)
    const isProved = mayProve && stopping.length > 0
    for (const one of faults)
      this.note(one.from - first, depth, isProved ? 'because of the fault' : 'after the fault', isProved)
    return faults
  }

  /** @returns false for an event that is not kept, is listed already, or finds no room */
  private note(place: number, depth: number, link: string, isProved: boolean): boolean {
    if (place < 0 || this.seen.has(place) || depth > DEPTH_MAX || this.causes.length >= CAUSES_MAX)
      return false
    this.seen.add(place)
    this.causes.push({ event: this.describer.show(place), depth, link, isProved })
    return true
  }

  private pursue(place: number, depth: number, link: string, isProved: boolean): void {
    if (this.note(place, depth, link, isProved)) this.ofEvent(place, depth + 1)
  }
}
