/** Chooses the events that the page shows, and puts those side by side that no message orders. */
import { type EventFilter, LAB_LANE, type Relation } from './answers.ts'
import { EVENT_KINDS, type EventTable } from './event-table.ts'

const PACKET = EVENT_KINDS.indexOf('packet')
const ABOUT_ALL = [EVENT_KINDS.indexOf('fault'), EVENT_KINDS.indexOf('gap')]

/** Returns a test for the event at a place. */
export function matcherOf(table: EventTable, filter: EventFilter): (place: number) => boolean {
  const { kinds, nodes, connection, key } = filter
  const flags = (texts: readonly string[], test: (text: string) => boolean): Uint8Array =>
    Uint8Array.from(texts, text => Number(test(text)))
  const hasKind = flags(EVENT_KINDS, kind => kinds?.some(one => one === kind) ?? true)
  const hasLane = flags(table.lanes.texts, lane => lane === LAB_LANE || (nodes?.includes(lane) ?? true))
  const hasKey = key === undefined ? null : flags(table.subjects.texts, text => text.includes(key))
  const wanted = connection === undefined ? null : table.subjects.find(connection)
  const { kind, lane, subject } = table
  return place => {
    if (hasKind[kind[place]!] === 0 || hasLane[lane[place]!] === 0) return false
    if ((hasKey === null && wanted === null) || ABOUT_ALL.includes(kind[place]!)) return true
    return kind[place] === PACKET ? subject[place] === wanted : hasKey?.[subject[place]!] === 1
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
export function rowsOf(table: EventTable, shown: readonly number[]): number[] {
  if (shown.length === 0) return []
  const start = shown[0]!
  // For each event and each lane: the number of rows that it follows from.
  const after = new Uint16Array(shown.at(-1)! - start + 1)
  const laneAfter = new Uint16Array(table.lanes.texts.length)
  const rows: number[] = []
  for (let place = start, row = 0; rows.length < shown.length; place++) {
    const lane = table.lane[place]!
    const sender = table.senderOf(place)
    let count = Math.max(laneAfter[lane]!, sender < start ? 0 : after[sender - start]!)
    if (place === shown[rows.length]) {
      row = Math.max(row, count)
      rows.push(row)
      count = row + 1
    }
    after[place - start] = laneAfter[lane] = count
  }
  return rows
}

/** How each shown event stands to the selected one, by Lamport's "happened before". */
export function relationsOf(table: EventTable, shown: readonly number[], selected: number): Relation[] {
  const start = Math.min(selected, shown[0] ?? selected)
  const end = Math.max(selected, shown.at(-1) ?? selected)
  const isTied = new Uint8Array(end - start + 1)
  const isLaneTied = new Uint8Array(table.lanes.texts.length)
  isTied[selected - start] = 1
  for (let place = selected; place >= start; place--) {
    const lane = table.lane[place]!
    if ((isTied[place - start]! | isLaneTied[lane]!) === 0) continue
    isTied[place - start] = isLaneTied[lane] = 1
    const sender = table.senderOf(place)
    if (sender >= start) isTied[sender - start] = 1
  }
  isLaneTied.fill(0)[table.lane[selected]!] = 1
  for (let place = selected + 1; place <= end; place++) {
    const lane = table.lane[place]!
    const sender = table.senderOf(place)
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
