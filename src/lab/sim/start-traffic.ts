/**
 * Finds the flows that met the broadcasts of a simulated lab's start. All stacks start in the same instant, so their
 * probes, and later their announcements, reach each port of a switch as one burst. Pure.
 */

import type { NoteDeviation } from '../../node/flows/channel-client.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { type Hop, ShortestPaths } from '../file/routes/paths.ts'
import type { LinkReport } from '../flows/link-reports.ts'
import type { WorkloadPlan } from '../flows/plan.ts'
import type { FlowResult, WorkloadFigures } from '../flows/reports.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'

/** The time after which a flow is clear of the start, in ms. */
export const START_MS = 1_000
/** When a stack with `eager` probes its addresses, and when it announces them, in ms. */
const BURSTS_MS = [0, 20] as const
/** One stack's part of a burst: ARP, neighbour discovery and MLD. */
const FRAMES = 5
const FRAME_BITS = 8 * 90
/** The share of a flow's time from which a wait has set its result. */
const TIME_SHARE = 0.1
/** The share of a workload's flows that can set its 99th percentile. */
const FLOW_SHARE = 0.01
/** A flow with a longer duration evens out a bad start. */
const DURATION_MS_MAX = 2_000

const isSwitch = (topology: Topology, node: string): boolean => nodeOf(topology, node).kind === 'switch'

/** The number of stacks whose broadcasts reach a switch. */
function stacksInBroadcastDomain(topology: Topology, first: string): number {
  const found = new Set([first])
  for (const name of found)
    for (const { ends } of isSwitch(topology, name) ? topology.links : [])
      if (ends.some(({ node }) => node === name)) for (const { node } of ends) found.add(node)
  return [...found].filter(name => !isSwitch(topology, name)).length
}

interface Burst {
  /** The time that a port needs to send it. */
  readonly ms: number
  /** It takes much of a queue that has dropped packets. */
  readonly overflows: boolean
}

function burstAt(topology: Topology, { link, from: { node } }: Hop, links: readonly LinkReport[]): Burst {
  const { rate, limit, queueBytes, queueTime } = parseImpairOptions(impairOf(link, node)).out
  if (rate === 0 || !isSwitch(topology, node)) return { ms: 0, overflows: false }
  const frames = FRAMES * (stacksInBroadcastDomain(topology, node) - 1)
  const hasDrops = links.some(({ name, from, drops }) => name === link.name && from === node && drops > 0)
  const bits = frames * FRAME_BITS
  const queueBits = 8 * queueBytes || (queueTime * rate) / 1e6 || limit * FRAME_BITS
  return { ms: (1_000 * bits) / rate, overflows: hasDrops && 2 * bits >= queueBits }
}

/** @param location - names the event */
export function noteStartTraffic(
  note: NoteDeviation,
  location: string,
  { each, seconds }: WorkloadFigures,
  { settings }: WorkloadPlan,
  topology: Topology,
  links: readonly LinkReport[],
): void {
  const bursts = new Map<string, Burst>()
  const paths = new Map<string, readonly Hop[]>()
  const burstsOf = (from: string, to: string): Burst[] => {
    const hops = paths.getOrInsertComputed(`${from} ${to}`, () =>
      new ShortestPaths(topology, from).hopsTo(to),
    )
    return hops.map(hop => {
      const port = `${hop.link.name} ${hop.from.node}`
      return bursts.getOrInsertComputed(port, () => burstAt(topology, hop, links))
    })
  }
  const isAffected = ({ from, to, startMs, sizeBytes, completionMs }: FlowResult): boolean => {
    const ms = sizeBytes === null ? 1_000 * seconds : (completionMs ?? Number.POSITIVE_INFINITY)
    if (startMs === null || startMs >= START_MS) return false
    if (sizeBytes === null && (settings.warmupUs > 0 || ms > DURATION_MS_MAX)) return false
    return [...burstsOf(from, to), ...burstsOf(to, from)].some(
      burst =>
        (burst.overflows || burst.ms >= TIME_SHARE * ms) &&
        BURSTS_MS.some(atMs => startMs <= atMs + burst.ms && startMs + ms >= atMs),
    )
  }
  const count = each.filter(isAffected).length
  if (count === 0 || count < FLOW_SHARE * each.length) return
  const text = "sent into the broadcasts with which all nodes start, at 0 and 20 ms, in a switch's queue"
  note({
    kind: 'cap',
    place: location,
    count,
    unit: 'flow',
    text,
    remedy: 'start the event later, as with "at 1s"',
  })
}
