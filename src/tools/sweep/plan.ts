/** The runs of a sweep, in the order of its results: the first variable changes most slowly, and the seed fastest. */
import type { SeedList } from '../../lab/sim/seeds.ts'
import { StackError } from '../../stack/base/errors.ts'

const COMBINATIONS_MAX = 10_000
const RUNS_MAX = 1_000_000
/** Columns of every table, whose names no variable may have. */
const RESERVED = ['seed', 'kind', 'flow', 'failed']

export type Combination = Readonly<Record<string, string>>

export interface SweepPlan {
  /** The values of each variable, in the order of the command line. */
  readonly values: Readonly<Record<string, readonly string[]>>
  readonly combinations: readonly Combination[]
  readonly seeds: SeedList
  readonly runs: number
}

function refuse(message: string, hint: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', message, { hint })
}

function parseValues(name: string, list: string): string[] {
  const values = list.split(/(?<!\\),/).map(value => value.replaceAll('\\,', ',').trim())
  if (RESERVED.includes(name)) {
    const hint = name === 'seed' ? 'use --seeds' : 'rename the variable'
    refuse(`${name} is a column of the results, and cannot be swept as a variable`, hint)
  }
  if (values.includes('')) refuse(`--set ${name}=${list} has an empty value`, 'write it as --set loss=1%,2%')
  if (new Set(values).size < values.length) refuse(`--set ${name}=${list} repeats a value`, 'give each once')
  return values
}

/**
 * @param lists - the values of each variable, with commas between them
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function planSweep(lists: Readonly<Record<string, string>>, seeds: SeedList): SweepPlan {
  const variables = Object.entries(lists).map(([name, list]) => [name, parseValues(name, list)] as const)
  const count = variables.reduce((product, [, values]) => product * values.length, 1)
  const runs = count * seeds.length
  if (count > COMBINATIONS_MAX || runs > RUNS_MAX)
    refuse(
      `${count} combinations with ${runs} runs are too many`,
      `a sweep has at most ${COMBINATIONS_MAX} combinations and ${RUNS_MAX} runs; divide it`,
    )
  // The same run twice would make a confidence interval too narrow.
  if (new Set(seeds).size < seeds.length) refuse('--seeds repeats a seed', 'give each once')
  let combinations: Combination[] = [{}]
  for (const [name, values] of variables)
    combinations = combinations.flatMap(before => values.map(value => ({ ...before, [name]: value })))
  return { values: Object.fromEntries(variables), combinations, seeds, runs }
}

export function runAt({ combinations, seeds }: SweepPlan, run: number): [Combination, seed: number] {
  return [combinations[Math.floor(run / seeds.length)]!, seeds.at(run % seeds.length)!]
}

export const formatCombination = (combination: Combination): string =>
  Object.entries(combination)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ')

/** True if the combinations that differ only in this variable have equal hashes. */
export function changesNothing(name: string, hashes: ReadonlyMap<Combination, string>): boolean {
  const others = [...hashes].map(([one, hash]) => [JSON.stringify({ ...one, [name]: null }), hash])
  return new Set(others.map(String)).size === new Set(others.map(([rest]) => rest)).size
}
