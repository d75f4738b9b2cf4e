/** Finds the queues that a connection's packets have passed, and what each has left for the connection. */
import { OTHER_TRAFFIC, type Outline, type OutlineLink, type RateQueueEntry } from './entries.ts'

/** Bytes from which a queue holds more than the packet that is leaving. */
const STANDING_BYTES = 1_600
/** The load from which a link counts as full. */
export const FULL_LOAD = 0.85

export interface QueueLoad {
  readonly samples: readonly RateQueueEntry[]
  /** The link's name. */
  readonly name: string
  /** The rate of all that has passed, in bit/s. */
  readonly carried: number
  /** The share of its rate that was used, or of the time in which packets waited, if that is more. */
  readonly load: number
  /** Mean time that the link needs for all that waits, in µs. */
  readonly waitUs: number
  /** Time that each packet had to wait at least, in µs. It is 0 for a fair queue, which lets small flows overtake. */
  readonly leastWaitUs: number
  /** The factor by which the flow could grow until it has its fair share of the link. */
  readonly room: number
  /** Times at which the queue had dropped packets of the flow, in µs. */
  readonly dropsUs: readonly number[]
}

/** Data that went from one node to another. A node that is not watched is undefined. */
export interface Delivery {
  readonly from: string | undefined
  readonly to: string | undefined
  /** The flow's ports as in a queue's `flows`. Its two ends differ about them behind a NAT. */
  readonly ports: readonly number[]
  readonly bytes: number
  readonly rttUs: number
}

/** A queue that a flow is known to pass, although it does not tell flows apart. */
export interface KnownQueue {
  /** Their `queued` is a mean, and does not show how often packets wait. */
  readonly samples: readonly RateQueueEntry[]
  /** The number of flows that make up the other traffic, as far as it is known. */
  readonly rivals: number
}

/** The packets of one flow at a queue, during the span. */
interface FlowUsage {
  bytes: number
  readonly dropsUs: number[]
}

/** The mean of a value over time. Each sample holds until the next. */
export function timeWeightedMean<Sample extends { readonly us: number }>(
  samples: readonly Sample[],
  read: (sample: Sample) => number | boolean,
): number {
  const sum = samples
    .slice(1)
    .reduce((sum, { us }, at) => sum + Number(read(samples[at]!)) * (us - samples[at]!.us), 0)
  return sum / Math.max(1, samples.at(-1)!.us - samples[0]!.us)
}

/** @returns the full queues first, and among them the one that leaves the flow least room */
export function queuesOnPath(
  queues: readonly RateQueueEntry[],
  delivery: Delivery,
  outline?: Outline,
): QueueLoad[] {
  const links = outline?.links ?? []
  const candidates = [...Map.groupBy(queues, ({ node, link }) => `${node} ${link}`).values()].flatMap(
    samples => {
      const { node, link: name } = samples[0]!
      const link =
        links.find(({ ends }) => ends.some(end => end.node === node && end.interfaces.includes(name))) ??
        links.find(one => one.name === name)
      const uses = usageByFlow(samples)
      const ports = [...delivery.ports, OTHER_TRAFFIC].find(
        one => (uses.get(one)?.bytes ?? 0) > delivery.bytes / 3,
      )
      if (ports === undefined || (link !== undefined && !isOnPath(links, link, node, delivery))) return []
      return {
        link,
        isSeen: ports !== OTHER_TRAFFIC,
        queue: computeQueueLoad(samples, link, uses, ports, delivery),
      }
    },
  )
  // In a tunnel, or among many others, a flow is a part of the other traffic. Then only the topology and its round
  // trip can rule out a queue.
  const isHidden = !candidates.some(({ isSeen }) => isSeen)
  const isTraversed = ({ link, isSeen, queue }: (typeof candidates)[number]): boolean =>
    isSeen ||
    (link !== undefined && isOnlyPath(links, link, delivery)) ||
    (isHidden && queue.leastWaitUs <= delivery.rttUs)
  return candidates
    .filter(isTraversed)
    .map(({ queue }) => queue)
    .sort(tightestFirst)
}

/** As {@link queuesOnPath}. A queue that has carried too little is on a path that the flow did not take. */
export function knownQueues(
  queues: readonly KnownQueue[],
  delivery: Delivery,
  outline?: Outline,
): QueueLoad[] {
  return queues
    .flatMap(({ samples, rivals }) => {
      if (samples.length < 2) return []
      const uses = usageByFlow(samples)
      if (!(uses.get(OTHER_TRAFFIC)!.bytes > delivery.bytes / 3)) return []
      const link = outline?.links.find(({ name }) => name === samples[0]!.link)
      return computeQueueLoad(samples, link, uses, OTHER_TRAFFIC, delivery, {
        rivals: Math.max(1, rivals),
        hasMeans: true,
      })
    })
    .sort(tightestFirst)
}

const tightestFirst = (one: QueueLoad, other: QueueLoad): number =>
  Math.min(one.load, other.load) >= FULL_LOAD ? one.room - other.room : other.load - one.load

