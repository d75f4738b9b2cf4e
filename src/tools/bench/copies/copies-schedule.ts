/**
 * Runs the loads of `bench copies`. All processes stay up, and the arms take each load in short slices, one right after
 * the other. A ratio thus compares slices that had the same disturbances.
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { BenchFigure } from '../harness/figures.ts'
import type { ArmProcess } from '../harness/harness.ts'
import { BenchProgress, type OnProgress, type PlannedStep, timeText } from '../harness/progress.ts'
import { ROUNDS_MIN } from '../harness/statistics.ts'
import type { Figures } from './copies-arms.ts'
import { undecidedArms } from './copies-report.ts'
import { armName } from './copies-steps.ts'

export interface ScheduledArm {
  readonly id: string
  readonly parts: readonly ArmProcess[]
  /** Verifies the arm and warms it up, in about `beginSeconds` with the start of its parts. */
  begin(): Promise<void>
  readonly beginSeconds: number
  /** Throws if the other arms cannot go on. */
  failed(error: StackError): void
}

export interface CopiesLoad {
  readonly scenario: string
  readonly title: string
  /** Fraction of the rounds that have this load. */
  readonly share: number
  /** Estimated duration of a slice. */
  readonly seconds: number
  /** `line` is the name under which a slice's figures are kept. */
  readonly slices: readonly { arm: ScheduledArm; line: string; run(): Promise<Figures> }[]
}

interface ScheduleOptions {
  readonly rounds: number
  readonly decideSeconds: number
  readonly signal: AbortSignal | undefined
  readonly onProgress: OnProgress | undefined
}

/** A run that has taken so many times as long as planned goes on with its first load alone. */
const LATE_FACTOR = 1.25
const LATE_MS_MIN = 60_000

/**
 * Leaves no process running.
 * @param loads - the limits apply to the first
 */
export async function runSchedule(
  arms: readonly ScheduledArm[],
  loads: readonly CopiesLoad[],
  { rounds, decideSeconds, signal, onProgress }: ScheduleOptions,
): Promise<{ figures: BenchFigure[]; isLate: boolean }> {
  const kept = new Map(arms.map(arm => [arm, new Map<string, BenchFigure & { rounds: number[] }>()]))
  const figures = (): BenchFigure[] => [...kept.values()].flatMap(own => [...own.values()])
  const stop = (some: readonly ScheduledArm[]) =>
    Promise.all(some.flatMap(arm => arm.parts).map(part => part.stop()))
  const attempt = async (arm: ScheduledArm, work: () => Promise<void>): Promise<void> => {
    try {
      signal?.throwIfAborted()
      if (kept.has(arm)) await work()
    } catch (error) {
      // Ctrl-C also ends the arms' processes. Do not report that as their failure.
      signal?.throwIfAborted()
      if (!(error instanceof StackError)) throw error
      arm.failed(error)
      kept.delete(arm)
      await stop([arm])
    }
  }
  const start = async (arm: ScheduledArm): Promise<void> => {
    for (const part of arm.parts) await attempt(arm, () => part.start())
    await attempt(arm, arm.begin)
  }
  const take = async ({ scenario, slices }: CopiesLoad, turn: number): Promise<void> => {
    for (const { arm, line, run } of turn % 2 === 0 ? slices : slices.toReversed())
      await attempt(arm, async () => {
        for (const [figure, value] of Object.entries(await run())) {
          const key = `${scenario} ${line} ${figure}`
          const own = kept.get(arm)!
          own.set(key, { scenario, arm: line, figure, rounds: [...(own.get(key)?.rounds ?? []), value] })
        }
      })
  }
  const steps = stepsOf(arms, loads, rounds, start, take)
  const plannedMs = steps.reduce((sum, { ms }) => sum + ms, 0)
  const progress = new BenchProgress(steps, Math.max(LATE_MS_MIN, LATE_FACTOR * plannedMs), onProgress)
  const interrupt = (): void => void stop(arms)
  let isLate = false
  signal?.addEventListener('abort', interrupt)
  try {
    for (const { text, run } of steps) {
      if (progress.skips()) isLate = true
      else {
        progress.say(text)
        await run()
        progress.step()
      }
    }
    const main = loads[0]!
    for (
      let turn = rounds, end = performance.now() + decideSeconds * 1_000;
      performance.now() < end;
      turn++
    ) {
      const open = undecidedArms(figures(), main.scenario)
      if (open.length === 0) break
      onProgress?.(`round ${turn + 1} (undecided: up to ${timeText(end - performance.now())} more)`)
      await take({ ...main, slices: main.slices.filter(({ line }) => open.includes(line)) }, turn)
    }
  } finally {
    signal?.removeEventListener('abort', interrupt)
    await stop(arms)
  }
  return { figures: figures(), isLate }
}

function stepsOf(
  arms: readonly ScheduledArm[],
  loads: readonly CopiesLoad[],
  rounds: number,
  start: (arm: ScheduledArm) => Promise<void>,
  take: (load: CopiesLoad, turn: number) => Promise<void>,
): (PlannedStep & { text: string; run(): Promise<void> })[] {
  const steps = arms.map(arm => {
    const text = `starting and verifying ${armName(arm.id)}`
    return { kind: 'start', ms: arm.beginSeconds * 1_000, isOptional: false, text, run: () => start(arm) }
  })
  for (let round = 0; round < rounds; round++)
    for (const [i, load] of loads.entries()) {
      // Spread the load's turns evenly over the rounds.
      const turns = Math.max(ROUNDS_MIN, Math.ceil(rounds * load.share))
      if (((round + i) * turns) % rounds >= turns || load.slices.length === 0) continue
      const turn = steps.filter(({ kind }) => kind === load.title).length
      const ms = load.seconds * load.slices.length * 1_000
      const text = `round ${round + 1} of ${rounds}: ${load.title}`
      steps.push({ kind: load.title, ms, isOptional: i > 0 && turn > 0, text, run: () => take(load, turn) })
    }
  return steps
}
