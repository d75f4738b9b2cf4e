/** The places of a lab's nodes, segments, cables and labels, for the page's map and for `lab draw`. */
import type { Outline, OutlineLink } from '../../node/watch/entries.ts'
import { alongAisle, arrange, boundsOf, type GraphEdge } from './arrange.ts'
import {
  type CanvasLine,
  type CanvasPoint,
  type CanvasSize,
  type CentredBox,
  pointAlong,
} from './geometry.ts'
import { type PlacedLabel, placeLabel } from './labels.ts'
import { bestRack, type MapMeasures, type Rack, trunkLines } from './racks.ts'

/** Most nodes of a lab that are drawn with their details. */
export const DETAILED_MAX = 12
/** Fewest leaves of a rack, unless one segment is the whole lab. */
const RACK_MIN = 9
/** Further shapes that are tried for several racks: width over height. */
const RACK_ASPECTS = [0.7, 1.2, 2.5]
const MARGIN = 8
/** Distance between links that join the same two nodes. */
const PARALLEL_GAP = 36
/** Height that the badges of a node add to it, and the side of the square within a fault's sign. */
const [BADGES, SIGN] = [24, 17]
/** Factors by which the distances may grow to make room for labels. */
const STRETCHES = [1, 1.12, 1.3, 1.6].flatMap((x, _, all) => all.map(y => ({ x, y })))
/** Most labels for which all of these are tried. */
const STRETCHED_MAX = 24
/** Least gain in scale for which a less regular layout is chosen. */
const GAIN_MIN = 1.04

const DETAILED: MapMeasures = {
  tile: { width: 132, height: 58 },
  segment: { width: 76, height: 26 },
  cell: { width: 224, height: 132 },
  stub: 62,
  gap: 44,
}

function compactMeasures({ nodes, links }: Outline): MapMeasures {
  const names = [...nodes, ...links.filter(({ kind }) => kind === 'segment')].map(({ name }) => name.length)
  const width = 28 + 8 * Math.min(15, Math.max(2, ...names))
  return {
    tile: { width, height: 26 },
    segment: { width, height: 24 },
    cell: { width: width + 26, height: 54 },
    stub: 18,
    gap: 10,
  }
}

/** A link between two nodes, or the cable of one member of a segment. */
export interface Cable {
  readonly id: string
  readonly link: OutlineLink
  /** The node at `from`, and that at `to`; null for a segment. */
  readonly nodes: readonly [string, string | null]
  readonly from: CanvasPoint
  readonly to: CanvasPoint
  /** Place of its sign. */
  readonly middle: CanvasPoint
}

export interface MapLayout extends CanvasSize, MapMeasures {
  readonly isCompact: boolean
  /** Middles of the nodes and segments, by {@link nodeId} and {@link linkId}. */
  readonly positions: ReadonlyMap<string, CanvasPoint>
  readonly cables: readonly Cable[]
  /** The bars and the spine of each rack, by the id of its hub. */
  readonly trunks: ReadonlyMap<string, readonly CanvasLine[]>
  readonly labels: ReadonlyMap<string, PlacedLabel>
  /** Makes room for other labels, with the nodes in the same arrangement. */
  readonly withLabelSizes: (rooms: LabelSizes) => MapLayout
}

/** The sizes of labels, by the id of their cable or segment. */
export type LabelSizes = ReadonlyMap<string, CanvasSize>

export const nodeId = (name: string): string => `node ${name}`
export const linkId = (name: string): string => `link ${name}`
const isNode = (id: string): boolean => id.startsWith(nodeId(''))

/** The point at which a line from within a box leaves it. */
function exitPoint(from: CanvasPoint, to: CanvasPoint, box: CentredBox): CanvasPoint {
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const share = (by: number, off: number, side: number): number =>
    by === 0 ? 1 : (side / 2 - Math.sign(by) * off) / Math.abs(by)
  const [alongX, alongY] = [share(dx, from.x - box.x, box.width), share(dy, from.y - box.y, box.height)]
  const part = Math.min(alongX, alongY)
  return { x: from.x + dx * part, y: from.y + dy * part }
}

