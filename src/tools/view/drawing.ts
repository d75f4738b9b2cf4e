/** Draws a lab as a self-contained SVG, with the layout of the page's map. */

import { linkAddresses, ownAddresses } from '../../lab/file/expand/own-addresses.ts'
import { outlineOf } from '../../lab/inspect/outline.ts'
import { cidrAddress } from '../../lab/topology/addressing.ts'
import type { LabNode, Topology } from '../../lab/topology/topology.ts'
import { type CanvasSize, type CentredBox, linesPath } from '../map/geometry.ts'
import { LINE_HEIGHT, nameLines, type PlacedLabel, settingLines, textSize, textStart } from '../map/labels.ts'
import { layOutMap, linkId, nodeId } from '../map/layout.ts'

const ASPECT = 1.5
/** Maximum interfaces or ports listed per node. A node with more also shows their count. */
const NAMED_MAX = 3
const COLORS = { stack: '#e3f1ff', linux: '#f0f0e6', segment: '#dfeedd', switch: '#cfe8cf' } as const

export function drawLab(topology: Topology): string {
  const outline = outlineOf(topology)
  const boxes = [
    ...topology.nodes.map(node => ({
      id: nodeId(node.name),
      kind: node.kind,
      lines: nodeText(topology, node),
    })),
    ...topology.links.flatMap(({ name, kind, subnets }) =>
      kind === 'segment' ? { id: linkId(name), kind, lines: [name, ...subnets.slice(0, 1)] } : [],
    ),
  ]
  const texts = new Map(
    outline.links.map(link => [
      linkId(link.name),
      [...nameLines(link, outline.links), ...settingLines(link.impair)],
    ]),
  )
  const tile: CanvasSize = {
    width: Math.max(80, ...boxes.map(({ lines }) => textSize(lines).width)) + 16,
    height: Math.max(...boxes.map(({ lines }) => textSize(lines).height)) + 20,
  }
  const cell = { width: tile.width * 1.6, height: tile.height * 1.5 + 40 }
  const rooms = new Map([...texts].map(([id, lines]) => [id, textSize(lines)]))
  // In a rack, each label stands between two cables.
  const stub = Math.max(0, ...[...rooms.values()].map(size => size.height)) + 44
  const gap = Math.max(24, ...[...rooms.values()].map(size => size.width + 40 - tile.width))
  const measures = { tile, segment: tile, cell, stub, gap }
  const { width, height, positions, cables, trunks, labels } = layOutMap(outline, ASPECT, rooms, measures)
  const wires = [...trunks.values(), ...cables.map(cable => [cable])]
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" style="max-width:100%;height:auto" font-family="Liberation Sans, Arial, sans-serif" font-size="11" text-anchor="middle">
<title>${escaped(topology.name)}</title>
<rect width="100%" height="100%" fill="#fff"/>
${wires.map(lines => `<path d="${linesPath(lines)}" stroke="#678" stroke-width="2"/>`).join('\n')}
${[...labels].map(([id, label]) => labelText(label, texts.get(id)!)).join('\n')}
${boxes.map(({ id, kind, lines }) => boxText({ ...positions.get(id)!, ...tile }, kind, lines)).join('\n')}
</svg>
`
}

const abbreviateList = (texts: readonly string[]): string[] =>
  texts.length <= NAMED_MAX
    ? [...texts]
    : [...texts.slice(0, NAMED_MAX - 1), `and ${texts.length - NAMED_MAX + 1} more`]

/** A node's name, its own address, its link addresses, and the host ports forwarded to it. */
function nodeText(topology: Topology, node: LabNode): string[] {
  const { name, ports = [] } = node
  const own = ownAddresses(node).slice(0, 1).map(cidrAddress)
  const published = ports.map(
    ({ port, to, protocol }) =>
      `${port === 0 ? 'a free port' : `port ${port}`} → ${to}${protocol ? `/${protocol}` : ''}`,
  )
  return [name, ...own, ...abbreviateList(linkAddresses(topology, name)), ...abbreviateList(published)]
}

const escaped = (text: string): string => text.replace(/&/g, '&amp;').replace(/</g, '&lt;')

const linesText = (lines: readonly string[], x: number, y: number): string =>
  lines.map((line, i) => `<text x="${x}" y="${y + i * LINE_HEIGHT}">${escaped(line)}</text>`).join('')

function labelText(label: PlacedLabel, lines: readonly string[]): string {
  const { x, y, anchor } = textStart(label, lines.length)
  const pointer = label.leader.map(
    line => `<path d="${linesPath([line])}" stroke="#a40" stroke-dasharray="2"/>`,
  )
  return `${pointer.join('')}<g text-anchor="${anchor}" fill="#a40" stroke="#fff" stroke-width="3" paint-order="stroke">${linesText(lines, x, y)}</g>`
}

function boxText(
  { x, y, width, height }: CentredBox,
  kind: keyof typeof COLORS,
  lines: readonly string[],
): string {
  const top = y - (lines.length * LINE_HEIGHT) / 2 + 9
  const box = `<rect x="${x - width / 2}" y="${y - height / 2}" width="${width}" height="${height}" rx="${kind === 'segment' ? 2 : 10}" fill="${COLORS[kind]}" stroke="#345"/>`
  return `${box}<g font-weight="600" font-size="12">${linesText(lines.slice(0, 1), x, top)}</g><g fill="#456">${linesText(lines.slice(1), x, top + LINE_HEIGHT + 2)}</g>`
}
