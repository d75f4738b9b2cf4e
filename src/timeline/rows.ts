/** Chooses the events that the page shows, and puts those side by side that no message orders. */
import type { EventFilter, Relation } from './answers.ts'
import { BARE_ACK, EVENT_KINDS, type EventTable, FAULT, GAP, PACKET } from './event-table.ts'

/**
 * Returns a test for the event at a place.
 * @param lanes - their names by number
 * @param selected - a place that passes in any case
 */
export function matcherOf(
  table: EventTable,
  lanes: readonly string[],
  { kinds, nodes, connection, key, acks = true }: EventFilter,
  selected: number,
): (place: number) => boolean {
  const hasKind = Uint8Array.from(EVENT_KINDS, name => Number(kinds?.includes(name) ?? true))
  const hasLane = Uint8Array.from(lanes, (name, lane) =>
    Number(lane === 0 || (nodes?.includes(name) ?? true)),
  )
  const hidden = acks ? 0 : BARE_ACK
  const hasAnySubject = connection === undefined && key === undefined
  const wanted = connection === undefined ? -1 : table.texts.find(connection)
  const hasKey = key === undefined ? () => false : table.texts.containing(key)
  const { kind, lane, subject, flags } = table.columns
  return place => {
    if (place === selected) return true
    const its = kind[place]!
    if (hasKind[its] === 0 || hasLane[lane[place]!] === 0 || (flags[place]! & hidden) !== 0) return false
    if (hasAnySubject || its === FAULT || its === GAP) return true
    return its === PACKET ? subject[place] === wanted : hasKey(subject[place]!)
  }
}

/** Up to `count` matching places, from `start` on in the direction `step`. */
export function collect(
  table: EventTable,
  matches: (place: number) => boolean,
  start: number,
  step: 1 | -1,
  count: number,
): number[] {
  const places: number[] = []
  const { length } = table
  for (let place = start; place >= 0 && place < length && places.length < count; place += step)
    if (matches(place)) places.push(place)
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
    for (; place <= next; place++) {
      const lane = lanes[place]!
      // Without a sender this is the event itself, whose count is still 0.
      const sender = place - start - from[place]!
      after[place - start] = laneAfter[lane] = Math.max(laneAfter[lane]!, sender < 0 ? 0 : after[sender]!)
    }
    row = Math.max(row, after[next - start]!)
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
  const end = Math.max(selected, shown.at(-1) ?? selected)
  const isTied = new Uint8Array(end - start + 1)
  const isLaneTied = new Uint8Array(laneCount)
  isTied[selected - start] = 1
  // An event without a sender has the distance 0. It stands in for its sender, which changes nothing.
  for (let place = selected; place >= start; place--) {
    const lane = lanes[place]!
    if ((isTied[place - start]! | isLaneTied[lane]!) === 0) continue
    isTied[place - start] = isLaneTied[lane] = 1
    const sender = place - from[place]!
    if (sender >= start) isTied[sender - start] = 1
  }
  isLaneTied.fill(0)[lanes[selected]!] = 1
  for (let place = selected + 1; place <= end; place++) {
    const lane = lanes[place]!
    const sender = place - from[place]!
    if (isLaneTied[lane] === 1 || (sender >= selected && isTied[sender - start] === 1))
      isTied[place - start] = isLaneTied[lane] = 1
  }
  return shown.map(place =>
    place === selected
      ? 'selected'
      : isTied[place - start] === 0
        ? 'beside'
        : place < selected
          ? 'before'
          : 'after',
  )
}