type BareCable = Omit<Cable, 'middle'>

/** Cables that cross near their middles get their signs further up. */
function withMiddles(cables: readonly BareCable[]): Cable[] {
  const middles = cables.map(cable => pointAlong(cable, 0.5))
  return cables.map((cable, i) => {
    const middle = middles[i]!
    const isCrossed = middles.some(
      ({ x, y }, j) => j !== i && Math.abs(x - middle.x) + Math.abs(y - middle.y) < 12,
    )
    return {
      ...cable,
      middle: isCrossed ? pointAlong(cable, cable.from.y < cable.to.y ? 0.25 : 0.75) : middle,
    }
  })
}

interface Wire {
  readonly link: OutlineLink
  readonly nodes: Cable['nodes']
  readonly ids: readonly [string, string]
}

const wiresOf = (link: OutlineLink): Wire[] => {
  const [a = '', b = ''] = link.ends.map(({ node }) => node)
  return link.kind === 'pair' && link.ends.length === 2
    ? [{ link, nodes: [a, b], ids: [nodeId(a), nodeId(b)] }]
    : link.ends.map(({ node }) => ({ link, nodes: [node, null], ids: [nodeId(node), linkId(link.name)] }))
}

/** The leaves of each hub that becomes a rack. */
function leavesByHub(ids: readonly string[], wires: readonly Wire[]): Map<string, string[]> {
  const neighbours = new Map(ids.map(id => [id, [] as string[]]))
  for (const { ids } of wires) for (const end of [0, 1]) neighbours.get(ids[end]!)!.push(ids[1 - end]!)
  return new Map(
    ids.flatMap(id => {
      const leaves = neighbours.get(id)!.filter(one => isNode(one) && neighbours.get(one)!.length === 1)
      const isWholeLab = !isNode(id) && leaves.length === ids.length - 1 && leaves.length > 1
      return isWholeLab || leaves.length >= RACK_MIN ? [[id, leaves] as const] : []
    }),
  )
}

/** A lab's parts with their middles, and for a leaf the height of its rack's bar. */
interface FloorPlan {
  readonly found: ReadonlyMap<string, CanvasPoint & { readonly barY?: number }>
  readonly leaves: ReadonlyMap<string, readonly string[]>
  readonly wires: readonly Wire[]
  readonly measures: MapMeasures & Pick<MapLayout, 'isCompact'>
}

const sizeOf = (id: string, { tile, segment }: MapMeasures): CanvasSize => (isNode(id) ? tile : segment)

/** @param aspect - width of the frame, if its height is 1 @param given - the page's measures by default */
export function layOutMap(
  outline: Outline,
  aspect: number,
  rooms: LabelSizes = new Map(),
  given?: MapMeasures,
): MapLayout {
  const isCompact = outline.nodes.length > DETAILED_MAX
  const measures = { ...(given ?? (isCompact ? compactMeasures(outline) : DETAILED)), isCompact }
  const wires = outline.links.flatMap(wiresOf)
  const ids = [
    ...new Set([...outline.nodes.map(({ name }) => nodeId(name)), ...wires.flatMap(wire => wire.ids)]),
  ]
  const leaves = leavesByHub(ids, wires)
  const racked = new Set([...leaves.values()].flat())
  const core = ids.filter(id => !racked.has(id))
  // The best shape of a rack depends on the places that the others get.
  const plans = [aspect, ...(leaves.size > 1 ? RACK_ASPECTS : [])].flatMap(shape => {
    const racks = core.map(id =>
      leaves.has(id)
        ? bestRack(leaves.get(id)!.length, core.length > 1 || isNode(id), measures, shape)
        : null,
    )
    return candidatePlans(core, racks, { leaves, wires, measures }, aspect)
  })
  return bestLayout(plans, aspect, rooms)
}

