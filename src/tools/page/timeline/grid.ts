/** Gives each event its lane and its line in the diagram. */

import type { OutlineNode } from '../../../node/watch/entries.ts'
import { LAB_LANE, type PlacedEvent } from '../../timeline/api-types.ts'

/**
 * Most lanes in which events show their words, and which stay while they have no events. With more, each line has a
 * caption, and only the lines in view have lanes.
 */
export const WORDY_MAX = 8

/** Names of the lanes, in the order of the lab's nodes. */
export function lanesOf(
  nodes: readonly OutlineNode[],
  chosen: readonly string[] | undefined,
  events: readonly PlacedEvent[],
): string[] {
  const busy = new Set(events.map(({ lane }) => lane))
  const wanted = chosen ?? nodes.filter(({ kind }) => kind === 'stack').map(({ name }) => name)
  const steady = wanted.length <= WORDY_MAX ? wanted : []
  const known = nodes.map(({ name }) => name).filter(name => busy.has(name) || steady.includes(name))
  return [...new Set([...known, ...busy])].filter(name => name !== LAB_LANE)
}

/** Transfers and events of the lab reach across all lanes. A fault stands above its effects, which no message orders. */
const standsAlone = ({ lane, kind, transfer }: PlacedEvent): boolean =>
  lane === LAB_LANE || kind === 'fault' || transfer !== undefined

/** A line for each row, and for each event that stands alone. */
export function linesOf(events: readonly PlacedEvent[]): PlacedEvent[][] {
  const lines: PlacedEvent[][] = []
  for (const event of events) {
    const above = lines.at(-1)?.[0]
    if (above?.row === event.row && !standsAlone(above) && !standsAlone(event)) lines.at(-1)!.push(event)
    else lines.push([event])
  }
  return lines
}

export type CardRoom = 'left' | 'right' | 'both' | undefined

/** The sides of a lane on which the next one has no event in a line. @param lane - -1 for none */
export function roomOf(lane: number, lanes: readonly string[], line: readonly PlacedEvent[]): CardRoom {
  const [left, right] = [lane - 1, lane + 1].map(
    at => lane >= 0 && at in lanes && !line.some(one => one.lane === lanes[at]),
  )
  return left && right ? 'both' : left ? 'left' : right ? 'right' : undefined
}
