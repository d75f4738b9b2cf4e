import { expect, test } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { saveStateMachine } from '../../src/distributed/state-machine/index.ts'
import { MachineV1Client, MemberStage } from '../../src/distributed/state-machine/machine-types.ts'
import { STATE_MACHINE_PORT } from '../../src/distributed/state-machine/port.ts'
import { endGroupsAfterEach, ledger, MachineGroup } from './group.ts'

endGroupsAfterEach()

// A restore, a backup and a change of members all begin with this call.
test('a new member describes itself at any moment, also while it reopens its log after founding', async () => {
  const group = await MachineGroup.empty()
  const { world, lab } = group
  await group.start('n1', ledger, { members: ['n1'] })
  const address = { address: '127.0.0.1', port: STATE_MACHINE_PORT, transport: 'tcp' } as const
  const api = new MachineV1Client(await world.until(RpcClient.connect(lab.node('n1'), address)))
  const replies: Promise<unknown>[] = []
  for (let step = 0; step < 100; step++) {
    replies.push(api.describe().then(reply => reply.group.stage, String))
    await world.run(0.05)
  }
  const stages = new Set(await world.until(Promise.all(replies)))
  expect([...stages]).toEqual([MemberStage.WAITING, MemberStage.LEADING])
})

test('a backup begins while its member reopens its log after a disk error', async () => {
  const group = await MachineGroup.of(ledger)
  const { world, lab } = group
  const client = await group.connect(ledger)
  const address = group.leader
  const { settings } = world.machine(address).disk
  settings.fault = () => ({ kind: 'error' })
  await world.until(client.add(1))
  settings.fault = null
  expect(group.members.get(address)!.status().role).toBe('closed')
  await world.until(saveStateMachine(lab.node('desk'), ledger, { address, file: '/backup' }))
})
