/** Puts the events side by side that no message orders. A fault or a finding always starts a new row. */
import type { Relation } from './api-types.ts'
import type { EventTable } from './event-table.ts'

/**
 * The row of each shown event. An event joins the latest row unless it follows from an event of that row, also by way
 * of events that are not shown.
 * @param visible - places in rising order
 */
export function assignRows(table: EventTable, laneCount: number, visible: readonly number[]): number[] {
  if (visible.length === 0) return []
  const { lane: lanes, from } = table.columns
  const start = visible[0]!
  // For each event and each lane: the number of rows that it follows from.
  const after = new Uint16Array(visible.at(-1)! - start + 1)
  const laneAfter = new Uint16Array(laneCount)
  const rows: number[] = []
  let [index, row] = [start, 0]
  for (const next of visible) {
    // Once the event's lane follows from the latest row, the event begins a new one, and nothing before it matters.
    for (; index <= next && laneAfter[lanes[next]!]! <= row; index++) {
      const lane = lanes[index]!
      // Without a sender this is the event itself, whose count is still 0.
      const sender = index - start - from[index]!
      after[index - start] = laneAfter[lane] = Math.max(laneAfter[lane]!, sender < 0 ? 0 : after[sender]!)
    }
    index = next + 1
    row = Math.max(row, laneAfter[lanes[next]!]!)
    after[next - start] = laneAfter[lanes[next]!] = row + 1
    rows.push(row)
  }
  return rows
}

/** How each shown event stands to the selected one, by Lamport's "happened before". */
export function computeRelations(
  table: EventTable,
  laneCount: number,
  visible: readonly number[],
  selected: number,
): Relation[] {
  const { lane: lanes, from } = table.columns
  const start = Math.min(selected, visible[0] ?? selected)
  const isLinked = new Uint8Array(Math.max(selected, visible.at(-1) ?? selected) - start + 1)
  const isLaneLinked = new Uint8Array(laneCount)
  const relations = visible.map((): Relation => 'selected')
  const ties = { lanes, from, start, selected, isLinked, isLaneLinked }
  // The walks lead away from the selected event. All further events of a tied lane are tied, so they need no walk.
  for (const step of [-1, 1]) {
    isLaneLinked.fill(0)[lanes[selected]!] = 1
    let index = selected
    for (let at = step === 1 ? 0 : visible.length - 1; at >= 0 && at < visible.length; at += step) {
      const next = visible[at]!
      if ((next - selected) * step <= 0) continue
      index = step === 1 ? linkLater(ties, index, next) : linkEarlier(ties, index, next)
      relations[at] = isLaneLinked[lanes[next]!] === 0 ? 'beside' : step === 1 ? 'after' : 'before'
    }
  }
  return relations
}

/** The events and lanes that messages tie to the selected event. `isTied` begins at the place `start`. */
interface CausalLinks {
  readonly lanes: ArrayLike<number>
  readonly from: ArrayLike<number>
  readonly start: number
  readonly selected: number
  readonly isLinked: Uint8Array
  readonly isLaneLinked: Uint8Array
}

/** Walks down to `end`, or until its lane is tied. It may pass a million events for one click. @returns the next place */
function linkEarlier(
  { lanes, from, start, isLinked, isLaneLinked }: CausalLinks,
  index: number,
  end: number,
): number {
  if (isLaneLinked[lanes[end]!] === 1) return index
  for (const wanted = lanes[end]!; index >= end; index--) {
    const lane = lanes[index]!
    if ((isLinked[index - start]! | isLaneLinked[lane]!) === 0) continue
    isLaneLinked[lane] = 1
    // An event without a sender has the distance 0. It stands in for its sender, which changes nothing.
    const sender = index - from[index]!
    if (sender >= start) isLinked[sender - start] = 1
    if (lane === wanted) return index - 1
  }
  return index
}

/** The same upwards. */
function linkLater(
  { lanes, from, start, selected, isLinked, isLaneLinked }: CausalLinks,
  index: number,
  end: number,
): number {
  if (isLaneLinked[lanes[end]!] === 1) return index
  for (const wanted = lanes[end]!; index <= end; index++) {
    const lane = lanes[index]!
    const sender = index - from[index]!
    if (isLaneLinked[lane] === 0 && (sender < selected || isLinked[sender - start] === 0)) continue
    isLinked[index - start] = isLaneLinked[lane] = 1
    if (lane === wanted) return index + 1
  }
  return index
}
