/** The shipped job queue, in virtual time. */
import { expect, it } from 'vitest'
import jobs, { calls, type Job, work } from '../../docs/examples/services/jobs.ts'
import { checkStateMachine } from '../../src/entry/testing.ts'
import { endGroupsAfterEach, MachineGroup } from './group.ts'

endGroupsAfterEach()

it('wakes waiting workers, and passes on the job of a stuck one through a failover', async () => {
  const group = await MachineGroup.of(jobs)
  const { world } = group
  const begun: string[] = []
  const run = async ({ body, tries }: Job): Promise<void> => {
    begun.push(`${body} ${tries}`)
    if (body === 'hard' && tries === 1) await new Promise(() => {})
  }
  const client = await group.connect(jobs)
  for (const worker of [await group.connect(jobs), await group.connect(jobs)])
    work(worker, run).catch(() => {})
  const applied = (): number => group.members.get(group.leader)!.status().applied
  await world.run(2_000)
  const idle = applied()
  await world.run(5_000)
  expect(applied()).toBe(idle)

  await world.until(Promise.all([client.submit('hard'), client.submit('easy')]))
  await world.run(50)
  expect(begun.toSorted()).toEqual(['easy 1', 'hard 1'])
  await group.kill(group.leader, 'power-off')
  await world.run(9_500)
  expect(begun).toHaveLength(2)
  await world.run(1_000)
  expect(begun.slice(2)).toEqual(['hard 2'])
  expect(await world.until(client.left())).toBe(0)
})

it('passes the check', async () => {
  expect(await checkStateMachine(jobs, { calls, seeds: 1 })).toMatchObject({ seeds: 1 })
})
