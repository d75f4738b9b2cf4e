/** One entry may hold a thousand slow commands, so a member applies it in slices. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Applier } from '../../src/distributed/state-machine/applier.ts'
import {
  connectStateMachine,
  defineStateMachine,
  loadStateMachine,
  saveStateMachine,
  startStateMachine,
  Table,
} from '../../src/distributed/state-machine/index.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { freePort } from '../support/free-port.ts'
import { HANG_MS } from '../support/until.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS, upTo } from './group.ts'

endGroupsAfterEach()

const listWith = (onAdd: (item: number) => void) =>
  defineStateMachine({
    name: 'list',
    initial: () => ({ count: 0, items: new Table<number, number>() }),
    commands: {
      add(state, item: number) {
        state.items.set(++state.count, item)
        if (item < 0) throw new RangeError('negative')
        onAdd(item)
        return state.count
      },
      addLater: (_state, item: number, { schedule }) => void schedule('add', item, { afterMs: 1_000 }),
    },
    queries: { count: state => state.count, items: state => [...state.items.values()] },
  })

/** Virtual time stands while commands run, so this makes each command a slice. */
function pauseBeforeEachCommand(): void {
  const { apply } = Applier.prototype
  const spy = vi.spyOn(Applier.prototype, 'apply').mockImplementation(function (this: Applier, ...entry) {
    if (Number.isFinite(this.pauseAt)) this.pauseAt = 0
    return apply.apply(this, entry)
  })
  onTestFinished(() => spy.mockRestore())
}

it('the event loop turns between slow commands that were sent together', { timeout: HANG_MS }, async () => {
  const folder = mkdtempSync(`${tmpdir()}/machine-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  let [inTurn, mostInTurn] = [0, 0]
  const list = listWith(() => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0))
    mostInTurn = Math.max(mostInTurn, ++inTurn)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  })
  await using host = kernelHost({})
  const port = await freePort()
  const members = [`127.0.0.1:${port}`]
  await using _member = await startStateMachine(host, list, { directory: `${folder}/data`, members, port })
  await using client = await connectStateMachine(host, list, { members, timeoutMs: HANG_MS })
  expect(await Promise.all(upTo(40).map(item => client.add(item)))).toEqual(upTo(41).slice(1))
  expect(mostInTurn).toBeLessThanOrEqual(2)
})

it('a clean stop in the middle of a long entry saves the state', { timeout: HANG_MS }, async () => {
  const folder = mkdtempSync(`${tmpdir()}/machine-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const begun = Promise.withResolvers<void>()
  let runs = 0
  const list = listWith(item => {
    runs++
    if (item === 10) begun.resolve()
    // The entry takes longer than a stopping member waits for a comparison.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  })
  await using host = kernelHost({})
  const port = await freePort()
  const options = { directory: `${folder}/data`, members: [`127.0.0.1:${port}`], port }
  await using stopped = await startStateMachine(host, list, options)
  await using client = await connectStateMachine(host, list, { members: options.members, timeoutMs: HANG_MS })
  const counts = Promise.all(upTo(300).map(item => client.add(item)))
  await begun.promise
  await stopped.close()
  await using _restarted = await startStateMachine(host, list, options)
  expect(await counts).toEqual(upTo(301).slice(1))
  expect(await client.count()).toBe(300)
  expect(runs).toBe(300)
  await client.close()
})

it('slices change no result, also of commands that throw or were scheduled', async () => {
  pauseBeforeEachCommand()
  const list = listWith(() => {})
  const group = await MachineGroup.of(list)
  const client = await group.connect(list)
  const calls = [1, -1, 2].map(item => client.add(item).catch(error => error.message))
  await group.world.until(Promise.all([3, -1, 4].map(item => client.addLater(item))))
  expect(await Promise.all(calls)).toEqual([1, expect.stringContaining('negative'), 2])
  await group.world.run(5_000)
  expect(await group.world.until(client.items())).toEqual([1, 2, 3, 4])
  expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
})

it('each command runs once if the leader dies in the middle of an entry', async () => {
  pauseBeforeEachCommand()
  const halfway = Promise.withResolvers<void>()
  const list = listWith(item => item === 100 && halfway.resolve())
  const group = await MachineGroup.of(list)
  const client = await group.connect(list)
  const counts = Promise.all(upTo(500).map(item => client.add(item)))
  await group.world.until(halfway.promise)
  const { leader } = group
  await group.kill(leader)
  expect(await group.world.until(counts)).toEqual(upTo(501).slice(1))
  await group.start(leader, list)
  await group.world.run(5_000)
  expect(await group.world.until(client.items())).toEqual(upTo(500))
  expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
})

it('a leader that never catches up answers queries, and a backup holds whole entries', async () => {
  pauseBeforeEachCommand()
  const list = listWith(() => {})
  const group = await MachineGroup.of(list)
  const { world, lab } = group
  const writers = []
  for (const _ of upTo(4)) writers.push(await group.connect(list))
  const reader = await group.connect(list)
  const ROUNDS_MAX = 100
  let [rounds, isDone] = [0, false]
  const writing = writers.map(async writer => {
    while (!isDone && ++rounds < ROUNDS_MAX) await Promise.all(upTo(300).map(item => writer.add(item)))
  })
  await world.until(writers[0]!.add(0).then(() => reader.count()))
  const backup = { address: group.leader, file: '/backup' }
  await world.until(saveStateMachine(lab.node('desk'), list, backup))
  expect(rounds).toBeLessThan(ROUNDS_MAX)
  isDone = true
  await world.until(Promise.all(writing))
  await world.until(loadStateMachine(lab.node('desk'), list, { ...backup, replace: true }))
  const restored = await group.connect(list)
  // The first writer's single command is the only odd one.
  expect((await world.until(restored.count())) % 300).toBe(1)
})
