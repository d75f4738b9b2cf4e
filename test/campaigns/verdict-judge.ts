/** Finds the differences between two runs of a lab that Ethernet does not explain. */
import type { WorkloadFigures } from '../../src/lab/flows/reports.ts'
import type { SimulationReport } from '../../src/lab/sim/lab.ts'
import type { DrawnLab } from './verdict-labs.ts'

const HEADER_BYTES = 14
/** A neighbour solicitation in its frame. ARP's messages are shorter. */
const REQUEST_BYTES = 86
/** Least payload of a full segment or fragment in these labs. */
const PAYLOAD_BYTES = 1_200
/** The packets that open and close a connection. */
const HANDSHAKE_PACKETS = 6

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

/** The time that all links of the way need to send so many bytes, one link after the other. */
const sendingMs = ({ way }: DrawnLab, bytes: number): number =>
  sum(way.map(({ mbit }) => (8 * bytes) / mbit / 1_000))

/** The most that Ethernet may add to a workload's times, or take from them by a new order of packets. */
function allowanceMs(lab: DrawnLab, at: number, { flows, sent }: WorkloadFigures): number {
  const datagramBytes = Number(/datagram=(\d+)/.exec(lab.events[at]!)?.[1] ?? PAYLOAD_BYTES)
  // Each packet has a header more, and so has its acknowledgment.
  const packets = (2 * sent) / Math.min(datagramBytes, PAYLOAD_BYTES) + HANDSHAKE_PACKETS * flows
  // Each node may ask or probe its neighbours. Packets may swap places with one of each other sender.
  const framesMs = sendingMs(lab, HEADER_BYTES * packets + lab.hosts.length * (4 * REQUEST_BYTES + 1_500))
  // Each hop asks once in each direction, until connections have used all ways.
  const haveMet = lab.events.slice(0, at).some(event => !/udp|arrivals/.test(event))
  return framesMs + (haveMet ? 0 : (4 * sum(lab.way.map(({ delayUs }) => delayUs))) / 1_000)
}

/** The packets that links dropped or lost, as their settings ask. */
const askedDrops = ({ links }: SimulationReport): number => sum(links.map(link => link.drops + link.losses))

/**
 * After a loss, TCP's times are chaotic: one packet more in a queue decides who waits for a timeout. So the times of
 * such runs are not compared. What was sent and what arrived still are.
 */
export const areTimesComparable = (lab: DrawnLab, ...runs: SimulationReport[]): boolean =>
  lab.links.every(link => link.lossPercent === 0) && runs.every(run => askedDrops(run) === 0)

/** @returns a line for each figure that differs by more than frames and ARP explain */
export function unexplained(lab: DrawnLab, plain: SimulationReport, framed: SimulationReport): string[] {
  const found: string[] = []
  const isTimed = areTimesComparable(lab, plain, framed)
  for (const [at, event] of lab.events.entries()) {
    const [a, b] = [plain.flows[at]!, framed.flows[at]!]
    const compare = (what: string, of: (figures: WorkloadFigures) => number | null, most = 0): void => {
      const [x, y] = [a, b].map(run => (run.failed === null ? of(run) : null))
      const isNear = x === y || (x !== null && y !== null && Math.abs(x! - y!) <= most)
      if (!isNear || (a.failed ?? b.failed) !== null)
        found.push(`${event}: ${what} is ${x} without Ethernet and ${y} with it, not within ${most}`)
    }
    const isUdp = event.includes('udp=yes')
    const hasSize = event.includes('size=')
    // A lost ARP request or SYN costs a second, which is longer than a flow with a duration lasts.
    if (!isTimed && !hasSize && (a.failed ?? b.failed) !== null) continue
    compare('flows', run => run.flows)
    if (isUdp) compare('sent', run => run.sent)
    if (hasSize) compare('received', run => run.received)
    if (!isTimed || a.failed !== null) continue
    const mostMs = allowanceMs(lab, at, a)
    compare('unfinished', run => run.unfinished)
    if (hasSize) compare('the longest completion', run => run.completion!.maxMs, mostMs)
    else if (isUdp) {
      // A sender of IPv6 loses its long datagrams until it has learnt the path's MTU.
      if (lab.family === 6 && lab.way.some(({ mtu }) => mtu < 1_500) && /datagram=\d000/.test(event)) continue
      compare('received', run => run.received)
      compare('the longest delay', run => run.delay!.maxMs, mostMs)
    } else compare('received', run => run.received, (mostMs / 1_000) * (capacityOf(lab) / 8))
  }
  return found
}

/** The rate of all bottlenecks together, in bit/s. */
function capacityOf({ hosts, hubs, way }: DrawnLab): number {
  const bottlenecks = hubs.length > 1 ? 1 : hosts.filter(name => name.startsWith('d')).length
  return bottlenecks * 1e6 * Math.min(...way.map(({ mbit }) => mbit))
}
