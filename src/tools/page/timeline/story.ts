/** Chooses the kinds of events that tell a lab's story, for a user who has chosen none. */
import type { EventFilter, EventKind } from '../../timeline/api-types.ts'
import { ALL_KINDS } from './kinds.tsx'

/** Kinds that come by the hundred, and would drown a story. */
const DETAILS: readonly EventKind[] = ['log', 'entry', 'call', 'link', 'packet']
/** Kinds that are a story by themselves. */
const PLOTS: readonly EventKind[] = ['election', 'vote', 'lease', 'transaction', 'job', 'trust']

/**
 * The filter that the timeline applies.
 * @param present - the kinds of which the lab has events
 */
export function withStory(filter: EventFilter, present: readonly EventKind[]): EventFilter {
  const isNarrowed = filter.connection !== undefined || filter.key !== undefined
  const hidesDetails = !isNarrowed && present.some(kind => PLOTS.includes(kind))
  // The clients of a replicated store report each of their steps.
  const details = present.includes('entry') ? [...DETAILS, 'service'] : DETAILS
  return {
    acks: filter.connection !== undefined,
    ...(hidesDetails && { kinds: ALL_KINDS.filter(kind => !details.includes(kind)) }),
    ...filter,
  }
}
