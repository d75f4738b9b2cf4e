/**
 * The `capacity` scenario of `putnext bench farm`: whether throughput scales with the servers, and the bottleneck if
 * not.
 */

import type { Features } from '../../../node/features.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { ScenarioOptions, ScenarioReport } from '../../../tools/bench/harness/scenario-run.ts'
import { type BenchRequirement, once, summarizeSamples } from '../../../tools/bench/harness/statistics.ts'
import {
  type Capacity,
  FARM_COSTS,
  type FarmCosts,
  type FarmMode,
  farmCapacity,
  RESOURCES,
} from './farm-capacity.ts'

export const SIZES = [1, 2, 4, 8, 16, 32, 64, 100] as const
const MODES: Readonly<Record<FarmMode, string>> = { nat: 'translation', direct: 'direct return' }
/** Minimum throughput that counts as linear growth, as a fraction of what the servers can deliver on their own. */
const LINEAR = 0.95
/** Utilization at which a part counts as saturated. */
const SATURATED = 0.95

const BOTTLENECKS = {
  servers: "servers' processors",
  link: 'link',
  balancer: "balancer's processor",
} as const

export interface Growth {
  readonly report: ScenarioReport
  readonly requirements: readonly BenchRequirement[]
}

/** One round is enough, because virtual time is deterministic. @throws the signal's abort reason */
export async function measureGrowth(
  features: Features,
  { signal, onProgress }: ScenarioOptions,
): Promise<Growth> {
  const arms: ScenarioReport['arms'][number][] = []
  const requirements: BenchRequirement[] = []
  for (const mode of ['nat', 'direct'] as const) {
    onProgress?.(`capacity: ${MODES[mode]}, up to ${SIZES.at(-1)} servers`)
    const found = await farmCapacity(features, mode, SIZES, FARM_COSTS, signal)
    arms.push(...found.map(one => armReport(mode, one)))
    const name = `capacity: ${mode}, of linear growth until something else is full`
    requirements.push(once(name, { atLeast: LINEAR }, '', minGrowth(found)))
  }
  return { report: { name: 'capacity', title: formatTitle(FARM_COSTS), arms, ratios: [] }, requirements }
}

const formatTitle = ({ requestUs, linkBits, packetUs, replyBytes }: FarmCosts): string =>
  `virtual time; a server works ${requestUs} µs for a request, the balancer ${packetUs} µs for a packet; its link has ${linkBits / 1e9} Gbit/s, an answer ${replyBytes.toLocaleString('en')} bytes`

/** The worst fraction of linear scaling, over all farm sizes at which neither link nor balancer is saturated. */
export function minGrowth(found: readonly Capacity[]): number {
  const [first] = found
  const each = first!.requestsPerSecond / first!.servers
  const own = found.filter(
    ({ utilization }) => utilization.link < SATURATED && utilization.balancer < SATURATED,
  )
  return Math.min(...own.map(({ requestsPerSecond, servers }) => requestsPerSecond / (servers * each)))
}

function armReport(
  mode: FarmMode,
  { bottleneck, utilization, requestsPerSecond, servers }: Capacity,
): ScenarioReport['arms'][number] {
  const shares = RESOURCES.map(part => [
    `busy: ${part}, %`,
    summarizeSamples([Math.min(100, 100 * utilization[part])]),
  ])
  return {
    name: `${mode}${servers}`,
    title: `${MODES[mode]}, ${counted(servers, 'server')}`,
    figures: { 'requests/s': summarizeSamples([requestsPerSecond]), ...Object.fromEntries(shares) },
    words: { bottleneck: BOTTLENECKS[bottleneck] },
  }
}
