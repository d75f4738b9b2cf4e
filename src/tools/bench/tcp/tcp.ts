/**
 * `putnext bench tcp`: measures streams, round trips and connections through one TUN device and between two. Compares
 * with a minimal C program, gVisor, lwIP and the kernel. Needs root and a TUN device.
 */

import { findBaselines } from '../harness/baselines.ts'
import { requireCubic } from '../harness/network.ts'
import { buildPeers } from '../harness/peers.ts'
import {
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { type BenchSite, requirePrivileges } from '../harness/site.ts'
import { SCENARIOS } from './tcp-scenarios.ts'

/**
 * @throws StackError `ERR_PERMISSION` if CUBIC is needed but not permitted, `ERR_NOT_FOUND` if the peers are missing,
 * `ERR_BAD_ARGUMENT` for an unknown scenario; see {@link runScenarios}
 */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const selected = chooseScenarios('tcp', SCENARIOS, options.only)
  requirePrivileges()
  if (selected.some(({ needsCubic }) => needsCubic === true)) requireCubic()
  await buildPeers(options)
  const hasBaselines = selected.some(({ demands }) => demands.some(({ against }) => against === 'gvisor'))
  const { rivals, absent } = hasBaselines ? await findBaselines(options) : { rivals: [], absent: [] }
  const times = { rounds: 5, seconds: 1, warmupSeconds: 0.1, ...options }
  const scenarios = selected.map(one => ({ ...one, arms: (site: BenchSite) => one.arms(site, rivals) }))
  const report = await runScenarios('tcp', scenarios, 3, times)
  return { ...report, warnings: [...report.warnings, ...absent] }
}

export const scenarioNames = (): string[] => SCENARIOS.map(({ name }) => name)
