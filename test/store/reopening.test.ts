/** Procedures whose replies cannot carry a refusal wait while a member reopens its log. All times are virtual. */
import { expect, it, onTestFinished } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { MemberStage, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { RaftV1Client } from '../../src/distributed/store/raft/raft-types.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, storeConfig } from './site.ts'

async function start(config = memberConfig(1)) {
  const world = new World()
  onTestFinished(async () => void (await world.end()))
  await world.start(config)
  const router = await world.start(routerConfig(1))
  const rpc = await world.until(RpcClient.connect(router, { ...place(1), transport: 'tcp' }))
  const api = new StoreV1Client(rpc)
  const { disk } = world.machine('n1')
  /** Fails a write, so that the store closes its log. The disk goes on failing. */
  const breakDisk = async (): Promise<void> => {
    disk.settings.fault = () => ({ kind: 'error' })
    expect(await world.until(api.jump(1_000n))).toMatch(/reopening|leader-lost/)
  }
  return { world, router, rpc, api, disk, breakDisk }
}

async function startBroken() {
  const site = await start()
  await site.world.until(foundGroup(site.router, [place(1)]))
  await site.breakDisk()
  return site
}

it('a member answers at any moment of its bootstrap', async () => {
  const { world, router, rpc, api } = await start()
  const group = await world.until(Group.connect(router, place(1)))
  const replies: Promise<unknown>[] = [api.found()]
  for (let step = 0; step < 100; step++) {
    replies.push(group.localMembers(), api.predecessors(), new RaftV1Client(rpc).level())
    await world.run(0.05)
  }
  await world.until(Promise.all(replies))
  expect(await world.until(group.localMembers())).toMatchObject({ stage: MemberStage.LEADING })
})

it('a member answers after a disk error', async () => {
  const { world, api, disk } = await startBroken()
  disk.settings.fault = null
  const replies = await world.until(Promise.all([api.members(), api.predecessors()]))
  expect(replies).toMatchObject([{ members: [{ name: 'n1' }] }, []])
})

it('a store on one node answers after a disk error', async () => {
  const { world, api, disk, breakDisk } = await start(storeConfig(1))
  await breakDisk()
  disk.settings.fault = null
  const replies = await world.until(Promise.all([api.members(), api.leases(), api.openTxns()]))
  expect(replies[0].stage).toBe(MemberStage.ALONE)
})

it('a procedure that can refuse does not wait', async () => {
  const { world, api } = await startBroken()
  expect(await world.until(api.succeed([]), 100)).toMatch(/reopening/)
})

it('the wait ends when reopening fails', async () => {
  const { world, api } = await startBroken()
  await expect(world.until(api.members(), 1_100)).rejects.toMatchObject({ status: 'SYSTEM_ERR' })
})

it('the wait ends when the disk hangs, and no later call waits', async () => {
  const { world, api, disk } = await startBroken()
  disk.settings.fault = null
  disk.hang()
  for (const limitMs of [5_000, 100])
    await expect(world.until(api.members(), limitMs)).rejects.toMatchObject({ status: 'SYSTEM_ERR' })
  disk.resume()
})

it('a waiting call does not delay a stop', async () => {
  const { world, api } = await startBroken()
  const reply = api.members().catch(() => 'failed')
  await world.run(10)
  const fromMs = world.nowMs
  await world.stop('n1')
  expect(world.nowMs - fromMs).toBeLessThan(100)
  expect(await world.until(reply)).toBe('failed')
})
