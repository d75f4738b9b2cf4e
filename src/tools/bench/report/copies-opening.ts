/** The answer of `bench copies` for the built-in arms: three sentences, and the rows of its picture. */

import { bytesText } from '../../plot/axis.ts'
import { orderOf } from '../copies/copies-report.ts'
import type { CopiesResult } from '../copies/copies-result.ts'
import { compareCommon, median, type Ratio } from '../harness/statistics.ts'
import { digits } from './numbers.ts'

export interface Slowdown {
  readonly id: string
  readonly label: string
  /** Time of the transfer with this cost, over the time without. */
  readonly ratio: Ratio
}

/** Each cost, with the arm that has it and the arm that does not. */
const COSTS = [
  ['one copy', 'h', 'g'],
  ['three copies', 'c', 'e'],
  ['checksums in software', 'e', 'f'],
  ['a keyed hash for each packet', 'i', 'e'],
  ['a daemon with shared memory', 'b', 'g'],
  ['a daemon behind a socket', 'a', 'g'],
  ['packets of 1,500 bytes', 'p', 'g'],
] as const

export const SLOWDOWNS_TITLE = 'How many times as long the same transfer takes with…'
const AND = new Intl.ListFormat('en-GB')

const throughputOf = ({ arms }: CopiesResult, id: string): readonly number[] | undefined =>
  arms.find(arm => arm.id === id)?.figures.gbitPerSecond?.samples

/** @returns the measured costs, the smallest first */
export const slowdownsOf = (result: CopiesResult): Slowdown[] =>
  COSTS.flatMap(([label, id, without]) => {
    const [slow, fast] = [throughputOf(result, id), throughputOf(result, without)]
    return slow === undefined || fast === undefined ? [] : [{ id, label, ratio: compareCommon(fast, slow) }]
  }).sort((one, other) => one.ratio.medianOfRatios - other.ratio.medianOfRatios)

/** A sentence claims only what its confidence interval supports. */
export function openingOf(result: CopiesResult): string[] {
  const all = slowdownsOf(result)
  const copy = all.find(({ id }) => id === 'h')?.ratio
  // A run with --extra-copy has measured no other size and no other cost.
  if (copy !== undefined && result.arms.length === 2 && !result.crossover) return [copySentence(result, copy)]
  const dearer = all
    .filter(({ id, ratio }) => id !== 'h' && id !== 'c' && exceeds(ratio))
    .filter(({ ratio }) => copy !== undefined && exceeds(compareCommon(ratio.samples, copy.samples)))
    .reverse()
    .map(({ label, ratio }) => `${label} (${digits(ratio.medianOfRatios)} times as long)`)
  return [
    copySentence(result, copy),
    sizeSentence(result),
    dearer.length === 0
      ? 'This run cannot tell what costs more than a copy.'
      : `These cost more than a copy: ${AND.format(dearer)}.`,
  ]
}

const exceeds = ({ samples }: Ratio): boolean => orderOf(samples) === 'faster'

function copySentence(result: CopiesResult, copy: Ratio | undefined): string {
  const size = bytesText(result.messageBytes)
  if (copy === undefined || !exceeds(copy))
    return `This run cannot tell the cost of copying ${size} from the noise: take more rounds, on a quiet machine.`
  const added = copy.medianOfRatios - 1
  const us = (added * result.messageBytes * 8e-3) / median(throughputOf(result, 'g')!)
  return `On this machine one copy of a ${size} message costs ${digits(us)} µs, and makes a transfer take ${Math.round(added * 100)} % longer.`
}

function sizeSentence({ crossover }: CopiesResult): string {
  const { ratios = [], bytes = null, copyWinsUpTo = null } = crossover ?? {}
  const paying = ratios
    .filter(({ verdict, isCopied }) => verdict === 'faster' && !isCopied)
    .map(one => one.bytes)
  const wins = copyWinsUpTo === null ? '' : `; at ${bytesText(copyWinsUpTo)} copying is cheaper`
  if (paying.length === 0) return `This run finds no size at which avoiding a copy clearly pays${wins}.`
  if (bytes !== paying[0])
    return `Avoiding a copy pays for writes of ${AND.format(paying.map(bytesText))}, but not clearly at the other sizes${wins}.`
  const smallest = bytes === ratios[0]!.bytes ? ', the smallest that were measured' : ''
  return `Avoiding a copy pays from writes of ${bytesText(bytes)} on${smallest}${wins}.`
}
