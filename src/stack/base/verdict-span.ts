/** The part of a verdict that belongs to a span of time. */

import type { Deviation, Verdict } from './verdict.ts'
import { addLateness, deviationKey, placeKey, UNREAD_PLACE, withStalls } from './verdict-sum.ts'

/** Names the node or machine in each entry. */
export const locateVerdict = (where: Pick<Deviation, 'node' | 'machine'>, verdict: Verdict): Verdict => ({
  deviations: verdict.deviations.map(one => ({ ...where, ...one })),
  lateness: verdict.lateness.map(one => ({ ...where, ...one })),
  ...withStalls((verdict.stalls ?? []).map(one => ({ ...where, ...one }))),
})

/** The verdict of the time between two readings. A count that has fallen belongs to a process that started again. */
export function verdictBetween(before: Verdict, after: Verdict): Verdict {
  const counts = new Map(before.deviations.map(one => [deviationKey(one), one.count]))
  const links = new Map(before.lateness.map(one => [placeKey(one), one]))
  const measured = new Set(before.stalls?.map(({ sinceMs }) => sinceMs))
  return {
    ...withStalls((after.stalls ?? []).filter(({ sinceMs }) => !measured.has(sinceMs))),
    deviations: after.deviations.flatMap(one => {
      const count = one.count - (counts.get(deviationKey(one)) ?? 0)
      if (count < 0 || one.place === UNREAD_PLACE) return one
      return count === 0 ? [] : { ...one, count }
    }),
    lateness: after.lateness.flatMap(one => {
      const earlier = links.get(placeKey(one))
      if (earlier === undefined || earlier.packets > one.packets) return one
      return earlier.packets === one.packets ? [] : addLateness(one, earlier, -1)
    }),
  }
}
