/** `bench tcp`, `rpc`, `http` and `store`: scenarios in namespaces, and the report that they and `bench farm` have. */
import { StackError } from '../base/errors.ts'
import type { BenchFigure } from './figures.ts'
import { type Arm, measure } from './harness.ts'
import { describeMachine, type MachineInfo, warningsOf } from './machine.ts'
import { describePlacement } from './placement.ts'
import type { OnProgress } from './progress.ts'
import { type BenchRequirement, overRounds } from './requirements.ts'
import { BenchSite, requirePrivileges } from './site.ts'
import { compare, type Limit, median, type Ratio, type Summary, summarizeSamples } from './statistics.ts'

/** A limit for one arm's figure, by itself or against another arm's of the same round. */
export interface Demand {
  readonly figure: string
  readonly arm: string
  /** The arm to compare with; absent for the figure itself. */
  readonly against?: string
  readonly limit: Limit
}

export interface BenchScenario {
  readonly name: string
  readonly title: string
  /** Only when it is asked for: it takes long. */
  readonly asked?: boolean
  /** The kernel sends by CUBIC, which it may not be permitted to. */
  readonly needsCubic?: boolean
  /** Duration of each load, if the scenario sets its own. */
  readonly seconds?: number
  readonly demands: readonly Demand[]
  /** Makes namespaces. */
  arms(site: BenchSite): readonly Arm[]
}

export interface ScenarioOptions {
  /** Each round starts every arm anew; 5 by default, fewer decide nothing. */
  readonly rounds?: number
  /** Duration of each load. */
  readonly seconds?: number
  /** Before each load, and not counted. */
  readonly warmupSeconds?: number
  /** Names of scenarios; all by default. */
  readonly only?: readonly string[]
  readonly signal?: AbortSignal
  readonly onProgress?: OnProgress
}

export interface ScenarioReport {
  readonly name: string
  readonly title: string
  readonly arms: readonly {
    readonly name: string
    readonly title: string
    /** By name of the figure, which names its unit. */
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

export interface TcpReport {
  readonly kind: 'tcp' | 'rpc' | 'http' | 'store' | 'farm' | 'mapreduce' | 'names' | 'nfs'
  readonly machine: MachineInfo
  readonly rounds: number
  readonly seconds: number
  /** Where the ends ran, in words. */
  readonly placement: string
  readonly scenarios: readonly ScenarioReport[]
  readonly requirements: readonly BenchRequirement[]
  readonly warnings: readonly string[]
}

/**
 * @param only - names; all that are not for asking alone by default
 * @throws StackError `ERR_BAD_ARGUMENT` for a scenario that is not there
 */
export function chooseScenarios(
  kind: TcpReport['kind'],
  all: readonly BenchScenario[],
  only: readonly string[] | undefined,
): readonly BenchScenario[] {
  if (only === undefined || only.length === 0) return all.filter(({ asked }) => asked !== true)
  return only.map(name => {
    const found = all.find(scenario => scenario.name === name)
    if (found !== undefined) return found
    const hint = `scenarios: ${all.map(scenario => scenario.name).join(', ')}`
    throw new StackError('ERR_BAD_ARGUMENT', `bench ${kind} has no scenario "${name}"`, { hint })
  })
}

/**
 * @param loads - of an arm in a round, about: for the time that is left
 * @throws StackError `ERR_PERMISSION` without root or TUN, `ERR_HOST` if an arm fails; the abort's reason. Nothing stays behind then.
 */
export async function runScenarios(
  kind: TcpReport['kind'],
  chosen: readonly BenchScenario[],
  loads: number,
  given: ScenarioOptions & Required<Pick<ScenarioOptions, 'rounds' | 'seconds' | 'warmupSeconds'>>,
): Promise<TcpReport> {
  const site = new BenchSite(requirePrivileges())
  try {
    const scenarios = chosen.map(scenario => ({ ...scenario, arms: scenario.arms(site) }))
    const stepSeconds = 3 + loads * (given.seconds + given.warmupSeconds)
    return await reportScenarios(kind, scenarios, describePlacement(), stepSeconds, given)
  } finally {
    site.close()
  }
}

/** @param placement - where the ends run, in words; @param stepSeconds - of an arm in a round, about */
export async function reportScenarios(
  kind: TcpReport['kind'],
  scenarios: readonly Measured[],
  placement: string,
  stepSeconds: number,
  given: ScenarioOptions & Required<Pick<ScenarioOptions, 'rounds' | 'seconds' | 'warmupSeconds'>>,
): Promise<TcpReport> {
  const { rounds, seconds, warmupSeconds, signal, onProgress } = given
  const machine = describeMachine()
  const times = { rounds, seconds, warmupSeconds, stepSeconds, signal, onProgress }
  const figures = await measure(scenarios, times)
  const reports = scenarios.map(scenario => reportOf(scenario, figures))
  return {
    kind,
    machine,
    rounds,
    seconds,
    placement,
    scenarios: reports.map(({ report }) => report),
    requirements: reports.flatMap(({ requirements }) => requirements),
    warnings: [
      ...warningsOf(
        machine,
        rounds,
        figures.map(one => [`${one.scenario}, ${one.arm}, ${one.figure}`, summarizeSamples(one.rounds)]),
      ),
      ...reports.flatMap(({ missing }) => missing),
    ],
  }
}

export type Measured = Omit<BenchScenario, 'arms'> & { readonly arms: readonly Arm[] }

function reportOf(
  { name, title, demands, arms }: Measured,
  all: readonly BenchFigure[],
): { report: ScenarioReport; requirements: readonly BenchRequirement[]; missing: readonly string[] } {
  const figures = all.filter(({ scenario }) => scenario === name)
  const rounds = (arm: string, figure: string): readonly number[] =>
    figures.find(one => one.arm === arm && one.figure === figure)?.rounds ?? []
  // A demand against an arm that this machine cannot run is left out; a warning says so.
  const isThere = ({ against }: Demand): boolean =>
    against === undefined || arms.some(arm => arm.name === against)
  const met = demands.filter(isThere).map(demand => {
    const { figure, arm, against } = demand
    const ratio = against === undefined ? null : compare(rounds(arm, figure), rounds(against, figure))
    return { ...demand, ratio }
  })
  return {
    report: {
      name,
      title,
      arms: arms.map(arm => ({
        name: arm.name,
        title: arm.title,
        figures: Object.fromEntries(
          figures.filter(one => one.arm === arm.name).map(one => [one.figure, summarizeSamples(one.rounds)]),
        ),
      })),
      ratios: met.flatMap(({ figure, arm, against, ratio }) =>
        ratio === null ? [] : [{ figure, arm, against: against!, ratio }],
      ),
    },
    requirements: met.map(({ figure, arm, against, limit, ratio }) => {
      const own = rounds(arm, figure)
      return ratio === null
        ? overRounds(`${name}: ${arm}, ${figure}`, limit, '', own, median(own))
        : overRounds(
            `${name}: ${arm}, ${figure}, against ${against}`,
            limit,
            'times',
            ratio.samples,
            ratio.medianOfRatios,
          )
    }),
    missing: demands
      .filter(demand => !isThere(demand))
      .map(({ against }) => `${name}: not compared with ${against}, which is not installed`),
  }
}
