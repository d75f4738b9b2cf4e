/** Runs the scenarios of every benchmark. Each round starts, measures and stops the arms one after another. */
import { StackError } from '../../../stack/base/errors.ts'
import type { BenchFigure } from './figures.ts'
import { BenchProgress, type OnProgress } from './progress.ts'
import { rotated } from './statistics.ts'

/** Duration of a load in one round. The warm-up runs first and is not counted. */
export interface LoadTimes {
  readonly seconds: number
  readonly warmupSeconds: number
  readonly signal: AbortSignal | undefined
}

/** Time that a process may take beyond the duration of its load, in ms. */
export const PATIENCE_MS = 15_000

/** Longest wait for the result of a load, in ms. */
export function limitMsOf({ seconds, warmupSeconds }: Omit<LoadTimes, 'signal'>): number {
  return (seconds + warmupSeconds) * 1_000 + PATIENCE_MS
}

/** A process of an arm. */
export interface ArmProcess {
  start(): Promise<void>
  /** Does nothing if the process was not started. */
  stop(): Promise<unknown>
}

/** One of the candidates that a scenario compares. */
export interface Arm {
  readonly name: string
  readonly title: string
  /** The arm's processes. Started in this order, stopped in reverse. */
  readonly parts: readonly ArmProcess[]
  /** Unmeasured setup that runs after the processes have started. */
  readonly begin?: (times: LoadTimes) => Promise<void>
  /** @returns figures by name */
  run(times: LoadTimes, round: number): Promise<Readonly<Record<string, number>>>
  /** Called if the arm fails; the other arms then continue. If unset, a failure aborts the whole measurement. */
  readonly failed?: (error: StackError) => void
}

/** Longest load that only tries a benchmark out, in seconds. It gets no long warm-up. */
const TRIAL_SECONDS = 0.2

/** Returns the arm with a warm-up load after each start. Real nodes run for weeks, and V8 compiles in the first seconds. */
export const warmed = (arm: Arm, warmupSeconds = 3): Arm => ({
  ...arm,
  begin: async ({ seconds }) => {
    if (seconds > TRIAL_SECONDS) await arm.run({ seconds: 0.1, warmupSeconds, signal: undefined }, 0)
  },
})

/** How a scenario's rounds differ from the usual ones. */
export interface ScenarioTiming {
  /** Duration of each load, if the scenario sets its own. */
  readonly seconds?: number
  /**
   * Keep the arms' processes from round to round, so that a long warm-up is needed only once. The arms must then share
   * no address, and be idle between their loads.
   */
  readonly keep?: boolean
  /** The arms mostly wait for a slow link, so all arms of all such scenarios run side by side. */
  readonly mostlyWaits?: boolean
}

interface ArmsOf extends ScenarioTiming {
  readonly name: string
  readonly arms: readonly Arm[]
}

/** Longest warm-up of processes that were kept from an earlier round, in seconds. V8 has compiled their code by then. */
const KEPT_WARMUP_SECONDS = 0.3

export interface MeasureOptions extends LoadTimes {
  readonly rounds: number
  /** Approximate duration of one arm in one round, used to estimate the remaining time. */
  readonly stepSeconds: number
  readonly onProgress: OnProgress | undefined
}

/** One arm in one round. */
interface ArmTurn {
  readonly scenario: ArmsOf
  readonly arm: Arm
  readonly round: number
}

/** @returns the steps in their order, each with the turns that run side by side */
function stepsOf(scenarios: readonly ArmsOf[], rounds: number): ArmTurn[][] {
  const inRounds = (some: readonly ArmsOf[]): ArmTurn[][] =>
    Array.from({ length: rounds }, (_, round) =>
      some.flatMap(scenario => rotated(scenario.arms, round).map(arm => ({ scenario, arm, round }))),
    )
  const alone = scenarios.filter(({ mostlyWaits }) => mostlyWaits !== true)
  const waiting = scenarios.filter(({ mostlyWaits }) => mostlyWaits === true)
  return [
    ...alone.flatMap(scenario => inRounds([scenario]).flat()).map(turn => [turn]),
    ...inRounds(waiting).filter(turns => turns.length > 0),
  ]
}

/** Leaves no process running. @throws any error from an arm, or the signal's abort reason */
export async function measure(scenarios: readonly ArmsOf[], options: MeasureOptions): Promise<BenchFigure[]> {
  const { rounds, signal, stepSeconds } = options
  const steps = stepsOf(scenarios, rounds)
  const progress = new BenchProgress(steps.length, steps.length * stepSeconds * 1_000, options.onProgress)
  const figures = new Map<string, BenchFigure & { readonly rounds: number[] }>()
  const running = new Set<Arm>()
  const left = new Set<Arm>()
  const end = async (arm: Arm): Promise<void> => {
    for (const part of [...arm.parts].reverse()) await part.stop()
    running.delete(arm)
  }
  /** Stops all processes, so that pending waits on them fail. Their exit is awaited at the end. */
  const interrupt = (): void => {
    for (const { parts } of running) for (const part of parts) void part.stop()
  }
  const start = async (arm: Arm): Promise<void> => {
    running.add(arm)
    for (const part of arm.parts) {
      await part.start()
      signal?.throwIfAborted()
    }
    await arm.begin?.(options)
  }
  const load = async ({ scenario, arm, round }: ArmTurn): Promise<void> => {
    const { name, seconds = options.seconds, keep = false } = scenario
    const warmupSeconds = Math.min(options.warmupSeconds, keep && round > 0 ? KEPT_WARMUP_SECONDS : Infinity)
    const given = await arm.run({ seconds, warmupSeconds, signal }, round)
    for (const [figure, value] of Object.entries(given)) {
      const key = `${name}/${arm.name}/${figure}`
      const known = figures.get(key)
      if (known === undefined) figures.set(key, { scenario: name, arm: arm.name, figure, rounds: [value] })
      else known.rounds.push(value)
    }
    if (!keep || round === rounds - 1) await end(arm)
  }
  const attempt = async (arm: Arm, work: () => Promise<void>): Promise<void> => {
    try {
      if (!left.has(arm)) await work()
    } catch (error) {
      // Ctrl-C also ends the arms' processes. Do not report that as their failure.
      signal?.throwIfAborted()
      if (arm.failed === undefined || !(error instanceof StackError)) throw error
      left.add(arm)
      arm.failed(error)
      await end(arm)
    }
  }
  signal?.addEventListener('abort', interrupt, { once: true })
  try {
    for (const turns of steps) {
      signal?.throwIfAborted()
      const [{ scenario, arm, round }] = turns as [ArmTurn]
      const [name, title] =
        turns.length === 1 ? [scenario.name, arm.title] : ['side by side', `${turns.length} arms`]
      progress.say(`${name}, round ${round + 1} of ${rounds}: ${title}`)
      // All processes are up before a load begins: a start takes a whole processor.
      for (const { arm } of turns) if (!running.has(arm)) await attempt(arm, () => start(arm))
      await Promise.all(turns.map(turn => attempt(turn.arm, () => load(turn))))
      progress.step()
    }
  } finally {
    signal?.removeEventListener('abort', interrupt)
    for (const arm of running) await end(arm)
  }
  return [...figures.values()].filter(({ arm }) => ![...left].some(({ name }) => name === arm))
}
