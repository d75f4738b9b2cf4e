/** Builds the report from per-round results: medians, steps, the crossover, the requirements and why any failed. */

import type { Demand } from '../harness/demands.ts'
import { type BenchFigure, FIGURES, roundsOf } from '../harness/figures.ts'
import { machineWarnings } from '../harness/machine.ts'
import {
  compareCommon,
  judge,
  once,
  overRounds,
  type Ratio,
  ROUNDS_MIN,
  summarizeSamples,
  tooFewRounds,
} from '../harness/statistics.ts'
import type { ModulesReport } from '../modules/modules.ts'
import { digits } from '../report/numbers.ts'
import type { UserArm } from './arm-file.ts'
import {
  type ArmOrder,
  COPIES_VERSION,
  type CopiesArmId,
  type CopiesCheck,
  type CopiesComparison,
  type CopiesCrossover,
  type CopiesFigure,
  type CopiesRequirement,
  type CopiesResult,
  type CopiesRun,
  type CopiesSeries,
  type CopiesWorkload,
} from './copies-result.ts'
import {
  ARM_TEXTS,
  armName,
  COMPARED_PAIRS,
  COPIES_ARMS,
  isUserArm,
  LINUX_WORK,
  WORKLOADS,
} from './copies-steps.ts'

export interface CopiesMeasurements extends CopiesRun {
  /** A figure's scenario is its message size, its workload, or `turns`. Each way to write counts as an arm too. */
  readonly figures: readonly BenchFigure[]
  readonly checks: ReadonlyMap<string, CopiesCheck>
  readonly own?: readonly UserArm[]
  readonly modules: ModulesReport | null
}

type ArmPair = Pick<CopiesComparison, 'arm' | 'against' | 'step'>

/** Copies per byte from which a transfer no longer counts as one without copies. */
const COPIED_SHARE = 0.5

const CHAINS_GAIN = { figure: 'gbitPerSecond', arm: 'e', against: 'c', limit: { atLeast: 1.25 } }
const CONTROL_LOSS = { figure: 'gbitPerSecond', arm: 'h', against: 'g', limit: { atMost: 1 } }
export const COPIES_DEMANDS: readonly Demand[] = [CHAINS_GAIN, CONTROL_LOSS]

export function copiesResult(measured: CopiesMeasurements): CopiesResult {
  const { figures: timed, checks, modules, own = [], ...run } = measured
  const figures = timed.map(figure => withProfiledCopies(figure, run))
  const { messageBytes } = run
  const arms = [
    ...COPIES_ARMS.map(id => ({ id, ...ARM_TEXTS[id] })),
    ...own.map(({ name, title, what, against }) => ({ id: name, name, title, what, against })),
  ]
    .filter(({ id }) => figures.some(({ arm }) => arm === id))
    .map(arm => ({
      ...arm,
      check: checks.get(arm.id) ?? null,
      figures: {
        ...summarizeFigures(figures, messageBytes, arm.id),
        ...summarizeFigures(figures, 'turns', arm.id),
      },
    }))
  const pairs = [
    ...COMPARED_PAIRS,
    ...own.map(({ name, against }) => ({ arm: name, against, step: 'your arm' })),
  ]
  const comparisons = compareArms(figures, messageBytes, pairs)
  return {
    kind: 'copies',
    version: COPIES_VERSION,
    ...run,
    arms,
    workloads: buildWorkloads(figures, pairs),
    series: buildSeries(
      figures,
      modules,
      arms.map(({ id }) => id),
    ),
    comparisons,
    crossover: findCrossover(figures, 'write', 'sendOwned'),
    chainCrossover: findCrossover(figures, 'd', 'e'),
    moduleSlope: modules?.slope ?? null,
    operations: modules?.operations ?? [],
    requirements: checkRequirements(figures, comparisons, messageBytes),
    warnings: [...run.warnings, ...listCaveats(measured, comparisons)],
  }
}

/**
 * Corrects the copies in user space by the profiler's count. The stack's counters miss copies such as `Buffer.from`,
 * and the profiler misses loops, so the larger number is nearer to the truth.
 */
function withProfiledCopies(one: BenchFigure, { counted = [], messageBytes }: CopiesRun): BenchFigure {
  // The file is sent in messages of the same size, and by the same call.
  const name = one.scenario === String(messageBytes) ? 'file-1' : one.scenario
  const found = counted.find(({ arm, workload }) => arm === one.arm && workload === name)
  if (one.figure !== 'copiedUser' || found === undefined) return one
  return { ...one, rounds: one.rounds.map(value => Math.max(value, found.perByte)) }
}

const summarizeFigures = (figures: readonly BenchFigure[], scenario: number | string, arm: string) =>
  Object.fromEntries(
    (Object.keys(FIGURES) as CopiesFigure[]).flatMap(name => {
      const samples = samplesOf(figures, scenario, arm, name)
      return samples === null ? [] : [[name, summarizeSamples(samples)]]
    }),
  )

