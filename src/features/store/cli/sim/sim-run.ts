/** `putnext sim run`: runs simulations by seed. */

import { existsSync } from 'node:fs'
import { parseSeeds, type SeedList, seedsIn, selectShard } from '../../../../lab/sim/seeds.ts'
import { similarFileHint } from '../../../../stack/host/file/text-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { soakTcp } from '../../../../tools/cli/tcp/soak.ts'

export const SCENARIOS = ['tcp', 'bad-upgrade', 'good-upgrade']

export const simRun: CommandRun = async invocation => {
  const { args } = invocation
  const scenario = args.required('SCENARIO')
  const seeds = seedsOf(invocation)
  if (args.strings('set').length > 0 && SCENARIOS.includes(scenario))
    throw new UsageError(`${scenario} has no variables`, '--set is for a lab file')
  if (scenario === 'bad-upgrade' || scenario === 'good-upgrade')
    return (await import('../../../centre/cli/upgrade/sim-upgrade.ts')).runUpgrades(
      invocation,
      scenario === 'bad-upgrade' ? 'bad' : 'good',
      seeds,
    )
  if (scenario !== 'tcp') {
    if (!existsSync(scenario))
      throw new UsageError(
        `there is no scenario "${scenario}"`,
        similarFileHint(scenario).hint ?? `known: ${SCENARIOS.join(', ')}, and the path of a lab file`,
      )
    return (await import('./sim-lab.ts')).runLab(invocation, scenario, seeds)
  }
  return soakTcp(invocation, seeds)
}

function seedsOf({ args, host: { env }, out }: Invocation): SeedList {
  const given = args.string('seeds')
  try {
    const all = (given === undefined && seedsIn(env)) || parseSeeds(given ?? '1-20', '--seeds ')
    const own = selectShard(all, env)
    if (own.length < all.length)
      out.note(`shard ${env['PUTNEXT_SHARD']}: ${own.length} of ${all.length} seeds`)
    return own
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}
