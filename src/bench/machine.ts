/** The machine that a measurement was taken on: figures mean nothing without it. */
import { readFileSync } from 'node:fs'
import { cpus, loadavg, release, totalmem } from 'node:os'
import { VERSION } from '../node/node.ts'
import { ROUNDS_MIN, SPREAD_MAX, type Summary } from './statistics.ts'

/** Load average per processor, before the measurement, above which the machine counts as busy. */
const IDLE_LOAD = 0.5
/** Share of the wanted processor time that a hypervisor may withhold before the report warns. */
const STOLEN_MAX = 0.05

export interface MachineInfo {
  readonly processor: string
  readonly processors: number
  readonly memoryBytes: number
  readonly kernel: string
  readonly architecture: string
  readonly node: string
  readonly putnext: string
  /** One-minute load average at the start of the measurement. */
  readonly load: number
  /** Whether the load average shows that other processes were running. */
  readonly busy: boolean
  /** Start time in ISO 8601 format. */
  readonly startedAt: string
}

export function describeMachine(): MachineInfo {
  const all = cpus()
  const load = loadavg()[0]!
  return {
    processor: (all[0]?.model ?? 'unknown').trim(),
    processors: all.length,
    memoryBytes: totalmem(),
    kernel: release(),
    architecture: process.arch,
    node: process.versions.node,
    putnext: VERSION,
    load,
    busy: load / Math.max(1, all.length) > IDLE_LOAD,
    startedAt: new Date().toISOString(),
  }
}

/** Lists reasons why the figures may be unreliable. @param figures - pairs of name and summary */
export function warningsOf(
  { busy, load }: MachineInfo,
  rounds: number,
  figures: readonly (readonly [string, Pick<Summary, 'spread'>])[],
): string[] {
  return [
    ...(busy
      ? [`the machine was busy when it began (load ${load.toFixed(1)}): measure again when it is not`]
      : []),
    ...(rounds < ROUNDS_MIN
      ? [`${rounds} ${rounds === 1 ? 'round decides' : 'rounds decide'} nothing: take at least ${ROUNDS_MIN}`]
      : []),
    ...figures
      .filter(([, { spread }]) => spread > SPREAD_MAX)
      .map(
        ([name, { spread }]) =>
          `${name}: the rounds differ by ${Math.round(spread * 100)} %: too much to tell`,
      ),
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
 * Warns if a hypervisor withheld the processors. The load average does not show that, and a process that sleeps
 * between calls then waits up to milliseconds for each wake-up.
 * @param before - result of {@link readProcessorTimes}, as is `after`
 */
export function stolenTimeWarnings(before: string, after: string): string[] {
  const ticksOf = (text: string): number[] => text.split(/\s+/, 9).slice(1).map(Number)
  const start = ticksOf(before)
  const [user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0, stolen = 0] = ticksOf(after).map(
    (ticks, i) => ticks - start[i]!,
  )
  const share = stolen / (user + nice + system + irq + softIrq + stolen)
  return share > STOLEN_MAX
    ? [
        `the hypervisor withheld ${Math.round(share * 100)} % of the processor time: measure again on a quiet host`,
      ]
    : []
}
