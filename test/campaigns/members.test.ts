/** Clusters of members under faults, in virtual time: runs with all kinds of faults, and the promises about time by themselves. */
import { expect, it } from 'vitest'
import { runDeath, runFlapping, runMembers } from '../cluster/member-faults.ts'
import { seedsOf } from '../support/run-size.ts'

const SECONDS = 120

it.each(seedsOf(40))(
  'one view after the other, one master, one worker for each piece: seed %i',
  async seed => {
    expect((await runMembers(seed, SECONDS)).problems).toEqual([])
  },
)

it('whoever dies, the master too: others have its work 2 heartbeats and a commit after the store noticed', async () => {
  for (const seed of seedsOf(40)) expect([seed, (await runDeath(seed)).problems]).toEqual([seed, []])
})

it('who comes and goes all the time stays outside until it was well for a minute', async () => {
  for (const seed of seedsOf(5)) expect([seed, (await runFlapping(seed)).problems]).toEqual([seed, []])
})
