/** The space-time diagram: a lane for each node, in which time runs down. */
import { computed, useSignal } from '@preact/signals'
import type { VNode } from 'preact'
import { useLayoutEffect, useMemo } from 'preact/hooks'
import type { PlacedEvent, RowsReply } from '../../timeline/api-types.ts'
import { filter, lab, now } from '../state.ts'
import { Arrows } from './arrows.tsx'
import { Card, elementIdOf, laneText, toneOf } from './card.tsx'
import { lanesOf, linesOf, roomOf, WORDY_MAX } from './grid.ts'
import { useInView } from './in-view.ts'
import { isPointedAt, isScrolledAway, loadAround } from './position.ts'
import { Scrolling } from './scrolling.ts'
import { chooseAndOpen } from './transfers.tsx'

/** Most lanes whose cards stay within them. */
const ROOMY_MAX = 4
/** Most lanes whose names are not turned on their side. */
const UPRIGHT_MAX = 12
/** Width of the panel that a crowded lane needs for signs, in pixels. With less, events are dots and few lanes have a name. */
const SIGNED_PX = 26

/** Most characters of a name that fits any lane. A longer one wraps, since names often differ only at their ends. */
const SHORT_NAME_MAX = 6

const formOf = (laneCount: number): 'roomy' | 'narrow' | 'crowded' =>
  laneCount > WORDY_MAX ? 'crowded' : laneCount > ROOMY_MAX ? 'narrow' : 'roomy'

/** As a custom property, the number of lanes would make the browser compute the style of each card again. */
const columnsOf = ({ length }: readonly string[]): { readonly gridTemplateColumns: string } => ({
  gridTemplateColumns: `var(--gutter) repeat(${Math.max(1, length)}, minmax(0, 1fr))`,
})

const isNamed = (lane: number, step: number): boolean => lane % step === step >> 1

const chosenNodes = computed(() => filter.value.nodes)

/** The names of the lanes, or of every `step`th one, with each node's state at the selected event. */
function Heads({ lanes, step }: { readonly lanes: readonly string[]; readonly step: number }): VNode {
  const nodes = now.value?.moment.nodes ?? {}
  return (
    <div
      class={lanes.length > UPRIGHT_MAX ? 'heads turned' : 'heads'}
      aria-hidden="true"
      style={columnsOf(lanes)}
    >
      <span class="corner">seconds</span>
      {lanes.map((name, at) => {
        if (!isNamed(at, step)) return null
        const { state = 'runs', roles = {} } = nodes[name] ?? {}
        const note = state === 'runs' ? Object.values(roles).find(role => role === 'leader') : state
        return (
          <span key={name} class="head" data-note={note} style={{ gridColumn: `${at + 2}` }}>
            <b class={name.length > SHORT_NAME_MAX ? 'long' : ''}>{name}</b>
            {note !== undefined && <small>{note}</small>}
          </span>
        )
      })}
    </div>
  )
}

interface TimeProps {
  readonly events: readonly PlacedEvent[]
  readonly line: number
}

/** The time and the words of a line's most notable event. */
function Caption({ events, line }: TimeProps): VNode {
  const { id, lane, text, seconds, relation } =
    events.find(one => one.relation === 'selected') ?? events.find(one => one.kind !== 'packet') ?? events[0]!
  return (
    <span
      class={relation === 'selected' ? 'caption chosen' : 'caption'}
      aria-hidden="true"
      style={{ gridRow: `${line}` }}
      data-id={id}
      title={events.length > 1 ? `${text}, and ${events.length - 1} more` : text}
    >
      {`${seconds.toFixed(3).padStart(6, '\u2007')}  `}
      <b>{laneText(lane)}</b>
      {` ${text}`}
    </span>
  )
}