function candidatePlans(
  core: readonly string[],
  racks: readonly (Rack | null)[],
  parts: Omit<FloorPlan, 'found'>,
  aspect: number,
): FloorPlan[] {
  const { leaves, wires, measures } = parts
  const { tile, cell } = measures
  const cells = core.map((id, i) => {
    const { width, height } = racks[i] ?? sizeOf(id, measures)
    return { width: (width - tile.width) / cell.width + 1, height: (height - tile.height) / cell.height + 1 }
  })
  const edges = wires
    .map(({ ids }): GraphEdge => [core.indexOf(ids[0]), core.indexOf(ids[1])])
    .filter(edge => !edge.includes(-1))
  const aisle = alongAisle(cells)
  const choices =
    aisle || core.length === 0 ? [aisle ?? []] : arrange(cells, edges, (aspect * cell.height) / cell.width)
  return choices.map(middles => {
    const found = new Map<string, CanvasPoint & { readonly barY?: number }>()
    for (const [i, id] of core.entries()) {
      const [x, y, rack] = [middles[i]!.x * cell.width, middles[i]!.y * cell.height, racks[i]]
      // A rack's hub faces the aisle, or else its neighbours.
      const pull = edges.reduce(
        (sum, [a, b]) => sum + (a === i || b === i ? middles[a + b - i]!.y - middles[i]!.y : 0),
        0,
      )
      const flip = (aisle === null ? pull > 0.5 : y < 0) ? -1 : 1
      found.set(id, { x, y: y + (rack ? flip * rack.hub.y : 0) })
      for (const [at, leaf] of (rack ? rack.leaves : []).entries())
        found.set(leaves.get(id)![at]!, { x: x + leaf.x, y: y + flip * leaf.y, barY: y + flip * leaf.barY })
    }
    return { ...parts, found }
  })
}

/** The plan and the stretch that can be shown largest, with their labels beside their links. */
function bestLayout(plans: readonly FloorPlan[], aspect: number, rooms: LabelSizes): MapLayout {
  const extentOf = (boxes: readonly CentredBox[]): number => {
    const { width, height } = boundsOf(boxes, boxes)
    return Math.max(width / aspect, height)
  }
  const stretches = rooms.size > STRETCHED_MAX ? [STRETCHES[0]!, STRETCHES.at(-1)!] : STRETCHES
  let best = { plan: plans[0]!, stretch: STRETCHES[0]!, extent: Number.POSITIVE_INFINITY }
  for (const plan of plans)
    for (const stretch of stretches) {
      const costMax = best.extent / (extentOf(boxesOf(plan, stretch)) * GAIN_MIN) - 1
      if (costMax <= 0) continue
      const { boxes, cost } = drawPlan(plan, stretch, rooms, costMax)
      const extent = extentOf(boxes) * (1 + cost)
      if (extent * GAIN_MIN < best.extent) best = { plan, stretch, extent }
    }
  const { plan, stretch } = best
  const { boxes, places, cables, trunks, labels } = drawPlan(plan, stretch, rooms)
  const bounds = boxes.length === 0 ? { x: 0, y: 0, ...plan.measures.tile } : boundsOf(boxes, boxes)
  const moved = ({ x, y }: CanvasPoint): CanvasPoint => ({
    x: x - Math.round(bounds.x) + MARGIN,
    y: y - Math.round(bounds.y) + MARGIN,
  })
  const movedLine = ({ from, to }: CanvasLine): CanvasLine => ({ from: moved(from), to: moved(to) })
  return {
    ...plan.measures,
    width: Math.ceil(bounds.width) + 2 * MARGIN,
    height: Math.ceil(bounds.height) + 2 * MARGIN,
    positions: new Map([...places].map(([id, position]) => [id, moved(position)])),
    cables: cables.map(cable => ({ ...cable, ...movedLine(cable), middle: moved(cable.middle) })),
    trunks: new Map(trunks.map(([id, lines]) => [id, lines.map(movedLine)])),
    labels: new Map(
      [...labels].map(([id, one]) => [id, { ...one, ...moved(one), leader: one.leader.map(movedLine) }]),
    ),
    withLabelSizes: labelSizes => bestLayout([plan], aspect, labelSizes),
  }
}

const boxesOf = ({ found, measures }: FloorPlan, stretch: CanvasPoint): CentredBox[] =>
  [...found].map(([id, { x, y }]) => {
    const { width, height } = sizeOf(id, measures)
    return { x: Math.round(x * stretch.x), y: Math.round(y * stretch.y), width, height: height + BADGES }
  })

