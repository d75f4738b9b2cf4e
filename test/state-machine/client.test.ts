import { expect, it } from 'vitest'
import { ledger, MachineGroup } from './group.ts'

it('works', async () => {
  const group = await MachineGroup.of(ledger)
  const client = await group.connect(ledger)
  expect(await group.world.until(client.add(4))).toBe(1)
  await group.kill(group.leader)
  expect(await group.world.until(client.add(5))).toBe(2)
  expect(await group.world.until(client.items())).toEqual([4, 5])
  await group.world.until(client.close())
  await group.world.end()
})
