/** The schedule of every benchmark: the planned rounds of its scenarios, then further ones for undecided demands. */
import { ArmRunner, type ArmTurn } from './arm-runner.ts'
import { type Demand, undecidedArms } from './demands.ts'
import { cleanEnvironment } from './environment.ts'
import type { BenchFigure } from './figures.ts'
import type { BenchGap } from './gaps.ts'
import type { Arm, ArmSetup, LoadTimes, ScenarioTiming } from './harness.ts'
import { TRIAL_SECONDS } from './loads.ts'
import { BenchProgress, formatDuration, type OnProgress, type PlannedStep } from './progress.ts'
import { ROUNDS_MIN, rotated } from './statistics.ts'

export interface PlannedScenario extends ScenarioTiming {
  readonly name: string
  readonly title?: string
  readonly arms: readonly Arm[]
  readonly demands?: readonly Demand[]
  /** Fraction of the rounds that have this scenario, if processes are `shared`. Below 1, a late run leaves it out. */
  readonly share?: number
}

/** The processes behind all arms of one name. */
export interface SharedArm extends ArmSetup {
  /** Estimated time to start and begin. */
  readonly startSeconds: number
}

/** The options of every benchmark. Each has its own defaults. */
export interface RoundOptions {
  /** Number of rounds. Fewer than 5 are inconclusive. */
  readonly rounds?: number
  /** Most time for the further rounds of a scenario with an undecided limit, in seconds. Default: 0. */
  readonly decideSeconds?: number
  /** Duration of each load. */
  readonly seconds?: number
  readonly signal?: AbortSignal
  readonly onProgress?: OnProgress
}

export interface MeasureOptions extends LoadTimes {
  readonly rounds: number
  readonly decideSeconds?: number | undefined
  /** Approximate duration of one arm in one round, used to estimate the remaining time. */
  readonly stepSeconds: number
  readonly onProgress: OnProgress | undefined
  /** Processes that start first and serve all scenarios. These then take turns within each round. */
  readonly shared?: readonly SharedArm[]
  /** Called for each step that a late run leaves out. */
  readonly onLate?: () => void
  /** Called for each baseline that fails. */
  readonly onFailure?: (gap: BenchGap) => void
}

interface RoundStep extends PlannedStep {
  readonly text: string
  run(runner: ArmRunner): Promise<void>
}

/** Scenarios that have their rounds together. */
type ScenarioGroup = readonly PlannedScenario[]

const ROUNDS_MAX = 1_000
/** A run is late once it has taken this many times as long as planned. */
const LATE_FACTOR = 1.25
const LATE_MS_MIN = 60_000

/** Leaves no process running. @throws any error from an arm, or the signal's abort reason */
export async function measure(scenarios: ScenarioGroup, options: MeasureOptions): Promise<BenchFigure[]> {
  const { signal, shared, onProgress } = options
  const soloGroups = scenarios.filter(({ mostlyWaits }) => !mostlyWaits).map(scenario => [scenario])
  const groups = shared ? [scenarios] : [...soloGroups, scenarios.filter(({ mostlyWaits }) => mostlyWaits)]
  const plans = groups.map(group => planSteps(group, options))
  const lateMs = Math.max(LATE_MS_MIN, LATE_FACTOR * plans.flat().reduce((sum, { ms }) => sum + ms, 0))
  let furtherMs = 0
  const progress = new BenchProgress(plans.flat(), lateMs, onProgress, () => performance.now() - furtherMs)
  const isTrial = options.rounds < ROUNDS_MIN && options.seconds <= TRIAL_SECONDS
  const runner = new ArmRunner({ ...options, isTrial }, options.onFailure)
  const interrupt = (): void => runner.interrupt()
  signal?.addEventListener('abort', interrupt, { once: true })
  const restoreEnvironment = cleanEnvironment()
  try {
    for (const [i, group] of groups.entries()) {
      for (const { text, run } of plans[i]!) {
        if (progress.skips()) options.onLate?.()
        else {
          progress.report(text)
          await run(runner)
          progress.step()
        }
      }
      furtherMs += await decide(group, runner, options)
      await runner.finishAll()
    }
  } finally {
    restoreEnvironment()
    signal?.removeEventListener('abort', interrupt)
    await runner.endAll()
  }
  return runner.figures
}

