/** Options and helpers that the declarations of benchmarks share. */
import type { ArgumentSpec, CommandSpec, OptionSpec } from '../command.ts'
import type { Measure } from './bench.ts'

/** @param load - loads the code of the benchmark */
export function scenarios(load: () => Promise<{ scenarioNames(): readonly string[] }>): ArgumentSpec {
  return {
    name: 'SCENARIO',
    summary: "names of the scenarios to run, from the list in this command's description",
    optional: true,
    repeat: true,
    values: async () => (await load()).scenarioNames(),
  }
}

export const CHECK: OptionSpec = {
  type: 'flag',
  summary: 'exit with code 3 if a result misses the threshold that the benchmark sets for it',
}
export const ROUNDS: OptionSpec = {
  type: 'integer',
  value: 'N',
  min: 1,
  max: 1_000,
  summary: 'number of times to repeat each measurement',
  fallback: '5',
}

export const DECIDE: OptionSpec = {
  type: 'number',
  value: 'SECONDS',
  min: 0,
  max: 3_600,
  summary:
    'maximum time for extra rounds, in seconds per scenario. If a result is too close to its ' +
    'threshold to count as passed or failed, the benchmark measures it in extra rounds',
  fallback: '60. With --rounds or --quick, the default is 0',
}

/** @param fallback - the default duration, as shown in help */
export function seconds(fallback: string): OptionSpec {
  return {
    type: 'number',
    value: 'N',
    min: 0.1,
    max: 3_600,
    summary: 'duration of each measurement, in seconds',
    fallback,
  }
}

/** The options that most benchmarks have. @param rounds - the default number of rounds, as shown in help */
export function timingOptions(duration: OptionSpec, rounds = ROUNDS.fallback!): Record<string, OptionSpec> {
  return { rounds: { ...ROUNDS, fallback: rounds }, seconds: duration, decide: DECIDE, check: CHECK }
}

/** Makes the `load` of a command that runs a benchmark and prints its report. */
export function benchLoader(load: Measure): CommandSpec['load'] {
  return async () => (await import('./bench.ts')).bench(load)
}
