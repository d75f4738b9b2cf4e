/** The deviation for an event of a lab or a gateway that had no effect. */
import type { Deviation } from './verdict.ts'

export const unplayedEvent = (event: string, reason: string): Omit<Deviation, 'lastMs'> => ({
  kind: 'skipped',
  place: event,
  count: 1,
  unit: 'event',
  text: `skipped: ${reason}`,
  remedy: 'correct the event or its time, or remove it',
})
