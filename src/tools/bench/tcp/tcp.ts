/**
 * `putnext bench tcp`: measures streams, round trips and connections through one TUN device and between two. Compares
 * with a minimal C program and with the kernel. Needs root and a TUN device.
 */

import { requireCubic } from '../harness/network.ts'
import { buildPeers } from '../harness/peers.ts'
import {
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { requirePrivileges } from '../harness/site.ts'
import { SCENARIOS } from './tcp-scenarios.ts'

/**
 * @throws StackError `ERR_PERMISSION` if CUBIC is needed but not permitted, `ERR_NOT_FOUND` if the peers are missing,
 * `ERR_BAD_ARGUMENT` for an unknown scenario; see {@link runScenarios}
 */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('tcp', SCENARIOS, options.only)
  requirePrivileges()
  if (chosen.some(({ needsCubic }) => needsCubic === true)) requireCubic()
  await buildPeers(options.onProgress)
  return runScenarios('tcp', chosen, 3, { rounds: 5, seconds: 2, warmupSeconds: 0.7, ...options })
}
