/** Sums of verdicts. */
import type { Deviation, LinkLateness, ProcessStall, Verdict } from './verdict.ts'

export const CLEAN_VERDICT: Verdict = { deviations: [], lateness: [] }

/** The place of the deviation that stands for a process whose own verdict could not be read. */
export const UNREAD_PLACE = 'verdict'
/** The same for a process that has since been replaced. */
export const LOST_PLACE = 'verdict of an earlier process'

export const placeKey = ({ machine, node, place }: Deviation | LinkLateness | ProcessStall): string =>
  `${machine} ${node} ${place}`

/** Identifies a deviation while its count grows. */
export const deviationKey = (one: Deviation): string => `${one.kind} ${one.unit} ${placeKey(one)}`

function sumByKey<T>(all: readonly T[], keyOf: (one: T) => string, add: (a: T, b: T) => T): T[] {
  const sums = new Map<string, T>()
  for (const one of all) {
    const sum = sums.get(keyOf(one))
    sums.set(keyOf(one), sum === undefined ? one : add(sum, one))
  }
  return [...sums.values()]
}

/** @param sign - -1 to subtract `b`. The maximum stays, since it cannot be undone. */
export function addLateness(a: LinkLateness, b: LinkLateness, sign = 1): LinkLateness {
  const packets = a.packets + sign * b.packets
  const totalUs = Math.max(0, a.packets * a.meanUs + sign * b.packets * b.meanUs)
  return {
    ...a,
    packets,
    meanUs: packets && Math.round(totalUs / packets),
    maxUs: Math.max(a.maxUs, b.maxUs),
  }
}

export const withStalls = (stalls: readonly ProcessStall[]): Pick<Verdict, 'stalls'> =>
  stalls.length === 0 ? {} : { stalls }

/** Adds up the entries of the same kind and place. The latest occurrence gives the text. */
export const uniteVerdicts = (verdicts: readonly Partial<Verdict>[]): Verdict => ({
  deviations: sumByKey(
    verdicts.flatMap(({ deviations = [] }) => deviations),
    deviationKey,
    (a, b) => ({ ...(a.lastMs > b.lastMs ? a : b), count: a.count + b.count }),
  ),
  lateness: sumByKey(
    verdicts.flatMap(({ lateness = [] }) => lateness),
    placeKey,
    addLateness,
  ),
  ...withStalls(
    sumByKey(
      verdicts.flatMap(({ stalls = [] }) => stalls),
      placeKey,
      (a, b) => ((a.sinceMs - b.sinceMs || a.longestMs - b.longestMs) > 0 ? a : b),
    ),
  ),
})