/** @param costMax - the cost of labels at which the plan has lost, so that the others need no place */
function drawPlan(
  plan: FloorPlan,
  stretch: CanvasPoint,
  rooms: LabelSizes,
  costMax = Number.POSITIVE_INFINITY,
) {
  const boxes = boxesOf(plan, stretch)
  const positions = new Map(
    [...plan.found.keys()].map((id, i) => [id, { ...boxes[i]!, ...sizeOf(id, plan.measures) }]),
  )
  const feet = new Map(
    [...plan.leaves.values()]
      .flat()
      .map(id => [id, { x: positions.get(id)!.x, y: Math.round(plan.found.get(id)!.barY! * stretch.y) }]),
  )
  const cables = withMiddles(plan.wires.map(wire => routeCable(wire, plan.wires, positions, feet)))
  const trunks = [...plan.leaves].map(
    ([hub, its]) =>
      [
        hub,
        trunkLines(
          positions.get(hub)!,
          its.map(id => feet.get(id)!),
        ),
      ] as const,
  )
  const { x, y, width, height } = boundsOf(boxes, boxes)
  const frame = { x: x + width / 2, y: y + height / 2, width, height }
  const lines = [...cables, ...trunks.flatMap(([, bars]) => bars)]
  boxes.push(...cables.map(({ middle: { x, y } }) => ({ x, y, width: SIGN, height: SIGN })))
  const labels = new Map<string, PlacedLabel>()
  let cost = 0
  const waiting = [...rooms].sort(([, a], [, b]) => b.height - a.height)
  for (const [turn, [id, size]] of waiting.entries()) {
    const owner = positions.get(id) ?? cables.find(cable => cable.id === id)
    if (owner === undefined || size.height === 0) continue
    const label = placeLabel(owner, size, { boxes, lines, frame })
    // A label with a pointer comes last, or it would take the place beside another link.
    if (label.leader.length > 0 && turn < rooms.size) {
      waiting.push([id, size])
      continue
    }
    labels.set(id, label)
    boxes.push({ x: label.x, y: label.y, width: size.width + MARGIN, height: size.height + MARGIN })
    lines.push(...label.leader)
    cost += label.cost
    if (cost > costMax) break
  }
  return { boxes, places: positions, cables, trunks, labels, cost }
}

/** @param feet - the points at which the leaves of racks meet their bars */
function routeCable(
  wire: Wire,
  wires: readonly Wire[],
  positions: ReadonlyMap<string, CentredBox>,
  feet: ReadonlyMap<string, CanvasPoint>,
): BareCable {
  const { link, nodes, ids } = wire
  const id = nodes[1] === null ? `cable ${nodes[0]} ${link.name}` : linkId(link.name)
  const foot = feet.get(ids[0]) ?? feet.get(ids[1])
  const parallel = foot
    ? [wire]
    : wires.filter(other => other.ids.includes(ids[0]) && other.ids.includes(ids[1]))
  const boxOf = (one: string): CentredBox =>
    foot && !feet.has(one) ? { ...foot, width: 0, height: 0 } : positions.get(one)!
  const [a, b] = [boxOf(ids[0]), boxOf(ids[1])]
  const length = Math.hypot(b.x - a.x, b.y - a.y)
  const normal = { x: (a.y - b.y) / length, y: (b.x - a.x) / length }
  const breadth = Math.abs(normal.x) * a.width + Math.abs(normal.y) * a.height
  const side = (parallel.indexOf(wire) - (parallel.length - 1) / 2) * (ids[0] < ids[1] ? 1 : -1)
  const shift = side * Math.min(PARALLEL_GAP, breadth / parallel.length)
  const shifted = ({ x, y }: CanvasPoint): CanvasPoint => ({
    x: x + normal.x * shift,
    y: y + normal.y * shift,
  })
  return {
    id,
    link,
    nodes,
    from: exitPoint(shifted(a), shifted(b), a),
    to: exitPoint(shifted(b), shifted(a), b),
  }
}
