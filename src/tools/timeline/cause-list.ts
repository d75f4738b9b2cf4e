/** The causes that have been found for one question, and the searches that all kinds of events need. */

import type { Outline } from '../../node/watch/entries.ts'
import type { Cause } from './api-types.ts'
import type { Conditions, FaultCondition } from './conditions.ts'
import { type Describer, formatFault } from './describe.ts'
import { BARE_ACK, type EventTable, FAULT, LINK, PACKET, SENT } from './event-table.ts'
import type { Lanes } from './lanes.ts'
import { Lookback } from './lookback.ts'
import { isNeighbourDiscovery } from './packet/replies.ts'
import { type EgressLookup, effectsBetween, interfacesBetween } from './path-faults.ts'
import type { DroppingModule, Samples } from './samples.ts'
import type { PacketPorts } from './traffic.ts'

const CAUSES_MAX = 24
const DEPTH_MAX = 10
/** Most causes of one sort that an event gets: faults, or earlier events of its key. */
export const SIBLINGS_MAX = 6
/** Longest time between an event and an earlier one of its node that may have set it off, in µs. */
export const PROMPT_US = 10_000

/** Longest time that a packet is followed through routers, in µs. */
const TRAVEL_US = 2_000_000

/** Time after its sending in which a module is taken to have dropped a packet, in µs. */
const IN_FLIGHT_US = 500_000

export interface KnownEvents {
  readonly outline: Outline
  readonly table: EventTable
  readonly lanes: Lanes
  readonly conditions: Conditions
  readonly describer: Describer
  readonly samples: Samples
}

export const quoted = (faults: readonly FaultCondition[]): string =>
  faults.map(({ fault }) => `"${formatFault(fault)}"`).join(' and ')

export class CauseList {
  readonly events: KnownEvents
  readonly lookback: Lookback
  readonly causes: Cause[] = []
  private readonly seen: Set<number>
  private readonly explain: (index: number, depth: number) => void

  /** @param explain - adds the causes of a cause */
  constructor(events: KnownEvents, index: number, explain: (index: number, depth: number) => void) {
    this.events = events
    this.lookback = new Lookback(events.table)
    this.seen = new Set([index])
    this.explain = explain
  }

  /** @returns false for an event that is not kept, is listed already, or finds no room */
  note(index: number, depth: number, link: string, isProved: boolean): boolean {
    if (index < 0 || this.seen.has(index) || depth > DEPTH_MAX || this.causes.length >= CAUSES_MAX)
      return false
    this.seen.add(index)
    this.causes.push({ event: this.events.describer.describe(index), depth, link, isProved })
    return true
  }

  /** Notes a cause, and then its causes. */
  pursue(index: number, depth: number, link: string, isProved: boolean): void {
    if (this.note(index, depth, link, isProved)) this.explain(index, depth + 1)
  }

  /** True if all steps are proved that led to the causes that are now noted at a depth. */
  isProvedDownTo(depth: number): boolean {
    for (let above = 1; above < depth; above++)
      if (this.causes.findLast(cause => cause.depth === above)?.isProved === false) return false
    return true
  }

  /** Notes the faults on the way between two events: those that stop all packets, or else those that hinder them. */
  noteFaults(
    from: string,
    to: string,
    start: number,
    end: number,
    depth: number,
    mayProve = true,
  ): FaultCondition[] {
    const { outline, conditions, table } = this.events
    const { first } = table
    const all = conditions.faultsBetween(first + start, first + end)
    if (all.length === 0) return all
    const effectOf = effectsBetween(
      outline,
      from,
      to,
      this.exitsAround(start, from, to),
      this.portsOf(start, end),
    )
    const stopping = all.filter(one => effectOf(one) === 'stops')
    const faults = (stopping.length > 0 ? stopping : all.filter(effectOf)).slice(-SIBLINGS_MAX)
    const isProved = mayProve && stopping.length > 0
    for (const one of faults)
      this.note(one.from - first, depth, isProved ? 'because of the fault' : 'after the fault', isProved)
    return faults
  }

  /** @returns null unless both events are packets of one connection */
  private portsOf(start: number, end: number): PacketPorts | null {
    const { table } = this.events
    const { kind, subject } = table.columns
    if (kind[start] !== PACKET || kind[end] !== PACKET || subject[start] !== subject[end]) return null
    const head = table.headAt(start)
    return head.hasPorts ? [head.sourcePort, head.destinationPort] : [0, 0]
  }

  /** The modules on the way of a lost packet that dropped packets at its time. Faults and ARP have their own events. */
  droppingModules(from: string, to: string, index: number): DroppingModule[] {
    const { outline, table, samples } = this.events
    const us = table.columns.us[index]!
    return interfacesBetween(outline, from, to, this.exitsAround(index, from, to))
      .flatMap(({ node, interfaces }) =>
        samples
          .droppingModules(node, us, us + IN_FLIGHT_US)
          .filter(({ stream }) => interfaces.includes(stream)),
      )
      .filter(({ module }) => module !== 'impair' && module !== 'ether')
      .slice(0, SIBLINGS_MAX)
  }

  /**
   * Finds each node's sending of packets to `to` that is nearest to an event. Routers may spread connections over
   * several ways, so for a packet only those of its own connection count.
   */
  private exitsAround(index: number, from: string, to: string): EgressLookup {
    const { table, lanes } = this.events
    const { us, kind, peer, subject, link } = table.columns
    const isOfPacket = kind[index] === PACKET
    const toLane = lanes.ofNode(to)
    // These searches must not use up the steps of the search for causes.
    const search = new Lookback(table)
    return node => {
      const lane = lanes.ofNode(node)
      const isSending = (at: number): boolean =>
        search.isPacket(at, lane, SENT) &&
        peer[at] === toLane &&
        (!isOfPacket || subject[at] === subject[index])
      const untilUs = node === from ? us[index]! : us[index]! + TRAVEL_US
      const next = search.next(index - 1, untilUs, isSending)
      const sending = next >= 0 ? next : search.since(index, us[index]! - TRAVEL_US, isSending)
      return sending < 0 ? undefined : table.texts.texts[link[sending]!]
    }
  }

  /**
   * The latest step, fault or received data of the event's node, if it came just before. The search for a neighbour's
   * address goes on beside all else, so its events only set each other off.
   */
  triggerOf(index: number): number {
    const { table } = this.events
    const { lane, us, flags, kind } = table.columns
    const isOfLink = (at: number): boolean =>
      kind[at] === LINK || (kind[at] === PACKET && isNeighbourDiscovery(table.headAt(at)))
    const wanted = isOfLink(index)
    const isTrigger = (at: number): boolean =>
      lane[at] === lane[index] &&
      (flags[at]! & (SENT | BARE_ACK)) === 0 &&
      kind[at]! <= FAULT &&
      isOfLink(at) === wanted
    return this.lookback.since(index, us[index]! - PROMPT_US, isTrigger)
  }
}
