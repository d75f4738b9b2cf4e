/** The way of an arrow from one card to another, around the cards between them. */

export type ArrowPoint = readonly [x: number, y: number]

export interface CardBox {
  readonly left: number
  readonly right: number
  readonly top: number
  readonly bottom: number
}

/** True if the straight line from a point to a lower one touches the box. */
function crosses([fromX, fromY]: ArrowPoint, [toX, toY]: ArrowPoint, box: CardBox): boolean {
  const [top, bottom] = [Math.max(fromY, box.top), Math.min(toY, box.bottom)]
  if (top >= bottom) return false
  const xs = [top, bottom].map(y => fromX + ((toX - fromX) * (y - fromY)) / (toY - fromY))
  return Math.max(...xs) > box.left && Math.min(...xs) < box.right
}

/** Distance of an arrow from a card that it passes, in pixels. */
const CLEARANCE = 3

/**
 * A straight line if that is free. Otherwise the arrow changes lanes in the gaps between rows, and passes the rows
 * between its ends beside their cards.
 * @param from - below the sender
 * @param to - above the receiver
 * @returns the points of the way
 */
export function routeOf(from: ArrowPoint, to: ArrowPoint, all: readonly CardBox[]): ArrowPoint[] {
  const cards = all.filter(({ top, bottom }) => bottom > from[1] && top < to[1])
  const isFree = (way: readonly ArrowPoint[]): boolean =>
    way.slice(1).every((point, at) => !cards.some(card => crosses(way[at]!, point, card)))
  if (isFree([from, to])) return [from, to]
  const bottomOf = (some: readonly CardBox[]): number =>
    Math.max(from[1], ...some.map(({ bottom }) => bottom))
  const passed = cards.filter(({ top }) => top >= from[1])
  const turn: ArrowPoint = [from[0], bottomOf(cards.filter(({ top }) => top < from[1]))]
  const [entryY, exitY] = [Math.min(to[1], ...passed.map(({ top }) => top)) - CLEARANCE, bottomOf(passed)]
  const detour = (x: number): number => Math.abs(x - from[0]) + Math.abs(x - to[0])
  const beside = passed.flatMap(({ left, right }) => [left - CLEARANCE, right + CLEARANCE])
  const x = [from[0], to[0], ...new Set(beside)]
    .sort((a, b) => detour(a) - detour(b))
    .find(x => passed.every(({ left, right }) => x < left || x > right))!
  const way: ArrowPoint[] = passed.length === 0 ? [from, turn, to] : [from, turn, [x, entryY], [x, exitY], to]
  // Corners that no card calls for go.
  for (let at = way.length - 2; at > 0; at--) if (isFree([way[at - 1]!, way[at + 1]!])) way.splice(at, 1)
  return way
}
