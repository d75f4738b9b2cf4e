/** Makes the reports of links from the readings of their stacks, and the lines that `lab up` prints. */

import { counted } from '../../stack/base/text/quantities.ts'
import type { StreamUse } from '../../stack/module/impair/use-meters.ts'
import { isImpairedInCable } from '../file/impairments.ts'
import { wireLinkName, wiresAt, wiresOf } from '../file/inproc-wiring.ts'
import { AnswerTimes, type RoundTripFigures } from '../player/round-trips.ts'
import { FABRIC, type LabLink, type Topology } from '../topology/topology.ts'
import type { LinkReport } from './link-reports.ts'

/** The reading of a node or of the cable process. One that has started again has several, one after the other. */
export interface ProcessUse {
  readonly process: string
  readonly uses: readonly StreamUse[]
}

/** Most links that get a line. */
export const LINK_LINES_MAX = 10

type LinkSender = readonly [link: LabLink, node: string]

/** Finds the link and the node of a process's stream. */
function streamOwners(topology: Topology): Map<string, LinkSender> {
  const owners = new Map<string, LinkSender>()
  if (topology.mode === 'netns') {
    for (const link of topology.links)
      for (const { node, interface: name } of link.ends)
        owners.set(isImpairedInCable(topology, link) ? `${FABRIC} ${node}:${name}` : `${node} ${name}`, [
          link,
          node,
        ])
    return owners
  }
  for (const link of topology.links) {
    const wires = wiresOf({ ...topology, links: [link] })
    for (const { node } of link.ends) {
      for (const wire of wiresAt(wires, node)) owners.set(`${node} ${wireLinkName(wire, node)}`, [link, node])
    }
  }
  return owners
}

const otherEnd = ({ kind, ends }: LabLink, node: string): string | null =>
  kind === 'pair' ? ends.find(end => end.node !== node)!.node : null

/** The reports in the order of the lab's links and of their ends. */
export function linkReports(topology: Topology, readings: readonly ProcessUse[]): LinkReport[] {
  if (readings.every(({ uses }) => uses.length === 0)) return []
  const owners = streamOwners(topology)
  const directions = new Map<string, Map<ProcessUse, StreamUse[]>>()
  for (const reading of readings)
    for (const use of reading.uses) {
      const [link, node] = owners.get(`${reading.process} ${use.stream}`) ?? []
      if (link === undefined) continue
      const key = `${link.name} ${use.isInbound ? otherEnd(link, node!) : node}`
      const runs = directions.get(key) ?? new Map<ProcessUse, StreamUse[]>()
      directions.set(key, runs.set(reading, [...(runs.get(reading) ?? []), use]))
    }
  return topology.links.flatMap(link => {
    const senders = link.ends
      .flatMap(({ node }) => {
        const runs = directions.get(`${link.name} ${node}`)
        return runs === undefined ? [] : senderOf(link, node, [...runs.values()])
      })
      .filter(({ report }) => report.packets + report.bitsPerSecond + report.drops + report.losses > 0)
    return senders.map(({ report, medium }) => {
      const sharing = senders.filter(other => other.medium === medium)
      if (link.kind === 'pair' || medium === undefined || sharing.length < 2) return report
      const bytes = sharing.reduce((sum, one) => sum + one.bytes, 0)
      const capacityBytes = Math.max(...sharing.map(one => one.capacityBytes))
      return { ...report, segmentUsePercent: percentUsed(bytes, capacityBytes) }
    })
  })
}

interface MeasuredSender {
  readonly report: LinkReport
  readonly medium: number | undefined
  readonly bytes: number
  readonly capacityBytes: number
}

/** A `burst` lets a link send more than its rate for a while. */
const percentUsed = (bytes: number, capacityBytes: number): number =>
  bytes === 0 ? 0 : (100 * bytes) / Math.max(bytes, capacityBytes)

/** @param runs - for each run of the sender, the parts that shared the link: its processors, or a segment's wires */
function senderOf(link: LabLink, from: string, runs: readonly (readonly StreamUse[])[]): MeasuredSender {
  const uses = runs.flat()
  const total = (field: 'bytes' | 'packets' | 'drops' | 'losses' | 'marks'): number =>
    uses.reduce((sum, use) => sum + use[field], 0)
  const shared = (field: 'us' | 'capacityBytes'): number =>
    runs.reduce((sum, parts) => sum + Math.max(...parts.map(use => use[field])), 0)
  const [bytes, capacityBytes, us] = [total('bytes'), shared('capacityBytes'), shared('us')]
  const report = {
    name: link.name,
    from,
    to: otherEnd(link, from),
    seconds: Math.round(us) / 1e6,
    packets: total('packets'),
    bitsPerSecond: (8e6 * bytes) / us,
    usePercent: percentUsed(bytes, capacityBytes),
    drops: total('drops'),
    losses: total('losses'),
    marks: total('marks'),
    queueDelay: delayOf(uses),
  }
  return { report, medium: uses.findLast(use => use.medium !== undefined)?.medium, bytes, capacityBytes }
}

function delayOf(uses: readonly StreamUse[]): RoundTripFigures {
  const times = new AnswerTimes()
  for (const { waits } of uses) for (const [us, packets] of waits.steps) times.add(us / 1_000, packets)
  if (times.count === 0) return times.figures
  const minMs = Math.min(...uses.map(({ waits }) => waits.minUs)) / 1_000
  const maxMs = Math.max(...uses.map(({ waits }) => waits.maxUs)) / 1_000
  const meanMs = uses.reduce((sum, { waits }) => sum + waits.sumUs, 0) / times.count / 1_000
  const clamp = (ms: number | null): number => Math.min(maxMs, Math.max(minMs, ms!))
  const { p50Ms, p90Ms, p99Ms } = times.figures
  return { minMs, meanMs, p50Ms: clamp(p50Ms), p90Ms: clamp(p90Ms), p99Ms: clamp(p99Ms), maxMs }
}

function linkLine(report: LinkReport): string {
  const { name, from, usePercent, segmentUsePercent, drops, losses, marks, queueDelay } = report
  const byAll = segmentUsePercent === undefined ? '' : ` (${segmentUsePercent.toFixed(1)} % by all members)`
  const ms = (value: number | null): string => `${Number(value!.toPrecision(3))} ms`
  const { meanMs, p99Ms } = queueDelay
  const parts = [
    `${usePercent.toFixed(1)} % used${byAll}`,
    counted(drops, 'drop'),
    ...(marks === 0 ? [] : [counted(marks, 'mark')]),
    ...(losses === 0 ? [] : [`${losses} lost`]),
    ...(meanMs === null ? [] : [`queueing delay ${ms(meanMs)} (p99 ${ms(p99Ms)})`]),
  ]
  return `link ${name} from ${from}: ${parts.join(', ')}`
}

/** A line for each link that has queued or dropped. Of many, those with the most drops and the longest delays. */
export function linkLines(links: readonly LinkReport[]): string[] {
  const busy = links.filter(({ drops, losses, queueDelay }) => drops + losses > 0 || queueDelay.maxMs)
  const worst = busy
    .toSorted((a, b) => b.drops - a.drops || (b.queueDelay.meanMs ?? 0) - (a.queueDelay.meanMs ?? 0))
    .slice(0, LINK_LINES_MAX)
  const lines = busy.filter(link => worst.includes(link)).map(linkLine)
  const more = busy.length - worst.length
  return more === 0 ? lines : [...lines, `${counted(more, 'more link')} queued or dropped; --json has all`]
}