/**
 * Runs further rounds of the arms with undecided demands. It checks only when the rounds have doubled, as each check
 * is another chance for a false verdict. @returns the time taken, in ms
 */
async function decide(group: ScenarioGroup, runner: ArmRunner, options: MeasureOptions): Promise<number> {
  const { rounds, decideSeconds = 0, onProgress } = options
  const startedAt = performance.now()
  const leftMs = (): number => startedAt + decideSeconds * 1_000 - performance.now()
  let open = group
  for (let round = rounds; round < ROUNDS_MAX && leftMs() > 0; round++) {
    if (Number.isInteger(Math.log2(round / rounds)))
      open = open.map(scenario => {
        // Further rounds cannot decide a comparison with a baseline that has failed.
        const failed = scenario.arms.filter(arm => runner.hasFailed(arm)).map(({ name }) => name)
        const demands = (scenario.demands ?? []).filter(({ against = '' }) => !failed.includes(against))
        const names = undecidedArms(scenario.name, demands, runner.figures)
        return { ...scenario, arms: scenario.arms.filter(({ name }) => names.includes(name)) }
      })
    for (const { text, run } of roundSteps(open, round, options)) {
      onProgress?.(`${text} (undecided: up to ${formatDuration(Math.max(0, leftMs()))} more)`)
      await run(runner)
    }
  }
  return performance.now() - startedAt
}

function planSteps(group: ScenarioGroup, options: MeasureOptions): RoundStep[] {
  const steps: RoundStep[] = (options.shared ?? []).map(arm => ({
    kind: 'start',
    ms: arm.startSeconds * 1_000,
    text: `starting and verifying ${arm.title}`,
    run: runner => runner.start(arm),
  }))
  for (let round = 0; round < options.rounds; round++) steps.push(...roundSteps(group, round, options))
  return steps
}

const formatRound = (round: number, { rounds }: MeasureOptions): string =>
  round < rounds ? `round ${round + 1} of ${rounds}` : `round ${round + 1}`

function roundSteps(group: ScenarioGroup, round: number, options: MeasureOptions): RoundStep[] {
  if (options.shared) return group.flatMap((scenario, i) => sharedSteps(scenario, i, round, options))
  const step = (name: string, title: string, turns: readonly ArmTurn[]): RoundStep => ({
    kind: 'load',
    ms: options.stepSeconds * 1_000 || 1,
    text: `${name}, ${formatRound(round, options)}: ${title}`,
    run: runner => runner.step(turns),
  })
  const all = group.flatMap(scenario => rotated(scenario.arms, round).map(arm => ({ scenario, arm, round })))
  if (group[0]?.mostlyWaits && all.length > 1) return [step('side by side', `${all.length} arms`, all)]
  return all.map(turn => step(turn.scenario.name, turn.arm.title, [turn]))
}

/**
 * One step for all arms, if the scenario is due. They run forwards and backwards in turn, so that neighbours have the
 * same disturbances. @param offset - in rounds, so that rare scenarios do not coincide
 */
function sharedSteps(
  scenario: PlannedScenario,
  offset: number,
  round: number,
  options: MeasureOptions,
): RoundStep[] {
  const { name, title = name, arms, share = 1, seconds = options.seconds } = scenario
  const { rounds, stepSeconds } = options
  const turns = Math.min(rounds, Math.max(ROUNDS_MIN, Math.ceil(rounds * share)))
  const turnsBefore = (at: number): number => Math.ceil(((at + offset) * turns) / rounds)
  if (arms.length === 0 || turnsBefore(round + 1) === turnsBefore(round)) return []
  const turn = turnsBefore(round) - turnsBefore(0)
  const run = async (runner: ArmRunner): Promise<void> => {
    for (const arm of turn % 2 === 0 ? arms : arms.toReversed())
      await runner.step([{ scenario, arm, round: turn }])
  }
  const ms = arms.length * (stepSeconds - options.seconds + seconds) * 1_000
  const text = `${formatRound(round, options)}: ${title}`
  return [{ kind: title, ms, isOptional: share < 1 && turn > 0, text, run }]
}
