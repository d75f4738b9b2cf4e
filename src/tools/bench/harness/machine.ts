/** The machine that a measurement was taken on: figures mean nothing without it. */
import { readFileSync } from 'node:fs'
import { cpus, release } from 'node:os'
import { VERSION } from '../../../node/base/version.ts'
import { availableCpus, cpuQuota, memoryLimitBytes } from '../../../stack/host/process/resource-limits.ts'
import type { BenchFigure } from './figures.ts'
import { formatGap, starvedGaps } from './gaps.ts'
import { parseProcessors } from './placement.ts'
import { ROUNDS_MIN, tooFewRounds } from './statistics.ts'

/** Share of the processors' time that other processes may take on a machine that counts as quiet. */
const QUIET_SHARE = 0.15
/** Time for which the processors are watched before a measurement, in ms. The kernel counts in steps of 10 ms. */
const SAMPLE_MS = 250
/** Share of the wanted processor time that a hypervisor may withhold before the report warns. */
const STOLEN_MAX = 0.05

export interface MachineInfo {
  readonly processor: string
  /** Number of CPUs that the benchmark may use, by its affinity and its quota. */
  readonly processors: number
  /** The control group's quota in CPUs, if that is less than the affinity allows. */
  readonly cpuQuota?: number
  /** The machine's memory, or the control group's limit. */
  readonly memoryBytes: number
  readonly kernel: string
  readonly architecture: string
  readonly node: string
  /** Value of NODE_OPTIONS in the benchmark's own process, if it was set. */
  readonly nodeOptions?: string
  readonly putnext: string
  /** Number of processors that other processes kept busy just before the measurement. */
  readonly load: number
  /** True if that load is enough to disturb the figures. */
  readonly busy: boolean
  /** Start time in ISO 8601 format. */
  readonly startedAt: string
}

/** Indices in `os.cpus()` of the CPUs that this process may run on. */
function allowedProcessors(): readonly number[] {
  if (process.platform !== 'linux') return [...cpus().keys()]
  const allowed = parseProcessors(readFileSync('/proc/self/status', 'utf8'))
  // `os.cpus()` leaves out the CPUs that are offline, as /proc/stat does.
  const online = Array.from(readProcessorTimes().matchAll(/^cpu(\d+)/gm), ([, id]) => Number(id))
  return [...online.keys()].filter(at => allowed.includes(online[at]!))
}

/** Processor time that other processes have used so far on the allowed CPUs, in ms, up to a constant. */
function otherCpuMs(allowed: readonly number[]): number {
  const { user, system } = process.cpuUsage()
  const all = cpus()
    .filter((_, at) => allowed.includes(at))
    .reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0)
  return all - (user + system) / 1_000
}

/**
 * Blocks while it watches the processors. The load average would not do: it still shows a measurement that ended a
 * minute ago.
 */
export function describeMachine(watchedMs = SAMPLE_MS): MachineInfo {
  const all = cpus()
  const [allowed, quota] = [allowedProcessors(), cpuQuota()]
  const nodeOptions = process.env['NODE_OPTIONS']
  const [before, start] = [otherCpuMs(allowed), performance.now()]
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, watchedMs)
  const load = Math.max(0, otherCpuMs(allowed) - before) / (performance.now() - start)
  return {
    processor: (all[0]?.model ?? 'unknown').trim(),
    processors: availableCpus(),
    ...(quota < allowed.length && { cpuQuota: quota }),
    memoryBytes: memoryLimitBytes(),
    kernel: release(),
    architecture: process.arch,
    node: process.versions.node,
    ...(nodeOptions ? { nodeOptions } : {}),
    putnext: VERSION,
    load,
    busy: load / Math.max(1, allowed.length) > QUIET_SHARE,
    startedAt: new Date().toISOString(),
  }
}

/** Lists reasons why the figures may be unreliable. */
export function machineWarnings(
  { busy, load, nodeOptions, cpuQuota }: MachineInfo,
  rounds: number,
  figures: readonly BenchFigure[],
): string[] {
  return [
    ...(busy
      ? [`the machine was busy when it began (load ${load.toFixed(1)}): measure again when it is not`]
      : []),
    ...(cpuQuota === undefined
      ? []
      : [
          `a quota of ${cpuQuota} CPUs can pause the benchmark: limit it to a set of CPUs instead (--cpuset-cpus)`,
        ]),
    ...(rounds < ROUNDS_MIN ? [`${tooFewRounds(rounds)}: take at least ${ROUNDS_MIN}`] : []),
    ...(nodeOptions === undefined
      ? []
      : [
          `NODE_OPTIONS (${nodeOptions}) applied to the benchmark's own process, but not to those that it started`,
        ]),
    ...starvedGaps(figures).map(formatGap),
  ]
}

/** Text of `/proc/stat`; empty where there is none. */
export function readProcessorTimes(): string {
  try {
    return readFileSync('/proc/stat', 'utf8')
  } catch {
    return ''
  }
}

/**
 * Warns if a hypervisor withheld the processors. The load does not show that, and a process that sleeps
 * between calls then waits up to milliseconds for each wake-up.
 * @param before - result of {@link readProcessorTimes}, as is `after`
 */
export function stolenTimeWarnings(before: string, after: string): string[] {
  const parseTicks = (text: string): number[] => text.split(/\s+/, 9).slice(1).map(Number)
  const start = parseTicks(before)
  const [user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0, stolen = 0] = parseTicks(after).map(
    (ticks, i) => ticks - start[i]!,
  )
  const share = stolen / (user + nice + system + irq + softIrq + stolen)
  return share > STOLEN_MAX
    ? [`the hypervisor withheld ${Math.round(share * 100)} % of the CPU time: measure again on a quiet host`]
    : []
}
