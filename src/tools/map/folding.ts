/** Folds a small graph into a grid, so that each edge joins adjacent cells and no two edges cross. */
import type { CanvasPoint } from './geometry.ts'

/** Most steps and results of one search. */
const [STEPS_MAX, FOLDS_MAX] = [1_500, 6]

/** @param slants - most edges that may run diagonally */
export function findFolds(
  neighbours: readonly (readonly number[])[],
  columns: number,
  rows: number,
  slants: number,
): CanvasPoint[][] {
  const order = new Set([0])
  for (const box of order) for (const next of neighbours[box]!) order.add(next)
  const boxes = [...new Set([...order, ...neighbours.keys()])]
  const cells = Array.from({ length: columns * rows }, (_, i) => ({
    x: i % columns,
    y: Math.floor(i / columns),
  }))
  const folds: CanvasPoint[][] = []
  let steps = 0
  // Two diagonals cross if they have the same middle.
  const extend = (positions: readonly CanvasPoint[], middles: readonly string[]): void => {
    if (++steps > STEPS_MAX || folds.length === FOLDS_MAX) return
    const box = boxes[positions.length]
    if (box === undefined) return void folds.push(neighbours.map((_, one) => positions[boxes.indexOf(one)]!))
    const near = positions.filter((_, at) => neighbours[box]!.includes(boxes[at]!))
    for (const cell of cells) {
      if (
        positions.includes(cell) ||
        near.some(({ x, y }) => Math.abs(x - cell.x) > 1 || Math.abs(y - cell.y) > 1)
      )
        continue
      const added = near
        .filter(({ x, y }) => x !== cell.x && y !== cell.y)
        .map(({ x, y }) => `${x + cell.x} ${y + cell.y}`)
      if (middles.length + added.length <= slants && !added.some(one => middles.includes(one)))
        extend([...positions, cell], [...middles, ...added])
    }
  }
  extend([], [])
  return folds
}
