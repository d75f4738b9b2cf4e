/** The space-time diagram: a lane for each node, in which time runs down. */
import type { VNode } from 'preact'
import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import type { PlacedEvent, RowsAnswer } from '../../timeline/answers.ts'
import { filter, lab, now } from '../state.ts'
import { Arrows } from './arrows.tsx'
import { Card, elementIdOf, laneText } from './card.tsx'
import { lanesOf, linesOf } from './grid.ts'
import { idsInLines, SPARE_LINES } from './in-view.ts'
import { isPointedAt, isScrolledAway, loadAround } from './position.ts'
import { Scrolling } from './scrolling.ts'
import { choose } from './steps.ts'

/** Most lanes that are squeezed into the panel. More are wider, and scroll. */
const SQUEEZED_MAX = 5
/** Most lanes in which events show their words. More are narrow, and each line has a caption. */
const WORDY_MAX = 8

const formOf = (laneCount: number): 'squeezed' | 'wide' | 'crowded' =>
  laneCount > WORDY_MAX ? 'crowded' : laneCount > SQUEEZED_MAX ? 'wide' : 'squeezed'

/** The lanes' names, with each node's state at the selected event. */
function Heads({ lanes }: { readonly lanes: readonly string[] }): VNode {
  const nodes = now.value?.moment.nodes ?? {}
  return (
    <div class="heads" aria-hidden="true">
      <span class="corner">seconds</span>
      {lanes.map(name => {
        const { state = 'runs', roles = {} } = nodes[name] ?? {}
        const note = state === 'runs' ? Object.values(roles).find(role => role === 'leader') : state
        return (
          <span key={name} class="head" data-note={note}>
            <b>{name}</b>
            {note !== undefined && <small>{note}</small>}
          </span>
        )
      })}
    </div>
  )
}

/** The words of a line's most notable event. */
function Caption({ events }: { readonly events: readonly PlacedEvent[] }): VNode {
  const { id, lane, text, relation } =
    events.find(one => one.relation === 'selected') ?? events.find(one => one.kind !== 'packet') ?? events[0]!
  return (
    <span class={relation === 'selected' ? 'caption chosen' : 'caption'} data-id={id} title={text}>
      <span>
        <b>{laneText(lane)}</b> {text}
      </span>
      {events.length > 1 && <small>+{events.length - 1}</small>}
    </span>
  )
}

interface TimeProps {
  readonly events: readonly PlacedEvent[]
  readonly line: number
  readonly hasCaption: boolean
}

/** The time of a line: that of its earliest event, and that of its latest if they differ and there is room. */
function Time({ events, line, hasCaption }: TimeProps): VNode {
  const times = events.map(({ seconds }) => seconds)
  const [from, to] = [Math.min(...times).toFixed(3), Math.max(...times).toFixed(3)]
  return (
    <span class="time" aria-hidden="true" style={{ gridRow: `${line}` }}>
      {from === to || hasCaption ? from : `${from}\nto ${to}`}
      {hasCaption && <Caption events={events} />}
    </span>
  )
}

function More({ label, around }: { readonly label: string; readonly around: number }): VNode {
  const load = (): void => {
    isScrolledAway.value = true
    loadAround(around)
  }
  return (
    <button type="button" class="more" tabIndex={-1} onClick={load}>
      {label}
    </button>
  )
}

function chooseClicked({ target }: MouseEvent): void {
  const id = (target as Element).closest<HTMLElement>('[data-id]')?.dataset['id']
  if (id !== undefined) choose(Number(id))
}

/** @param answer - with at least one event */
export function Lanes({ answer }: { readonly answer: RowsAnswer }): VNode {
  const { events, hasEarlier, hasLater } = answer
  const lanes = lanesOf(lab.outline.nodes, filter.value.nodes, events)
  const lines = linesOf(events)
  const form = formOf(lanes.length)
  const active = events.find(({ relation }) => relation === 'selected')
  const hasPackets = events.some(({ kind, relation }) => kind === 'packet' && relation !== 'selected')
  const scrolling = useMemo(() => new Scrolling(), [])
  const [inView, setInView] = useState<ReadonlySet<number>>(new Set())
  const isDrawn = (event: PlacedEvent): boolean =>
    form !== 'crowded' || event === active || inView.has(event.id)
  scrolling.onMoved = () => {
    if (form !== 'crowded') return
    const [first, last] = scrolling.linesInView()
    if ([...idsInLines(lines, first - 1, last + 1)].some(id => !inView.has(id)))
      setInView(idsInLines(lines, first - SPARE_LINES, last + SPARE_LINES))
  }
  // Drawing the lines that came into view moves nothing.
  useMemo(() => scrolling.remember(), [answer, filter.value])
  useLayoutEffect(() => scrolling.restore(), [answer, filter.value])
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => scrolling.resized())
    observer.observe(scrolling.box!)
    return () => {
      observer.disconnect()
      isPointedAt.value = isScrolledAway.value = false
    }
  }, [scrolling])
  return (
    <div
      class="lanes"
      ref={box => void (scrolling.box = box)}
      onScroll={() => scrolling.scrolled(answer)}
      onPointerMove={() => (isPointedAt.value = true)}
      onPointerLeave={() => (isPointedAt.value = false)}
    >
      <div class={`sheet ${form}`} style={{ '--lanes': `${Math.max(1, lanes.length)}` }}>
        <Heads lanes={lanes} />
        {hasEarlier && <More label="Earlier events" around={events[0]!.id} />}
        {/* biome-ignore lint/a11y/useKeyWithClickEvents: `stepByKey` has the keys */}
        <div
          class="diagram"
          role="listbox"
          tabIndex={0}
          aria-label="Events, oldest first"
          aria-activedescendant={active && elementIdOf(active.id)}
          style={{ gridTemplateRows: `repeat(${lines.length}, var(--row, auto)) 1fr` }}
          onClick={chooseClicked}
        >
          <span class="gutter" aria-hidden="true" />
          {lanes.map((name, at) => (
            <span key={name} class="lifeline" aria-hidden="true" style={{ gridColumn: `${at + 2}` }} />
          ))}
          <Arrows events={events.filter(isDrawn)} hasPackets={hasPackets} lanes={lanes} />
          {lines.flatMap((inLine, at) => [
            inLine.some(isDrawn) && (
              <Time
                key={`time ${inLine[0]!.id}`}
                events={inLine}
                line={at + 1}
                hasCaption={form === 'crowded'}
              />
            ),
            ...inLine.filter(isDrawn).map(event => {
              const lane = lanes.indexOf(event.lane)
              return <Card key={event.id} event={event} line={at + 1} column={lane < 0 ? 0 : lane + 2} />
            }),
          ])}
        </div>
        {hasLater && <More label="Later events" around={events.at(-1)!.id} />}
      </div>
    </div>
  )
}
