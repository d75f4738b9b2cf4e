// @module-tag heavy
/** Campaigns find mistakes: each of these is put into the code alone, and what has no problem without it has one. */
import { describe, expect } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { runCampaign } from '../../src/features/store/lab/campaign/run.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import type * as Campaign from '../support/sim/campaign.ts'
import { itFindsEach, withMistake } from '../support/sim/mistaken.ts'
import { MISTAKES } from './mistakes.ts'
import { labOf } from './stores.ts'

/** With faults, and so many in which what they left over shows. */
const SECONDS = 3
const SEEDS_MAX = 12

describe('a campaign finds that', () => {
  itFindsEach(MISTAKES, async ({ seed = 1, lab = 'stores', faults, ...mistake }) => {
    const topology = labOf(lab)
    const events = faults?.map(fault => {
      const [when = '', what = ''] = fault.split(/: (.*)/)
      return readEvent(FEATURES, when, what, topology)
    })
    const options = { seconds: SECONDS, ...(events === undefined ? {} : { faults: events }) }
    const mistaken = await withMistake<typeof Campaign>(mistake, 'test/support/sim/campaign.ts')
    // Any change of the code moves what happens in a run: the next seeds may show it then.
    for (let next = seed; next < seed + SEEDS_MAX; next++) {
      if ((await mistaken.runCampaign(mistaken.FEATURES, topology, next, options)).problems.length === 0)
        continue
      return expect((await runCampaign(FEATURES, topology, next, options)).problems).toEqual([])
    }
    expect.fail(`${SEEDS_MAX} seeds from ${seed} on do not find it`)
  })
})
