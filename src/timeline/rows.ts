/** Chooses the events that the page shows, and puts those side by side that no message orders. */
import type { EventFilter, Relation } from './answers.ts'
import { BARE_ACK, EVENT_KINDS, type EventTable, FAULT, GAP, PACKET, STRETCH } from './event-table.ts'

interface Matcher {
  matches(place: number): boolean
  /** False if no event of a stretch matches. */
  mayMatch(stretch: number): boolean
}

/**
 * @param lanes - their names by number
 * @param selected - a place that passes in any case
 */
export function matcherOf(
  table: EventTable,
  lanes: readonly string[],
  { kinds, nodes, connection, key, acks = true }: EventFilter,
  selected: number,
): Matcher {
  const hasKind = Uint8Array.from(EVENT_KINDS, name => Number(kinds?.includes(name) ?? true))
  const hasLane = Uint8Array.from(lanes, (name, lane) =>
    Number(lane === 0 || (nodes?.includes(name) ?? true)),
  )
  const hidden = acks ? 0 : BARE_ACK
  const hasAnySubject = connection === undefined && key === undefined
  const wanted = connection === undefined ? -1 : table.texts.find(connection)
  const hasKey = key === undefined ? () => false : table.texts.containing(key)
  const { kind, lane, subject, flags } = table.columns
  // Only packets have a connection, and they have no key.
  const isSought = (its: number): boolean =>
    hasAnySubject || its === FAULT || its === GAP || (its === PACKET ? connection : key) !== undefined
  const kindBits = hasKind.reduce((bits, has, its) => (has && isSought(its) ? bits | (1 << its) : bits), 0)
  const mayMatch = (stretch: number): boolean =>
    (table.stretchKinds[stretch]! & kindBits) !== 0 || stretch === Math.floor(selected / STRETCH)
  const matches = (place: number): boolean => {
    if (place === selected) return true
    const its = kind[place]!
    if (hasKind[its] === 0 || hasLane[lane[place]!] === 0 || (flags[place]! & hidden) !== 0) return false
    if (hasAnySubject || its === FAULT || its === GAP) return true
    return its === PACKET ? subject[place] === wanted : hasKey(subject[place]!)
  }
  return { matches, mayMatch }
}

/** Up to `count` matching places, from `start` on in the direction `step`. */
export function collect(
  table: EventTable,
  { matches, mayMatch }: Matcher,
  start: number,
  step: 1 | -1,
  count: number,
): number[] {
  const places: number[] = []
  const { length } = table
  for (let place = start; place >= 0 && place < length && places.length < count; ) {
    const stretch = Math.floor(place / STRETCH)
    const end = step === 1 ? Math.min(length, (stretch + 1) * STRETCH) : stretch * STRETCH - 1
    if (!mayMatch(stretch)) place = end
    for (; place !== end && places.length < count; place += step) if (matches(place)) places.push(place)
  }
  return places
}

/**
 * The row of each shown event. An event joins the latest row unless it follows from an event of that row, also by way
 * of events that are not shown.
 * @param shown - places in rising order
 */
export function rowsOf(table: EventTable, laneCount: number, shown: readonly number[]): number[] {
  if (shown.length === 0) return []
  const { lane: lanes, from } = table.columns
  const start = shown[0]!
  // For each event and each lane: the number of rows that it follows from.
  const after = new Uint16Array(shown.at(-1)! - start + 1)
  const laneAfter = new Uint16Array(laneCount)
  const rows: number[] = []
  let [place, row] = [start, 0]
  for (const next of shown) {
    // Once the event's lane follows from the latest row, the event begins a new one, and nothing before it matters.
    for (; place <= next && laneAfter[lanes[next]!]! <= row; place++) {
      const lane = lanes[place]!
      // Without a sender this is the event itself, whose count is still 0.
      const sender = place - start - from[place]!
      after[place - start] = laneAfter[lane] = Math.max(laneAfter[lane]!, sender < 0 ? 0 : after[sender]!)
    }
    place = next + 1
    row = Math.max(row, laneAfter[lanes[next]!]!)
    after[next - start] = laneAfter[lanes[next]!] = row + 1
    rows.push(row)
  }
  return rows
}

/** How each shown event stands to the selected one, by Lamport's "happened before". */
export function relationsOf(
  table: EventTable,
  laneCount: number,
  shown: readonly number[],
  selected: number,
): Relation[] {
  const { lane: lanes, from } = table.columns
  const start = Math.min(selected, shown[0] ?? selected)
  const isTied = new Uint8Array(Math.max(selected, shown.at(-1) ?? selected) - start + 1)
  const isLaneTied = new Uint8Array(laneCount)
  const relations = shown.map((): Relation => 'selected')
  /** Walks away from the selected event. All further events of a tied lane are tied, so they need no walk. */
  const walk = (step: 1 | -1, relation: Relation, visit: (place: number) => void): void => {
    isLaneTied.fill(0)[lanes[selected]!] = 1
    let place = selected
    for (let at = step === 1 ? 0 : shown.length - 1; at >= 0 && at < shown.length; at += step) {
      const next = shown[at]!
      if ((next - selected) * step <= 0) continue
      const lane = lanes[next]!
      for (; place !== next + step && isLaneTied[lane] === 0; place += step) visit(place)
      relations[at] = isLaneTied[lane] === 1 ? relation : 'beside'
    }
  }
  // An event without a sender has the distance 0. It stands in for its sender, which changes nothing.
  walk(-1, 'before', place => {
    const lane = lanes[place]!
    if ((isTied[place - start]! | isLaneTied[lane]!) === 0) return
    isLaneTied[lane] = 1
    const sender = place - from[place]!
    if (sender >= start) isTied[sender - start] = 1
  })
  walk(1, 'after', place => {
    const lane = lanes[place]!
    const sender = place - from[place]!
    if (isLaneTied[lane] === 1 || (sender >= selected && isTied[sender - start] === 1))
      isTied[place - start] = isLaneTied[lane] = 1
  })
  return relations
}
