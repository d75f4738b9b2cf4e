/** The places of a lab's nodes, segments and cables. A hub with many leaves becomes a rack: rows of nodes along bars. */
import type { Outline, OutlineLink } from '../../../node/watch/entries.ts'
import type { CanvasPoint, CanvasSize } from '../canvas/geometry.ts'
import { alongAisle, arrange, bestFit, boundsOf, type GraphEdge } from './arrange.ts'

/** Most nodes of a lab that are drawn with their details. */
const ROOMY_MAX = 12
/** Fewest leaves of a rack, unless one segment is the whole lab. */
const RACK_MIN = 9
/** Further shapes that are tried for several racks: width over height. */
const RACK_ASPECTS = [0.7, 1.2, 2.5]
const MARGIN = 20
/** Distance between links that join the same two nodes. */
const PARALLEL_GAP = 22

export interface MapMeasures {
  readonly tile: CanvasSize
  readonly segment: CanvasSize
  /** A node with the room for its links and their labels. */
  readonly cell: CanvasSize
  /** Length of the cable from a node of a rack to its bar, and distance between two such nodes. */
  readonly stub: number
  readonly gap: number
}

const ROOMY: MapMeasures = {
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
  /** Place of its sign and its label. */
  readonly middle: CanvasPoint
  /** True if another cable crosses its middle, which leaves no room for rates. */
  readonly isCrossed: boolean
}

export interface MapLayout extends CanvasSize, MapMeasures {
  readonly isCompact: boolean
  /** Middles of the nodes and segments, by {@link nodeId} and {@link linkId}. */
  readonly places: ReadonlyMap<string, CanvasPoint>
  readonly cables: readonly Cable[]
  /** The bars and the spine of each rack as an SVG path, by the id of its hub. */
  readonly trunks: ReadonlyMap<string, string>
}

export const nodeId = (name: string): string => `node ${name}`
export const linkId = (name: string): string => `link ${name}`

interface Rack extends CanvasSize {
  /** All places are measured from the rack's middle. */
  readonly hub: CanvasPoint
  readonly leaves: readonly (CanvasPoint & { readonly barY: number })[]
}

/** @param hasHubOnTop - false puts the hub on the bar, if there is only one */
function rackOf(count: number, columns: number, hasHubOnTop: boolean, measures: MapMeasures): Rack {
  const { tile, stub, gap, cell } = measures
  const reach = stub + tile.height / 2
  const pitch = 2 * reach + tile.height + gap
  const leaves = Array.from({ length: count }, (_, i) => {
    const row = Math.floor(i / columns)
    const inRow = count > 2 * columns || hasHubOnTop ? columns : Math.min(columns, count - row * columns)
    const barY = Math.floor(row / 2) * pitch
    return {
      x: ((i % columns) - (inRow - 1) / 2) * (tile.width + gap),
      y: barY + (row % 2 ? reach : -reach),
      barY,
    }
  })
  const hub = { x: 0, y: hasHubOnTop || count > 2 * columns ? -reach - cell.height * 0.8 : 0 }
  const all = [hub, ...leaves]
  const { y, width, height } = boundsOf(
    all,
    all.map(() => tile),
  )
  const middle = y + height / 2
  return {
    width,
    height,
    hub: { x: 0, y: hub.y - middle },
    leaves: leaves.map(leaf => ({ x: leaf.x, y: leaf.y - middle, barY: leaf.barY - middle })),
  }
}

function bestRack(count: number, hasHubOnTop: boolean, measures: MapMeasures, aspect: number): Rack {
  // A spine needs the gutter between two middle columns.
  const widths = Array.from({ length: count }, (_, i) => i + 1).filter(
    columns => columns % 2 === 0 || (!hasHubOnTop && count <= 2 * columns && columns > 1),
  )
  return bestFit(
    widths.map(columns => rackOf(count, columns, hasHubOnTop, measures)),
    aspect,
    rack => rack,
  )
}

function trunkOf(hub: CanvasPoint, feet: readonly CanvasPoint[]): string {
  const bars = [...new Set(feet.map(({ y }) => y))].map(y => {
    const xs = [hub.x, ...feet.flatMap(foot => (foot.y === y ? foot.x : []))]
    return `M${hub.x} ${y}H${Math.min(...xs)}M${hub.x} ${y}H${Math.max(...xs)}`
  })
  return `M${hub.x} ${hub.y}V${feet.at(-1)!.y}${bars.join('')}`
}

/** The point at which a line from within a box leaves it. */
function edgeOf(from: CanvasPoint, to: CanvasPoint, middle: CanvasPoint, size: CanvasSize): CanvasPoint {
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const share = (by: number, off: number, side: number): number =>
    by === 0 ? 1 : (side / 2 - Math.sign(by) * off) / Math.abs(by)
  const [alongX, alongY] = [
    share(dx, from.x - middle.x, size.width),
    share(dy, from.y - middle.y, size.height),
  ]
  const part = Math.max(0, Math.min(alongX, alongY))
  return { x: from.x + dx * part, y: from.y + dy * part }
}

type BareCable = Omit<Cable, 'middle' | 'isCrossed'>

