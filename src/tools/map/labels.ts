/** The words at links, and places for them at which they cover no node and no other label. */
import type { OutlineLink } from '../../node/watch/entries.ts'
import {
  type CanvasLine,
  type CanvasPoint,
  type CanvasSize,
  type CentredBox,
  crosses,
  overlaps,
  pointAlong,
} from './geometry.ts'

/** Height of a line of 11 px type. */
export const LINE_HEIGHT = 13
/** Distance of a label from its link, which leaves room for the sign of a fault. */
const CLEARANCE = 13
/** Places along a link at which its label is tried. */
const SHARES = [0.5, 0.35, 0.65, 0.2, 0.8]
/** Costs of a label that needs a pointer, and of one that a line crosses, as shares of the drawing's scale. */
const [POINTER_COST, CROSSED_COST] = [0.1, 0.25]
const COMPASS = [2, 6, 0, 4, 1, 3, 5, 7].map(eighth => (eighth * Math.PI) / 4)

/** The name of a link, unless its ends say it all. */
export function nameLines(link: OutlineLink, links: readonly OutlineLink[]): string[] {
  const nodes = link.ends.map(({ node }) => node)
  const hasParallel = links.some(one => one !== link && one.ends.every(({ node }) => nodes.includes(node)))
  return link.kind === 'pair' && (hasParallel || link.name !== nodes.join('--')) ? [link.name] : []
}

/** A line for each setting. `ra.rate` is the rate of the direction that ra sends. */
export const settingLines = (impair: OutlineLink['impair']): string[] =>
  Object.entries(impair ?? {}).map(
    ([key, value]) => `${key.replace('.', ' → ')} ${key.endsWith('trace') ? value.split('/').at(-1) : value}`,
  )

const letterWidth = (letter: string): number =>
  /[ijlft .,:/-]/.test(letter) ? 3.7 : /[mwMW%@]|[^ -~]/.test(letter) ? 11 : /[A-Z]/.test(letter) ? 8.6 : 6.6

/** The room that lines take in bold Arial or Liberation Sans of 11 px. */
export const textSize = (lines: readonly string[]): CanvasSize => ({
  width: Math.ceil(
    Math.max(0, ...lines.map(line => [...line].reduce((sum, one) => sum + letterWidth(one), 4))),
  ),
  height: lines.length * LINE_HEIGHT,
})

export interface PlacedLabel extends CentredBox {
  /** The direction from its link to it. */
  readonly side: CanvasPoint
  /** A line from the link, if there was no room beside it. */
  readonly leader: CanvasLine[]
  readonly cost: number
}

/** The places around a cable or a segment, at a further distance. */
function* positionsAround(
  owner: CanvasLine | CentredBox,
  size: CanvasSize,
  further: number,
): Generator<PlacedLabel> {
  const isLine = 'from' in owner
  const normal = isLine ? Math.atan2(owner.from.x - owner.to.x, owner.to.y - owner.from.y) : 0
  for (const at of isLine ? SHARES.map(share => pointAlong(owner, share)) : [owner])
    for (const angle of isLine && further === 0 ? [normal, normal + Math.PI] : COMPASS) {
      const [cos, sin] = [Math.cos(angle), Math.sin(angle)]
      const side = { x: Math.sign(Math.trunc(cos * 20)), y: Math.sign(Math.trunc(sin * 20)) }
      const from = isLine ? at : { x: at.x + (cos * owner.width) / 2, y: at.y + (sin * owner.height) / 2 }
      const to = { x: from.x + cos * (CLEARANCE + further), y: from.y + sin * (CLEARANCE + further) }
      const [x, y] = [to.x + (side.x * size.width) / 2, to.y + (side.y * size.height) / 2]
      const cost = further === 0 ? 0 : POINTER_COST + further / 1_000
      yield {
        x,
        y,
        width: size.width,
        height: size.height,
        side,
        cost,
        leader: further === 0 ? [] : [{ from, to }],
      }
    }
}

/** The best free place. The search widens until it finds one, at the latest outside of the drawing. */
export function placeLabel(
  owner: CanvasLine | CentredBox,
  size: CanvasSize,
  taken: {
    readonly boxes: readonly CentredBox[]
    readonly lines: readonly CanvasLine[]
    readonly frame: CentredBox
  },
): PlacedLabel {
  const { boxes, lines, frame } = taken
  let best: PlacedLabel | null = null
  for (
    let further = 0;
    best === null || (best.cost >= CROSSED_COST && further < 100);
    further = further * 1.3 + 20
  )
    for (const placement of positionsAround(owner, size, further)) {
      const beyond = Math.max(
        (2 * Math.abs(placement.x - frame.x) + size.width) / frame.width,
        (2 * Math.abs(placement.y - frame.y) + size.height) / frame.height,
      )
      let cost = placement.cost + Math.min(0.05, Math.max(0, beyond - 1) / 20)
      if ((best !== null && cost >= best.cost) || boxes.some(box => overlaps(box, placement))) continue
      // A label that is as near to another link would seem to belong to that.
      const near = {
        x: placement.x,
        y: placement.y,
        width: size.width + CLEARANCE,
        height: size.height + CLEARANCE,
      }
      if (
        lines.some(line => line !== owner && crosses(line, near)) ||
        ('from' in owner && crosses(owner, placement))
      )
        cost += CROSSED_COST
      if (placement.leader.some(line => boxes.some(box => crosses(line, box)))) cost += CROSSED_COST
      if (best === null || cost < best.cost) best = { ...placement, cost }
      if (cost === 0) return best
    }
  return best
}

/** The anchor and first baseline of lines in a label. They keep to the link's side of its room. */
export const textStart = (
  { x, y, width, height, side }: PlacedLabel,
  count: number,
): CanvasPoint & { readonly anchor: 'start' | 'middle' | 'end' } => ({
  x: Math.round(x - side.x * (width / 2 - 2)),
  y: Math.round(y - height / 2 + ((1 - side.y) * (height - count * LINE_HEIGHT)) / 2 + 10),
  anchor: side.x > 0 ? 'start' : side.x < 0 ? 'end' : 'middle',
})
