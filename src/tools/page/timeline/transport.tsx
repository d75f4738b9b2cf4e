/** The buttons, keys and scrubber that move through the history. */
import { useSignal } from '@preact/signals'
import type { ComponentChildren, VNode } from 'preact'
import type { EventView } from '../../timeline/api-types.ts'
import { secondsText } from '../format.ts'
import { isRunning, now, selected } from '../state.ts'
import { toneOf } from './card.tsx'
import { Sign } from './kinds.tsx'
import { isScrolledAway } from './position.ts'
import { canPlay, isPlaying, seek, step, stepToEnd, stepToFirst, stepToTurn, togglePlay } from './steps.ts'
import { faults, turns } from './turns.ts'

/** Places on the scrubber that a tick can have. */
const TRACK = 1_000

const KEYS = new Map<string, () => void>([
  ['Home', stepToFirst],
  ['End', stepToEnd],
  ['Escape', stepToEnd],
  ['ArrowUp', () => step(-1)],
  ['ArrowLeft', () => step(-1)],
  ['ArrowDown', () => step(1)],
  ['ArrowRight', () => step(1)],
  ['Shift+ArrowUp', () => stepToTurn(-1)],
  ['Shift+ArrowLeft', () => stepToTurn(-1)],
  ['Shift+ArrowDown', () => stepToTurn(1)],
  ['Shift+ArrowRight', () => stepToTurn(1)],
  [' ', togglePlay],
])

/** The keys work in the timeline, in the causes, and while nothing has the focus, unless a control needs them. */
export function stepByKey(event: KeyboardEvent): void {
  const { target, key } = event
  const run = KEYS.get(event.shiftKey ? `Shift+${key}` : key)
  if (run === undefined || event.ctrlKey || event.altKey || event.metaKey || !(target instanceof Element))
    return
  if (!target.matches('body, .timeline *, .why button') || target.matches('select, [type="search"]')) return
  if (key === ' ' && target.matches('button')) return
  event.preventDefault()
  run()
}

interface StepProps {
  readonly label: string
  readonly keys: string
  readonly sign: string
  readonly run: () => void
  readonly isOff?: boolean
}

/** A button that is off keeps the focus, which `disabled` would take from it. */
const Step = ({ label, keys, sign, run, isOff = false }: StepProps): VNode => (
  <button type="button" aria-label={label} title={`${label} (${keys})`} aria-disabled={isOff} onClick={run}>
    <Sign path={sign} />
  </button>
)

/** Faults stand above the track and elections below it, since one follows closely on the other. */
function Ticks({ first, last }: { readonly first: number; readonly last: number }): VNode {
  const elections = turns.value?.events.filter(({ kind }) => kind === 'election') ?? []
  const [harmful, calm] = [undefined, 'calm'].map(
    tone => faults.value?.events.filter(one => toneOf(one) === tone) ?? [],
  )
  const pathOf = (events: readonly EventView[], length: number): string => {
    const xs = events.map(({ id }) => Math.round((TRACK * (id - first)) / Math.max(1, last - first)))
    return [...new Set(xs)].map(x => (x < 0 ? '' : `M${x} 50v${length}`)).join('')
  }
  return (
    <svg aria-hidden="true" viewBox={`0 0 ${TRACK} 100`} preserveAspectRatio="none">
      <path data-kind="election" d={pathOf(elections, 38)} />
      <path data-tone="calm" d={pathOf(calm!, -38)} />
      <path data-kind="fault" d={pathOf(harmful!, -38)} />
    </svg>
  )
}

function Scrubber(): VNode {
  const dragged = useSignal<number | null>(null)
  const { first = 0, last = 0 } = now.value?.extent ?? {}
  const release = (): void => void (dragged.value = null)
  return (
    <span class="scrubber">
      <Ticks first={first} last={last} />
      <input
        type="range"
        aria-label="Place in the history"
        aria-valuetext={
          selected.value === null ? 'newest event' : secondsText(now.value?.moment.seconds ?? 0)
        }
        min={first}
        max={Math.max(first + 1, last)}
        value={dragged.value ?? selected.value ?? Math.max(first + 1, last)}
        onInput={event => seek((dragged.value = event.currentTarget.valueAsNumber))}
        onChange={release}
        onBlur={release}
      />
    </span>
  )
}

export function Transport({ children }: { readonly children: ComponentChildren }): VNode {
  const isAtEnd = selected.value === null
  return (
    <div class="bar transport">
      <h2>Timeline</h2>
      <span class="steps">
        <Step label="First event" keys="Home" sign="M4 3v10M12 3 7 8l5 5" run={stepToFirst} />
        <Step
          label="Previous fault or election"
          keys="Shift+↑"
          sign="M8 3 3 8l5 5M13 3 8 8l5 5"
          run={() => stepToTurn(-1)}
        />
        <Step label="Step back" keys="↑" sign="M10.5 3l-5 5 5 5" run={() => step(-1)} />
        <Step
          label={isPlaying.value ? 'Pause' : 'Play'}
          keys="Space"
          sign={isPlaying.value ? 'M5.5 3v10M10.5 3v10' : 'M4.5 3v10L13 8z'}
          run={togglePlay}
          isOff={!canPlay()}
        />
        <Step label="Step forward" keys="↓" sign="m5.5 3 5 5-5 5" run={() => step(1)} isOff={isAtEnd} />
        <Step
          label="Next fault or election"
          keys="Shift+↓"
          sign="m3 3 5 5-5 5M8 3l5 5-5 5"
          run={() => stepToTurn(1)}
          isOff={isAtEnd}
        />
      </span>
      <Scrubber />
      <button
        type="button"
        id="live"
        title="Go to the newest events (End)"
        data-behind={!isAtEnd || isScrolledAway.value}
        onClick={stepToEnd}
      >
        {isRunning.value ? 'Live' : 'Last'}
      </button>
      {children}
    </div>
  )
}
