/** The process that an engine starts on each machine of a lab. It runs itself once more, confined. */

import { once } from 'node:events'
import { type AgentSettings, runConfined } from '../lab/machines/confine.ts'
import { errorSummary } from '../stack/base/serialized-error.ts'
import { compiledFile } from '../stack/host/package-path.ts'
import { shellExitCode } from '../stack/host/process/processes.ts'

/**
 * Slurm sends such a warning to every process of a step, so it kills the lab's programs. Without a listener, SIGUSR1
 * would also open Node's debugger.
 */
const WARNINGS = ['SIGUSR1', 'SIGUSR2'] as const
const warned = WARNINGS.map(signal => once(process, signal).then(() => shellExitCode(null, signal)))

async function run(settings: AgentSettings): Promise<number> {
  if (settings.addresses === undefined) return await runConfined(compiledFile('lab/agent.js'), settings)
  const { FEATURES } = await import('./features.ts')
  await (await import('../lab/machines/agent.ts')).runAgent(FEATURES, settings)
  return 0
}

try {
  const settings: AgentSettings = JSON.parse(process.argv[2] ?? '')
  const code = await Promise.race([run(settings), ...warned])
  const signal = WARNINGS.find(one => shellExitCode(null, one) === code)
  if (signal !== undefined && settings.addresses === undefined)
    process.stderr.write(
      `the lab got ${signal}, which ends its programs; signal only the batch script, with "sbatch --signal=B:..." or "scancel --batch"\n`,
    )
  process.exit(code)
} catch (error) {
  const { message, hint } = errorSummary(error)
  process.stderr.write(hint === undefined ? `${message}\n` : `${message}; ${hint}\n`)
  process.exit(1)
}
