/** Groups of one to seven members under drawn faults: elections, logs, reads and changes of members keep what Raft promises, and recover. */
import { describe, expect, it } from 'vitest'
import { seedsOf } from '../../support/run-size.ts'
import { runCampaign } from './campaign.ts'

const SEEDS = seedsOf(2_400)
/** Seeds in one case, so that a case that fails says at once which part it is. */
const PART = 100

describe('raft', () => {
  it.each(SEEDS.filter((_, at) => at % PART === 0))(
    `keeps its promises in up to ${PART} campaigns from seed %i on`,
    first => {
      const outcomes = SEEDS.filter(seed => seed >= first && seed < first + PART).map(seed =>
        runCampaign(seed),
      )
      expect(outcomes.flatMap(({ problem }) => problem ?? [])).toEqual([])
      // Faults must not keep clients from everything.
      const sum = (of: 'reads' | 'writes' | 'terms'): number =>
        outcomes.reduce((count, outcome) => count + outcome[of], 0)
      expect(Math.min(sum('reads'), sum('writes')) / outcomes.length).toBeGreaterThan(20)
      expect(sum('terms') / outcomes.length).toBeGreaterThan(2)
    },
  )

  it('a fresh group keeps the bounds of the last phase, on the slowest links', () => {
    const outcomes = seedsOf(400).map(seed => runCampaign(seed, { isFresh: true, hasDevice: seed % 4 === 0 }))
    expect(outcomes.flatMap(({ problem }) => problem ?? [])).toEqual([])
  })

  it('one seed is one run', () => {
    expect(runCampaign(7)).toEqual(runCampaign(7))
  })
})
