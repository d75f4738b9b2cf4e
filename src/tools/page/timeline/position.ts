/** The part of the history that the lanes show, and the events in it. */
import { batch, computed, effect, signal } from '@preact/signals'
import type { EventKind, RowsQuery, RowsReply } from '../../timeline/api-types.ts'
import { showsConnections } from '../connections/state.ts'
import { answerTo } from '../server.ts'
import { filter, now, selected } from '../state.ts'
import { WORDY_MAX } from './grid.ts'
import { ALL_KINDS } from './kinds.tsx'
import { withStory } from './story.ts'

/** Fewest events that are loaded on each side of the selected one. */
const MARGIN_EVENTS = 12
/** Least height that an event adds to the lanes, on average, in pixels. */
const EVENT_PX = 22

/** True while the user points at the lanes. */
export const isPointedAt = signal(false)
/** True after the user scrolled away from the newest events. */
export const isScrolledAway = signal(false)
/** True while the lanes end with the newest event, and move on with the lab. */
export const follows = computed(() => selected.value === null && !isScrolledAway.value && !isPointedAt.value)

// These are texts and numbers, so that an answer that brings nothing new wakes no reader.
const kindsText = computed(() => now.value?.extent.kinds?.join(' ') ?? null)
const newestId = computed(() => now.value?.extent.last)
/** Whole seconds since the lab's start. */
export const labSeconds = computed(() => Math.floor(now.value?.extent.seconds ?? 0))

/** The kinds of which the lab has events. */
export const presentKinds = computed((): EventKind[] => {
  const kinds = kindsText.value?.split(' ') ?? []
  return ALL_KINDS.filter(kind => kinds.includes(kind))
})
/** Numbers of the bulk transfers whose packets are shown. */
export const openedTransfers = signal<readonly number[]>([])
export const appliedFilter = computed(() => ({
  ...withStory(filter.value, presentKinds.value),
  // Above the plots, the scrubber and the steps must reach the moments within a transfer.
  ...(!showsConnections.value && { opened: openedTransfers.value }),
}))

/** Each new object asks again. */
const position = signal<Pick<RowsQuery, 'around' | 'selected'> | null>(null)

/** The filter, as text, whose events have turned out to crowd the lanes. */
const crowdedFilter = signal('')

/** Cards with words take long to lay out, so few are loaded. Packets and crowded lanes have many events in a line. */
const count = computed(() => {
  const applied = appliedFilter.value
  const isDense =
    (applied.kinds?.includes('packet') ?? true) || crowdedFilter.value === JSON.stringify(applied)
  return isDense ? undefined : Math.max(2 * MARGIN_EVENTS, Math.ceil(innerHeight / EVENT_PX))
})

export const rows = answerTo<RowsReply>('rows', () =>
  kindsText.value === null || position.value === null
    ? null
    : { ...appliedFilter.value, ...position.value, count: count.value },
)

effect(() => {
  const laneCount = new Set(rows.value?.events.map(({ lane }) => lane)).size
  if (laneCount > WORDY_MAX && count.peek() !== undefined)
    crowdedFilter.value = JSON.stringify(appliedFilter.peek())
})

/** Loads the events on both sides of one. */
export function loadAround(around: number): void {
  const id = selected.peek()
  position.value = id === null ? { around } : { around, selected: id }
}

export function goLive(): void {
  batch(() => {
    selected.value = null
    isScrolledAway.value = isPointedAt.value = false
  })
}

/** The middle of the loaded events if they reach far enough around `id`, so that a click moves nothing. */
function middleFor(id: number): number {
  const { events = [], hasEarlier, hasLater } = rows.peek() ?? {}
  const at = events.findIndex(event => event.id === id)
  const isInside =
    at >= (hasEarlier ? MARGIN_EVENTS : 0) && at < events.length - (hasLater ? MARGIN_EVENTS : 0)
  return isInside ? (position.peek()?.around ?? events.at(-1)!.id) : id
}

effect(() => {
  if (selected.value !== null) return loadAround(middleFor(selected.value))
  // A packet counts as lost after some time, also if no event follows it.
  if (follows.value) void [newestId.value, labSeconds.value]
  if (follows.value || position.peek()?.selected !== undefined) position.value = {}
})

// With other kinds, the selected event may lie outside of the events around the old middle.
effect(() => {
  void appliedFilter.value
  const id = selected.peek()
  if (id !== null) loadAround(id)
})