function buildWorkloads(figures: readonly BenchFigure[], pairs: readonly ArmPair[]): CopiesWorkload[] {
  const linux = Object.keys(LINUX_WORK).map(arm => ({ arm, against: 'kernel', step: 'instead of write(2)' }))
  return WORKLOADS.map(workload => {
    const ids = new Set(figures.filter(({ scenario }) => scenario === workload.name).map(({ arm }) => arm))
    const arms = [...ids].map(id => ({
      id,
      name: armName(id),
      figures: summarizeFigures(figures, workload.name, id),
    }))
    return { ...workload, arms, comparisons: compareArms(figures, workload.name, [...pairs, ...linux]) }
  }).filter(({ arms }) => arms.length > 0)
}

/** @returns null if the figure is missing from all rounds */
function samplesOf(
  figures: readonly BenchFigure[],
  size: number | string,
  arm: string,
  name: CopiesFigure,
): readonly number[] | null {
  const rounds = roundsOf(figures, String(size), arm, name)
  return rounds?.some(Number.isFinite) ? rounds : null
}

/** Message sizes of an arm, ascending. */
const sizesOf = (figures: readonly BenchFigure[], arm: string): number[] =>
  [...new Set(figures.filter(one => one.arm === arm).map(({ scenario }) => Number(scenario)))]
    .filter(Number.isFinite)
    .sort((a, b) => a - b)

// ---- series

const EDGES = { write: 'write: copies', sendOwned: 'sendOwned: does not copy' } as const

const SERIES = [
  ['throughput-by-size', 'throughput against the size of a message', 'gbitPerSecond', null],
  ['cpu-by-size', 'processor time per byte against the size of a message', 'cpuNsPerByte', null],
  ['copied-by-size', 'bytes copied in the stack against the size of a message', 'copiedStack', null],
  [
    'edge-throughput-by-size',
    "a write that copies at the program's edge, and one that does not",
    'gbitPerSecond',
    Object.keys(EDGES),
  ],
  [
    'edge-cpu-by-size',
    'processor time of a write that copies, and of one that does not',
    'cpuNsPerByte',
    Object.keys(EDGES),
  ],
] as const

function buildSeries(
  figures: readonly BenchFigure[],
  modules: ModulesReport | null,
  arms: string[],
): CopiesSeries[] {
  const titles: Readonly<Record<string, string>> = EDGES
  const x = { title: 'size of a message', unit: 'bytes', scale: 'log' } as const
  const series = SERIES.map(([id, title, figure, ids]): CopiesSeries => {
    const lines = (ids ?? arms).map(arm => ({
      id: arm,
      title: titles[arm] ?? ARM_TEXTS[arm as CopiesArmId]?.title ?? arm,
      points: sizesOf(figures, arm).flatMap(size => {
        const samples = samplesOf(figures, size, arm, figure)
        return samples === null ? [] : [{ x: size, y: summarizeSamples(samples) }]
      }),
    }))
    // An arm with only one point gets no line.
    return { id, title, x, figure, lines: lines.filter(({ points }) => points.length > 1) }
  })
  if (modules === null) return series
  const points = modules.points.map(point => ({ x: point.modules, y: point.nanoseconds }))
  return [
    ...series,
    {
      id: 'modules',
      title: 'time of a message through modules that do nothing',
      x: { title: 'modules in the way', unit: '', scale: 'linear' },
      figure: 'nanoseconds',
      lines: [{ id: 'null', title: 'null modules', points }],
    },
  ]
}

// ---- results of the rounds

/** @param ratios - one per round; above 1 means faster */
export function classifyRatios(ratios: readonly number[], roundsMin = ROUNDS_MIN): ArmOrder {
  if (judge(ratios, { atLeast: 1 }, roundsMin) === 'held') return 'faster'
  return judge(ratios, { atMost: 1 }, roundsMin) === 'held' ? 'slower' : 'unclear'
}

/**
 * Compares processor time per byte, because waiting does not affect it.
 * @param copying - the arm that copies
 * @returns null if either arm is missing
 */
export function findCrossover(
  figures: readonly BenchFigure[],
  copying: string,
  not: string,
): CopiesCrossover | null {
  const sizes = sizesOf(figures, copying)
  if (sizes.length === 0 || sizesOf(figures, not).length === 0) return null
  const ratios = sizes.flatMap((bytes): CopiesCrossover['ratios'] => {
    const numerators = samplesOf(figures, bytes, copying, 'cpuNsPerByte')
    const denominators = samplesOf(figures, bytes, not, 'cpuNsPerByte')
    if (numerators === null || denominators === null) return []
    const ratio = compareCommon(numerators, denominators)
    const isCopied = samplesOf(figures, bytes, not, 'copiedUser')?.some(perByte => perByte >= COPIED_SHARE)
    return [{ bytes, ratio, verdict: classifyRatios(ratio.samples), ...(isCopied && { isCopied }) }]
  })
  const contrary = ratios.findLastIndex(({ verdict, isCopied }) => verdict !== 'faster' || isCopied)
  const copyWins = ratios.findLast(({ verdict }) => verdict === 'slower')
  return { bytes: ratios[contrary + 1]?.bytes ?? null, copyWinsUpTo: copyWins?.bytes ?? null, ratios }
}

