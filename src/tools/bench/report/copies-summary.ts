/**
 * The answer with which the report of `bench copies` opens, in a terminal and as a page. If the user brought a module
 * or an arm, the answer is its cost. Otherwise it is the cost of a copy.
 */
import { basename } from 'node:path'
import { formatBytes } from '../../plot/axis.ts'
import type { CopiesArm, CopiesComparison, CopiesResult, CopiesWorkload } from '../copies/copies-result.ts'
import { armName, DIRECTIONS, isUserArm } from '../copies/copies-steps.ts'
import { compareCommon, type Ratio, ROUNDS_MIN, tooFewRounds } from '../harness/statistics.ts'
import { copiesCell, gapsOf, isCounted, medianCell, perByteText } from './copies-cells.ts'
import { costsChart, openingSentences } from './copies-opening.ts'
import { digits, formatRange } from './numbers.ts'
import { type SlowdownChart, slowdownChart } from './slowdowns.ts'
import { type ResultTable, ratioCell, verdictText } from './tables.ts'

export interface CopiesSummary {
  readonly title: string
  readonly sentences: readonly string[]
  /** One chart for each baseline. */
  readonly charts: readonly SlowdownChart[]
  /** The numbers behind the answer, and the limits of those numbers. */
  readonly tables: readonly ResultTable[]
  readonly notes: readonly string[]
}

/** One load of a user's arm, beside its baseline. */
interface ComparedLoad extends CopiesComparison {
  readonly name: string
  readonly title: string
  readonly before: CopiesWorkload['arms'][number]
  readonly after: CopiesWorkload['arms'][number]
}

const PLACES_MAX = 5
const UNCOUNTED =
  "The profiler did not count this run. Putnext's own counters miss copies such as Buffer.from."
const BOTH_ENDS =
  'Without a device, a module on the link is at both ends. Each direction then includes both of its put procedures.'

export function summarizeCopies(result: CopiesResult): CopiesSummary {
  const users = result.arms
    .filter(({ id }) => isUserArm(id))
    .map(arm => ({ arm, loads: comparedLoads(result, arm.id) }))
  const main = users.flatMap(({ loads }) => {
    const directions = loads.filter(({ name }) => name in DIRECTIONS)
    return directions.length > 0 ? directions : loads
  })
  if (main.length === 0)
    return {
      title: 'What copies cost',
      sentences: openingSentences(result),
      charts: [costsChart(result)],
      tables: [],
      notes: [],
    }
  return {
    title: `What your ${users.every(({ arm }) => arm.id === 'own') ? 'module' : 'code'} costs`,
    sentences: main.map(
      load =>
        `${capitalized(directionOf(load))} with ${subjectOf(load)}: ${copiesClause(result, load)}. ${timeSentence(load)}`,
    ),
    charts: [...new Set(main.map(({ against }) => against))].map(id => chartAgainst(id, main)),
    tables: [
      placesTable(result, main),
      ...users.map(({ arm, loads }) => beforeAndAfter(result, arm, loads)),
    ].filter(({ rows }) => rows.length > 0),
    notes: [
      users.every(({ arm }) => isCounted(result, arm.id)) ? uncountedNote(result) : UNCOUNTED,
      ...(result.mode === 'wire' ? [result.comparison ?? BOTH_ENDS] : []),
    ],
  }
}

function uncountedNote(result: CopiesResult): string {
  const isOld = result.counted?.some(({ gaps }) => gaps === undefined)
  const gaps = new Set(result.arms.flatMap(({ id }) => gapsOf(result, id)))
  const missed = [...(isOld ? ['copies of less than 256 bytes'] : gaps), 'loops that copy byte by byte']
  return `The count misses ${missed.join(', and ')}.`
}

