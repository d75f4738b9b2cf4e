/** The state that the parts of the page share. */
import { computed, type ReadonlySignal, signal } from '@preact/signals'
import type { EventFilter, LabReply, NowReply } from '../timeline/api-types.ts'
import { answerTo, ask } from './server.ts'

export const lab = await ask<LabReply>('lab')

/** The event at which the page stands, and whose causes it shows; null to follow the newest. */
export const selected = signal<number | null>(lab.opening.selected ?? null)
export const filter = signal<EventFilter>(lab.opening.filter ?? {})
/** The node whose plumbing is shown in place of the map; null for the map. */
export const plumbed = signal<string | null>(lab.opening.plumbing ?? null)
/** True for large type, as on a wall. */
export const isPresenting = signal(lab.opening.presents ?? false)

/** Time between two questions about a lab that runs, in ms. A large lab's answers would keep the browser from clicks. */
export const POLL_MS = lab.outline.nodes.length > 24 ? 250 : 100
/** The same while the shown time stands still. */
const STILL_POLL_MS = 500

/** The lab at the selected event. */
export const now: ReadonlySignal<NowReply | null> = answerTo<NowReply>(
  'now',
  () => ({ at: selected.value ?? undefined }),
  () => (isMoving.value || now.value?.code?.state === 'starts' ? POLL_MS : STILL_POLL_MS),
)

/** True while events may still come. */
export const isRunning = computed(() => now.value?.abilities != null)
/** True while the shown time passes: not in the past, nor in a lab that is stopped or has ended. */
export const isMoving = computed(
  () => isRunning.value && selected.value === null && now.value?.abilities?.pace !== 0,
)
