/** Converts the report of any benchmark to a common shape: figures by scenario and arm. */

import type { CopiesCrossover, CopiesResult } from '../copies/copies-result.ts'
import { armName } from '../copies/copies-steps.ts'
import type { BenchFigure } from '../harness/figures.ts'
import type { BenchGap } from '../harness/gaps.ts'
import type { MachineInfo } from '../harness/machine.ts'
import type { ScenarioReport, SuiteReport } from '../harness/scenario-run.ts'
import type { BenchRequirement, Ratio, Summary } from '../harness/statistics.ts'
import type { ModulesReport } from '../modules/modules.ts'
import type { UdpReport } from '../udp/udp.ts'
import type { Ratios } from '../udp/udp-report.ts'
import type { BenchReport } from './saved.ts'

/** A scenario, shown in a table of its own. */
export interface ScenarioTable {
  readonly name: string
  readonly title: string
  readonly arms: readonly Omit<ScenarioReport['arms'][number], 'figures'>[]
}

/** The ratio of one arm to another. */
interface ArmRatio {
  /** Name of the comparison; the requirement's name if it has one. */
  readonly name: string
  readonly scenario: string
  readonly figure: string
  readonly arm: string
  readonly against: string
  readonly ratio: Ratio
  readonly verdict: string
}

export interface BenchRun {
  readonly kind: string
  readonly machine: MachineInfo
  readonly rounds: number
  readonly seconds: number
  /** Other conditions that the figures depend on, in words. */
  readonly setting: string
  readonly figures: readonly BenchFigure[]
  readonly scenarios: readonly ScenarioTable[]
  readonly ratios: readonly ArmRatio[]
  /** Lines that explain the names in the ratios. */
  readonly legend?: readonly string[]
  readonly requirements: readonly BenchRequirement[]
  readonly gaps: readonly BenchGap[]
}

type RunSummary = Pick<BenchRun, 'setting' | 'figures' | 'scenarios' | 'ratios' | 'legend'>

/** @param nameOf - names an arm of `bench copies`, given its id */
export function runOf(report: BenchReport, nameOf = armName): BenchRun {
  const { kind, machine, rounds, seconds, requirements } = report
  const summary = summarizeReport(report, nameOf)
  // JSON has null for a missing value. It keeps its place, since ratios pair the values of one round.
  const figures = summary.figures.map(one => ({
    ...one,
    rounds: one.rounds.map(value => value ?? Number.NaN),
  }))
  const gaps = ('gaps' in report ? report.gaps : undefined) ?? []
  return { kind, machine, rounds, seconds, requirements, gaps, ...summary, figures }
}

function summarizeReport(report: BenchReport, nameOf: typeof armName): RunSummary {
  if ('scenarios' in report) return summarizeScenarios(report)
  switch (report.kind) {
    case 'copies':
      return summarizeCopiesRun(report, nameOf)
    case 'modules':
      return summarizeModules(report)
    case 'udp':
      return summarizeUdp(report)
  }
}

const figure = (scenario: string, arm: string, name: string, { samples }: Summary): BenchFigure => ({
  scenario,
  arm,
  figure: name,
  rounds: samples,
})

const toArms = (names: readonly string[]): ScenarioTable['arms'] => names.map(name => ({ name, title: name }))

function summarizeScenarios({ scenarios, placement }: SuiteReport): RunSummary {
  return {
    setting: placement,
    scenarios: scenarios.map(({ name, title, arms }) => ({ name, title: `${name}: ${title}`, arms })),
    figures: scenarios.flatMap(({ name, arms }) =>
      arms.flatMap(arm =>
        Object.entries(arm.figures).map(([label, summary]) => figure(name, arm.name, label, summary)),
      ),
    ),
    ratios: scenarios.flatMap(({ name: scenario, ratios = [] }) =>
      ratios.map(one => ({
        ...one,
        name: `${scenario}: ${one.arm}, ${one.figure}, against ${one.against}`,
        scenario,
        verdict: '',
      })),
    ),
    legend: scenarios.flatMap(({ name: scenario, arms, ratios = [] }) =>
      arms
        .filter(
          ({ name, title }) => name !== title && ratios.some(one => [one.arm, one.against].includes(name)),
        )
        .map(({ name, title }) => `${scenario}: "${name}" is ${title}`),
    ),
  }
}

const MODULES = 'modules'
const CALLS = 'calls'

