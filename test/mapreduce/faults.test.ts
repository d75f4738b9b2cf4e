/** Jobs on simulated nodes, whose workers and masters die, hang and are cut off: the outputs are those of a sequential run, to the byte. */
import { createHash } from 'node:crypto'
import { describe, expect, it } from 'vitest'
import { lazyStore } from '../../src/distributed/store/client/lazy-store.ts'
import { endOfPrefix } from '../../src/distributed/store/client/text-keys.ts'
import { parseLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { jobKey, sourcesKey } from '../../src/features/cluster/service/mapreduce/job/job-keys.ts'
import { computeSplits } from '../../src/features/cluster/service/mapreduce/job/splits.ts'
import {
  cancelJob,
  removeJob,
  submitJob,
  watchJob,
} from '../../src/features/cluster/service/mapreduce/job/submit.ts'
import {
  JobPhase,
  type JobSpec,
  type JobState,
  StepKind,
} from '../../src/features/cluster/service/mapreduce/mapreduce-types.ts'
import { MemorySink } from '../../src/features/cluster/service/mapreduce/memory-task-backend.ts'
import { MapReduceService } from '../../src/features/cluster/service/mapreduce/service.ts'
import { MemorySource } from '../../src/features/cluster/service/mapreduce/task/bytes-source.ts'
import type { RunPart } from '../../src/features/cluster/service/mapreduce/task/records.ts'
import {
  type JobSteps,
  runMap,
  runReduce,
  stepsOf,
} from '../../src/features/cluster/service/mapreduce/task/task.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { seedsOf } from '../support/run-size.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'
import { FaultyFolder, FaultyPlace } from './faulty-place.ts'

const NODES = ['n1', 'n2', 'n3', 'n4']
const linkOf = (a: string, b: string, delay?: string): string =>
  delay === undefined ? `${a} -- ${b}` : `{ endpoints: [${a}, ${b}], impair: { delay: ${delay} } }`
/** @param delay - of the links between the workers */
const labOf = (delay?: string): string => `
version: 1
name: counts
mode: sim
x-member: &member { services: { member: { cluster: shop, store: keeper } } }
nodes:
  keeper: { services: { store: { directory: data } } }
${NODES.map(name => `  ${name}: *member`).join('\n')}
links: [${NODES.map(name => `keeper -- ${name}`).join(', ')}, ${NODES.flatMap((a, at) => NODES.slice(at + 1).map(b => linkOf(a, b, delay))).join(', ')}]
`
const NOTHING = { kind: StepKind.NOTHING, what: '' }
const SPEC: JobSpec = {
  ...{ secret: new Uint8Array(16).fill(7), map: NOTHING, combine: NOTHING, reduce: NOTHING },
  ...{ files: [], output: 'out', folder: '.', maps: 8, reduces: 3, tries: 4, skips: 0, timeoutMs: 10_000 },
}

class JobWorld {
  readonly shared = new FaultyFolder()
  readonly places = new Map<string, FaultyPlace>()
  readonly services = new Map<string, MapReduceService>()
  readonly random: Prng
  readonly simulation: Simulation
  /** As it was last told. */
  state: JobState | null = null

  private constructor(simulation: Simulation, random: Prng) {
    this.simulation = simulation
    this.random = random
  }

  static async open(seed: number, steps: JobSteps, taskMs = 1_000, delay?: string): Promise<JobWorld> {
    const topology = parseLab('counts.yaml', labOf(delay), { seed })
    const begun: Node[] = []
    let made: JobWorld | null = null
    const serve = (node: Node): void => {
      if (node.member === null) return
      const place = new FaultyPlace(made!.shared, steps, node.runtime, made!.random, taskMs)
      made!.places.set(node.name, place)
      const store = lazyStore(node, { address: node.config.services.member!.store[0]! }, () => {})
      const more = { member: node.member, store, cluster: 'shop', name: node.name, backend: place }
      void MapReduceService.start({ host: node, ...more }).then(
        service => made!.services.set(node.name, service),
        () => {},
      )
    }
    const simulation = await startSimulation(topology, {
      log: () => {},
      isSilent: true,
      onStarted: node => (made === null ? begun.push(node) : serve(node)),
    })
    made = new JobWorld(simulation, new Prng(seed))
    for (const node of begun) serve(node)
    return made
  }

  /** Who leads the job. */
  get master(): string {
    return this.state!.master
  }

  /** @param during - called each virtual second */
  async run(spec: JobSpec, during: (second: number) => unknown = () => {}): Promise<JobState> {
    const { simulation } = this
    const store = lazyStore(simulation.lab.node('keeper'), { address: '127.0.0.1' }, () => {})
    let isOver = false
    const job = (async () => {
      await submitJob(store, 'shop', 'job1', spec)
      for await (const state of watchJob(store, 'shop', 'job1')) this.state = state
      isOver = true
    })()
    job.catch(() => {
      isOver = true
    })
    for (let second = 1; !isOver && second < 300; second++) {
      await simulation.world.run(1_000)
      await during(second)
    }
    if (!isOver) throw new Error(`the job has not ended: ${JSON.stringify(this.state)}`)
    await job
    return this.state!
  }
}

const words = stepsOf({
  map: (line, emit, { input }) => {
    for (const word of line.split(/[^a-z]+/)) if (word !== '') emit(word, `${input}${word.length}`)
  },
  // Every value counts, and their order.
  reduce: (key, values, emit) =>
    emit(
      key,
      createHash('sha256')
        .update([...values].join())
        .digest('hex'),
    ),
})

const TEXTS = ['a', 'b'].map((name, at) => {
  const random = new Prng(at + 1)
  const word = (): string => 'abcdefgh'.slice(random.below(4), 4 + random.below(5))
  const lines = Array.from({ length: 400 }, () => `${word()} ${word()} ${word()}\n`)
  return { name, bytes: Buffer.from(lines.join('')) }
})
const FILES = TEXTS.map(({ name, bytes }, input) => ({ path: name, size: bytes.length, input }))

/** The same steps, one after the other, in one process. */
async function sequential(steps: JobSteps): Promise<string[]> {
  const made: { parts: readonly RunPart[]; bytes: Buffer }[] = []
  for (const { file, start, end } of computeSplits(FILES, SPEC.maps)) {
    const sink = new MemorySink()
    const origin = { file: TEXTS[file]!.name, input: file }
    const input = new MemorySource(TEXTS[file]!.bytes)
    const { parts } = await runMap(
      steps,
      { input, start, end, origin, reduces: SPEC.reduces, skip: [] },
      sink,
    )
    made.push({ parts, bytes: sink.all })
  }
  const outputs: string[] = []
  for (let reduce = 0; reduce < SPEC.reduces; reduce++) {
    const runs = made.flatMap(({ parts, bytes }) =>
      parts
        .filter(({ partition }) => partition === reduce)
        .map(part => ({ ...part, source: new MemorySource(bytes) })),
    )
    const sink = new MemorySink()
    await runReduce(steps, runs, [], sink)
    outputs.push(sink.all.toString())
  }
  return outputs
}

type Fault = (world: JobWorld, name: string) => Promise<unknown> | unknown

/** One thing at a time; all of it is over some seconds later. */
const FAULTS: Readonly<Record<string, Fault>> = {
  dies: async ({ simulation }, name) => {
    await simulation.lab.killNode(name)
    simulation.world.at(
      simulation.world.nowMs + 7_000,
      () => void simulation.lab.startNode(name).catch(() => {}),
    )
  },
  'stands still': ({ simulation: { world } }, name) => {
    const machine = world.machine(name)
    machine.isPaused = true
    world.at(world.nowMs + 8_000, () => {
      machine.isPaused = false
    })
  },
  'is cut off': ({ simulation: { world, lab } }, name) => {
    lab.setPartition([[name]])
    world.at(world.nowMs + 6_000, () => lab.setPartition(null))
  },
  'has tasks that hang': (world, name) => {
    const place = world.places.get(name)!
    place.hangs = true
    world.simulation.world.at(world.simulation.world.nowMs + 15_000, () => {
      place.hangs = false
    })
  },
}

describe('mapreduce: the outputs are those of a sequential run', () => {
  const load = (world: JobWorld): void => {
    for (const { name, bytes } of TEXTS) world.shared.inputs.set(name, bytes)
  }
  const check = async (world: JobWorld, state: JobState): Promise<void> => {
    expect(state).toMatchObject({ phase: JobPhase.DONE, problem: '' })
    const parts = [...world.shared.outputs.get('out')!]
    expect(parts.map(([name]) => name)).toEqual(['part-00000', 'part-00001', 'part-00002'])
    expect(parts.map(([, bytes]) => bytes.toString())).toEqual(await sequential(words))
    expect(world.shared.drafts.size).toBe(0)
  }

  it('nothing fails', async () => {
    const world = await JobWorld.open(1, words)
    load(world)
    const store = lazyStore(world.simulation.lab.node('keeper'), { address: '127.0.0.1' }, () => {})
    // A command of 0.5.0 leaves this key when it cancels a job.
    const leftover = sourcesKey('shop', 'gone')
    await world.simulation.world.until(store.put(leftover, ''))
    const state = await world.run({ ...SPEC, files: FILES })
    await check(world, state)
    expect(world.simulation.world.nowMs).toBeLessThan(8_000)
    expect(state.progress).toMatchObject({ again: 0, backups: 0, problems: [] })
    for (const place of world.places.values()) expect(place.left).toEqual([])
    // What was asked for and how it ended is left, and the store forgets that, too.
    expect(await world.simulation.world.until(store.get(leftover))).toBe(null)
    const key = jobKey('shop', 'job1')
    const { range } = await world.simulation.world.until(store.look({ key, end: endOfPrefix(key) }))
    expect(range.values.map(({ lease }) => lease === 0n)).toEqual([false, false])
  })

  it('a slow task: another worker does it, too, and nothing that the first one made is lost', async () => {
    const world = await JobWorld.open(3, words)
    load(world)
    world.places.get('n2')!.slowness = 60
    // What is removed of the second attempt is not to be of the twentieth.
    const state = await world.run({ ...SPEC, files: FILES, maps: 60 })
    expect(state).toMatchObject({ phase: JobPhase.DONE, problem: '' })
    expect(state.progress).toMatchObject({ again: 0, backups: 1, problems: [] })
    expect(state.maps.map(({ worker }) => worker)).toContain('n2')
    expect(world.simulation.world.nowMs).toBeLessThan(30_000)
  })

  it('a worker without room for what others have made: the job says so, and goes on elsewhere', async () => {
    const world = await JobWorld.open(4, words)
    load(world)
    world.places.get('n2')!.isFull = true
    const state = await world.run({ ...SPEC, files: FILES, reduces: 8, tries: 1 })
    expect(state).toMatchObject({ phase: JobPhase.DONE, problem: '' })
    expect(state.progress.again).toBe(0)
    expect(state.progress.problems.join('\n')).toMatch(
      /^reduce \d cannot run on n2: no space left on device$/m,
    )
  })

  it('a worker whose disk is full is unhealthy before any task comes, and healthy once it has room', async () => {
    const world = await JobWorld.open(4, words)
    await world.simulation.world.run(1_000)
    const [place, service] = [world.places.get('n2')!, world.services.get('n2')!]
    place.isFull = true
    await world.simulation.world.run(10_000)
    expect(service.health()).toBe('it cannot store the data of tasks: no space left on device')
    place.isFull = false
    await world.simulation.world.run(10_000)
    expect([service.health(), place.left]).toEqual([null, []])
  })

  it('workers without scratch space use no tries; if all lack it, the job fails and says so', async () => {
    for (const full of [NODES.slice(1), NODES]) {
      const world = await JobWorld.open(4, words)
      load(world)
      for (const name of full) world.places.get(name)!.hasNoScratch = true
      const state = await world.run({ ...SPEC, files: FILES, tries: 1 })
      if (full === NODES) expect(state.problem).toMatch(/^map \d cannot run on n\d: no space left on device$/)
      else await check(world, state)
      const unhealthy = NODES.filter(name => world.services.get(name)!.health()?.includes('no space left'))
      // A worker without scratch space may still succeed with a reduce task, and then counts as healthy.
      expect(full).toEqual(expect.arrayContaining(unhealthy))
      expect(unhealthy).not.toEqual([])
    }
  })

  it.each<[string, Fault]>([
    ['a worker stops gracefully', (world, name) => void world.services.get(name)!.close()],
    ['the store pauses', world => FAULTS['stands still']!(world, 'keeper')],
  ])('%s, which uses no tries', async (_, fault) => {
    const world = await JobWorld.open(2, words, 3_000)
    load(world)
    const state = await world.run({ ...SPEC, files: FILES, tries: 1 }, second =>
      second === 2 ? fault(world, NODES.find(name => name !== world.master)!) : undefined,
    )
    await check(world, state)
  })

  it('a part that is cut off fails the job, also under the next master', async () => {
    const world = await JobWorld.open(2, words)
    load(world)
    let isHeld = false
    world.shared.beforePublish = () => {
      world.shared.beforePublish = async () => {}
      isHeld = true
      return new Promise(() => {})
    }
    const state = await world.run({ ...SPEC, files: FILES }, async () => {
      if (!isHeld) return
      isHeld = false
      for (const draft of world.shared.drafts.values())
        for (const [name, bytes] of draft) draft.set(name, bytes.subarray(1))
      await world.simulation.lab.killNode(world.master)
    })
    expect(state).toMatchObject({ phase: JobPhase.FAILED, problem: expect.stringContaining('part-00000') })
    expect(world.shared.outputs.size).toBe(0)
  })

  it('a job whose output appears is not reported as cancelled', async () => {
    const world = await JobWorld.open(2, words)
    load(world)
    const store = lazyStore(world.simulation.lab.node('keeper'), { address: '127.0.0.1' }, () => {})
    const answers: unknown[] = []
    world.shared.beforePublish = async () => {
      answers.push((await cancelJob(store, 'shop', 'job1'))?.phase)
      answers.push(await removeJob(store, 'shop', 'job1').catch(({ code }) => code))
    }
    await check(world, await world.run({ ...SPEC, files: FILES }))
    answers.push((await world.simulation.world.until(cancelJob(store, 'shop', 'job1')))?.phase)
    expect(answers).toEqual([JobPhase.ENDING, 'ERR_CONFLICT', JobPhase.DONE])
  })

  it('a job whose store is lost while the output appears is not reported as failed', async () => {
    const world = await JobWorld.open(2, words)
    load(world)
    world.shared.beforePublish = async () => {
      world.shared.beforePublish = async () => {}
      FAULTS['is cut off']!(world, world.master)
    }
    await check(world, await world.run({ ...SPEC, files: FILES }))
  })

  it('an output that cannot be made ends the job', async () => {
    const world = await JobWorld.open(6, words)
    load(world)
    world.shared.isReadOnly = true
    expect(await world.run({ ...SPEC, files: FILES })).toMatchObject({
      phase: JobPhase.FAILED,
      problem: 'out cannot be written: read-only file system',
    })
  })

  it('a key may be longer than what people are shown of it', async () => {
    const world = await JobWorld.open(7, words)
    const key = 'a'.repeat(100_000)
    world.shared.inputs.set('long', Buffer.from(key))
    const files = [{ path: 'long', size: key.length, input: 0 }]
    const { phase, progress } = await world.run({ ...SPEC, files })
    expect(phase).toBe(JobPhase.DONE)
    expect(key).toContain(progress.hottest.key)
  })

  it('who watches a job hears that it was cancelled, also before anybody leads it', async () => {
    const { simulation } = await JobWorld.open(8, words)
    for (const name of NODES) await simulation.lab.killNode(name)
    const store = lazyStore(simulation.lab.node('keeper'), { address: '127.0.0.1' }, () => {})
    const cancelled = (async () => {
      await submitJob(store, 'shop', 'job1', { ...SPEC, files: FILES })
      const told = watchJob(store, 'shop', 'job1').next()
      await removeJob(store, 'shop', 'job1')
      await told
    })()
    await expect(simulation.world.until(cancelled)).rejects.toThrow('was cancelled')
  })

  it('workers that stay for long, also without their store, gather no listeners', async () => {
    const warnings: string[] = []
    const warn = ({ name, message }: Error): number => warnings.push(`${name}: ${message}`)
    process.on('warning', warn)
    const { simulation } = await JobWorld.open(9, words)
    await simulation.world.run(120_000)
    await simulation.lab.killNode('keeper')
    await simulation.world.run(120_000)
    await simulation.lab.startNode('keeper')
    await simulation.world.run(10_000)
    process.off('warning', warn)
    expect(warnings).toEqual([])
  })

  it('all workers take part if their links have a round trip of 6 s', async () => {
    const world = await JobWorld.open(1, words, 10_000, '3000ms')
    load(world)
    const mappers = new Set<string>()
    const state = await world.run({ ...SPEC, files: FILES, maps: 24, timeoutMs: 60_000 }, () => {
      for (const { worker } of world.state?.maps ?? []) mappers.add(worker)
    })
    await check(world, state)
    expect([...mappers].filter(name => name !== '').sort()).toEqual(NODES)
  })

  it('an empty folder gives empty outputs', async () => {
    const world = await JobWorld.open(5, words)
    expect(await world.run({ ...SPEC, files: [] })).toMatchObject({ phase: JobPhase.DONE, problem: '' })
    expect([...world.shared.outputs.get('out')!.values()].map(String)).toEqual(['', '', ''])
  })

  it.each(Object.keys(FAULTS))('the master %s', async fault => {
    const world = await JobWorld.open(2, words, 2_000)
    load(world)
    const state = await world.run({ ...SPEC, files: FILES }, second =>
      second === 3 ? FAULTS[fault]!(world, world.master) : undefined,
    )
    await check(world, state)
  })

  it.each(seedsOf(12))('anything, again and again: seed %i', async seed => {
    const world = await JobWorld.open(seed, words, 2_000)
    load(world)
    const { random, simulation } = world
    const state = await world.run({ ...SPEC, files: FILES, tries: 100 }, async second => {
      if (second % 3 !== 0 || second > 60) return
      const names = NODES.filter(
        name => simulation.lab.names.includes(name) && !simulation.world.machine(name).isPaused,
      )
      const name = names[random.below(names.length)]
      const fault = Object.values(FAULTS)[random.below(4)]!
      if (name !== undefined && names.length > 1) await fault(world, name)
    })
    await check(world, state)
  })
})
