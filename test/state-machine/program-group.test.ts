import { expect, it } from 'vitest'
import { connectStateMachineGroup } from '../../src/distributed/state-machine/index.ts'
import { addressOf, ledger, MachineGroup } from './group.ts'

it("a program founds a machine's group and changes its members, but never those of another machine", async () => {
  const site = await MachineGroup.of(ledger, { members: undefined })
  const { world, router } = site
  const first = { address: addressOf(1) }
  expect(await site.failure(connectStateMachineGroup(router, 'other', first))).toMatchObject({
    code: 'ERR_BAD_CONFIG',
  })

  await using group = await world.until(connectStateMachineGroup(router, ledger, first))
  await world.until(group.found([addressOf(2)]))
  const client = await site.connect(ledger)
  await world.until(client.add(7))
  await world.until(group.add(addressOf(3)))
  await world.until(group.transferTo(addressOf(3)))
  await world.until(group.remove(addressOf(1)))
  expect(await world.until(group.members())).toMatchObject([
    { address: addressOf(2), votes: true, leads: false },
    { address: addressOf(3), votes: true, leads: true },
  ])
  expect(await world.until(client.items())).toEqual([7])

  expect(await site.failure(group.remove('nobody'))).toMatchObject({
    code: 'ERR_NOT_FOUND',
    message: 'that node is not a member of the group of ledger',
    mayHaveRun: false,
  })
  await world.until(client.close())
  await group.close()
  await world.end()
})
