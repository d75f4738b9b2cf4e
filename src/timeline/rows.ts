/** Puts the events side by side that no message orders. */
import type { Relation } from './answers.ts'
import type { EventTable } from './event-table.ts'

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
