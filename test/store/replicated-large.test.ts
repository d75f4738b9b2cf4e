/** A store that three nodes have, with large values: what members send each other is not too long. */
import { expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import type { MembersReply } from '../../src/distributed/store/protocol/store-types.ts'
import type { NodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

/** As nodes have it by default. */
const arena = { size: 64 * 1024 * 1024 }
const config = (member: number): NodeConfig => ({
  ...memberConfig(member, { snapshotBytes: 24_000_000, segmentBytes: 4_000_000 }),
  arena,
})

it('a member that lacks much of the log gets it; a transaction that members could not send each other is refused', async () => {
  const world = new World({ seed: 1 })
  for (const member of [1, 2, 3]) await world.start(config(member))
  const router = await world.start({ ...routerConfig(3), arena })
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const store = await world.until(connectStore(router, place(1)))
  const told = async (): Promise<MembersReply['members']> => {
    const group = await world.until(Group.connect(router, place(1)))
    const { members } = await world.until(group.members())
    group.close()
    return members
  }
  const expectAll = async (): Promise<void> => {
    await world.run(3_000)
    expect((await told()).map(({ behind }) => behind)).toEqual([0, 0, 0])
  }
  const late = (await told()).find(({ leads, name }) => !leads && name !== 'n1')!.name
  await world.kill(late)
  const large = 'x'.repeat(1024 * 1024)
  for (let i = 0; i < 20; i++) await world.until(store.put(`k${i}`, large))
  await world.start(config(Number(late.slice(1))))
  await expectAll()
  const putAll = (last: string) =>
    world.until(
      store.transact(txn => {
        for (const [i, value] of [large, large, large, last].entries()) txn.put(`k${i}`, value)
      }),
    )
  await expect(putAll(large.slice(0, -8_000))).rejects.toMatchObject({ reason: 'txn-too-long' })
  await putAll(large.slice(0, -20_000))
  await expectAll()
  await world.until(store.close())
  await world.end()
})
