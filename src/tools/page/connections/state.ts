/** The connection that is plotted, and the part of its lifetime that is in view. */
import { batch, computed, effect, signal } from '@preact/signals'
import type { ConnectionsReply, PlotsReply, SecondsSpan } from '../../timeline/connection-api-types.ts'
import { answerTo } from '../server.ts'
import { isRunning, now, selected } from '../state.ts'

const REPEAT_MS = 400
const ZOOM_MIN_SECONDS = 0.5

/** True while connections stand in place of the lanes and the causes. */
export const showsConnections = signal(false)
/** Null for the connection's whole lifetime. */
export const zoom = signal<SecondsSpan | null>(null)
/** Time under the pointer; null while it is outside the plots. */
export const pointedSeconds = signal<number | null>(null)
const chosen = signal<string | null>(null)

const repeatMs = (): number | null => (isRunning.value ? REPEAT_MS : null)

/** A recording grows while it is loaded. */
const loadedSeconds = computed(() => (isRunning.value ? null : now.value?.extent.seconds))

function whileShown(question: object): object | null {
  void loadedSeconds.value
  return showsConnections.value ? { ...question, at: selected.value ?? undefined } : null
}

export const listing = answerTo<ConnectionsReply>('connections', () => whileShown({}), repeatMs)

/** The connection to plot until the user chooses one. Only a far busier one replaces it, or equals would take turns. */
const busiest = signal<string | null>(null)
effect(() => {
  const all = listing.value?.connections ?? []
  const bytes = all.find(({ name }) => name === busiest.peek())?.bytes ?? -1
  if (all[0] !== undefined && all[0].bytes > 2 * bytes) busiest.value = all[0].name
})

export const plotted = computed(() => chosen.value ?? busiest.value)

export const plots = answerTo<PlotsReply>(
  'plots',
  () => (plotted.value === null ? null : whileShown({ name: plotted.value, span: zoom.value ?? undefined })),
  repeatMs,
)

export function zoomTo(from: number, until: number): void {
  zoom.value = [from, Math.max(until, from + ZOOM_MIN_SECONDS)]
}

/** The button that asked for this disappears, so the focus goes to the one that leads back. */
export function showConnections(shows: boolean): void {
  if (shows !== showsConnections.value) document.getElementById('connections')!.focus({ preventScroll: true })
  showsConnections.value = shows
}

export function plot(connection: string): void {
  batch(() => {
    chosen.value = connection
    zoom.value = null
    showConnections(true)
  })
}
