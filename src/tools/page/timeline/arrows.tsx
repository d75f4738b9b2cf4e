/** The arrows of messages, drawn between the cards once these have their places. */
import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { PlacedEvent } from '../../timeline/api-types.ts'
import { type ArrowPoint, type CardBox, routeOf } from './route.ts'

/** The line and the head of an arrow, as paths. The line's corners are round. */
function arrow(way: readonly ArrowPoint[], size: number): [line: string, head: string] {
  const toward = ([x, y]: ArrowPoint, [toX, toY]: ArrowPoint): string => {
    const share = Math.min(0.5, size / (Math.hypot(toX - x, toY - y) || 1))
    return `${x + (toX - x) * share} ${y + (toY - y) * share}`
  }
  const corners = way
    .slice(1, -1)
    .map((point, at) => `L${toward(point, way[at]!)}Q${point} ${toward(point, way[at + 2]!)}`)
  const [[fromX, fromY], [x, y]] = [way.at(-2)!, way.at(-1)!]
  const angle = Math.atan2(y - fromY, x - fromX)
  const barb = (turn: number): string =>
    `${x - size * Math.cos(angle + turn)} ${y - size * Math.sin(angle + turn)}`
  return [`M${way[0]}${corners.join('')}L${barb(0)}`, `M${x} ${y}L${barb(0.4)}L${barb(-0.4)}z`]
}

function boxOf({ offsetLeft: left, offsetTop: top, offsetWidth, offsetHeight }: HTMLElement): CardBox {
  return { left, top, right: left + offsetWidth, bottom: top + offsetHeight }
}

interface ArrowsProps {
  readonly events: readonly PlacedEvent[]
  readonly lanes: readonly string[]
  /** Where packets are shown, the arrows between steps of protocols would draw each message twice. */
  readonly hasPackets: boolean
  /** False where cards are small signs, which an arrow can pass without hiding a word. */
  readonly avoidsCards: boolean
}

/** True if a packet came between the two steps of an arrow and went the same way, so that its own arrow will do. */
const carries = (packet: PlacedEvent | undefined, { id, lane, from }: PlacedEvent): boolean =>
  packet?.kind === 'packet' &&
  packet.lane === lane &&
  packet.id < id &&
  packet.from !== undefined &&
  packet.from.lane === from?.lane &&
  packet.from.id > from.id

function draw(svg: SVGSVGElement, { events, lanes, hasPackets, avoidsCards }: ArrowsProps): void {
  const diagram = svg.parentElement!
  const start = diagram.querySelector<HTMLElement>('.gutter')!.offsetWidth
  const laneWidth = (diagram.offsetWidth - start) / lanes.length
  const middleOf = (lane: string): number => start + (lanes.indexOf(lane) + 0.5) * laneWidth
  const em = Number.parseFloat(getComputedStyle(svg).fontSize)
  const cards = diagram.querySelectorAll<HTMLElement>('.event:not(.across)')
  const boxes = new Map([...cards].map(card => [Number(card.dataset['id']), boxOf(card)]))
  const obstacles = avoidsCards ? [...boxes.values()] : []
  const selected = events.find(({ relation }) => relation === 'selected')
  const selectedId = selected?.id
  // The line and the heads of plain arrows, then those of the selected event.
  const paths = ['', '', '', '']
  for (const event of events) {
    const { id, lane, kind, from } = event
    const top = boxes.get(id)?.top
    if (top === undefined || from === undefined || !lanes.includes(from.lane)) continue
    if (kind !== 'packet' && (hasPackets || carries(selected, event))) continue
    // The arrow of a sender that is not shown starts at its lane, just above the receiver.
    const [x, y] = [middleOf(from.lane), (boxes.get(from.id)?.bottom ?? top - 0.9 * em) + 1]
    const end: ArrowPoint = [middleOf(lane), top - (id === selectedId ? 0.5 : 0.25) * em]
    const [line, head] = arrow(routeOf([x, y], end, obstacles), 0.6 * em)
    const at = id === selectedId || from.id === selectedId ? 2 : 0
    paths[at] += line
    paths[at + 1] += `${head}M${x - 2} ${y}a2 2 0 1 0 0-.1z`
  }
  for (const [at, path] of paths.entries()) svg.children[at]!.setAttribute('d', path)
}

export function Arrows(props: ArrowsProps): VNode {
  const svg = useRef<SVGSVGElement>(null)
  // An observer reports once at its start, between layout and paint.
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => svg.current && draw(svg.current, props))
    observer.observe(svg.current!.parentElement!)
    return () => observer.disconnect()
  }, [props])
  return (
    <svg class="arrows" ref={svg} aria-hidden="true">
      <path class="shaft" />
      <path class="tip" />
      <path class="shaft chosen" />
      <path class="tip chosen" />
    </svg>
  )
}
