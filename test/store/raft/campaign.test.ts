/** Groups of one to seven members under drawn faults: elections, logs, reads and changes of members keep what Raft promises, and recover. */
import { describe, expect, it } from 'vitest'
import { repeats } from '../../support/nightly.ts'
import { runCampaign } from './campaign.ts'

const SEEDS = repeats(2_400)
/** So that one that fails says at once which part it is. */
const PARTS = 6

describe('raft', () => {
  it.each(Array.from({ length: PARTS }, (_, part) => part * (SEEDS / PARTS)))(
    `keeps its promises in ${SEEDS / PARTS} campaigns from seed %i on`,
    first => {
      const outcomes = Array.from({ length: SEEDS / PARTS }, (_, at) => runCampaign(first + at))
      expect(outcomes.flatMap(({ problem }) => problem ?? [])).toEqual([])
      // Faults must not keep clients from everything.
      const sum = (of: 'reads' | 'writes' | 'terms'): number =>
        outcomes.reduce((count, outcome) => count + outcome[of], 0)
      expect(Math.min(sum('reads'), sum('writes')) / outcomes.length).toBeGreaterThan(20)
      expect(sum('terms') / outcomes.length).toBeGreaterThan(2)
    },
  )

  it('one seed is one run', () => {
    expect(runCampaign(7)).toEqual(runCampaign(7))
  })
})
