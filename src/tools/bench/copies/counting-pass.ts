/**
 * Counts the copies of arms with the profiler, which also sees `Buffer.from` and the like. Counting slows a process
 * down, so this pass has processes of its own, and times nothing.
 */
import type { CopyProfile, ProfiledPlace } from '../../copies/profile.ts'
import { CopyProfiler } from '../../copies/profiler.ts'
import { gapsInTotal } from '../../copies/unseen.ts'
import { TIMEOUT_MS } from '../harness/harness.ts'
import { measure } from '../harness/rounds.ts'
import type { ArmWorker } from './copies-arms.ts'
import { NATIVE_NOISE } from './copies-method.ts'
import type { CopiesWork, CountedCopies } from './copies-result.ts'
import type { WORKLOADS } from './copies-steps.ts'

/** Bytes that are moved before the count, because code copies more when it first runs. */
const WARMUP_BYTES = 2 * 1024 * 1024
const COUNTED_BYTES = 8 * 1024 * 1024
/** V8's optimizing compilers copy several megabytes while they work. */
const WITHOUT_OPTIMIZERS = ['--no-opt', '--no-maglev']

/** @throws StackError if the profiler cannot work here, or the arm fails; or the signal's abort reason */
export async function countCopies(
  arm: string,
  worker: ArmWorker,
  workloads: typeof WORKLOADS,
  signal: AbortSignal | undefined,
): Promise<CountedCopies[]> {
  const profiler = new CopyProfiler()
  worker.end.environment = inherited => profiler.environment(inherited)
  worker.end.flags = WITHOUT_OPTIMIZERS
  const counted: CountedCopies[] = []
  const count = async (load: CopiesWork): Promise<ReturnType<typeof diffProfiles>> => {
    const before = profiler.read()
    const bytes = await move(worker, load, COUNTED_BYTES)
    return diffProfiles(before, profiler.read(), bytes)
  }
  const run = async (): Promise<Record<string, number>> => {
    for (const workload of workloads) {
      await move(worker, workload, WARMUP_BYTES)
      // A rare event in V8, such as a garbage collection, can only add copies. So the smaller count is the better one.
      const [first, second] = [await count(workload), await count(workload)]
      counted.push({ arm, workload: workload.name, ...(first.perByte < second.perByte ? first : second) })
    }
    return {}
  }
  try {
    const once = { rounds: 1, seconds: 0, warmupSeconds: 0, stepSeconds: 0, signal, onProgress: undefined }
    await measure([{ name: 'count', arms: [{ name: arm, title: arm, parts: worker.parts, run }] }], once)
    return counted
  } finally {
    profiler.close()
  }
}

/** @returns the bytes that arrived. None are under way any more. */
async function move({ end, options }: ArmWorker, load: CopiesWork, leastBytes: number): Promise<number> {
  let bytes = 0
  while (bytes < leastBytes)
    bytes += await end.ask<number>({ ask: 'move', ...load, ...options }, 4 * TIMEOUT_MS)
  return bytes
}

function diffProfiles(
  before: CopyProfile,
  after: CopyProfile,
  bytes: number,
): Omit<CountedCopies, 'arm' | 'workload'> {
  const perByte = (copied: number): number => Number((copied / bytes).toFixed(2))
  const keyOf = ({ kind, name, file, line, calledFrom }: ProfiledPlace): string =>
    JSON.stringify([kind, name, file, line, calledFrom])
  const earlier = new Map(before.places.map(place => [keyOf(place), place.bytes]))
  const added = after.places
    .map(place => ({ ...place, bytes: place.bytes - (earlier.get(keyOf(place)) ?? 0) }))
    .filter(place => place.kind !== 'native' || place.bytes >= NATIVE_NOISE * bytes)
    .sort((one, other) => other.bytes - one.bytes)
  return {
    perByte: perByte(added.reduce((sum, place) => sum + place.bytes, 0)),
    gaps: gapsInTotal(after),
    places: added
      .map(({ name, file, line, bytes: copied }) => ({ name, file, line, perByte: perByte(copied) }))
      .filter(place => place.perByte > 0),
  }
}