/** Cables that cross near their middles get their signs further up. */
function withMiddles(cables: readonly BareCable[]): Cable[] {
  const along = ({ from, to }: BareCable, share: number): CanvasPoint => ({
    x: from.x + (to.x - from.x) * share,
    y: from.y + (to.y - from.y) * share,
  })
  const middles = cables.map(cable => along(cable, 0.5))
  return cables.map((cable, i) => {
    const middle = middles[i]!
    const isCrossed = middles.some(
      ({ x, y }, j) => j !== i && Math.abs(x - middle.x) + Math.abs(y - middle.y) < 12,
    )
    return {
      ...cable,
      isCrossed,
      middle: isCrossed ? along(cable, cable.from.y < cable.to.y ? 0.25 : 0.75) : middle,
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
  const isNode = (id: string): boolean => id.startsWith(nodeId(''))
  return new Map(
    ids.flatMap(id => {
      const leaves = neighbours.get(id)!.filter(one => isNode(one) && neighbours.get(one)!.length === 1)
      const isWholeLab = !isNode(id) && leaves.length === ids.length - 1 && leaves.length > 1
      return isWholeLab || leaves.length >= RACK_MIN ? [[id, leaves] as const] : []
    }),
  )
}

/** @param aspect - width of the frame, if its height is 1 */
export function layOutMap(outline: Outline, aspect: number): MapLayout {
  const first = layOutWith(outline, aspect, aspect)
  // The best shape of a rack depends on the places that the others get.
  const others = first.trunks.size > 1 ? RACK_ASPECTS.map(shape => layOutWith(outline, aspect, shape)) : []
  return bestFit([first, ...others], aspect, layout => layout)
}

function layOutWith(outline: Outline, aspect: number, rackAspect: number): MapLayout {
  const isCompact = outline.nodes.length > ROOMY_MAX
  const measures = isCompact ? compactMeasures(outline) : ROOMY
  const { tile, segment } = measures
  const wires = outline.links.flatMap(wiresOf)
  const segments = new Set(wires.flatMap(({ nodes, ids }) => (nodes[1] === null ? ids[1] : [])))
  const ids = [...outline.nodes.map(({ name }) => nodeId(name)), ...segments]
  const sizeOf = (id: string): CanvasSize => (segments.has(id) ? segment : tile)

  const leaves = leavesByHub(ids, wires)
  const racked = new Set([...leaves.values()].flat())
  const core = ids.filter(id => !racked.has(id))
  const racks = core.map(id => {
    const count = leaves.get(id)?.length
    return count && bestRack(count, core.length > 1 || !segments.has(id), measures, rackAspect)
  })
  const found = placeAll(core, { racks, leaves, wires, measures, aspect, sizeOf })
  const bounds =
    ids.length === 0
      ? { x: 0, y: 0, ...tile }
      : boundsOf(
          ids.map(id => found.get(id)!),
          ids.map(sizeOf),
        )
  const moved = (x: number, y: number): CanvasPoint => ({
    x: Math.round(x - bounds.x + MARGIN),
    y: Math.round(y - bounds.y + MARGIN),
  })
  const places = new Map(ids.map(id => [id, moved(found.get(id)!.x, found.get(id)!.y)]))
  const footOf = (id: string): CanvasPoint => moved(found.get(id)!.x, found.get(id)!.barY!)

  const cableOf = (wire: Wire): BareCable => {
    const { link, nodes, ids } = wire
    const id = nodes[1] === null ? `cable ${nodes[0]} ${link.name}` : linkId(link.name)
    const leaf = ids.find(one => racked.has(one))
    const twins =
      leaf !== undefined
        ? [wire]
        : wires.filter(other => other.ids.includes(ids[0]) && other.ids.includes(ids[1]))
    const [a, b] = ids.map(one => (leaf === undefined || one === leaf ? places.get(one)! : footOf(leaf))) as [
      CanvasPoint,
      CanvasPoint,
    ]
    const side = (twins.indexOf(wire) - (twins.length - 1) / 2) * (ids[0] < ids[1] ? 1 : -1)
    const shift =
      (side * Math.min(PARALLEL_GAP, tile.height / twins.length)) / Math.hypot(b.x - a.x, b.y - a.y)
    const aside = ({ x, y }: CanvasPoint): CanvasPoint => ({
      x: x - (b.y - a.y) * shift,
      y: y + (b.x - a.x) * shift,
    })
    const end = (one: string, at: CanvasPoint, other: CanvasPoint): CanvasPoint =>
      leaf === undefined || one === leaf ? edgeOf(aside(at), aside(other), at, sizeOf(one)) : at
    return { id, link, nodes, from: end(ids[0], a, b), to: end(ids[1], b, a) }
  }
  return {
    ...measures,
    isCompact,
    places,
    cables: withMiddles(wires.map(cableOf)),
    width: bounds.width + 2 * MARGIN,
    height: bounds.height + 2 * MARGIN,
    trunks: new Map([...leaves].map(([hub, its]) => [hub, trunkOf(places.get(hub)!, its.map(footOf))])),
  }
}

interface Floor {
  /** For each part of the core; none if it has no leaves. */
  readonly racks: readonly (ReturnType<typeof bestRack> | 0 | undefined)[]
  readonly leaves: ReturnType<typeof leavesByHub>
  readonly wires: readonly Wire[]
  readonly measures: typeof ROOMY
  readonly aspect: number
  readonly sizeOf: (id: string) => CanvasSize
}

/** The middle of each part, and for a leaf the height of its rack's bar. */
function placeAll(core: readonly string[], { racks, leaves, wires, measures, aspect, sizeOf }: Floor) {
  const { tile, cell } = measures
  const cells = core.map((id, i) => {
    const { width, height } = racks[i] || sizeOf(id)
    return { width: (width - tile.width) / cell.width + 1, height: (height - tile.height) / cell.height + 1 }
  })
  const edges = wires
    .map(({ ids }): GraphEdge => [core.indexOf(ids[0]), core.indexOf(ids[1])])
    .filter(edge => !edge.includes(-1))
  const aisle = alongAisle(cells)
  const middles =
    aisle ?? (core.length === 0 ? [] : arrange(cells, edges, (aspect * cell.height) / cell.width))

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
  return found
}
