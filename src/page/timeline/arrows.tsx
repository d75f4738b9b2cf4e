/** The arrows of messages, drawn between the cards once these have their places. */
import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { PlacedEvent } from '../../timeline/answers.ts'
import { elementIdOf } from './card.tsx'

type Point = readonly [x: number, y: number]

/** The line and the head of an arrow, as paths. */
function arrow([fromX, fromY]: Point, [x, y]: Point, size: number): [line: string, head: string] {
  const angle = Math.atan2(y - fromY, x - fromX)
  const barb = (turn: number): string =>
    `${x - size * Math.cos(angle + turn)} ${y - size * Math.sin(angle + turn)}`
  return [`M${fromX} ${fromY}L${barb(0)}`, `M${x} ${y}L${barb(0.4)}L${barb(-0.4)}z`]
}

const middleOf = (element: HTMLElement): number => element.offsetLeft + element.offsetWidth / 2

interface ArrowsProps {
  readonly events: readonly PlacedEvent[]
  readonly lanes: readonly string[]
  /** Where packets are shown, the arrows between steps of protocols would draw each message twice. */
  readonly hasPackets: boolean
}

function draw(svg: SVGSVGElement, { events, lanes, hasPackets }: ArrowsProps): void {
  const lifelines = svg.parentElement!.querySelectorAll<HTMLElement>('.lifeline')
  const em = Number.parseFloat(getComputedStyle(svg).fontSize)
  // The line and the heads of plain arrows, then those of the selected event.
  const paths = ['', '', '', '']
  for (const { id, kind, from, relation } of events) {
    if (from === undefined || (hasPackets && kind !== 'packet')) continue
    const card = document.getElementById(elementIdOf(id))!
    const sender = document.getElementById(elementIdOf(from.id))
    const source = sender ?? lifelines[lanes.indexOf(from.lane)]
    if (source === undefined) continue
    // The arrow of a sender that is not shown starts at its lane, just above the receiver.
    const y = sender === null ? card.offsetTop - 0.8 * em : sender.offsetTop + sender.offsetHeight + 1
    const [line, head] = arrow(
      [middleOf(source), y],
      [middleOf(card), card.offsetTop - (relation === 'selected' ? 0.5 : 0.25) * em],
      0.6 * em,
    )
    const at = relation === 'selected' || sender?.dataset['relation'] === 'selected' ? 2 : 0
    paths[at] += line
    paths[at + 1] += `${head}M${middleOf(source) - 2} ${y}a2 2 0 1 0 0-.1z`
  }
  for (const [at, path] of paths.entries()) svg.children[at]!.setAttribute('d', path)
}

export function Arrows(props: ArrowsProps): VNode {
  const svg = useRef<SVGSVGElement>(null)
  // An observer reports once at its start, between layout and paint.
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => draw(svg.current!, props))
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
