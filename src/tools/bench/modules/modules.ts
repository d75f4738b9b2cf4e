/**
 * `putnext bench modules`: measures the cost of a module on a message's path, and of message operations. Runs in
 * process without a device, on streams with 0 to 16 no-op modules, and fits the cost per module.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { Lockstep } from '../../../stack/checks/lockstep.ts'
import { type Discard, discardDriver } from '../../../stack/driver/null.ts'
import { shimMemory } from '../../../stack/driver/shim-memory.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import { Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { AnyModule } from '../../../stack/streams/module.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { type Demand, evaluateDemand } from '../harness/demands.ts'
import { type Arm, wrongLength } from '../harness/harness.ts'
import { HEAP_BYTES_MAX, type HeapGrowth, HeapWatch, heapGrowth } from '../harness/heap.ts'
import { describeMachine, type MachineInfo, machineWarnings } from '../harness/machine.ts'
import { microbenchArm, type RepeatOperation } from '../harness/microbench.ts'
import { type MeasureOptions, measure, type RoundOptions } from '../harness/rounds.ts'
import {
  type BenchRequirement,
  byMedian,
  fitLine,
  type Summary,
  summarizeSamples,
} from '../harness/statistics.ts'
import { NULL_MODULES, USER_MODULES } from './null-modules.ts'
import { makeOperations } from './operations.ts'

export interface ModulesBenchOptions extends RoundOptions {
  /** Messages sent between the two heap samples of each round. Default: 1,000,000. */
  readonly heapMessages?: number
}

export interface ModulesReport {
  readonly kind: 'modules'
  readonly machine: MachineInfo
  readonly rounds: number
  readonly seconds: number
  /**
   * Nanoseconds to allocate a message and pass it from the head through `modules` modules to a driver that frees it.
   */
  readonly points: readonly { readonly modules: number; readonly nanoseconds: Summary }[]
  /** Nanoseconds per module: the slope of a line fitted to `points`, per round. */
  readonly slope: Summary
  /** Nanoseconds per module of a user, whose calls are checked. Saved runs of earlier releases have none. */
  readonly ownSlope?: Summary
  readonly operations: readonly { readonly name: string; readonly nanoseconds: Summary }[]
  /** Implementation that copies bytes: the native shim (for 256 bytes or more), or portable code. */
  readonly memory: 'shim' | 'portable'
  /** Heap growth with all 16 modules, per round. */
  readonly heap: readonly HeapGrowth[]
  readonly requirements: readonly BenchRequirement[]
  readonly warnings: readonly string[]
}

const ROUNDS = 7
const SECONDS = 0.2
const MODULE_COUNTS = [0, 1, 2, 4, 8, 16] as const
const PAYLOAD_BYTES = 64
const ARENA_BYTES = 8 * 1024 * 1024
const DEMAND: Demand = {
  figure: 'nanoseconds',
  arm: 'through 16 modules',
  against: 'through 0 modules',
  limit: { atMost: 7.5 },
}
/** Warm-up in seconds, capped at the measuring time of one point. */
const WARMUP_SECONDS = 0.15
const HEAP_MESSAGES = 1_000_000
/**
 * Factor by which the loads of a user's modules are longer. No other loads lie between their rounds, so short ones would
 * all fall into one slow or fast phase of the host.
 */
const USER_TIME_FACTOR = 5

