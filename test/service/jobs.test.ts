/** Jobs of a cluster in virtual time. */
import { describe, expect, it } from 'vitest'
import {
  cancelled,
  exitCodeOf,
  hasJobEnded,
  newJob,
  stateOf,
  taskEnded,
  taskPlaced,
} from '../../src/features/cluster/service/jobs/job.ts'
import type { Job } from '../../src/features/cluster/service/jobs/jobs-types.ts'
import { JobWorld, order } from './job-world.ts'

async function running(...names: string[]): Promise<JobWorld> {
  const w = await JobWorld.open()
  for (const name of names) w.start(name)
  await w.run(1_500)
  return w
}

const places = (w: JobWorld): string[] =>
  w.running.map(({ id, task, on }) => `${id}.${task} ${on.name}`).sort()

describe('service/jobs', () => {
  it('jobs wait in line for room, and have their exit codes', async () => {
    const w = await running('a', 'b')
    w.behave = ({ id }) => ({ ms: 1_000, exitCode: id === 2 ? 7 : 0 })
    for (const cpus of [2, 1, 2, 1]) await w.submit('a', { cpus })
    await w.run(500)
    // The third needs a whole node, and the fourth came later.
    expect(places(w)).toEqual(['1.0 a', '2.0 b'])
    await w.run(3_000)
    expect([1, 2, 3, 4].map(id => [stateOf(w.job(id)), exitCodeOf(w.job(id))])).toEqual([
      ['done', 0],
      ['failed', 7],
      ['done', 0],
      ['done', 0],
    ])
    expect([w.programs.length, w.members.problems]).toEqual([4, []])
  })

  it('several tasks begin together, each on a node of its own, and know each other', async () => {
    const w = await running('a', 'b', 'c')
    await w.submit('a', { nodes: 3 })
    await w.run(500)
    expect(places(w)).toEqual(['1.0 a', '1.1 b', '1.2 c'])
    expect(w.programs[1]).toMatchObject({ nodes: ['a', 'b', 'c'], addresses: ['at a', 'at b', 'at c'] })
    // No cluster like this can run the next one: it holds up nobody.
    await w.submit('b', { nodes: 4 })
    await w.submit('b')
    await w.run(2_000)
    expect([1, 2, 3].map(id => stateOf(w.job(id)))).toEqual(['done', 'waiting', 'done'])
    w.start('d')
    await w.run(4_000)
    expect([stateOf(w.job(2)), w.members.problems]).toEqual(['done', []])
  })

  it('a task goes on elsewhere when its node dies, not before', async () => {
    const w = await running('a', 'b', 'c')
    w.behave = () => ({ ms: 8_000, exitCode: 0 })
    await w.submit('b')
    await w.run(1_000)
    expect(places(w)).toEqual(['1.0 a'])
    w.kill('a')
    await w.run(3_000)
    expect(places(w)).toEqual([])
    await w.run(3_500)
    expect(places(w)).toEqual(['1.0 b'])
    await w.run(9_000)
    expect([stateOf(w.job(1)), w.job(1).tasks[0]!.starts, w.members.problems]).toEqual(['done', 2, []])
    expect(w.marks.filter(line => line.startsWith('b ') && line.includes('task'))).toEqual([
      'b places task 0 of job 1 on a',
      'b takes task 0 of job 1 from a, which is gone',
      'b places task 0 of job 1 on b, for start 2',
      'b starts task 0 of job 1',
      'b ends task 0 of job 1: exit code 0',
    ])
  })

  it.each(['paused', 'cut off'])(
    'a node that is %s has ended its program before another begins it',
    async how => {
      const w = await running('a', 'b')
      w.behave = () => ({ ms: 20_000, exitCode: 0 })
      await w.submit('b')
      await w.run(1_000)
      const { machine, link } = w.members.processes.get('a')!
      if (how === 'paused') machine.isPaused = true
      else link.isCut = [true, true]
      await w.run(7_000)
      expect(places(w)).toEqual(['1.0 b'])
      machine.isPaused = false
      link.isCut = [false, false]
      await w.run(25_000)
      expect([stateOf(w.job(1)), w.programs.length, w.members.problems]).toEqual(['done', 2, []])
    },
  )

  it('a job that is submitted again with its key runs once, also at another node', async () => {
    const w = await running('a', 'b')
    const nodes = [w.nodes.get('a')!, w.nodes.get('b')!]
    const ids = Promise.all(nodes.map(node => node.submit(order(), '', 'mine')))
    expect(await w.members.world.until(ids)).toEqual([1, 1])
    await w.run(2_000)
    expect([await w.submit('a', {}, 'mine'), await w.submit('b', {}, 'other')]).toEqual([1, 2])
    await expect(w.submit('b', { command: ['false'] }, 'mine')).rejects.toThrow('job 1 has the key "mine"')
    await w.run(2_000)
    expect(w.programs.map(({ id }) => id)).toEqual([1, 2])
    // The key goes with its job.
    for (let count = 0; count < 100; count++) await w.submit('a')
    await w.run(60_000)
    expect([w.board.jobs.has(1), w.board.requests.size]).toEqual([false, 0])
    expect(await w.submit('b', { command: ['false'] }, 'mine')).toBe(103)
  })

  it.each(['backup/db', 'a/', '/', 'größe\n1'])(
    'the key %j goes with its job, and takes no other along',
    async key => {
      const w = await running('a')
      const { client } = w.members.site
      const first = await w.submit('a', { cpus: 9 }, key)
      const second = await w.submit('a', { cpus: 9 }, 'backup')
      await w.members.world.until(client.remove(w.board.jobKey(first)))
      await w.run(1_000)
      const { values } = await w.members.world.until(client.list(w.board.requestKey('')))
      expect(values.map(({ value }) => Number(Buffer.from(value).toString()))).toEqual([second])
    },
  )

  it('a key that 0.5.0 has left without its job is free', async () => {
    const w = await running('a')
    await w.members.world.until(w.nodes.get('a')!.close())
    await w.members.world.until(w.members.site.client.put(w.board.requestKey('backup/db'), '77'))
    // No scheduler runs, which would remove the key first.
    expect([await w.submit('a', {}, 'backup/db'), await w.submit('a', {}, 'backup/db')]).toEqual([1, 1])
  })

  it('a program that fails is tried again as often as the job says', async () => {
    const w = await running('a', 'b')
    w.behave = ({ id }) => ({ ms: 100, exitCode: w.programs.filter(one => one.id === id).length < 2 ? 1 : 0 })
    await w.submit('a')
    await w.submit('a', { retries: 1 })
    await w.submit('a', { retries: 5 })
    await w.run(4_000)
    expect([1, 2, 3].map(id => [stateOf(w.job(id)), w.job(id).tasks[0]!.starts])).toEqual([
      ['failed', 1],
      ['failed', 2],
      ['done', 3],
    ])
    // Not where it failed.
    expect(new Set(w.programs.filter(({ id }) => id === 2).map(({ on }) => on.name)).size).toBe(2)
  })

  it('one that is cancelled ends, whether it runs or waits', async () => {
    const w = await running('a')
    w.behave = () => ({ ms: 60_000, exitCode: 0 })
    await w.submit('a', { cpus: 2 })
    await w.submit('a')
    await w.run(500)
    for (const id of [2, 1, 1]) await w.members.world.until(w.nodes.get('a')!.cancel(id, 'nobody wants it'))
    await w.run(500)
    expect([1, 2].map(id => [stateOf(w.job(id)), exitCodeOf(w.job(id))])).toEqual([
      ['cancelled', 143],
      ['cancelled', -1],
    ])
    expect(places(w)).toEqual([])
  })

  it('one that was cancelled is no success, however its program ended', () => {
    const running = taskPlaced(newJob(order(), '', 1), 0, { name: 'a', incarnation: 1n }, 2n, 1)
    const ended = (job: Job): Job => taskEnded(job, 0, { exitCode: 0, failure: '' }, 3)
    const jobs = [ended(running), ended(cancelled(running, 'nobody wants it', 2))]
    expect(jobs.map(job => `${stateOf(job)} ${exitCodeOf(job)}`)).toEqual(['done 0', 'cancelled -1'])
  })

  it('a node that ends in order gives back what it runs, at once', async () => {
    const w = await running('a', 'b')
    w.behave = () => ({ ms: 5_000, exitCode: 0 })
    await w.submit('a')
    await w.run(500)
    expect(places(w)).toEqual(['1.0 a'])
    await w.members.world.until(w.nodes.get('a')!.close())
    await w.members.world.until(w.members.member('a').leave())
    await w.run(500)
    expect(places(w)).toEqual(['1.0 b'])
    expect([w.job(1).tasks[0]!.starts, w.members.problems]).toEqual([1, []])
  })

  it('a program that kills its nodes is given up', async () => {
    const w = await running('a', 'b')
    w.behave = () => ({ ms: 600_000, exitCode: 0 })
    await w.submit('a')
    for (let deaths = 0; deaths < 5; deaths++) {
      await w.run(8_000)
      const [program] = w.running
      w.kill(program!.on.name)
      w.start(`${program!.on.name}${deaths}`)
    }
    await w.run(8_000)
    expect([stateOf(w.job(1)), w.running.length]).toEqual(['failed', 0])
    expect(w.job(1).tasks[0]!.trouble).toContain('5 nodes died while they ran it')
  })

  it('never twice at once, and each job ends exactly once, whatever happens', async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const w = await JobWorld.open(seed)
      const { random, world } = w.members
      const names = ['a', 'b', 'c', 'd']
      for (const name of names) w.start(name)
      await w.run(1_500)
      w.behave = () => ({ ms: random.below(6_000), exitCode: random.below(4) === 0 ? 1 : 0 })
      let count = 0
      for (let step = 0; step < 25; step++) {
        const name = names[random.below(names.length)]!
        const process = w.members.processes.get(name)
        if (process === undefined) w.start(name)
        else {
          const { machine, link } = process
          const later = (undo: () => void): void => world.at(world.nowMs + random.below(9_000), undo)
          const fault = random.below(5)
          if (fault === 0) w.kill(name)
          else if (fault === 1) {
            machine.isPaused = true
            later(() => {
              if (w.members.processes.get(name) === process) machine.isPaused = false
            })
          } else if (fault === 2) {
            link.isCut = [random.below(3) > 0, random.below(3) > 0]
            later(() => {
              if (w.members.processes.get(name) === process) link.isCut = [false, false]
            })
          } else if (fault === 3) await w.members.restartStore(random.below(2_000))
          else machine.clockSpeed = [0.99, 1, 1.01][random.below(3)]!
        }
        const well = [...w.members.processes.values()].find(
          one => !one.machine.isPaused && !one.link.isCut.includes(true),
        )
        if (well !== undefined && w.nodes.get(well.name)!.isLoaded) {
          await w.submit(well.name, { nodes: 1 + random.below(2), retries: random.below(3) })
          count++
        }
        await w.run(random.below(3_000))
      }
      for (const { machine, link } of w.members.processes.values()) {
        machine.isPaused = false
        link.isCut = [false, false]
      }
      for (const name of names) if (!w.members.processes.has(name)) w.start(name)
      await w.run(150_000)
      expect(w.members.problems, `seed ${seed}`).toEqual([])
      expect([...w.board.jobs.values()].filter(hasJobEnded), `seed ${seed}`).toHaveLength(count)
    }
  })
})
