/** Places the boxes of a graph, so that neighbours are near and no two overlap. The same graph gets the same places. */
import { findFolds } from './folding.ts'
import { type CanvasPoint, type CanvasSize, fitScale } from './geometry.ts'

/** Two boxes, by their numbers. */
export type GraphEdge = readonly [number, number]

const STRESS_ROUNDS = 60
const PUSH_ROUNDS = 80
/** Steps of half a turn, among which the one that fits best is chosen. */
const ROTATIONS = 12
/** Most boxes of a ring that is drawn round. A longer one is folded. */
const CIRCLE_MAX = 12
/** Columns and rows into which a small graph may be folded, by their number of cells. */
const GRIDS = [4, 3, 2]
  .flatMap(columns => [2, 3, 4].map(rows => [columns, rows] as const))
  .sort((a, b) => a[0] * a[1] - b[0] * b[1])

interface Movable {
  x: number
  y: number
}

const isRack = ({ height }: CanvasSize): boolean => height > 1

/** The smallest box around boxes whose middles are given. */
export function boundsOf(at: readonly CanvasPoint[], sizes: readonly CanvasSize[]): CanvasPoint & CanvasSize {
  const x = Math.min(...at.map((one, i) => one.x - sizes[i]!.width / 2))
  const y = Math.min(...at.map((one, i) => one.y - sizes[i]!.height / 2))
  const width = Math.max(...at.map((one, i) => one.x + sizes[i]!.width / 2)) - x
  return { x, y, width, height: Math.max(...at.map((one, i) => one.y + sizes[i]!.height / 2)) - y }
}

/** The first of the choices that can be shown largest. @param aspect - width of the frame, if its height is 1 */
export function bestFit<Choice>(
  choices: readonly Choice[],
  aspect: number,
  sizeOf: (choice: Choice) => CanvasSize,
): Choice {
  const scales = choices.map(choice => fitScale(sizeOf(choice), { width: aspect, height: 1 }))
  const best = Math.max(...scales)
  // A small gain, or rounding, must not decide between similar choices.
  return choices[scales.findIndex(scale => scale > best * 0.97)]!
}

/** The boxes in their order, if the graph is one chain or one long ring. */
function findChain(neighbours: readonly (readonly number[])[]): number[] | null {
  if (neighbours.some(({ length }) => length > 2)) return null
  const end = neighbours.findIndex(({ length }) => length < 2)
  if (end < 0 && neighbours.length <= CIRCLE_MAX) return null
  const chain = new Set([Math.max(0, end)])
  for (const at of chain) {
    const next = neighbours[at]!.find(one => !chain.has(one))
    if (next !== undefined) chain.add(next)
  }
  return chain.size === neighbours.length ? [...chain] : null
}

/** Folds a chain into rows. */
function foldedChain(count: number, columns: number): CanvasPoint[] {
  return Array.from({ length: count }, (_, i) => {
    const [y, step] = [Math.floor(i / columns), i % columns]
    return { x: y % 2 ? columns - 1 - step : step, y }
  })
}

/** Folds a ring into pairs of rows. It comes back to its start in a column of its own. */
function foldedRing(count: number, columns: number): CanvasPoint[] {
  const full = 2 * Math.floor((count - 4) / (2 * columns + 2))
  // The last pair is shorter, and ends beside that column.
  const rest = count - 2 - full * (columns + 1)
  return [
    ...foldedChain(full * columns, columns),
    ...foldedChain(rest, Math.ceil(rest / 2)).map(({ x, y }) => ({ x: x - y * (rest % 2), y: y + full })),
    ...Array.from({ length: full + 2 }, (_, i) => ({ x: -1, y: full + 1 - i })),
  ]
}

