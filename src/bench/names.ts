/** `putnext bench names`: DNS answers compared with dnsmasq, and how soon a change reaches all watchers. Needs root. */
import { requireDnsperf } from './dnsperf.ts'
import { dnsmasqArm, hasDnsmasq, nodeQueriesArm, QUERIES, TOLD, watchersArm } from './names-arms.ts'
import {
  chooseScenarios,
  runScenarios,
  type Scenario,
  type ScenarioOptions,
  type TcpReport,
} from './scenario-run.ts'

const TIMES = { rounds: 5, seconds: 2, warmupSeconds: 2 }
const TOLD_MS = 50

/** @throws StackError `ERR_NOT_FOUND` without dnsperf; see {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<TcpReport> {
  const chosen = chooseScenarios('names', SCENARIOS, options.only)
  if (chosen.some(({ name }) => name === 'queries')) requireDnsperf()
  return runScenarios('names', chosen, 1, { ...TIMES, ...options })
}

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'queries',
    title: 'DNS over UDP, 100 queries under way, for the addresses of 50 services',
    demands: [{ figure: QUERIES, arm: 'node', against: 'dnsmasq', limit: { atLeast: 1 } }],
    arms: site => [nodeQueriesArm(site), ...(hasDnsmasq() ? [dnsmasqArm(site)] : [])],
  },
  {
    name: 'watchers',
    title: 'an entry changes, and 100 clients on another node watch it: until the last one knows',
    demands: [{ figure: TOLD, arm: 'node', limit: { atMost: TOLD_MS } }],
    arms: site => [watchersArm(site)],
  },
]
