/** `putnext module check` for one state machine. */
import {
  type CheckOutcome,
  findMistake,
  seedsToCheck,
} from '../../../distributed/state-machine/check/check.ts'
import { type MachineRule, RULES } from '../../../distributed/state-machine/check/mistake.ts'
import type { StateMachineCheckOptions } from '../../../distributed/state-machine/check/options.ts'
import type { StateMachine } from '../../../distributed/state-machine/definition.ts'
import { parseSeeds, type SeedList, selectShard } from '../../../lab/sim/seeds.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { quoteIfNeeded } from '../../../stack/base/text/shell.ts'
import { withLocation } from '../../../stack/base/user-code.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { type CaseResult, printResults } from '../../../tools/cli/module/check-report.ts'
import { SeedProgress } from '../../store/cli/sim/seed-progress.ts'

function seedsOf({ args, host }: Invocation): SeedList {
  const [option, second] = ['seed', 'seeds'].filter(name => args.string(name) !== undefined)
  if (second !== undefined) throw new UsageError('give --seed or --seeds, not both')
  if (option === undefined) return seedsToCheck(host.env)
  return selectShard(parseSeeds(args.string(option)!, `--${option} `), host.env)
}

export async function checkMachine(
  invocation: Invocation,
  file: string,
  machine: StateMachine,
  options: Pick<StateMachineCheckOptions, 'calls' | 'formerCalls'>,
): Promise<CaseResult[]> {
  const { args, out, host, signal } = invocation
  const seeds = seedsOf(invocation)
  const progress = new SeedProgress(out, host, seeds.length)
  const timeoutMs = args.number('timeout')
  const features = await invocation.host.features()
  const outcome = await findMistake(features, machine, seeds, { ...options, timeoutMs, signal }, count =>
    progress.show(count, 0),
  )
  const results = resultsOf(machine, outcome, file)
  out.line(`${machine.name}:`)
  printResults(out, results)
  return results
}

function resultsOf(machine: StateMachine, outcome: CheckOutcome, file: string): CaseResult[] {
  const { failure, seeds, faults, answered, skipped } = outcome
  const rules = (Object.keys(RULES) as MachineRule[]).filter(
    name => name !== 'migrate' || machine.upgrade !== undefined,
  )
  return rules.map((name): CaseResult => {
    const passed = { module: machine.name, rule: RULES[name], ok: true, problem: '', hint: '' }
    if (failure === null) {
      if (name === 'calls' && skipped.length > 0)
        return { ...passed, skipped: `"calls" leaves out ${skipped.join(', ')}` }
      return name === 'order'
        ? { ...passed, note: `${answered} calls, ${faults} faults, ${counted(seeds, 'seed')}` }
        : passed
    }
    const { mistake, seed } = failure
    if (mistake.rule !== name) return { ...passed, skipped: 'the check ends at the first mistake' }
    const { message: text, place } = mistake
    const more =
      seed !== null
        ? `seed ${seed} failed; to repeat it: putnext module check ${quoteIfNeeded(file)} --seed ${seed}`
        : 'the command takes these functions from the file: export const calls = { … }'
    return {
      ...passed,
      ok: false,
      problem: withLocation(text, place),
      hint: `${mistake.hint}\n${more}`,
      cause: { text, place },
      ...(seed !== null && { seed }),
    }
  })
}