/** Figures for module cost and message operations, which `bench copies` reports too. */
function summarizeCosts(
  points: readonly { readonly modules: number; readonly nanoseconds: Summary }[],
  slope: Summary | null,
  operations: ModulesReport['operations'],
  ownSlope?: Summary,
): Pick<RunSummary, 'figures' | 'scenarios'> {
  const time = (scenario: string, arm: string, summary: Summary): BenchFigure =>
    figure(scenario, arm, 'nanoseconds', summary)
  const through = points.map(({ modules, nanoseconds }) =>
    time(MODULES, `through ${modules} modules`, nanoseconds),
  )
  const each = [
    ...(slope ? [time(MODULES, 'each module', slope)] : []),
    ...(ownSlope ? [time(MODULES, 'each module of your own', ownSlope)] : []),
  ]
  const calls = operations.map(({ name, nanoseconds }) => time(CALLS, name, nanoseconds))
  // Saved runs and scripts know the arm as "through 1 modules", so only its title is singular.
  const armOf = ({ arm }: BenchFigure) => ({ name: arm, title: arm.replace(/ 1 modules$/, ' 1 module') })
  const scenario = (name: string, title: string, figures: readonly BenchFigure[]): ScenarioTable[] =>
    figures.length === 0 ? [] : [{ name, title, arms: figures.map(armOf) }]
  return {
    figures: [...through, ...each, ...calls],
    scenarios: [
      ...scenario(MODULES, 'a message on its way', [...through, ...each]),
      ...scenario(CALLS, 'calls on messages', calls),
    ],
  }
}

const summarizeModules = ({ points, slope, ownSlope, operations, memory }: ModulesReport): RunSummary => ({
  ...summarizeCosts(points, slope, operations, ownSlope),
  setting: `copies are made ${memory === 'shim' ? 'by the native addon' : 'in JavaScript'}`,
  ratios: [],
})

const UDP = 'udp'
const INSIDE = 'inside'
const UDP_LEGEND = [
  'The first variant is the node that joins datagrams, unless a row names another.',
  '"The ceiling" is C on a TUN device, and "C that lingers" is C that polls.',
]

function summarizeUdp(report: UdpReport): RunSummary {
  const { bytes, window, family } = report
  const setting = `UDP over IPv${family}, ${bytes} bytes, ${window} in flight`
  const title = 'echoes'
  const figuresOf = (arm: string, given: object): BenchFigure[] =>
    Object.entries(given as Readonly<Record<string, Summary>>).flatMap(([name, summary]) =>
      /^(window|pingpong)P/.test(name) ? [figure(UDP, arm, name, summary)] : [],
    )
  if (report.mode === 'inproc') {
    const arms = [{ name: 'inproc', title: 'two stacks in one process' }]
    return {
      setting,
      scenarios: [{ name: UDP, title, arms }],
      figures: figuresOf('inproc', report),
      ratios: [],
    }
  }
  const { candidates, ratios, lingeringRatios, counted, steady } = report
  const counts = Object.entries({ ...counted, steady }).filter(([, rounds]) => rounds.length > 0)
  return {
    setting,
    scenarios: [
      { name: UDP, title, arms: candidates },
      { name: INSIDE, title: 'inside the node, by datagram', arms: toArms(counts.map(([load]) => load)) },
    ],
    figures: [
      ...candidates.flatMap(one => [
        ...figuresOf(one.name, one),
        { scenario: UDP, arm: one.name, figure: 'lost', rounds: [one.lost] },
      ]),
      ...counts.flatMap(([load, rounds]) => [
        ...(['stack', 'edge', 'kernel'] as const).map(place => ({
          scenario: INSIDE,
          arm: load,
          figure: `copies: ${place}`,
          rounds: rounds.map(({ copies }) => copies.perDatagram[place].calls),
        })),
        ...(['keptPerPacket', 'allocatedPerPacket'] as const).map(key => ({
          scenario: INSIDE,
          arm: load,
          figure: key === 'keptPerPacket' ? 'heap that stays, bytes' : 'heap allocated, bytes',
          rounds: rounds.map(({ heap }) => heap[key]),
        })),
      ]),
    ],
    legend: UDP_LEGEND,
    ratios: report.comparisons?.map(one => ({ ...one, scenario: UDP, verdict: '' })) ?? [
      ...udpRatios('ceiling', ratios),
      ...udpRatios('lingering', lingeringRatios),
    ],
  }
}

