/** Chooses the events of crowded lanes that are drawn. Their lines have one height, so the others need no element. */
import { useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'
import type { PlacedEvent } from '../../timeline/api-types.ts'
import { follows } from './position.ts'
import type { Scrolling } from './scrolling.ts'

/** Lines that are drawn beyond each edge of the view, so that a short scroll finds them. */
const SPARE_LINES = 3

type Lines = readonly (readonly PlacedEvent[])[]

/** The ids of the events in some lines, and of both ends of each arrow that crosses them. */
function idsInLines(lines: Lines, first: number, last: number): Set<number> {
  const lineOf = new Map(lines.flatMap((inLine, at) => inLine.map(({ id }) => [id, at])))
  const ids = new Set<number>()
  for (const { id, from } of lines.slice(Math.max(0, first)).flat()) {
    const sender = from !== undefined && lineOf.has(from.id) ? from.id : id
    if (lineOf.get(sender)! <= last) ids.add(id).add(sender)
  }
  return ids
}

/**
 * The first line that will be in view after other events have come. With this guess, they are laid out only once.
 * @param shown - the lines that were in view
 */
function firstLineAfter(lines: Lines, shown: Lines, count: number): number {
  const lineOf = (wanted: (event: PlacedEvent) => boolean): number =>
    lines.findIndex(line => line.some(wanted))
  const chosen = lineOf(({ relation }) => relation === 'selected')
  const kept = follows.peek() ? -1 : lineOf(({ id }) => id === shown[0]?.[0]?.id)
  const isKept = kept >= 0 && (chosen < 0 || (chosen >= kept && chosen < kept + count))
  const first = isKept ? kept : chosen >= 0 ? chosen - (count >> 1) : lines.length
  return Math.max(0, Math.min(first, lines.length - count))
}

/** @returns the ids of the events to draw; null for all */
export function useInView(
  lines: Lines,
  isCrowded: boolean,
  scrolling: Scrolling,
): ReadonlySet<number> | null {
  const view = useRef({ lines: [] as Lines, first: 0, count: 0, ids: new Set<number>() }).current
  const scrolls = useSignal(0)
  const poll = (): Set<number> =>
    idsInLines(lines, view.first - SPARE_LINES, view.first + view.count + SPARE_LINES)
  if (isCrowded && view.lines !== lines) {
    view.first = firstLineAfter(lines, view.lines.slice(view.first), view.count)
    view.lines = lines
    view.ids = poll()
  }
  scrolling.onMoved = () => {
    if (!isCrowded) return
    const [first, last] = scrolling.linesInView()
    view.first = Math.max(0, first)
    view.count = last - first
    if ([...idsInLines(lines, first - 1, last + 1)].every(id => view.ids.has(id))) return
    view.ids = poll()
    scrolls.value++
  }
  void scrolls.value
  return isCrowded ? view.ids : null
}
