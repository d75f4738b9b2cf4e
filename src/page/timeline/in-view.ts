/** Chooses the events of crowded lanes that are drawn. Their lines have one height, so the others need no element. */
import type { PlacedEvent } from '../../timeline/answers.ts'

/** Lines that are drawn beyond each edge of the view, so that a short scroll finds them. */
export const SPARE_LINES = 4

/** The ids of the events in some lines, and of both ends of each arrow that crosses them. */
export function idsInLines(
  lines: readonly (readonly PlacedEvent[])[],
  first: number,
  last: number,
): Set<number> {
  const lineOf = new Map(lines.flatMap((inLine, at) => inLine.map(({ id }) => [id, at])))
  const ids = new Set<number>()
  for (const { id, from } of lines.slice(Math.max(0, first)).flat()) {
    const sender = from !== undefined && lineOf.has(from.id) ? from.id : id
    if (lineOf.get(sender)! <= last) ids.add(id).add(sender)
  }
  return ids
}
