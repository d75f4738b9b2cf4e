/** A node's trouble is not the program's failure, and a node knows how old its answers are. In virtual time. */
import { expect, it } from 'vitest'
import { stateOf } from '../../src/features/cluster/service/jobs/job.ts'
import { JobView } from '../../src/features/cluster/service/jobs/view.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { JobWorld } from './job-world.ts'

async function running(...names: string[]): Promise<JobWorld> {
  const w = await JobWorld.open()
  for (const name of names) w.start(name)
  await w.run(1_500)
  return w
}

const places = (w: JobWorld): string[] => w.running.map(({ on }) => on.name)
const reasonOf = (w: JobWorld, id: number): string | undefined => w.board.pasts.get(id)?.[0]?.reason

function viewOf(w: JobWorld, name: string): JobView {
  const { machine, member } = w.members.processes.get(name)!
  return new JobView({ clock: machine.clock, timers: createTimers(machine) }, 'c', member, w.nodes.get(name)!)
}

it('a pause of any length fails no job', async () => {
  const reasons = new Set<string | undefined>()
  for (let ms = 3_000; ms <= 5_000; ms += 200) {
    const w = await running('a')
    w.behave = () => ({ ms: 6_000, exitCode: 0 })
    await w.submit('a')
    await w.run(500)
    const { machine } = w.members.processes.get('a')!
    machine.isPaused = true
    await w.run(ms)
    machine.isPaused = false
    await w.run(12_000)
    expect([stateOf(w.job(1)), w.job(1).tasks[0]!.failures], `${ms} ms`).toEqual(['done', 0])
    reasons.add(reasonOf(w, 1))
  }
  expect(reasons).toEqual(new Set([undefined, 'on a, its node was cut off', 'a dropped out of the cluster']))
})

it('an unhealthy node takes no tasks, and recovers by itself', async () => {
  const w = await running('a', 'b')
  w.troubles.set('a', 'the disk is full')
  for (let count = 0; count < 8; count++) await w.submit('a')
  await w.run(8_000)
  expect([...w.board.jobs.values()].map(stateOf)).toEqual(Array(8).fill('done'))
  expect([reasonOf(w, 1), w.nodes.get('a')!.fault]).toEqual(['on a, the disk is full', 'the disk is full'])
  await w.submit('b', { nodes: 2 })
  await w.run(60_000)
  const { unhealthy, jobs } = await w.members.world.until(viewOf(w, 'b').all(8))
  expect([unhealthy, jobs[0]!.known.waitsFor]).toEqual([['a'], 'it needs 2 nodes, and 1 take jobs'])
  w.troubles.clear()
  await w.run(4_000)
  expect([stateOf(w.job(9)), w.nodes.get('a')!.fault]).toEqual(['done', null])
})

/** Lets each task fail on a node whose checks pass, as a file does that is too large for its disk. */
function failTasksOn(w: JobWorld, node: string): void {
  w.hasFiles = name => {
    if (name === node) throw new Error('the file does not fit')
    return true
  }
}

it('a task waits for a busy node rather than return to one that keeps failing it', async () => {
  const w = await running('b')
  failTasksOn(w, 'a')
  w.behave = ({ id }) => ({ ms: id === 1 ? 200_000 : 100, exitCode: 0 })
  for (let count = 0; count < 2; count++) await w.submit('b', { cpus: 2 })
  await w.run(500)
  w.start('a')
  await w.members.run(210_000)
  expect([stateOf(w.job(2)), w.board.pasts.get(2)![0]!.setbacks]).toEqual(['done', 2])
})

it('a task that no node can run fails after ten attempts', async () => {
  const w = await running('a')
  failTasksOn(w, 'a')
  await w.submit('a', { retries: 3 })
  await w.members.run(170_000)
  expect([stateOf(w.job(1)), w.job(1).tasks[0]]).toMatchObject([
    'failed',
    {
      starts: 10,
      failures: 0,
      trouble: 'nodes failed 10 times to run it; the last time on a, the file does not fit',
    },
  ])
})

it('a job waits for the node that has its files', async () => {
  const w = await running('a')
  w.hasFiles = () => false
  await w.submit('a')
  await w.members.run(60_000)
  const { jobs } = await w.members.world.until(viewOf(w, 'a').all(0))
  expect([jobs[0]!.known.waitsFor, w.job(1).tasks[0]!.starts]).toEqual([
    'it needs a node that has its files',
    1,
  ])
  // The link between the two is cut, so only `b` can run it.
  w.hasFiles = name => name === 'b'
  w.start('b')
  await w.run(10_000)
  expect([stateOf(w.job(1)), w.job(1).tasks[0]!.node]).toEqual(['done', 'b'])
})

it('a task that exits with 0 during a graceful stop is not complete, and starts again only after its grace', async () => {
  const w = await running('a', 'b')
  w.behave = () => ({ ms: 8_000, exitCode: 0 })
  w.onStop = { ms: 4_000, exitCode: 0 }
  await w.submit('a')
  await w.run(500)
  void w.nodes.get('a')!.close()
  await w.run(3_900)
  expect(places(w)).toEqual(['a'])
  await w.run(700)
  expect([places(w), reasonOf(w, 1)]).toEqual([['b'], 'the job service of a was stopped or restarted'])
})

it('a task that arrives while the service stops is returned, although the member stays', async () => {
  for (let ms = 0; ms <= 10; ms++) {
    const w = await running('b', 'a')
    await w.submit('b')
    await w.members.run(ms)
    void w.nodes.get('a')!.close()
    await w.run(3_000)
    expect(stateOf(w.job(1)), `${ms} ms`).toBe('done')
  }
})

it('every node shows a job as soon as it is accepted, and a node that is cut off denies none', async () => {
  const w = await running('a', 'b')
  const show = (id: number) =>
    w.members.world.until(viewOf(w, 'b').one({ id, waitMs: 0 }, { stepAside() {} }))
  const { link } = w.members.processes.get('b')!
  link.isCut = [true, true]
  const first = await w.submit('a', { cpus: 9 })
  w.members.world.at(w.members.world.nowMs + 500, () => {
    link.isCut = [false, false]
  })
  expect(await show(first)).toMatchObject({ mayBeOld: false, jobs: [{ known: { id: first } }] })
  await expect(show(9)).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
  link.isCut = [true, true]
  const second = await w.submit('a', { cpus: 9 })
  expect(await show(first)).toMatchObject({ mayBeOld: true })
  expect(await w.members.world.until(viewOf(w, 'b').all(0))).toMatchObject({ mayBeOld: true })
  await expect(show(second)).rejects.toThrow('b cannot tell whether job 2 exists')
})
