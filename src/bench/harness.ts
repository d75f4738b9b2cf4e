/** Runs the scenarios of every benchmark. Each round starts, measures and stops the arms one after another. */
import { StackError } from '../base/errors.ts'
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
  readonly begin?: () => Promise<void>
  /** @returns figures by name */
  run(times: LoadTimes, round: number): Promise<Readonly<Record<string, number>>>
  /** Called if the arm fails; the other arms then continue. If unset, a failure aborts the whole measurement. */
  readonly failed?: (error: StackError) => void
}

interface ArmsOf {
  readonly name: string
  readonly arms: readonly Arm[]
  /** Duration of each load, if the scenario sets its own. */
  readonly seconds?: number
}

export interface MeasureOptions extends LoadTimes {
  readonly rounds: number
  /** Approximate duration of one arm in one round, used to estimate the remaining time. */
  readonly stepSeconds: number
  /** Reuse processes between rounds. */
  readonly keep?: boolean
  readonly onProgress: OnProgress | undefined
}

/** Leaves no process running. @throws any error from an arm, or the signal's abort reason */
export async function measure(scenarios: readonly ArmsOf[], options: MeasureOptions): Promise<BenchFigure[]> {
  const { rounds, signal, stepSeconds, keep = false } = options
  const steps = scenarios.reduce((sum, { arms }) => sum + arms.length * rounds, 0)
  const progress = new BenchProgress(steps, steps * stepSeconds * 1_000, options.onProgress)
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
  const turn = async (
    { name, seconds = options.seconds }: ArmsOf,
    arm: Arm,
    round: number,
  ): Promise<void> => {
    if (!running.has(arm)) {
      running.add(arm)
      for (const part of arm.parts) {
        await part.start()
        signal?.throwIfAborted()
      }
      await arm.begin?.()
    }
    const given = await arm.run({ seconds, warmupSeconds: options.warmupSeconds, signal }, round)
    for (const [figure, value] of Object.entries(given)) {
      const key = `${name}/${arm.name}/${figure}`
      const known = figures.get(key)
      if (known === undefined) figures.set(key, { scenario: name, arm: arm.name, figure, rounds: [value] })
      else known.rounds.push(value)
    }
    if (!keep) await end(arm)
  }
  signal?.addEventListener('abort', interrupt, { once: true })
  try {
    for (const scenario of scenarios)
      for (let round = 0; round < rounds; round++)
        for (const arm of rotated(scenario.arms, round)) {
          signal?.throwIfAborted()
          progress.say(`${scenario.name}, round ${round + 1} of ${rounds}: ${arm.title}`)
          try {
            if (!left.has(arm)) await turn(scenario, arm, round)
          } catch (error) {
            // Ctrl-C also ends the arms' processes. Do not report that as their failure.
            signal?.throwIfAborted()
            if (arm.failed === undefined || !(error instanceof StackError)) throw error
            left.add(arm)
            arm.failed(error)
            await end(arm)
          }
          progress.step()
        }
  } finally {
    signal?.removeEventListener('abort', interrupt)
    for (const arm of running) await end(arm)
  }
  return [...figures.values()].filter(({ arm }) => ![...left].some(({ name }) => name === arm))
}
