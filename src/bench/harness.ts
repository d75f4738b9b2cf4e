/** Runs scenarios: their arms in turn each round, each started anew, measured and ended. Every benchmark goes through here. */
import { StackError } from '../base/errors.ts'
import type { BenchFigure } from './figures.ts'
import { BenchProgress, type OnProgress } from './progress.ts'
import { rotated } from './statistics.ts'

/** How long a load of a round runs; its warm-up comes first and does not count. */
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
  /** Harmless if it was not started. */
  stop(): Promise<unknown>
}

/** One candidate. */
export interface Arm {
  readonly name: string
  readonly title: string
  /** Started in this order, ended in the other one. */
  readonly parts: readonly ArmProcess[]
  /** Once they have started: what no figure is taken of. */
  readonly begin?: () => Promise<void>
  /** @returns figures by name */
  run(times: LoadTimes, round: number): Promise<Readonly<Record<string, number>>>
  /** Called when it breaks off; the others go on without it. Without this the whole measurement fails. */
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
  /** Processes live on from round to round. */
  readonly keep?: boolean
  readonly onProgress: OnProgress | undefined
}

/** @throws what an arm throws; the abort's reason. No process stays behind. */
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
  /** So that whatever waits for them fails; they are waited for at the end. */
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
            // Ctrl-C reaches the arms as well: that they ended is no error of theirs then.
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
