/** Runs the scenarios of every benchmark. Each round starts, measures and stops the arms one after another. */
import { StackError } from '../../../stack/base/errors.ts'
import { type Demand, undecidedArms } from './demands.ts'
import { type BenchFigure, isStarved } from './figures.ts'
import { BenchProgress, type OnProgress, timeText } from './progress.ts'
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
  return Math.ceil((seconds + warmupSeconds) * 1_000) + PATIENCE_MS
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
  readonly demands?: readonly Demand[]
}

/** Longest warm-up of processes that were kept from an earlier round, as a part of the load. V8 has compiled by then. */
const KEPT_WARMUP_SHARE = 0.3
const ROUNDS_MAX = 1_000

export interface MeasureOptions extends LoadTimes {
  readonly rounds: number
  /** Most time for the further rounds of a scenario with an undecided demand, in seconds. */
  readonly decideSeconds?: number | undefined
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

/** @returns the steps of a round, each with the turns that run side by side */
function stepsOf(group: readonly ArmsOf[], round: number): ArmTurn[][] {
  const turns = group.flatMap(scenario =>
    rotated(scenario.arms, round).map(arm => ({ scenario, arm, round })),
  )
  return group[0]?.mostlyWaits && turns.length > 0 ? [turns] : turns.map(turn => [turn])
}

function titleOf(turns: readonly ArmTurn[], total = ''): string {
  const { scenario, arm, round } = turns[0]!
  const [name, title] =
    turns.length === 1 ? [scenario.name, arm.title] : ['side by side', `${turns.length} arms`]
  return `${name}, round ${round + 1}${total}: ${title}`
}

/** Leaves no process running. @throws any error from an arm, or the signal's abort reason */
export async function measure(scenarios: readonly ArmsOf[], options: MeasureOptions): Promise<BenchFigure[]> {
  const { rounds, signal, stepSeconds } = options
  const alone = scenarios.filter(({ mostlyWaits }) => !mostlyWaits).map(scenario => [scenario])
  const groups = [...alone, scenarios.filter(({ mostlyWaits }) => mostlyWaits)]
  const steps = rounds * groups.flatMap(group => stepsOf(group, 0)).length
  let furtherMs = 0
  const plannedNow = (): number => performance.now() - furtherMs
  const progress = new BenchProgress(steps, steps * stepSeconds * 1_000, options.onProgress, plannedNow)
  const runner = new ArmRunner(options)
  const interrupt = (): void => runner.interrupt()
  signal?.addEventListener('abort', interrupt, { once: true })
  try {
    for (const group of groups) {
      for (let round = 0; round < rounds; round++)
        for (const turns of stepsOf(group, round)) {
          progress.say(titleOf(turns, ` of ${rounds}`))
          await runner.step(turns)
          progress.step()
        }
      furtherMs += await decide(group, runner, options)
      await runner.endAll()
    }
  } finally {
    signal?.removeEventListener('abort', interrupt)
    await runner.endAll()
  }
  return runner.figures
}

/**
 * Runs further rounds of the arms with undecided demands. It looks only when the rounds have doubled, since each look
 * is another chance for a false verdict. @returns the time taken, in ms
 */
async function decide(group: readonly ArmsOf[], runner: ArmRunner, options: MeasureOptions): Promise<number> {
  const { rounds, decideSeconds = 0, onProgress } = options
  const began = performance.now()
  const leftMs = (): number => began + decideSeconds * 1_000 - performance.now()
  let open = group
  for (let round = rounds; round < ROUNDS_MAX && leftMs() > 0; round++) {
    if (Number.isInteger(Math.log2(round / rounds)))
      open = open.map(scenario => {
        const names = undecidedArms(scenario.name, scenario.demands ?? [], runner.figures)
        return { ...scenario, arms: scenario.arms.filter(({ name }) => names.includes(name)) }
      })
    for (const turns of stepsOf(open, round)) {
      onProgress?.(`${titleOf(turns)} (undecided: up to ${timeText(Math.max(0, leftMs()))} more)`)
      await runner.step(turns)
    }
  }
  return performance.now() - began
}

/** Starts, loads and stops arms, and collects their figures. */
class ArmRunner {
  private readonly options: MeasureOptions
  private readonly found = new Map<string, BenchFigure & { readonly rounds: number[] }>()
  private readonly running = new Set<Arm>()
  private readonly failed = new Set<Arm>()

  constructor(options: MeasureOptions) {
    this.options = options
  }

  get figures(): BenchFigure[] {
    return [...this.found.values()].filter(({ arm }) => ![...this.failed].some(({ name }) => name === arm))
  }

  async step(turns: readonly ArmTurn[]): Promise<void> {
    this.options.signal?.throwIfAborted()
    // All processes are up before a load begins: a start takes a whole processor.
    for (const { arm } of turns) if (!this.running.has(arm)) await this.attempt(arm, () => this.start(arm))
    await Promise.all(turns.map(turn => this.attempt(turn.arm, () => this.load(turn))))
  }

  /** Stops all processes, so that pending waits on them fail. `endAll` awaits their exit. */
  interrupt(): void {
    for (const { parts } of this.running) for (const part of parts) void part.stop()
  }

  async endAll(): Promise<void> {
    for (const arm of [...this.running].reverse()) await this.end(arm)
  }

  private async end(arm: Arm): Promise<void> {
    for (const part of [...arm.parts].reverse()) await part.stop()
    this.running.delete(arm)
  }

  private async start(arm: Arm): Promise<void> {
    this.running.add(arm)
    for (const part of arm.parts) {
      await part.start()
      this.options.signal?.throwIfAborted()
    }
    await arm.begin?.(this.options)
  }

  private async load({ scenario, arm, round }: ArmTurn): Promise<void> {
    const { options, found } = this
    const { name, seconds = options.seconds, keep = false } = scenario
    const longest = keep && round > 0 ? KEPT_WARMUP_SHARE * Math.min(1, seconds) : Infinity
    const warmupSeconds = Math.min(options.warmupSeconds, longest)
    const given = await arm.run({ seconds, warmupSeconds, signal: options.signal }, round)
    for (const [figure, value] of Object.entries(given)) {
      const key = `${name}/${arm.name}/${figure}`
      if (!found.has(key)) found.set(key, { scenario: name, arm: arm.name, figure, rounds: [] })
      const { rounds } = found.get(key)!
      while (rounds.length < round) rounds.push(Number.NaN)
      rounds.push(isStarved(figure, value) ? Number.NaN : value)
    }
    if (!keep) await this.end(arm)
  }

  private async attempt(arm: Arm, work: () => Promise<void>): Promise<void> {
    try {
      if (!this.failed.has(arm)) await work()
    } catch (error) {
      // Ctrl-C also ends the arms' processes. Do not report that as their failure.
      this.options.signal?.throwIfAborted()
      if (arm.failed === undefined || !(error instanceof StackError)) throw error
      this.failed.add(arm)
      arm.failed(error)
      await this.end(arm)
    }
  }
}
