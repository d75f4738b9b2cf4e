// @module-tag heavy
/** The check on real groups: correct machines pass, and faults planted in the replication are caught. */
import { afterEach, expect, it, vi } from 'vitest'
import { Applier } from '../../src/distributed/state-machine/applier.ts'
import { runGroup } from '../../src/distributed/state-machine/check/group-run.ts'
import { Subject } from '../../src/distributed/state-machine/check/subject.ts'
import { linkToLeader } from '../../src/distributed/state-machine/client/link.ts'
import { GroupClock } from '../../src/distributed/state-machine/group-clock.ts'
import { STATE_MACHINE_PORT } from '../../src/distributed/state-machine/port.ts'
import { Schedule } from '../../src/distributed/state-machine/schedule.ts'
import { Sessions } from '../../src/distributed/state-machine/sessions.ts'
import { Group } from '../../src/distributed/store/client/group.ts'
import { StoreRefusal } from '../../src/distributed/store/protocol/refusal.ts'
import { SnapshotReceiver } from '../../src/distributed/store/raft/snapshot-transfer.ts'
import { PlainReplica } from '../../src/distributed/store/replication/plain-replica.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkStateMachine } from '../../src/entry/testing.ts'
import { seedsOf, sized } from '../support/run-size.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS } from './group.ts'
import { bank, bankCalls, raffle, raffleCalls, till, tillCalls } from './machines.ts'

afterEach(() => void vi.restoreAllMocks())
endGroupsAfterEach()

it('a seed repeats its run, also the first of a process', async () => {
  const run = async () => ({
    ...(await runGroup(FEATURES, new Subject(raffle, raffleCalls), 3)),
    versions: null,
  })
  expect(await run()).toEqual(await run())
})

it.each(seedsOf(4))('correct machines pass seed %i', async seed => {
  const report = await checkStateMachine(raffle, { calls: raffleCalls, seeds: [seed] })
  expect(report.answered).toBeGreaterThan(20)
  expect(report.faults).toBeGreaterThan(3)
  await checkStateMachine(till, {
    calls: tillCalls,
    formerCalls: { pay: random => random.below(9) },
    seeds: [seed],
  })
})

it.each(seedsOf(sized(16, 300)))('the campaign passes seed %i', async seed => {
  const report = await checkStateMachine(bank, { calls: bankCalls, seeds: [seed] })
  expect(report.answered).toBeGreaterThan(10)
})

it('catches members that do not remember their replies', async () => {
  vi.spyOn(Sessions.prototype, 'cacheReply').mockImplementation(() => {})
  await expect(checkStateMachine(raffle, { calls: raffleCalls })).rejects.toThrow('ran twice')
})

it('catches a scheduled command that runs twice', async () => {
  const { due } = Schedule.prototype
  const { apply } = Applier.prototype
  // The judge has a schedule too, which must stay right.
  vi.spyOn(Applier.prototype, 'apply').mockImplementation(function (this: Applier, index, bytes) {
    this.schedule.due = function* (nowMs) {
      for (const command of due.call(this, nowMs)) yield* [command, command]
    }
    return apply.call(this, index, bytes)
  })
  await expect(checkStateMachine(bank, { calls: bankCalls, seeds: [2] })).rejects.toThrow('ran twice')
})

it('catches a time that stands still', async () => {
  vi.spyOn(GroupClock.prototype, 'read').mockReturnValue(1)
  await expect(checkStateMachine(bank, { calls: bankCalls, seeds: [2] })).rejects.toThrow(
    'the wait for a scheduled command does not work',
  )
})

it('catches a leader that answers queries without confirming that it still leads', async () => {
  vi.spyOn(PlainReplica.prototype, 'confirm').mockImplementation(function (this: { isLeading: boolean }) {
    return this.isLeading ? null : Promise.reject(new StoreRefusal('not-leader'))
  })
  // Few seeds find it, such as 38, and the check ends at the first. Even seeds have the shorter runs.
  const seeds = Array.from({ length: 100 }, (_, at) => 38 + 2 * at)
  const check = checkStateMachine(raffle, { calls: raffleCalls, seeds })
  await expect(check).rejects.toThrow('not linearizable')
})

it('a member recovers if its disk fails after the last piece of a snapshot from the leader', async () => {
  const { parts } = SnapshotReceiver.prototype
  const spy = vi.spyOn(SnapshotReceiver.prototype, 'parts')
  spy.mockImplementationOnce(async function* (this: SnapshotReceiver) {
    yield* parts.call(this)
    throw new Error('EIO')
  })
  await checkStateMachine(raffle, { calls: raffleCalls, seeds: 1 })
  expect(spy.mock.calls.length).toBeGreaterThan(1)
})

it('a node can be added again after its leader fell before the addition was committed', async () => {
  const group = await MachineGroup.of(raffle)
  const { world } = group
  await group.connect(raffle)
  await group.start('n4', raffle, { members: undefined })
  const desk = group.lab.node('desk')
  const placeOf = (address: string) => ({ address, port: STATE_MACHINE_PORT })
  const add = async (): Promise<void> => {
    const link = await linkToLeader(desk, raffle.name, MEMBERS.map(placeOf), {
      isFinished: false,
      lastError: null,
    })
    const operator = Group.fromLink(desk, link!)
    await operator.add(placeOf('n4')).finally(() => operator.close())
  }
  await world.run(3_000)
  const { leader } = group
  group.cutOff(leader, 'n4', 'desk', 'hub')
  add().catch(() => {})
  await world.run(400)
  expect(group.members.get('n4')!.status().role).toBe('follower')
  await group.kill(leader, 'power-off')
  group.lab.setPartition(null)
  await world.run(10_000)
  await group.start(leader, raffle)
  await world.until(add())
  await world.run(1_000)
  expect(group.healthOf('n4')).toBeNull()
})