function compareArms(
  figures: readonly BenchFigure[],
  scenario: number | string,
  pairs: readonly ArmPair[],
): CopiesComparison[] {
  const ratio = (arm: string, against: string, figure: CopiesFigure): Ratio | null => {
    const [numerators, denominators] = [arm, against].map(id => samplesOf(figures, scenario, id, figure))
    return numerators == null || denominators == null ? null : compareCommon(numerators, denominators)
  }
  return pairs.flatMap(({ arm, against, step }) => {
    const throughput = ratio(arm, against, 'gbitPerSecond')
    if (throughput === null) return []
    const isCopied = samplesOf(figures, scenario, arm, 'copiedAfterAll')?.some(percent => percent > 0)
    const verdict = isCopied ? 'copied' : classifyRatios(throughput.samples)
    const user = ratio(arm, against, 'userNsPerByte')
    return [{ arm, against, step, figure: 'gbitPerSecond', ratio: throughput, verdict, user }]
  })
}

// ---- requirements

function checkRequirements(
  figures: readonly BenchFigure[],
  comparisons: readonly CopiesComparison[],
  messageBytes: number,
): CopiesRequirement[] {
  const size = messageBytes.toLocaleString('en')
  const compared = ({
    arm,
    against: other,
    limit,
  }: Required<Pick<Demand, 'arm' | 'against' | 'limit'>>): CopiesRequirement[] => {
    const found = comparisons.find(each => each.arm === arm && each.against === other)
    if (found === undefined) return []
    const { samples, medianOfRatios } = found.ratio
    const name = `${arm} over ${other}: throughput at ${size} bytes`
    const required = overRounds(name, limit, 'times', samples, medianOfRatios)
    return [{ ...required, why: required.verdict === 'held' ? null : explainMiss(found) }]
  }
  const copied = (['copiedStack', 'copiedEdge', 'copiedIpc'] as const).map(name =>
    samplesOf(figures, messageBytes, 'g', name),
  )
  const rounds = copied[0] ?? []
  const sums = rounds.map((_, i) => copied.reduce((sum, samples) => sum + (samples?.[i] ?? 0), 0))
  const most = Math.max(...sums.filter(Number.isFinite))
  const none = once(`g: copied in user space at ${size} bytes`, { atMost: 0 }, 'bytes per byte', most)
  const reason =
    none.verdict === 'held' ? null : 'the counters say which place copied: copiedStack, copiedEdge'
  return [
    ...compared(CHAINS_GAIN),
    ...(rounds.length === 0 ? [] : [{ ...none, why: reason }]),
    ...compared(CONTROL_LOSS),
  ]
}

/** Explains why a comparison does not meet its requirement, as far as the figures show. */
function explainMiss({ ratio, user }: CopiesComparison): string {
  const spread = Math.round((ratio.max / ratio.min - 1) * 100)
  const rounds =
    ratio.samples.length < ROUNDS_MIN
      ? tooFewRounds(ratio.samples.length)
      : `the rounds' ratios differ by ${spread} %`
  return user === null
    ? rounds
    : `${rounds}; processor time outside the kernel: ${digits(user.medianOfRatios)} times`
}

/** Lists reasons why the figures may be unreliable. */
function listCaveats(
  { machine, rounds, mode, missing, figures }: CopiesMeasurements,
  comparisons: readonly CopiesComparison[],
): string[] {
  const timed = figures.filter(({ figure }) => figure === 'gbitPerSecond' || figure === 'p50Us')
  const named = timed.map(one => ({ ...one, arm: armName(one.arm) }))
  return [
    ...machineWarnings(machine, rounds, named),
    ...(mode === 'wire'
      ? [
          'two stacks of one process over a wire: no kernel and no device between; processor time is that of both stacks',
        ]
      : []),
    ...missing
      .filter(({ hasFailed }) => hasFailed)
      .map(({ id, reason }) => `${armName(id)} is not in this run: ${reason}`),
    ...comparisons
      // These ratios measure only sending, and a user's arm may change only receiving.
      .filter(
        ({ arm, verdict, ratio }) =>
          !isUserArm(arm) && verdict === 'unclear' && ratio.samples.length >= ROUNDS_MIN,
      )
      .map(
        ({ arm, against }) =>
          `${armName(arm)} and ${armName(against)} cannot be distinguished: the rounds contradict each other`,
      ),
  ]
}
