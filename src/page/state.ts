/** The state that the parts of the page share. */
import { computed, signal } from '@preact/signals'
import type { EventFilter, LabAnswer, NowAnswer } from '../timeline/answers.ts'
import { answerTo, ask } from './server.ts'

export const lab = await ask<LabAnswer>('lab')

/** The event at which the page stands, and whose causes it shows; null to follow the newest. */
export const selected = signal<number | null>(lab.opening.selected ?? null)
export const filter = signal<EventFilter>(lab.opening.filter ?? {})
/** The node whose plumbing is shown in place of the map; null for the map. */
export const plumbed = signal<string | null>(lab.opening.plumbing ?? null)
/** True for large type, as on a wall. */
export const isPresenting = signal(lab.opening.presents ?? false)

/** The lab at the selected event. */
export const now = answerTo<NowAnswer>(
  'now',
  () => ({ at: selected.value ?? undefined }),
  () => true,
)

/** True while events may still come. */
export const isRunning = computed(() => now.value?.abilities != null)
