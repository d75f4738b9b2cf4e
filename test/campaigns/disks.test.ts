// @module-tag short
/** Disks that refuse one operation in ten, for two seconds: a store ends and opens again and again meanwhile. */
import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { runCampaign } from '../../src/features/store/lab/campaign/run.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { seedsOf } from '../support/run-size.ts'
import { LAB } from './stores.ts'

it.each(seedsOf(3))(
  'seed %i: who is refused at last may have had an effect before, and is told so',
  async seed => {
    const faults = ['s1', 's2', 's3'].map(store =>
      readEvent(FEATURES, 'at 500ms', `disk ${store} error=10% for=2s`, LAB),
    )
    expect((await runCampaign(FEATURES, LAB, seed, { seconds: 3, faults })).problems).toEqual([])
  },
)