/** Lengths of the shortest ways from one box. Boxes that it cannot reach count as a little further than all others. */
function distancesFrom(start: number, neighbours: readonly (readonly number[])[], radii: number[]): number[] {
  const distances = neighbours.map((_, i) => (i === start ? 0 : Number.POSITIVE_INFINITY))
  const waiting = new Set([start])
  for (const at of waiting) {
    waiting.delete(at)
    for (const next of neighbours[at]!) {
      const distance = distances[at]! + radii[at]! + radii[next]!
      if (distance >= distances[next]!) continue
      distances[next] = distance
      waiting.add(next)
    }
  }
  const unreachable = Math.max(...distances.filter(Number.isFinite)) + radii[start]!
  return distances.map((distance, i) => (Number.isFinite(distance) ? distance : unreachable + radii[i]!))
}

/** Stress majorization (Gansner, Koren and North, 2004): distances in the plane approach those in the graph. */
function stressLayout(neighbours: readonly (readonly number[])[], radii: number[]): Movable[] {
  const wanted = neighbours.map((_, i) => distancesFrom(i, neighbours, radii))
  const farthest = (score: (i: number) => number): number =>
    wanted.reduce((best, _, i) => (score(i) > score(best) ? i : best), 0)
  // Start from the distances to four outlying boxes, so that a mesh does not end up folded.
  const a = wanted[farthest(i => wanted[0]![i]!)]!
  const b = wanted[farthest(i => a[i]!)]!
  const c = wanted[farthest(i => Math.min(a[i]!, b[i]!) - Math.abs(a[i]! - b[i]!) / 8)]!
  const d = wanted[farthest(i => c[i]! + Math.min(a[i]!, b[i]!))]!
  const turn = (2 * Math.PI) / wanted.length
  const positions = wanted.map((_, i) => ({
    x: (a[i]! - b[i]!) / 2 + Math.cos(i * turn) / 2,
    y: (c[i]! - d[i]!) / 2 + Math.sin(i * turn) / 2,
  }))
  for (let round = 0; round < STRESS_ROUNDS; round++)
    for (const [i, one] of positions.entries()) {
      let [x, y, sum] = [0, 0, 0]
      for (let j = 0; j < positions.length; j++) {
        if (j === i) continue
        const other = positions[j]!
        const dx = one.x - other.x
        const dy = one.y - other.y
        const distance = wanted[i]![j]!
        const weight = 1 / (distance * distance)
        const stretch = distance / (Math.sqrt(dx * dx + dy * dy) || 1)
        x += weight * (other.x + dx * stretch)
        y += weight * (other.y + dy * stretch)
        sum += weight
      }
      if (sum > 0) Object.assign(one, { x: x / sum, y: y / sum })
    }
  return positions
}

/** Pushes overlapping boxes apart, and then enlarges the whole until no overlap is left. */
function removeOverlaps(positions: Movable[], sizes: readonly CanvasSize[]): CanvasPoint[] {
  // Pushing spoils the symmetry of a small graph, so a slight overlap there is left to the enlargement.
  const isSmall = positions.length <= CIRCLE_MAX && !sizes.some(isRack)
  let worst = 1
  for (let round = PUSH_ROUNDS; round >= 0; round--) {
    worst = 1
    for (const [i, one] of positions.entries())
      for (let j = 0; j < i; j++) {
        const other = positions[j]!
        const dx = one.x - other.x || 0.001
        const dy = one.y - other.y
        const across = (2 * Math.abs(dx)) / (sizes[i]!.width + sizes[j]!.width)
        const down = (2 * Math.abs(dy)) / (sizes[i]!.height + sizes[j]!.height)
        // The corners of a single node's cell are empty, those of a rack are not.
        const apart =
          isRack(sizes[i]!) || isRack(sizes[j]!)
            ? Math.max(across, down)
            : Math.sqrt(across * across + down * down)
        if (apart >= 1) continue
        worst = Math.min(worst, apart)
        const push = round === 0 || (isSmall && apart > 0.75) ? 0 : (1 / apart - 1) / 2
        one.x += dx * push
        one.y += dy * push
        other.x -= dx * push
        other.y -= dy * push
      }
    if (worst === 1) break
  }
  return positions.map(({ x, y }) => ({ x: x / worst, y: y / worst }))
}