function udpRatios(against: 'ceiling' | 'lingering', of: Ratios): ArmRatio[] {
  const compared = (label: string, name: 'windowPerSecond' | 'pingpongP50Us', ratio: Ratio): ArmRatio => ({
    name: `${label}, against ${against === 'ceiling' ? 'the ceiling' : 'C that lingers'}`,
    scenario: UDP,
    figure: name,
    arm: 'node',
    against,
    ratio,
    verdict: '',
  })
  return [
    compared('UDP echo in a window', 'windowPerSecond', of.window),
    compared('UDP ping-pong p50', 'pingpongP50Us', of.pingpongP50),
  ]
}

const sizeName = (bytes: number): string => `${bytes} bytes`

function summarizeCopiesRun(
  result: CopiesResult,
  nameOf: typeof armName,
): RunSummary & Pick<BenchRun, 'requirements'> {
  const { arms, series, operations, moduleSlope, messageBytes, mode, comparisons, workloads = [] } = result
  const main = sizeName(messageBytes)
  const modules = series.find(({ id }) => id === 'modules')?.lines[0]?.points ?? []
  const prices = summarizeCosts(
    modules.map(({ x, y }) => ({ modules: x, nanoseconds: y })),
    moduleSlope,
    operations,
  )
  const byArm = arms.flatMap(({ id, figures }) =>
    Object.entries(figures).map(([name, summary]) => figure(main, id, name, summary)),
  )
  // Avoid duplicates: at this message size, an arm's own figures are also points of its line in the size plot.
  const isShown = (scenario: string, arm: string, name: string): boolean =>
    byArm.some(one => one.scenario === scenario && one.arm === arm && one.figure === name)
  const bySize = series
    .filter(({ id }) => id !== 'modules')
    .flatMap(({ figure: name, lines }) =>
      lines.flatMap(({ id, points }) =>
        points
          .filter(({ x }) => !isShown(sizeName(x), id, name))
          .map(({ x, y }) => figure(sizeName(x), id, name, y)),
      ),
    )
  const byWork = workloads.flatMap(work =>
    work.arms.flatMap(({ id, figures }) => Object.entries(figures).map(one => figure(work.name, id, ...one))),
  )
  const namesOf = (some: readonly { id: string }[]) => toArms(some.map(({ id }) => nameOf(id)))
  const where = mode === 'tun' ? 'the kernel at the other end of a device' : 'two stacks of one process'
  return {
    setting: `messages of ${main}; ${where}`,
    scenarios: [
      { name: main, title: 'arms', arms: namesOf(arms) },
      ...workloads.map(work => ({ ...work, arms: namesOf(work.arms) })),
      ...prices.scenarios,
    ],
    figures: [...byArm, ...bySize, ...byWork, ...prices.figures].map(one => ({
      ...one,
      arm: nameOf(one.arm),
    })),
    requirements: result.requirements.map(one => ({ ...one, name: one.name.replace(ARM_IDS, nameOf) })),
    ratios: [
      ...comparisons.map(({ arm, against, step, ratio, verdict }) => ({
        name: `${nameOf(arm)} over ${nameOf(against)}: ${step}`,
        scenario: main,
        figure: 'gbitPerSecond',
        arm,
        against,
        ratio,
        verdict,
      })),
      ...crossoverRatios(result.crossover, 'write', 'sendOwned', 'a write'),
      ...crossoverRatios(result.chainCrossover, 'd', 'e', 'a packet'),
    ],
  }
}

/** The ids of arms in a saved text, such as `e over c: …`, `As c, …`, `64 bytes: e, …` or `file-1: g, …`. */
const ARM_IDS = /(?<=^|over |^As |^\d+ bytes: |^\w+-\d+: )[a-z]+(?= over|[:,;])/g

export const withArmNames = (text: string): string => text.replace(ARM_IDS, armName)

const crossoverRatios = (
  found: CopiesCrossover | null,
  arm: string,
  against: string,
  label: string,
): readonly ArmRatio[] =>
  (found?.ratios ?? []).map(({ bytes, ratio, verdict, isCopied }) => ({
    name: `${label} of ${sizeName(bytes)}: time with a copy over time without`,
    scenario: sizeName(bytes),
    figure: 'cpuNsPerByte',
    arm,
    against,
    ratio,
    verdict: isCopied
      ? 'both copy'
      : verdict === 'faster'
        ? 'not copying is faster'
        : verdict === 'slower'
          ? 'copying is faster'
          : verdict,
  }))