/** @throws the signal's abort reason, or StackError `ERR_BAD_ARGUMENT` */
export async function run(options: ModulesBenchOptions = {}): Promise<ModulesReport> {
  const { rounds = ROUNDS, seconds = SECONDS, heapMessages = HEAP_MESSAGES, signal, onProgress } = options
  if (!(rounds >= 1) || !(seconds > 0))
    throw new StackError('ERR_BAD_ARGUMENT', 'a measurement needs at least one round, and time')
  const machine = describeMachine()
  const arena = new Arena({ sizeBytes: ARENA_BYTES })
  const shim = tryShim()
  const arenaId = shim?.bindArena(arena.bytes) ?? -1
  if (shim !== null) arena.memory = shimMemory(shim, arena, arenaId)
  const runtime = new Lockstep(arena).add(1)
  const streams = MODULE_COUNTS.map(count => openStream(runtime, NULL_MODULES.slice(0, count)))
  const operationSet = makeOperations(runtime)
  const watch = new HeapWatch()
  const heap: HeapGrowth[] = []
  try {
    const send = streams.map(sender)
    const arms = [
      ...send.map((one, i) => microbenchArm(`through ${MODULE_COUNTS[i]} modules`, one)),
      ...operationSet.all.map(one => microbenchArm(one.name, one.run)),
    ]
    const longest = send.at(-1)!
    const times = { seconds, warmupSeconds: 0, stepSeconds: seconds, signal, onProgress }
    await warmUp(arms, times)
    longest(heapMessages)
    arms.push(heapArm(watch, longest, heapMessages, heap))
    const figures = await measure([{ name: 'modules', arms, demands: [DEMAND] }], {
      ...options,
      ...times,
      rounds,
    })
    const roundsOf = (name: string): readonly number[] => figures.find(({ arm }) => arm === name)!.rounds
    const through = MODULE_COUNTS.map(count => roundsOf(`through ${count} modules`))
    const inRound = (round: number): number[] => through.map(one => one[round]!)
    const slopes = Array.from({ length: rounds }, (_, round) => fitLine(MODULE_COUNTS, inRound(round)).slope)
    const slope = summarizeSamples(slopes)
    const allocated = heap.map(({ allocatedPerPacket }) => allocatedPerPacket)
    return {
      kind: 'modules',
      machine,
      rounds,
      seconds,
      points: MODULE_COUNTS.map((modules, i) => ({ modules, nanoseconds: summarizeSamples(through[i]!) })),
      slope,
      ownSlope: await timeUserModule(runtime, { ...times, rounds }),
      operations: operationSet.all.map(({ name, subtract }) => {
        const off = subtract === undefined ? undefined : roundsOf(subtract)
        const samples = roundsOf(name).map((price, round) => price - (off?.[round] ?? 0))
        return { name, nanoseconds: summarizeSamples(samples) }
      }),
      memory: shim === null ? 'portable' : 'shim',
      heap,
      requirements: [
        evaluateDemand('modules', DEMAND, figures).requirement!,
        byMedian('heap allocated by message', { atMost: HEAP_BYTES_MAX }, 'bytes', allocated),
      ],
      warnings: machineWarnings(machine, rounds, figures),
    }
  } finally {
    watch.close()
    operationSet.close()
    for (const stream of streams) stream.close()
    runtime.turn()
    arena.assertWhole()
    shim?.releaseArena(arenaId)
  }
}

/** Adds to `heap` the growth over `messages` messages, once in each round. */
const heapArm = (watch: HeapWatch, send: RepeatOperation, messages: number, heap: HeapGrowth[]): Arm => ({
  name: 'heap',
  title: 'the heap',
  parts: [],
  run: async () => {
    const before = await watch.collected()
    send(messages)
    const after = await watch.now()
    heap.push(heapGrowth(before, after, await watch.collected(), messages))
    return {}
  },
})

/** Must run last, so that the checks do not change how V8 compiles the path through built-in modules. */
async function timeUserModule(runtime: Runtime, options: MeasureOptions): Promise<Summary> {
  const streams = [openStream(runtime, []), openStream(runtime, USER_MODULES)]
  try {
    const names = ['through no module', `through ${USER_MODULES.length} modules of your own`]
    const arms = streams.map((stream, i) => microbenchArm(names[i]!, sender(stream)))
    await warmUp(arms, options)
    const seconds = USER_TIME_FACTOR * options.seconds
    const [without, through] = await measure([{ name: 'own modules', arms }], {
      ...options,
      seconds,
      stepSeconds: seconds,
    })
    return summarizeSamples(through!.rounds.map((ns, i) => (ns - without!.rounds[i]!) / USER_MODULES.length))
  } finally {
    for (const stream of streams) stream.close()
  }
}

/** Takes two rounds: in the first, V8 optimizes for the first stream before it has seen the other streams. */
async function warmUp(arms: readonly Arm[], times: Omit<MeasureOptions, 'rounds'>): Promise<void> {
  const seconds = Math.min(WARMUP_SECONDS, times.seconds)
  await measure([{ name: 'warm-up', arms }], { ...times, rounds: 2, seconds })
}

function openStream(runtime: Runtime, modules: readonly AnyModule[]): Stream {
  const stream = Stream.open(runtime, discardDriver, { name: `null-${modules.length}` })
  for (const info of modules) stream.push(info)
  return stream
}

/** Sends messages down a stream. */
const sender =
  (stream: Stream): RepeatOperation =>
  messages => {
    const { arena } = stream.runtime
    const { counters } = stream.bottom.state as Discard
    const before = counters.bytes
    for (let i = 0; i < messages; i++) {
      const mp = allocb(arena, PAYLOAD_BYTES, HEADROOM_BYTES)!
      mp.wptr += PAYLOAD_BYTES
      stream.putmsg(mp)
    }
    const arrived = counters.bytes - before
    if (arrived !== messages * PAYLOAD_BYTES) throw wrongLength(arrived, messages * PAYLOAD_BYTES)
  }
