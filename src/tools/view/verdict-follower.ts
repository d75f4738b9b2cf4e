/** Follows the verdict of a lab or a node in real time, and puts its deviations on the timeline. */
import { setTimeout as delay } from 'node:timers/promises'
import { expectedKinds } from '../../node/base/expected-deviations.ts'
import type { EntrySink } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { VerdictFindings } from '../../node/watch/verdict-findings.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { verdictBetween } from '../../stack/base/verdict-span.ts'
import { LOST_PLACE, UNREAD_PLACE } from '../../stack/base/verdict-sum.ts'
import type { Feed } from './feed.ts'

/** Shortest time between two readings, in ms. */
const READ_MS = 1_000
/** The pause after a reading as a multiple of its duration, so that the readings do not load a large lab. */
const PAUSE_FACTOR = 10
const PAUSE_MAX_MS = 10_000
/** Longest wait for the last reading, in ms. */
const LAST_MS = 2_000

/**
 * Shows only what happens from now on.
 * @param first - the reading from which to count; by default one that is taken now
 */
export async function followVerdict(
  feed: Required<Pick<Feed, 'verdict'>> & Pick<Feed, 'expect'>,
  take: EntrySink,
  signal: AbortSignal,
  first?: Verdict,
): Promise<void> {
  const findings = new VerdictFindings({ measures: 'nothing', expect: expectedKinds(feed.expect) })
  let before = first
  let isFinished = false
  const poll = async (isLast: boolean): Promise<void> => {
    const verdict = await feed.verdict()
    before ??= verdict
    // The timeline shows by itself that a process has died or does not answer.
    const deviations = verdictBetween(before, verdict).deviations.filter(
      ({ place }) => place !== UNREAD_PLACE && place !== LOST_PLACE,
    )
    const update = isFinished ? [] : findings.newFindings({ deviations, lateness: [] }, isLast)
    if (update.length > 0) take(update.map(one => ({ type: 'finding', us: hostNowUs(), ...one })))
  }
  const follow = async (): Promise<void> => {
    while (!signal.aborted) {
      const startedMs = performance.now()
      await poll(false)
      const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_FACTOR * (performance.now() - startedMs))
      await delay(Math.max(READ_MS, pauseMs), null, { signal }).catch(() => {})
    }
    await poll(true)
  }
  const givenUp = new Promise<void>(resolve =>
    signal.addEventListener('abort', () => setTimeout(resolve, LAST_MS).unref(), { once: true }),
  )
  await Promise.race([follow(), givenUp])
  isFinished = true
}
