/** Judges from the mean of a test of iperf3, which is not sampled, whether a default of TCP's buffers has set it. Pure. */

import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import type { Topology } from '../topology/topology.ts'
import { type BufferedFlow, isDefault, type LimitedFlow, PATH_SHARE, wantedBytes } from './default-buffers.ts'
import type { IperfFigures } from './iperf-plan.ts'
import type { WorkloadPlan } from './plan.ts'

/** The share of its path's rate from which a test counts as having filled it. Headers and slow start take the rest. */
const FILLED = 0.8
/** The share of a buffer that can be on the path. Linux counts its own overhead, and a receiver keeps half. */
const USABLE = { send: 0.75, receive: 0.5 } as const

/** @returns the flow, if it lost nothing, came near a default, and its path needs more than that */
export function limitedOnAverage(
  { from, to, buffers }: Pick<BufferedFlow, 'from' | 'to' | 'buffers'>,
  { bitsPerSecond, retransmits }: Pick<IperfFigures, 'bitsPerSecond' | 'retransmits'>,
  { settings }: WorkloadPlan,
  topology: Topology,
): LimitedFlow[] {
  if (settings.transport !== 'tcp' || settings.windowBytes > 0 || retransmits) return []
  const [data, acks] = [impairmentsOnPath(topology, from, to), impairmentsOnPath(topology, to, from)]
  const rttUs = [...data, ...acks].reduce((sum, { delay }) => sum + delay, 0)
  const rate = Math.min(...[settings.bitsPerSecond, ...data.map(one => one.rate)].filter(Boolean))
  const usable = (side: 'send' | 'receive'): number =>
    USABLE[side] * (buffers[side]?.bytes ?? Number.POSITIVE_INFINITY)
  const by = usable('send') <= usable('receive') ? 'send' : 'receive'
  const flow = { from, to, buffers, samples: [], queues: [] }
  const bytes = buffers[by]?.bytes ?? Number.POSITIVE_INFINITY
  const isNear = (bitsPerSecond * rttUs) / 8e6 >= PATH_SHARE * bytes
  const isShort = bitsPerSecond < FILLED * rate && (rate * rttUs) / 8e6 > usable(by)
  if (!(isNear && isShort && isDefault(flow, by, topology))) return []
  return [{ ...flow, by, wantedBytes: wantedBytes(flow, bytes, rate, rttUs, topology) }]
}

/** The impairments on the way, as the file has them. It is empty if events change them. */
function impairmentsOnPath(topology: Topology, from: string, to: string) {
  const hops = new ShortestPaths(topology, from).hopsTo(to)
  const isChanged = topology.events?.some(
    ({ action, targets }) => action === 'impair' && hops.some(({ link }) => link.name === targets[0]),
  )
  return isChanged ? [] : hops.map(hop => parseImpairOptions(impairOf(hop.link, hop.from.node)).out)
}
