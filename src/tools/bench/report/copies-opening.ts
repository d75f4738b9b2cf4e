/** The answer of `bench copies` for the built-in arms: three sentences, and its chart. */

import { formatBytes } from '../../plot/axis.ts'
import { classifyRatios } from '../copies/copies-report.ts'
import type { CopiesResult } from '../copies/copies-result.ts'
import { compareCommon, median, type Ratio } from '../harness/statistics.ts'
import { digits } from './numbers.ts'
import { type SlowdownChart, slowdownChart, throughputOf } from './slowdowns.ts'

const BASELINE = { id: 'g', label: 'the variant "standard" (no copy, offload on, no daemon)' }

/** Each arm's label names all the costs that the baseline lacks. */
const COSTS = [
  { id: 'h', label: 'one copy', hasCopy: true },
  { id: 'b', label: 'a daemon with shared memory' },
  { id: 'a', label: 'a daemon behind a socket' },
  { id: 'e', label: 'checksums in software' },
  { id: 'd', label: 'checksums in software, and one copy', hasCopy: true },
  { id: 'c', label: 'checksums in software, and three copies', hasCopy: true },
  { id: 'i', label: 'checksums in software, and a keyed hash' },
  { id: 'p', label: 'packets of 1,500 bytes' },
]

const AND = new Intl.ListFormat('en-GB')

export const costsChart = ({ arms }: CopiesResult): SlowdownChart =>
  slowdownChart(
    BASELINE,
    COSTS.map(cost => ({ ...cost, arms })),
  )

/** A sentence claims only what its confidence interval supports. */
export function openingSentences(result: CopiesResult): string[] {
  const all = costsChart(result).rows
  const copy = all.find(({ id }) => id === 'h')?.ratio
  // A run with --extra-copy has measured no other size and no other cost.
  if (copy !== undefined && result.arms.length === 2 && !result.crossover) return [copySentence(result, copy)]
  const dearer = all
    .filter(({ id, ratio }) => !COSTS.some(cost => cost.id === id && cost.hasCopy) && exceeds(ratio))
    .filter(({ ratio }) => copy !== undefined && exceeds(compareCommon(ratio.samples, copy.samples)))
    .sort((one, other) => other.ratio.medianOfRatios - one.ratio.medianOfRatios)
    .map(({ label, ratio }) => `${label} (${digits(ratio.medianOfRatios)} times as long)`)
  return [
    copySentence(result, copy),
    sizeSentence(result),
    dearer.length === 0
      ? 'This run cannot tell what costs more than a copy.'
      : `These cost more than a copy: ${AND.format(dearer)}.`,
  ]
}

const exceeds = ({ samples }: Ratio): boolean => classifyRatios(samples) === 'faster'

function copySentence(result: CopiesResult, copy: Ratio | undefined): string {
  const size = formatBytes(result.messageBytes)
  if (copy === undefined || !exceeds(copy))
    return `This run cannot tell the cost of copying ${size} from the noise: take more rounds, on a quiet machine.`
  const added = copy.medianOfRatios - 1
  const us = (added * result.messageBytes * 8e-3) / median(throughputOf(result.arms, BASELINE.id)!)
  return `On this machine one copy of a ${size} message costs ${digits(us)} µs, and makes a transfer take ${Math.round(added * 100)} % longer.`
}

function sizeSentence({ crossover }: CopiesResult): string {
  const { ratios = [], bytes = null, copyWinsUpTo = null } = crossover ?? {}
  const paying = ratios
    .filter(({ verdict, isCopied }) => verdict === 'faster' && !isCopied)
    .map(one => one.bytes)
  const wins = copyWinsUpTo === null ? '' : `; at ${formatBytes(copyWinsUpTo)} copying is cheaper`
  if (paying.length === 0) return `This run finds no size at which avoiding a copy clearly pays${wins}.`
  if (bytes !== paying[0])
    return `Avoiding a copy pays for writes of ${AND.format(paying.map(formatBytes))}, but not clearly at the other sizes${wins}.`
  const smallest = bytes === ratios[0]!.bytes ? ', the smallest that were measured' : ''
  return `Avoiding a copy pays from writes of ${formatBytes(bytes)} on${smallest}${wins}.`
}
