/** One connection: its bottleneck in a sentence, and its charts under the faults and the page's moment. */
import type { VNode } from 'preact'
import type { PlotsReply, SecondsSpan } from '../../timeline/connection-api-types.ts'
import { secondsText } from '../format.ts'
import { filter, isMoving, isRunning, now } from '../state.ts'
import { isPlaying, seekTime } from '../timeline/steps.ts'
import { Chart } from './chart.tsx'
import { chartsOf } from './charts.ts'
import { MARGINS } from './drawing.ts'
import { connectionTitle } from './list.tsx'
import { listing, plots, showConnections, zoom, zoomTo } from './state.ts'

/** Presses of an arrow key that cross the plots. */
const STEPS = 40
const DIRECTIONS: Readonly<Record<string, 1 | -1>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
}

const percentOf = (seconds: number, [from, until]: SecondsSpan): number =>
  (100 * (seconds - from)) / (until - from)
const momentIn = ([from, until]: SecondsSpan): number =>
  Math.max(from, Math.min(until, now.value?.moment.seconds ?? 0))

function zoomIn(span: SecondsSpan): void {
  const moment = momentIn(span)
  zoomTo((span[0] + moment) / 2, (span[1] + moment) / 2)
}

function saveSeries(): void {
  Object.assign(document.createElement('a'), { href: 'api/series', download: 'series.csv' }).click()
}

function Position({ span }: { readonly span: SecondsSpan }): VNode {
  const seconds = momentIn(span)
  const step = (event: KeyboardEvent): void => {
    const by = DIRECTIONS[event.key]
    if (by === undefined || event.shiftKey || event.altKey || event.metaKey) return
    event.preventDefault()
    event.stopPropagation()
    seekTime(seconds + (by * (span[1] - span[0])) / STEPS, by)
  }
  return (
    <div
      role="slider"
      tabIndex={0}
      aria-label="Time in the plots"
      aria-valuemin={span[0]}
      aria-valuemax={span[1]}
      aria-valuenow={seconds}
      aria-valuetext={isMoving.value ? 'now' : secondsText(seconds)}
      style={{ left: `${percentOf(seconds, span)}%` }}
      onKeyDown={step}
    />
  )
}

/** A fault's label ends at the next fault, so that none covers another. */
function Overlay({ answer: { span, faults, judged } }: { readonly answer: PlotsReply }): VNode {
  const between = (from: number, until = span[1]): Record<string, string> => ({
    left: `${Math.max(0, Math.min(100, percentOf(from, span)))}%`,
    right: `${Math.max(0, 100 - percentOf(until, span))}%`,
  })
  return (
    <div class="overlay" style={{ left: `${MARGINS.left}rem`, right: `${MARGINS.right}rem` }}>
      <div class="judged" style={between(...judged)} />
      {faults.map(({ seconds, text }, at) => (
        <div key={at} class="fault" style={between(seconds, faults[at + 1]?.seconds)}>
          <button
            type="button"
            title={`${text}, at ${secondsText(seconds)}`}
            onClick={() => seekTime(seconds, 1)}
          >
            {text}
          </button>
        </div>
      ))}
      <Position span={span} />
    </div>
  )
}

function absenceText(): string {
  if (listing.value === null) return ''
  if (listing.value.connections.length > 0) return 'There are no samples of this connection.'
  return isRunning.value
    ? 'No TCP connection has been sampled yet.'
    : 'There are no samples of connections: the lab had none, or an older Putnext recorded it.'
}

export function Plots(): VNode {
  const answer = plots.value
  if (answer === null) return <p class="empty">{absenceText()}</p>
  const { name, limit, judged, span } = answer
  const showPackets = (): void => {
    filter.value = { connection: name }
    showConnections(false)
  }
  return (
    <div class="plots">
      <div class="bar">
        <h3>{connectionTitle(answer)}</h3>
        <span class="origin">{`judged from ${judged[0].toFixed(1)} to ${judged[1].toFixed(1)} s`}</span>
        <span class="group last">
          <button type="button" title="Or drag across a plot" onClick={() => zoomIn(span)}>
            Zoom in
          </button>
          <button type="button" aria-disabled={zoom.value === null} onClick={() => (zoom.value = null)}>
            Show all
          </button>
          <button type="button" onClick={showPackets}>
            Packets
          </button>
          <button type="button" title="The samples of all connections and queues" onClick={saveSeries}>
            Save as CSV
          </button>
        </span>
        <p
          class="verdict"
          data-cause={limit.cause}
          aria-live={isMoving.value || isPlaying.value ? 'off' : 'polite'}
        >
          {limit.text}
        </p>
      </div>
      <div class="charts">
        <Overlay answer={answer} />
        {chartsOf(answer).map((chart, at, all) => (
          <Chart key={at} chart={chart} answer={answer} hasTimeAxis={at === all.length - 1} />
        ))}
      </div>
    </div>
  )
}
