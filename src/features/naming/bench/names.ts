/** `putnext bench names`: DNS answers compared with dnsmasq, and how soon a change reaches all watchers. Needs root. */

import { asBaseline } from '../../../tools/bench/harness/harness.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import { requireDnsperf } from './dnsperf.ts'
import { dnsmasqArm, hasDnsmasq, nodeQueriesArm, QUERIES, REPORTED, watchersArm } from './names-arms.ts'

const TIMES = { rounds: 5, seconds: 2, warmupSeconds: 2 }

/** @throws StackError `ERR_NOT_FOUND` without dnsperf; see {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('names', SCENARIOS, options.only)
  if (chosen.some(({ name }) => name === 'queries')) requireDnsperf()
  return runScenarios('names', chosen, 1, { ...TIMES, ...options })
}

const SCENARIOS: readonly BenchScenario[] = [
  {
    name: 'queries',
    keep: true,
    title: 'DNS over UDP, 100 queries under way, for the addresses of 50 services',
    demands: [{ figure: QUERIES, arm: 'node', against: 'dnsmasq', limit: { atLeast: 0.9 } }],
    arms: site => [nodeQueriesArm(site), ...(hasDnsmasq() ? [asBaseline(dnsmasqArm(site))] : [])],
  },
  {
    name: 'watchers',
    keep: true,
    title: 'an entry changes, and 100 clients on another node watch it: until the last one knows',
    demands: [{ figure: REPORTED, arm: 'node', against: 'one', limit: { atMost: 20 } }],
    arms: site => [watchersArm(site, 'node', 100), watchersArm(site, 'one', 1)],
  },
]

export const scenarioNames = (): string[] => SCENARIOS.map(({ name }) => name)
