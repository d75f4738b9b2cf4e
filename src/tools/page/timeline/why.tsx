/** The selected event, its causes and its details. */
import { batch, effect, signal } from '@preact/signals'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Cause, EventView, WhyReply } from '../../timeline/api-types.ts'
import { plot } from '../connections/state.ts'
import { secondsText } from '../format.ts'
import { answerTo } from '../server.ts'
import { filter, now, plumbed, selected } from '../state.ts'
import { laneText, toneOf, Wording } from './card.tsx'
import { choose, isPlaying } from './steps.ts'
import { isRecent, latestLeader, turns } from './turns.ts'

/** Most events that "Back" returns through. */
const TRAIL_MAX = 100
/** Deepest level of causes that is indented further. */
const INDENT_MAX = 12

const why = answerTo<WhyReply | null>('why', () => (selected.value === null ? null : { id: selected.value }))

/** The events through whose causes the user came to the selected one, which is the last. */
const trail = signal<readonly number[]>([])
effect(() => {
  if (selected.value !== trail.peek().at(-1)) trail.value = selected.value === null ? [] : [selected.value]
})

function walk(ids: readonly number[]): void {
  batch(() => {
    trail.value = ids.slice(-TRAIL_MAX)
    choose(ids.at(-1)!)
  })
}

function Line({ event }: { readonly event: EventView }): VNode {
  return (
    <span class="line" data-kind={event.kind} data-tone={toneOf(event)}>
      <b class="lane">{laneText(event.lane)}</b>
      <Wording event={event} />
      <span class="when">{secondsText(event.seconds)}</span>
    </span>
  )
}

function Start(): VNode {
  const leader = latestLeader.value
  const offered = leader ?? turns.value?.events.findLast(one => one.kind === 'election' && isRecent(one))
  return (
    <>
      <p class="hint">
        {now.value?.abilities?.actions.includes('cut') &&
          plumbed.value === null &&
          'Click a link on the map to cut it, or a node to kill it, and watch the timeline. '}
        Click any event in the timeline: the page goes back to that moment, and its causes appear here.
      </p>
      {offered !== undefined && (
        <button type="button" class="offer" onClick={() => choose(offered.id)}>
          <b class="question">
            {leader ? `Why did ${leader.lane} become the leader?` : 'Why was there an election?'}
          </b>
          <Line event={offered} />
        </button>
      )}
      <p class="keys">
        <kbd>↑</kbd> <kbd>↓</kbd> step, with <kbd>Shift</kbd> to a fault or election · <kbd>Space</kbd> play ·{' '}
        <kbd>End</kbd> newest
      </p>
    </>
  )
}

function Causes({ causes }: { readonly causes: readonly Cause[] }): VNode {
  return (
    <ol class="causes" aria-label="Causes">
      {causes.map(({ event, depth, link, isProved }) => (
        <li
          key={`${event.id} ${link}`}
          class={isProved ? 'proved' : 'likely'}
          style={{ '--depth': `${Math.min(depth, INDENT_MAX) - 1}` }}
        >
          <button type="button" onClick={() => walk([...trail.value, event.id])}>
            <span class="spoken">level {depth}: </span>
            <span class="link">
              {!isProved && <em title="Only the time suggests this cause">(likely) </em>}
              {link}
            </span>
            <Line event={event} />
          </button>
        </li>
      ))}
    </ol>
  )
}

function Explanation({ answer }: { readonly answer: WhyReply }): VNode {
  const { event, summary, causes, details } = answer
  const { connection, key } = event
  const hasSummary = summary !== event.text
  return (
    <>
      {hasSummary && <p class="summary">{summary}</p>}
      <div class="facts">
        {details.length > 0 && (
          <details>
            <summary>Details</summary>
            <dl class="details">
              {details.map(([name, value]) => (
                <div key={name}>
                  <dt>{name}</dt>
                  <dd>{value}</dd>
                </div>
              ))}
            </dl>
          </details>
        )}
        {connection !== undefined && (
          <button type="button" class="only" onClick={() => (filter.value = { connection })}>
            Show only the connection <code>{connection}</code>
          </button>
        )}
        {connection?.startsWith('tcp ') && (
          <button type="button" class="only" onClick={() => plot(connection)}>
            Plot it
          </button>
        )}
        {key !== undefined && (
          <button type="button" class="only" onClick={() => (filter.value = { key })}>
            Show only the key <code>{key}</code>
          </button>
        )}
      </div>
      {causes.length > 0 ? (
        <Causes causes={causes} />
      ) : (
        !hasSummary && (
          <p class="keys">
            {event.kind === 'fault'
              ? 'The lab file or a user did this.'
              : 'No cause of this event was recorded. Step back to see the events before it.'}
          </p>
        )
      )}
      {causes.some(({ isProved }) => !isProved) && (
        <p class="keys">A solid line is a proved cause. A dashed one is likely: only the time suggests it.</p>
      )}
    </>
  )
}

export function WhyPanel(): VNode {
  const answer = why.value
  const body = useRef<HTMLDivElement>(null)
  const hadFocus = body.current?.parentElement?.contains(document.activeElement) ?? false
  // A screen reader reads the active event of the lanes by itself.
  const isQuiet = isPlaying.value || document.activeElement?.matches('.diagram')
  const shownId = answer?.event.id
  useLayoutEffect(() => {
    const panel = body.current!.parentElement!
    body.current!.scrollTop = 0
    // The button that led here is gone, and the keyboard must not start again at the top of the page.
    if (hadFocus && !panel.contains(document.activeElement)) body.current!.focus({ preventScroll: true })
  }, [shownId])
  return (
    <section class={answer === null ? 'panel why idle' : 'panel why'} aria-label="Why">
      <div class="bar">
        <h2>Why</h2>
        <div class="subject" aria-live={isQuiet ? 'off' : 'polite'}>
          {answer !== null && <Line event={answer.event} />}
        </div>
        {trail.value.length > 1 && (
          <button type="button" id="why-back" onClick={() => walk(trail.value.slice(0, -1))}>
            ← Back
          </button>
        )}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard has to scroll it */}
      <div class="body" ref={body} tabIndex={0}>
        {answer === null ? <Start /> : <Explanation answer={answer} />}
      </div>
    </section>
  )
}
