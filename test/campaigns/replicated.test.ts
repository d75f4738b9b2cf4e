// @module-tag heavy
/** Three nodes that have one store together, and one that has a store alone. */
import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { runCampaign } from '../../src/features/store/lab/campaign/run.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { seedsOf } from '../support/run-size.ts'
import { expectWell, labOf } from './stores.ts'

/** The members have found each other by then, so that two of them can mend what the third one lost. */
const LONG_SECONDS = 6

it.each(seedsOf(20))('a member whose log rots: seed %i', seed => expectWell(seed, 'replicated', LONG_SECONDS))

it.each(seedsOf(120))('a replicated store under faults: seed %i', seed => expectWell(seed, 'replicated'))

it.each(seedsOf(12))('members whose links become slow, or are lost: seed %i', seed =>
  expectWell(seed, 'far-members'),
)

it.each(seedsOf(4))('members with trust: seed %i', async seed => {
  const { problems } = await runCampaign(FEATURES, labOf('far-members', { TRUST: 'true' }), seed, {
    seconds: 1,
  })
  expect(problems).toEqual([])
})

it.each([
  ['replicated', 25],
  ['far-members', 300],
])('a fresh store passes in the worst world that is drawn for the lab %s', async (name, delayMs) => {
  const lab = labOf(name)
  const faults = [
    ...lab.links.map(link => `impair ${link.name} delay=${delayMs}ms`),
    ...lab.nodes.map((node, at) => `clock ${node.name} wall=${at % 2 ? '' : '-'}1440min`),
  ].map(fault => readEvent(FEATURES, 'at 0s', fault, lab))
  expect((await runCampaign(FEATURES, lab, 1, { seconds: 0, faults })).problems).toEqual([])
})
