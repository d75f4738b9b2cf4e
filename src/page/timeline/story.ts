/** Chooses the kinds of events that tell a lab's story, for a user who has chosen none. */
import type { EventFilter, EventKind } from '../../timeline/answers.ts'

/** Kinds that come by the hundred, from the most telling to the least. */
const DETAILS: readonly EventKind[] = ['entry', 'call', 'packet']
/** Kinds that are a story by themselves. */
const PLOTS: readonly EventKind[] = ['election', 'vote', 'lease', 'transaction', 'job', 'trust']

/**
 * The filter that the timeline applies.
 * @param present - the kinds of which the lab has events
 */
export function withStory(filter: EventFilter, present: readonly EventKind[]): EventFilter {
  const isNarrowed = filter.connection !== undefined || filter.key !== undefined
  const hidesDetails = !isNarrowed && present.some(kind => PLOTS.includes(kind))
  return {
    acks: filter.connection !== undefined,
    ...(hidesDetails && { kinds: present.filter(kind => !DETAILS.includes(kind)) }),
    ...filter,
  }
}