function flowTotals({ flows, bytes, dropped }: RateQueueEntry): Map<number, readonly [number, number]> {
  const list = flows ?? [OTHER_TRAFFIC, bytes, dropped]
  const totals = new Map<number, readonly [bytes: number, dropped: number]>()
  for (let at = 0; at + 2 < list.length; at += 3) {
    // Each processor of a node lists its own part of a flow.
    const [bytes, dropped] = totals.get(list[at]!) ?? [0, 0]
    totals.set(list[at]!, [bytes + list[at + 1]!, dropped + list[at + 2]!])
  }
  return totals
}

function usageByFlow(samples: readonly RateQueueEntry[]): Map<number, FlowUsage> {
  const uses = new Map<number, FlowUsage>()
  let before = flowTotals(samples[0]!)
  for (const sample of samples) {
    const totals = flowTotals(sample)
    for (const [ports, [bytes, dropped]] of totals) {
      const [bytesBefore, droppedBefore] = before.get(ports) ?? [0, 0]
      const use = uses.get(ports) ?? { bytes: 0, dropsUs: [] }
      uses.set(ports, use)
      use.bytes += Math.max(0, bytes - bytesBefore)
      // The first retransmissions of a span may follow drops from before it.
      if (dropped > (sample === samples[0] ? 0 : droppedBefore)) use.dropsUs.push(sample.us)
    }
    before = totals
  }
  return uses
}

function computeQueueLoad(
  samples: readonly RateQueueEntry[],
  link: OutlineLink | undefined,
  uses: ReadonlyMap<number, FlowUsage>,
  ports: number,
  delivery: Delivery,
  { rivals, hasMeans } = { rivals: 1, hasMeans: false },
): QueueLoad {
  const seconds = Math.max(1, samples.at(-1)!.us - samples[0]!.us) / 1e6
  const passed = samples
    .slice(1)
    .reduce((sum, one, at) => sum + Math.max(0, one.bytes - samples[at]!.bytes), 0)
  const carried = (passed * 8) / seconds
  const rate = Math.max(
    1,
    timeWeightedMean(samples, one => one.rate),
  )
  const waiting = hasMeans ? 0 : timeWeightedMean(samples, ({ queued }) => queued > STANDING_BYTES)
  const load = Math.max(carried / rate, waiting)
  const { bytes, dropsUs } = uses.get(ports)!
  const own = ports === OTHER_TRAFFIC ? Math.min(bytes, delivery.bytes) : bytes
  const otherDemands = [...uses].flatMap(([key, use]) =>
    key === ports ? new Array<number>(rivals).fill((use.bytes - own) / rivals) : use.bytes,
  )
  // A queue that always has packets shows what the link can really carry.
  const capacity = load > 0.98 ? passed : (rate * seconds) / 8
  const queueDelayUs = (queued: number): number => (queued * 8e6) / Math.max(rate, carried)
  const isFair = Object.values(link?.impair ?? {}).includes('fq_codel')
  const leastQueued = samples.reduce((least, one) => Math.min(least, one.queued), samples[0]!.queued)
  return {
    samples,
    name: link?.name ?? samples[0]!.link,
    carried,
    load,
    waitUs: queueDelayUs(timeWeightedMean(samples, one => one.queued)),
    leastWaitUs: isFair ? 0 : queueDelayUs(leastQueued),
    room: fairShare(capacity, otherDemands) / Math.max(1, own),
    dropsUs,
  }
}

/** The max-min fair share of one more flow that takes all it can get. */
function fairShare(capacity: number, demands: readonly number[]): number {
  let [left, flows] = [capacity, demands.length + 1]
  for (const demand of demands.toSorted((one, other) => one - other)) {
    if (demand >= left / flows) break
    left -= demand
    flows--
  }
  return left / flows
}

/** The nodes that can be reached without one link, and without passing one node. */
function reachableNodes(
  links: readonly OutlineLink[],
  without: OutlineLink,
  start: string,
  avoided?: string,
): Set<string> {
  const nodes = new Set(start === avoided ? [] : [start])
  const left = new Set(links.filter(one => one !== without))
  for (const node of nodes)
    for (const one of left)
      if (one.ends.some(end => end.node === node) && left.delete(one))
        for (const end of one.ends) if (end.node !== avoided) nodes.add(end.node)
  return nodes
}

/** Flows between other nodes may have the same ports. */
function isOnPath(
  links: readonly OutlineLink[],
  link: OutlineLink,
  sender: string,
  { from, to }: Delivery,
): boolean {
  if (from !== undefined && !reachableNodes(links, link, from, to).has(sender)) return false
  const downstream = to === undefined ? undefined : reachableNodes(links, link, to, sender)
  return downstream === undefined || link.ends.some(({ node }) => downstream.has(node))
}

const isOnlyPath = (links: readonly OutlineLink[], link: OutlineLink, { from, to }: Delivery): boolean =>
  from !== undefined && to !== undefined && !reachableNodes(links, link, from).has(to)
