/** Runs a benchmark that consists of scenarios, and makes its report. */
import { StackError } from '../../../stack/base/errors.ts'
import { type Demand, evaluateDemand } from './demands.ts'
import type { BenchFigure } from './figures.ts'
import { absentGaps, type BenchGap, formatGap, starvedGaps } from './gaps.ts'
import type { Arm, ScenarioTiming } from './harness.ts'
import {
  describeMachine,
  type MachineInfo,
  machineWarnings,
  readProcessorTimes,
  stolenTimeWarnings,
} from './machine.ts'
import { describePlacement } from './placement.ts'
import { measure, type RoundOptions } from './rounds.ts'
import { BenchSite } from './site.ts'
import { type BenchRequirement, type Ratio, type Summary, summarizeSamples } from './statistics.ts'

export type { Demand }

export interface BenchScenario extends ScenarioTiming {
  readonly name: string
  readonly title: string
  /** Run this slow scenario only when it is requested by name. */
  readonly asked?: boolean
  /** Whether the kernel must send with CUBIC, which the system may not permit. */
  readonly needsCubic?: boolean
  readonly demands: readonly Demand[]
  /** Builds the arms and creates their namespaces. */
  arms(site: BenchSite): readonly Arm[]
}

export interface ScenarioOptions extends RoundOptions {
  /** Unmeasured warm-up before each load, in seconds. */
  readonly warmupSeconds?: number
  /** Names of scenarios; all by default. */
  readonly only?: readonly string[]
}

export interface ScenarioReport {
  readonly name: string
  readonly title: string
  /** Duration of its loads, if that is fixed. */
  readonly seconds?: number
  readonly arms: readonly {
    readonly name: string
    readonly title: string
    /** Results keyed by figure name, which includes the unit. */
    readonly figures: Readonly<Record<string, Summary>>
    /** Non-numeric results, by name. */
    readonly words?: Readonly<Record<string, string>>
  }[]
  readonly ratios: readonly {
    readonly figure: string
    readonly arm: string
    readonly against: string
    readonly ratio: Ratio
  }[]
}

export interface SuiteReport {
  /** The benchmark's name: `tcp` for `bench tcp`. */
  readonly kind: string
  readonly machine: MachineInfo
  readonly rounds: number
  readonly seconds: number
  /** Description of which processors the ends ran on. */
  readonly placement: string
  readonly scenarios: readonly ScenarioReport[]
  readonly requirements: readonly BenchRequirement[]
  /** The results that are missing, and why. Saved runs of earlier releases have none. */
  readonly gaps?: readonly BenchGap[]
  readonly warnings: readonly string[]
}

/**
 * @param only - scenario names; by default all except those that run only on request
 * @throws StackError `ERR_BAD_ARGUMENT` for an unknown scenario
 */
export function chooseScenarios<Scenario extends Pick<BenchScenario, 'name' | 'asked'>>(
  kind: string,
  all: readonly Scenario[],
  only: readonly string[] | undefined,
): readonly Scenario[] {
  if (only === undefined || only.length === 0) return all.filter(({ asked }) => asked !== true)
  return only.map(name => {
    const found = all.find(scenario => scenario.name === name)
    if (found !== undefined) return found
    const hint = `scenarios: ${all.map(scenario => scenario.name).join(', ')}`
    throw new StackError('ERR_BAD_ARGUMENT', `bench ${kind} has no scenario "${name}"`, { hint })
  })
}

/**
 * Cleans up on failure.
 * @param loads - approximate loads per arm and round, used to estimate the time left
 * @throws StackError `ERR_PERMISSION` without root or TUN, `ERR_HOST` if an arm fails; or the signal's abort reason
 */
export async function runScenarios(
  kind: string,
  selected: readonly BenchScenario[],
  loads: number,
  given: ScenarioOptions & Required<Pick<ScenarioOptions, 'rounds' | 'seconds' | 'warmupSeconds'>>,
): Promise<SuiteReport> {
  using site = new BenchSite()
  const scenarios = selected.map(scenario => ({ ...scenario, arms: scenario.arms(site) }))
  const stepSeconds = 3 + loads * (given.seconds + given.warmupSeconds)
  return await reportScenarios(kind, scenarios, describePlacement(), stepSeconds, given)
}

/** @param placement - description of where the ends run @param stepSeconds - estimated seconds per arm and round */
export async function reportScenarios(
  kind: string,
  scenarios: readonly MeasuredScenario[],
  placement: string,
  stepSeconds: number,
  given: ScenarioOptions & Required<Pick<ScenarioOptions, 'rounds' | 'seconds' | 'warmupSeconds'>>,
): Promise<SuiteReport> {
  const { rounds, seconds, signal, onProgress } = given
  const machine = describeMachine()
  const times = { ...given, stepSeconds, signal, onProgress }
  const before = readProcessorTimes()
  const failures: BenchGap[] = []
  const figures = await measure(scenarios, { ...times, onFailure: gap => failures.push(gap) })
  const absent = scenarios.flatMap(({ name, demands, arms }) => absentGaps(name, demands, arms))
  const reports = scenarios.map(scenario => buildReport(scenario, figures))
  return {
    kind,
    machine,
    rounds,
    seconds,
    placement,
    scenarios: reports.map(({ report }) => report),
    requirements: reports.flatMap(({ requirements }) => requirements),
    gaps: [...failures, ...starvedGaps(figures), ...absent],
    warnings: [
      ...machineWarnings(machine, rounds, figures),
      ...stolenTimeWarnings(before, readProcessorTimes()),
      ...failures.map(formatGap),
      ...absent.map(({ scenario, arm }) => `${scenario}: not compared with ${arm}, which is not installed`),
    ],
  }
}

export type MeasuredScenario = Omit<BenchScenario, 'arms'> & { readonly arms: readonly Arm[] }

function buildReport(
  { name, title, seconds, demands, arms }: MeasuredScenario,
  all: readonly BenchFigure[],
): { report: ScenarioReport; requirements: readonly BenchRequirement[] } {
  const figures = all.filter(({ scenario }) => scenario === name)
  // Skip a demand if it compares with an arm that this machine cannot run.
  const hasBaseline = ({ against }: Demand): boolean =>
    against === undefined || arms.some(arm => arm.name === against)
  const met = demands
    .filter(hasBaseline)
    .map(demand => ({ ...demand, ...evaluateDemand(name, demand, figures) }))
  return {
    report: {
      name,
      title,
      ...(seconds !== undefined && { seconds }),
      arms: arms.map(arm => ({
        name: arm.name,
        title: arm.title,
        figures: Object.fromEntries(
          figures.filter(one => one.arm === arm.name).map(one => [one.figure, summarizeSamples(one.rounds)]),
        ),
      })),
      ratios: met.flatMap(({ figure, arm, against, ratio }) =>
        ratio === undefined ? [] : [{ figure, arm, against: against!, ratio }],
      ),
    },
    requirements: met.flatMap(({ requirement }) => requirement ?? []),
  }
}
