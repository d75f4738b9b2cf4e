/** A hub with many leaves becomes a rack: rows of nodes along bars. */
import { bestFit, boundsOf } from './arrange.ts'
import type { CanvasLine, CanvasPoint, CanvasSize } from './geometry.ts'

export interface MapMeasures {
  readonly tile: CanvasSize
  readonly segment: CanvasSize
  /** A node with the room for its links and their labels. */
  readonly cell: CanvasSize
  /** Length of the cable from a node of a rack to its bar, and distance between two such nodes. */
  readonly stub: number
  readonly gap: number
}

export interface Rack extends CanvasSize {
  /** All places are measured from the rack's middle. */
  readonly hub: CanvasPoint
  readonly leaves: readonly (CanvasPoint & { readonly barY: number })[]
}

/** @param hasHubOnTop - false puts the hub on the bar, if there is only one */
function layOutRack(count: number, columns: number, hasHubOnTop: boolean, measures: MapMeasures): Rack {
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

export function bestRack(count: number, hasHubOnTop: boolean, measures: MapMeasures, aspect: number): Rack {
  // A spine needs the gutter between two middle columns.
  const widths = Array.from({ length: count }, (_, i) => i + 1).filter(
    columns => columns % 2 === 0 || (!hasHubOnTop && count <= 2 * columns && columns > 1),
  )
  return bestFit(
    widths.map(columns => layOutRack(count, columns, hasHubOnTop, measures)),
    aspect,
    rack => rack,
  )
}

/** The spine and the bars of a rack. */
export function trunkLines(hub: CanvasPoint, feet: readonly CanvasPoint[]): CanvasLine[] {
  const bars = [...new Set(feet.map(({ y }) => y))].map(y => {
    const xs = [hub.x, ...feet.flatMap(foot => (foot.y === y ? foot.x : []))]
    return { from: { x: Math.min(...xs), y }, to: { x: Math.max(...xs), y } }
  })
  return [{ from: hub, to: { x: hub.x, y: feet.at(-1)!.y } }, ...bars]
}
