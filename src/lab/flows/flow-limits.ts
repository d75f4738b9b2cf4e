/** Says what limited each long flow of a workload, as `putnext connections` does. Pure. */

import type { FlowSample } from '../../node/flows/orders.ts'
import { plannedFlows } from '../../node/flows/schedule.ts'
import type { KnownQueue } from '../../node/watch/bottleneck.ts'
import { diagnoseLimit } from '../../node/watch/tcp-limit.ts'
import { ShortestPaths } from '../file/routes/paths.ts'
import { outlineOf } from '../inspect/outline.ts'
import { nodeIndex, type Topology } from '../topology/topology.ts'
import { type BufferedFlow, type LimitedFlow, limitedByDefault } from './default-buffers.ts'
import { type LinksReading, QueueHistory } from './link-history.ts'
import type { WorkloadPlan } from './plan.ts'
import type { WorkloadRecords } from './play.ts'
import type { FlowLimit } from './reports.ts'

export interface FlowLimits {
  /** By the flow's id. */
  readonly limits: ReadonlyMap<number, FlowLimit>
  readonly limitedFlows: readonly LimitedFlow[]
}

/** Finds the queues between two nodes. Of paths with equal costs, it includes all. */
function pathFinder(topology: Topology, queues: readonly QueueHistory[]) {
  const paths = new Map<string, ShortestPaths>()
  const cost = (from: string, to: string): number =>
    paths.getOrInsertComputed(from, () => new ShortestPaths(topology, from)).costs[nodeIndex(topology, to)]!
  const links = new Map(topology.links.map(link => [link.name, link]))
  return (from: string, to: string): QueueHistory[] => {
    const isOnPath = (node: string): boolean => cost(from, node) + cost(to, node) === cost(from, to)
    const leadsOn = ({ link, node }: QueueHistory): boolean =>
      links.get(link)!.ends.some(end => isOnPath(end.node) && cost(from, end.node) > cost(from, node))
    return queues.filter(queue => isOnPath(queue.node) && leadsOn(queue))
  }
}

const overlap = (one: readonly FlowSample[], other: readonly FlowSample[]): number =>
  Math.max(0, Math.min(one.at(-1)!.us, other.at(-1)!.us) - Math.max(one[0]!.us, other[0]!.us))

export function flowLimits(
  topology: Topology,
  plan: WorkloadPlan,
  { sent, received }: WorkloadRecords,
  readings: readonly LinksReading[],
): FlowLimits {
  const [limits, limitedFlows] = [new Map<number, FlowLimit>(), [] as LimitedFlow[]]
  if (!sent.some(flow => flow?.sampled)) return { limits, limitedFlows }
  const pathOf = pathFinder(topology, QueueHistory.allIn(readings))
  const flows = []
  for (const { id, sender, receiver } of plannedFlows(plan.schedule)) {
    const [from, to, sampled] = [plan.senders[sender]!, plan.receivers[receiver]!, sent[id]?.sampled]
    if (sampled !== undefined) flows.push({ id, from, to, ...sampled, way: pathOf(from, to) })
  }
  const outline = outlineOf(topology)
  const faults = topology.events ?? []
  for (const flow of flows) {
    const { id, from, to, samples, buffer, way } = flow
    const times = samples.map(({ us }) => us)
    const halfUs = overlap(samples, samples) / 2
    const concurrent = flows.filter(other => other !== flow && overlap(samples, other.samples) > halfUs)
    const known = (queue: QueueHistory): KnownQueue => ({
      samples: queue.at(times),
      rivals: concurrent.filter(other => other.way.some(one => one.competesWith(queue))).length,
    })
    const paths = { data: way.map(known), acks: pathOf(to, from).map(known) }
    const own = samples.map(sample => ({ ...sample, type: 'connection' as const, node: from }))
    const { cause, text } = diagnoseLimit({ own, paths, faults, outline })
    limits.set(id, { cause, text })
    const buffers = { send: buffer, receive: received[id]?.buffer ?? null }
    const evidence: BufferedFlow = { from, to, samples, buffers, queues: paths.data }
    limitedFlows.push(...limitedByDefault(evidence, plan, topology))
  }
  return { limits, limitedFlows }
}