function comparedLoads(result: CopiesResult, id: string): ComparedLoad[] {
  const messages = { ...result, name: 'messages', title: `messages of ${formatBytes(result.messageBytes)}` }
  const workloads = (result.workloads ?? []).filter(({ arms }) => arms.some(arm => arm.id === id))
  // A module needs only one row for sending. In results of earlier releases, it has no workloads.
  const loads = id === 'own' && workloads.length > 0 ? workloads : [messages, ...workloads]
  return loads.flatMap(({ name, title, arms, comparisons }) => {
    const found = comparisons.find(({ arm }) => arm === id)
    const [before, after] = [found?.against, id].map(wanted => arms.find(arm => arm.id === wanted))
    return found && before && after ? [{ ...found, name, title, before, after }] : []
  })
}

function chartAgainst(id: string, loads: readonly ComparedLoad[]): SlowdownChart {
  const variants = loads
    .filter(({ against }) => against === id)
    .map(load => ({
      id: load.arm,
      label: `${subjectOf(load)}, ${directionOf(load)}`,
      arms: [load.before, load.after],
    }))
  const isModule = variants.every(variant => variant.id === 'own')
  const label = `the same transfer ${isModule ? 'without your module' : `with the variant "${armName(id)}"`}`
  return slowdownChart({ id, label }, variants)
}

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
const subjectOf = ({ arm }: ComparedLoad): string => (arm === 'own' ? 'your module' : `"${arm}"`)
const directionOf = ({ name, title }: ComparedLoad): string => DIRECTIONS[name] ?? title

/** Inverts the ratio of the throughputs. */
const slowdownOf = ({ ratio: { samples } }: ComparedLoad): Ratio =>
  compareCommon(
    samples.map(() => 1),
    samples,
  )

function copiesClause(result: CopiesResult, { before, after }: ComparedLoad): string {
  if (!isCounted(result, after.id)) return 'the copies were not counted'
  const figureOf = (arm: ComparedLoad['after']): string =>
    gapsOf(result, arm.id).length > 0
      ? `at least ${medianCell(arm, 'copiedUser').value}`
      : copiesCell(result, arm).value
  const [without, own] = [before, after].map(figureOf)
  const baseline = after.id === 'own' ? 'without it' : `with "${armName(before.id)}"`
  return `${own} ${own === '1' || own === 'at least 1' ? 'copy' : 'copies'} of each byte (${without} ${baseline})`
}

/** Claims only what the confidence interval supports. */
function timeSentence(load: ComparedLoad): string {
  const { medianOfRatios, samples, interval, min, max } = slowdownOf(load)
  if (samples.length < ROUNDS_MIN) return `As for the time, ${tooFewRounds(samples.length)}.`
  if (load.verdict === 'unclear')
    return `This run cannot tell whether the time changes (${formatRange(...(interval ?? [min, max]))} times as long).`
  return `The transfer takes ${digits(medianOfRatios)} times as long.`
}

function placesTable({ counted = [] }: CopiesResult, loads: readonly ComparedLoad[]): ResultTable {
  const rows = loads.flatMap(load => {
    const { places = [] } =
      counted.find(({ arm, workload }) => arm === load.arm && workload === load.name) ?? {}
    return places
      .slice(0, PLACES_MAX)
      .map(({ name, file, line, perByte }) => [
        file === null || line === null ? name : `${basename(file)}:${line} ${name}`,
        `${subjectOf(load)}, ${directionOf(load)}`,
        { value: perByteText(perByte), range: '' },
      ])
  })
  return { caption: 'The places that copy most', head: ['place', 'transfer', 'copies of each byte'], rows }
}

function beforeAndAfter(
  result: CopiesResult,
  { id, against = 'g', what }: CopiesArm,
  loads: readonly ComparedLoad[],
): ResultTable {
  return {
    caption: `Before: ${armName(against)}. After: ${armName(id)}. ${what}`,
    head: ['', 'copies before', 'after', 'CPU ns/B', 'after', 'Gbit/s', 'after', 'times as long', 'verdict'],
    rows: loads.map(load => [
      id === 'own' ? directionOf(load) : load.title,
      ...[load.before, load.after].map(arm => copiesCell(result, arm)),
      ...[load.before, load.after].map(arm => medianCell(arm, 'cpuNsPerByte')),
      ...[load.before, load.after].map(arm => medianCell(arm, 'gbitPerSecond')),
      ratioCell(slowdownOf(load)),
      verdictText(load.verdict),
    ]),
  }
}
