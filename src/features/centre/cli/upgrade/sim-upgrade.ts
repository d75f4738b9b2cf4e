/** `putnext sim run bad-upgrade` and `good-upgrade`. */

import type { SeedList } from '../../../../lab/sim/seeds.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../../tools/cli/exit-codes.ts'
import { runUpgrade } from '../../lab/upgrade/run.ts'

export async function runUpgrades(
  { host, args, out, signal }: Invocation,
  kind: 'bad' | 'good',
  seeds: SeedList,
): Promise<number> {
  const options = { nodes: args.number('nodes') ?? 100, log: (text: string) => out.detail(text) }
  let [runs, failed] = [0, 0]
  const features = await host.features()
  for (const seed of seeds) {
    if (signal.aborted) break
    const result = await runUpgrade(features, kind, seed, options)
    const { problems, flaw, faults, upgrade } = result
    runs++
    if (problems.length > 0) failed++
    const verdict = problems.length === 0 ? out.style('green', 'ok') : out.style('red', 'FAILED')
    const end = upgrade === null ? 'no end' : `${upgrade.state} in stage ${upgrade.stage}`
    const reason = upgrade?.reason == null ? '' : `: ${upgrade.reason}`
    out.record(
      result,
      `seed ${seed}: ${verdict}, ${flaw ?? 'good'}, ${counted(faults, 'fault')}, ${end}${reason}`,
    )
    for (const problem of problems) out.line(`  ${problem}`)
  }
  if (failed > 0) out.failed({ code: 'ERR_CHECK_FAILED', message: `${failed} of ${runs} runs failed` })
  out.report({ runs, failed })
  return failed === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}