/** The time of a line: that of its earliest event, and that of its latest if they differ. */
function Time({ events, line }: TimeProps): VNode {
  const times = events.map(({ seconds }) => seconds)
  const [from, to] = [Math.min(...times).toFixed(3), Math.max(...times).toFixed(3)]
  return (
    <span class="time" aria-hidden="true" style={{ gridRow: `${line}` }}>
      {from === to ? from : `${from}\nto ${to}`}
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
  if (id !== undefined) chooseAndOpen(Number(id))
}

/** @param answer - with at least one event */
export function Lanes({ answer }: { readonly answer: RowsReply }): VNode {
  const { events, hasEarlier, hasLater } = answer
  const chosen = chosenNodes.value
  const lines = useMemo(() => linesOf(events), [events])
  const form = formOf(lanesOf(lab.outline.nodes, chosen, events).length)
  const Margin = form === 'crowded' ? Caption : Time
  const active = events.find(({ relation }) => relation === 'selected')
  const hasPackets = events.some(({ kind, relation }) => kind === 'packet' && relation !== 'selected')
  const scrolling = useMemo(() => new Scrolling(), [])
  const inView = useInView(lines, form === 'crowded', scrolling)
  const isDrawn = (event: PlacedEvent): boolean => event === active || (inView?.has(event.id) ?? true)
  const drawn = events.filter(isDrawn)
  const lanes = lanesOf(lab.outline.nodes, chosen, drawn)
  // Drawing the lines that came into view moves nothing.
  useMemo(() => scrolling.remember(), [answer, chosen])
  useLayoutEffect(() => scrolling.restore(), [answer, chosen])
  const width = useWidth(scrolling)
  const step =
    form === 'crowded' && lanes.length * SIGNED_PX > width ? Math.ceil(lanes.length / UPRIGHT_MAX) : 1
  return (
    <div
      class="lanes"
      ref={box => void (scrolling.box = box)}
      onScroll={() => scrolling.scrolled(answer)}
      onPointerMove={() => (isPointedAt.value = true)}
      onPointerLeave={() => (isPointedAt.value = false)}
    >
      <div
        class={`sheet ${form}`}
        style={{ minWidth: `calc(var(--gutter) + ${lanes.length} * var(--lane))` }}
      >
        <Heads lanes={lanes} step={step} />
        {hasEarlier && <More label="Earlier events" around={events[0]!.id} />}
        <div
          class="diagram"
          role="listbox"
          tabIndex={0}
          aria-label="Events, oldest first"
          aria-activedescendant={active && elementIdOf(active.id)}
          style={{ ...columnsOf(lanes), gridTemplateRows: `repeat(${lines.length}, var(--row, auto)) 1fr` }}
          onClick={chooseClicked}
          onKeyDown={({ key }) => key === 'Enter' && active?.transfer && chooseAndOpen(active.id)}
        >
          <span class="gutter" aria-hidden="true" />
          <Lifelines lanes={lanes} step={step} />
          <Arrows events={drawn} hasPackets={hasPackets} avoidsCards={form !== 'crowded'} lanes={lanes} />
          {lines.flatMap((inLine, at) => [
            inLine.some(isDrawn) && <Margin key={`time ${inLine[0]!.id}`} events={inLine} line={at + 1} />,
            ...inLine.filter(isDrawn).map(event => cardOf(event, inLine, at + 1, { form, lanes, step })),
          ])}
        </div>
        {hasLater && <More label="Later events" around={events.at(-1)!.id} />}
      </div>
    </div>
  )
}

/** The width of the box that scrolls, in pixels. */
function useWidth(scrolling: Scrolling): number {
  const width = useSignal(innerWidth / 2)
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      width.value = entry!.contentRect.width
      scrolling.resized()
    })
    observer.observe(scrolling.box!)
    return () => {
      observer.disconnect()
      isPointedAt.value = isScrolledAway.value = false
    }
  }, [scrolling])
  return width.value
}

function Lifelines({ lanes, step }: { readonly lanes: readonly string[]; readonly step: number }): VNode {
  return (
    <svg class="lifelines" aria-hidden="true" viewBox={`0 0 ${lanes.length} 1`} preserveAspectRatio="none">
      <path d={lanes.map((_, at) => (isNamed(at, step) ? `M${at + 0.5} 0v1` : '')).join('')} />
    </svg>
  )
}

function cardOf(
  event: PlacedEvent,
  inLine: readonly PlacedEvent[],
  line: number,
  { form, lanes, step }: { form: ReturnType<typeof formOf>; lanes: readonly string[]; step: number },
): VNode {
  const lane = event.transfer ? -1 : lanes.indexOf(event.lane)
  return (
    <Card
      key={event.id}
      event={event}
      line={line}
      column={lane < 0 ? 0 : lane + 2}
      isDot={form === 'crowded' && lane >= 0 && (step > 1 || (event.kind === 'packet' && !toneOf(event)))}
      room={form === 'narrow' ? roomOf(lane, lanes, inLine) : undefined}
    />
  )
}
