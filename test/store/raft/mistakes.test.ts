/** Campaigns find mistakes: each of these is put into the core alone, and some seed shows it. */
import { describe, expect } from 'vitest'
import { itFindsEach, withMistake } from '../../support/sim/mistaken.ts'
import type * as Campaign from './campaign.ts'
import { MISTAKES } from './mistakes.ts'

/** Any change of the code moves what happens in a run: the next seeds may show it then. */
const SEEDS_MAX = 10_000

describe('a campaign of raft finds that', () => {
  itFindsEach(MISTAKES, async ({ faults, stoppedBy = '', ...mistake }) => {
    const file = `src/distributed/store/raft/${mistake.file}`
    const { runCampaign } = await withMistake<typeof Campaign>(
      { ...mistake, file },
      'test/store/raft/campaign.ts',
    )
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      const { problem } = runCampaign(seed, { faults })
      if (problem !== null) return expect(problem).toContain(stoppedBy)
    }
    expect.fail(`${SEEDS_MAX} seeds do not find it`)
  })
})
