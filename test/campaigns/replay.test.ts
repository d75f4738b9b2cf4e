/** The replay of a campaign that has found a problem. A mistake in the store provides the problem. */
import { expect, it } from 'vitest'
import { withMistake } from '../support/sim/mistaken.ts'
import type * as Replay from '../support/sim/replayed.ts'
import { MISTAKES } from './mistakes.ts'
import { labOf } from './stores.ts'

const SECONDS = 3

it('a replay opens at the operation that shows a mistake', async () => {
  const mistake = MISTAKES.find(({ right }) => right.startsWith('compares:'))!
  const { FEATURES, runCampaign, replayWatched } = await withMistake<typeof Replay>(
    mistake,
    'test/support/sim/replayed.ts',
  )
  const first = await runCampaign(FEATURES, labOf('stores'), 1, { seconds: SECONDS, faults: [] })
  const { timeline, opening, trace } = await replayWatched(FEATURES, labOf('stores'), first, SECONDS)
  expect(trace).toBe(first.trace)
  const [operation, finding] = [1, 0].map(back => timeline.why(opening.selected! - back)!.event)
  expect(first.problems).toContain(finding!.text)
  expect(operation!.text).toMatch(/^client \d+ has done/)
  expect(operation!.key).toContain(opening.filter!.key)
})
