/** Draws a lab as a self-contained SVG. */
import { cidrAddress } from './addressing.ts'
import { linkAddresses, ownAddresses } from './own-addresses.ts'
import type { LabNode, NodeKind, Topology } from './topology.ts'

interface Dot {
  readonly name: string
  readonly text: readonly string[]
  readonly kind: NodeKind | 'segment'
  x: number
  y: number
}

interface Line {
  readonly from: Dot
  readonly to: Dot
  readonly text: string
}

const STEPS = 400
const DISTANCE = 200
/** Squared distance, in the picture's unit, beyond which dots do not repel each other. */
const NEAR = (2 * DISTANCE) ** 2
const [WIDTH, MARGIN] = [130, 30]
const [NAME_HEIGHT, LINE_HEIGHT] = [28, 15]
/** Maximum interfaces or ports listed per node. A node with more also shows their count. */
const NAMED_MAX = 3

const heightOf = ({ text }: Dot): number => NAME_HEIGHT + LINE_HEIGHT * text.length

export function drawLab(topology: Topology): string {
  const { dots, lines } = partsOf(topology)
  arrange(dots, lines)
  const left = Math.min(...dots.map(({ x }) => x))
  const top = Math.min(...dots.map(dot => dot.y - heightOf(dot) / 2))
  for (const dot of dots) {
    dot.x = Math.round(dot.x - left + WIDTH / 2 + MARGIN)
    dot.y = Math.round(dot.y - top + MARGIN)
  }
  const right = Math.max(...dots.map(({ x }) => x))
  const bottom = Math.max(...dots.map(dot => Math.ceil(dot.y + heightOf(dot) / 2)))
  const size = [right + WIDTH / 2 + MARGIN, bottom + MARGIN]
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size.join(' ')}" width="${size[0]}" height="${size[1]}" style="max-width:100%;height:auto" font-family="system-ui, sans-serif" font-size="12" text-anchor="middle">
<title>${escaped(topology.name)}</title>
<rect width="100%" height="100%" fill="#fff"/>
${lines.map(lineText).join('\n')}
${dots.map(dotText).join('\n')}
</svg>
`
}

const fewOf = (texts: readonly string[]): string[] =>
  texts.length <= NAMED_MAX
    ? [...texts]
    : [...texts.slice(0, NAMED_MAX - 1), `and ${texts.length - NAMED_MAX + 1} more`]

/** A node's label: its own address, its link addresses, and the host ports forwarded to it. */
function nodeText(topology: Topology, node: LabNode): string[] {
  const { name, ports = [] } = node
  const own = ownAddresses(node).slice(0, 1).map(cidrAddress)
  const published = ports.map(({ port, to }) => `port ${port} → ${to}`)
  return [...own, ...fewOf(linkAddresses(topology, name)), ...fewOf(published)]
}

function partsOf(topology: Topology): { dots: Dot[]; lines: Line[] } {
  const { nodes, links } = topology
  const dots = new Map<string, Dot>()
  const add = (name: string, kind: Dot['kind'], text: readonly string[]): Dot => {
    // Start on a circle, so that no two dots coincide.
    const angle = (dots.size * 2 * Math.PI) / (nodes.length + links.length)
    const radius = (DISTANCE * nodes.length) / 5
    const dot = { name, kind, text, x: radius * Math.cos(angle), y: radius * Math.sin(angle) }
    dots.set(`${kind === 'segment' ? 'segment ' : ''}${name}`, dot)
    return dot
  }
  for (const node of nodes) add(node.name, node.kind, nodeText(topology, node))
  const lines = links.flatMap(link => {
    const ends = link.ends.map(({ node }) => dots.get(node)!)
    const text = Object.entries(link.impair ?? {}).flatMap(([name, value]) =>
      typeof value === 'string' ? [`${name} ${value}`] : [],
    )
    if (link.kind === 'pair') return [{ from: ends[0]!, to: ends[1]!, text: text.join(', ') }]
    const middle = add(link.name, 'segment', [...link.subnets.slice(0, 1), ...text])
    return ends.map(end => ({ from: end, to: middle, text: '' }))
  })
  return { dots: [...dots.values()], lines }
}

/** Force-directed layout: nodes repel each other and links attract (Fruchterman and Reingold, 1991). */
function arrange(dots: readonly Dot[], lines: readonly Line[]): void {
  for (let step = 0; step < STEPS; step++) {
    const reach = (DISTANCE * (STEPS - step)) / STEPS
    const forces = dots.map(() => ({ x: 0, y: 0 }))
    for (const [i, one] of dots.entries())
      for (const [j, other] of dots.entries()) {
        if (i === j) continue
        const [dx, dy] = [one.x - other.x, one.y - other.y]
        const square = Math.max(1, dx * dx + dy * dy)
        // Distant nodes do not repel, or large labs would fly apart.
        if (square > NEAR) continue
        forces[i]!.x += (dx * DISTANCE * DISTANCE) / square
        forces[i]!.y += (dy * DISTANCE * DISTANCE) / square
      }
    for (const { from, to } of lines) {
      const [a, b] = [forces[dots.indexOf(from)]!, forces[dots.indexOf(to)]!]
      const [dx, dy] = [to.x - from.x, to.y - from.y]
      const pull = Math.sqrt(dx * dx + dy * dy) / DISTANCE
      a.x += dx * pull
      a.y += dy * pull
      b.x -= dx * pull
      b.y -= dy * pull
    }
    for (const [i, dot] of dots.entries()) {
      const { x, y } = forces[i]!
      const length = Math.max(1, Math.sqrt(x * x + y * y))
      dot.x += (x / length) * Math.min(length, reach)
      dot.y += (y / length) * Math.min(length, reach)
    }
  }
}

const escaped = (text: string): string => text.replace(/&/g, '&amp;').replace(/</g, '&lt;')

function lineText({ from, to, text }: Line): string {
  const line = `<path d="M${from.x} ${from.y}L${to.x} ${to.y}" stroke="#678" stroke-width="2"/>`
  const [x, y] = [(from.x + to.x) / 2, (from.y + to.y) / 2]
  return text === ''
    ? line
    : `${line}<text x="${x}" y="${y - 6}" fill="#a40" stroke="#fff" stroke-width="4" paint-order="stroke">${escaped(text)}</text>`
}

const COLORS = { stack: '#e3f1ff', linux: '#f0f0e6', segment: '#dfeedd', switch: '#cfe8cf' } as const

function dotText(dot: Dot): string {
  const { name, kind, text, x, y } = dot
  const [height, corner] = [heightOf(dot), kind === 'segment' ? 2 : 10]
  const top = y - height / 2
  const box = `<rect x="${x - WIDTH / 2}" y="${top}" width="${WIDTH}" height="${height}" rx="${corner}" fill="${COLORS[kind]}" stroke="#345"/>`
  const below = text.map(
    (line, i) => `<text x="${x}" y="${top + 34 + i * LINE_HEIGHT}" fill="#456">${escaped(line)}</text>`,
  )
  return `${box}<text x="${x}" y="${top + 19}" font-weight="600">${escaped(name)}</text>${below.join('')}`
}
