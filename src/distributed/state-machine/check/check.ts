/** Checks a state machine, seed by seed: first alone, where mistakes can be named, and then as a group under faults. */

import { parseSeeds, type SeedList, seedsIn, selectShard } from '../../../lab/sim/seeds.ts'
import type { Features } from '../../../node/features.ts'
import { Semaphore } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { copySite, withLocation } from '../../../stack/base/user-code.ts'
import { isStateMachine, type StateMachine } from '../definition.ts'
import { shown } from './deep-copy.ts'
import { DryRuns } from './dry-runs.ts'
import { runGroup } from './group-run.ts'
import { judgeGroup } from './judge.ts'
import { Mistake } from './mistake.ts'
import type { StateMachineCheckOptions, StateMachineCheckReport } from './options.ts'
import { type ArgumentGenerators, runWatched, Subject } from './subject.ts'

const SEEDS = 10
const TIMEOUT_MS = 60_000
const SEED_MAX = 2 ** 32 - 1
const KEYS = [
  'calls',
  'formerCalls',
  'seeds',
  'timeoutMs',
  'signal',
] satisfies (keyof StateMachineCheckOptions)[]

export interface CheckOutcome extends StateMachineCheckReport {
  /** The first mistake, which ended the check. It has no seed if none is to blame. */
  readonly failure: { readonly mistake: Mistake; readonly seed: number | null } | null
}

/** Worlds of concurrent tests take turns: each must see the event loop come to rest. */
const turns = new Semaphore(1)

function refuse(text: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', text)
}

const namesOf = ({ commands, queries }: StateMachine): string[] => Object.keys({ ...commands, ...queries })

function checkGenerators(given: unknown, option: string, names: readonly string[]): ArgumentGenerators {
  if (given === undefined) return {}
  if (typeof given !== 'object' || given === null)
    refuse(`${option} must be an object, such as { buy: random => random.below(10) }`)
  for (const [name, generator] of Object.entries(given)) {
    if (!names.includes(name)) refuse(`${option}.${name} is no command or query; ${didYouMean(name, names)}`)
    if (typeof generator !== 'function' && generator !== null && generator !== undefined)
      refuse(
        `${option}.${name} must be a function that draws an argument; write ${name}: () => ${shown(generator)}`,
      )
  }
  return given as ArgumentGenerators
}

/** The seeds that the environment asks for, or else those of the option. @throws StackError `ERR_BAD_ARGUMENT` */
export function seedsToCheck(env: NodeJS.Dict<string>, seeds: number | readonly number[] = SEEDS): SeedList {
  const isSeed = (seed: number): boolean => Number.isInteger(seed) && seed >= 0 && seed <= SEED_MAX
  const isValid =
    typeof seeds === 'number'
      ? isSeed(seeds) && seeds > 0
      : Array.isArray(seeds) && seeds.length > 0 && seeds.every(isSeed)
  if (!isValid)
    refuse(`seeds is ${shown(seeds)}; give a number of seeds, such as 100, or a list, such as [7]`)
  return selectShard(seedsIn(env) ?? (typeof seeds === 'number' ? parseSeeds(`1-${seeds}`, '') : seeds), env)
}

/**
 * @param onSeed - called with the number of seeds that have passed
 * @throws StackError `ERR_BAD_ARGUMENT`; the reason of the signal
 */
export async function findMistake(
  features: Features,
  machine: StateMachine,
  seeds: SeedList,
  options: Omit<StateMachineCheckOptions, 'seeds'>,
  onSeed: (count: number) => void = () => {},
): Promise<CheckOutcome> {
  const { timeoutMs = TIMEOUT_MS, signal } = options
  const from = machine.upgrade?.from
  if (!(Number.isInteger(timeoutMs) && timeoutMs > 0))
    refuse(`timeoutMs is ${shown(timeoutMs)}; give whole milliseconds, such as 60_000`)
  if (options.formerCalls !== undefined && from === undefined)
    refuse(`formerCalls has no effect, since ${machine.name} has no upgrade`)
  const calls = checkGenerators(options.calls, 'calls', namesOf(machine))
  const formerCalls = {
    ...calls,
    ...checkGenerators(options.formerCalls, 'formerCalls', from ? namesOf(from) : []),
  }
  const skipped = namesOf(machine).filter(name => calls[name] === null)
  if (skipped.length === namesOf(machine).length)
    refuse('calls leaves out every command and query, so nothing would be checked')
  const report = { seeds: 0, faults: 0, answered: 0, skipped }
  let seed: number | null = null
  try {
    const subject = new Subject(machine, calls)
    const former = from
      ? new Subject(copySite(from, { ...from, queries: {} }), formerCalls, 'formerCalls')
      : null
    const rehearsals = new DryRuns(subject, former)
    for (const one of seeds) {
      seed = one
      signal?.throwIfAborted()
      runWatched(timeoutMs, () => rehearsals.run(one))
      const run = await turns.take(() => runGroup(features, subject, one, former))
      runWatched(timeoutMs, () => judgeGroup(run.versions, run))
      report.faults += run.faults
      report.answered += run.history.filter(({ type }) => type === 'ok').length
      onSeed(++report.seeds)
    }
    seed = null
    rehearsals.checkCoverage()
    return { ...report, failure: null }
  } catch (error) {
    if (error instanceof Mistake) return { ...report, failure: { mistake: error, seed } }
    throw error
  }
}

/** The work of `checkStateMachine`. */
export async function checkOrReject(
  features: Features,
  machine: StateMachine,
  options: StateMachineCheckOptions,
): Promise<StateMachineCheckReport> {
  if (!isStateMachine(machine)) refuse('checkStateMachine takes what defineStateMachine returns')
  for (const key of Object.keys(options))
    if (!(KEYS as string[]).includes(key))
      refuse(`checkStateMachine has no option "${key}"; ${didYouMean(key, KEYS)}`)
  const { failure, ...report } = await findMistake(
    features,
    machine,
    seedsToCheck(process.env, options.seeds),
    options,
  )
  if (failure === null) return report
  const { mistake, seed } = failure
  // Test runners print only the message.
  const lines = [`${machine.name}: ${withLocation(mistake.message, mistake.place)}`, `hint: ${mistake.hint}`]
  if (seed !== null)
    lines.push(
      `seed ${seed} failed; to repeat it, run this test with PUTNEXT_SEED=${seed}, or pass seeds: [${seed}]`,
    )
  throw Object.assign(new StackError('ERR_MODULE_FAULT', lines.join('\n')), { seed })
}