/**
 * Places three or four racks in two rows, and up to two other boxes in the aisle between them. All links then run in
 * the aisle, whose middle is at the height 0.
 * @returns null for other boxes
 */
export function alongAisle(sizes: readonly CanvasSize[]): CanvasPoint[] | null {
  const [racks, others] = [sizes.filter(isRack), sizes.filter(one => !isRack(one))]
  if (racks.length < 3 || racks.length > 4 || others.length > 2) return null
  const width = Math.max(...racks.map(one => one.width))
  return sizes.map(size => {
    const at = racks.indexOf(size)
    if (at < 0) return { x: (others.indexOf(size) - (others.length - 1) / 2) * 2, y: 0 }
    const x = at === 2 && racks.length === 3 ? 0 : ((at % 2) - 0.5) * width
    return { x, y: ((at < 2 ? -1 : 1) * (size.height + Math.min(1, others.length))) / 2 }
  })
}

/**
 * @param sizes - of the boxes with the room around them, in cells; a node takes one cell
 * @param aspect - width of the frame in cells, if its height is one cell
 * @returns arrangements to choose from, the most regular first: the middles of the boxes, in cells
 */
export function arrange(
  sizes: readonly CanvasSize[],
  edges: readonly GraphEdge[],
  aspect: number,
): CanvasPoint[][] {
  const sets = sizes.map(() => new Set<number>())
  for (const [a, b] of edges) {
    sets[a]!.add(b)
    sets[b]!.add(a)
  }
  const neighbours = sets.map(set => [...set])
  const plain = plainArrangement(sizes, edges, neighbours, aspect)
  if (sizes.length > CIRCLE_MAX || sizes.some(isRack)) return [plain]
  // Stars and meshes are round. A longer graph would leave most of the frame empty.
  const radii = sizes.map(() => 0.5)
  const isLong = sizes.some((_, i) => Math.max(...distancesFrom(i, neighbours, radii)) > 2)
  const grids = GRIDS.filter(([columns, rows]) => isLong && columns * rows >= sizes.length).slice(0, 5)
  return [
    plain,
    ...[0, 1, 4].flatMap(slants => grids.flatMap(grid => findFolds(neighbours, ...grid, slants))),
  ]
}

function plainArrangement(
  sizes: readonly CanvasSize[],
  edges: readonly GraphEdge[],
  neighbours: readonly (readonly number[])[],
  aspect: number,
): CanvasPoint[] {
  const sizeOf = (positions: readonly CanvasPoint[]): CanvasSize => boundsOf(positions, sizes)
  const chain = sizes.some(isRack) ? null : findChain(neighbours)
  if (chain !== null) {
    const fold = neighbours.every(({ length }) => length === 2) ? foldedRing : foldedChain
    const folds = chain.map((_, i) => fold(chain.length, Math.max(3, chain.length - i)))
    const best = bestFit(folds, aspect, sizeOf)
    return sizes.map((_, box) => best[chain.indexOf(box)]!)
  }
  const radii = sizes.map(({ width, height }) => (width + height) / 4)
  const positions = stressLayout(neighbours, radii)
  // Turns count from the one that lays the first edge level, so that regular shapes stand upright.
  const [from, to] = (edges[0] ?? [0, 0]).map(i => positions[i]!)
  const level = Math.atan2(to!.y - from!.y, to!.x - from!.x)
  const turned = Array.from({ length: ROTATIONS }, (_, step) => {
    const angle = (step * Math.PI) / ROTATIONS - level
    const [cos, sin] = [Math.cos(angle), Math.sin(angle)]
    return positions.map(({ x, y }) => ({ x: x * cos - y * sin, y: x * sin + y * cos }))
  })
  const best = removeOverlaps(bestFit(turned, aspect, sizeOf), sizes)
  // The lab is read from its first node, so that lies at the top left.
  const [across, down] = (['x', 'y'] as const).map(axis =>
    best.reduce((sum, one) => sum + one[axis] - best[0]![axis], 0) < -0.1 ? -1 : 1,
  )
  return best.map(({ x, y }) => ({ x: x * across!, y: y * down! }))
}
