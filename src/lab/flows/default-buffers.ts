/** Finds the flows whose result a default of TCP's buffers has set, and says how to lift it. Pure. */

import type { NoteDeviation } from '../../node/flows/channel-client.ts'
import type { FlowSample } from '../../node/flows/orders.ts'
import type { BufferMax } from '../../node/services/iperf/bulk.ts'
import type { KnownQueue } from '../../node/watch/bottleneck.ts'
import { fillsPeerWindow, fillsSendBuffer, SATURATED } from '../../node/watch/tcp-limit.ts'
import { bytesText } from '../../stack/base/text/quantities.ts'
import { WINDOW_BYTES_MAX } from '../file/events/workload-values.ts'
import { tcpMemoryBytes } from '../file/tcp-limits.ts'
import { isKernelHost } from '../topology/is-kernel-host.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'
import type { WorkloadPlan } from './plan.ts'

type BufferSide = 'send' | 'receive'
type LimitedBy = BufferSide | 'memory'

export interface BufferedFlow {
  readonly from: string
  readonly to: string
  readonly samples: readonly FlowSample[]
  readonly buffers: Readonly<Record<BufferSide, BufferMax | null>>
  /** For each queue on its way, the samples at the times of the flow's. */
  readonly queues: readonly KnownQueue[]
}

export interface LimitedFlow extends BufferedFlow {
  readonly by: LimitedBy
  /** A buffer of this size would not hold it back. */
  readonly wantedBytes: number
}

/** The share of a flow's time from which a buffer has set its result. */
const TIME_SHARE = 0.2
/** The least share of a buffer's largest size that a flow which it limits has on the path, without any queue. */
export const PATH_SHARE = 0.3
/** Growth of the round trip that shows a queue where none is measured, as in front of a busy CPU. */
const QUEUED = 1.5
const MIB = 2 ** 20
/** Sizes in a remedy are multiples of this. */
const STEP_BYTES = 8 * MIB
const BUFFER_BYTES_MAX = 2 ** 30
const MEMORY_BYTES_MAX = 2 ** 31 - MIB

const KEYS = { send: 'sendBytesMax', receive: 'receiveBytesMax', memory: 'memoryBytes' } as const
const SYSCTLS = { send: 'net.ipv4.tcp_wmem', receive: 'net.ipv4.tcp_rmem' } as const
/** The first two values of these, as Linux has them. */
const SYSCTL_STARTS = { send: '4096 16384', receive: '4096 131072' } as const

const ownerOf = ({ from, to }: BufferedFlow, by: LimitedBy): string => (by === 'receive' ? to : from)

const keyOf = (topology: Topology, node: string, by: LimitedBy): string =>
  by !== 'memory' && isKernelHost(topology, node) ? SYSCTLS[by] : KEYS[by]

const memoryOf = (topology: Topology, { from }: BufferedFlow): number =>
  tcpMemoryBytes(topology, nodeOf(topology, from))

export function isDefault(flow: BufferedFlow, by: LimitedBy, topology: Topology): boolean {
  const node = ownerOf(flow, by)
  const { tcp, host } = nodeOf(topology, node)
  const written = Object.keys({ ...tcp, ...host?.sysctls }).map(key => key.replaceAll('/', '.'))
  return !written.includes(keyOf(topology, node, by)) && (by === 'memory' || !!flow.buffers[by]?.isDefault)
}

/** Finds the cause that slowed the flow between two samples, although its links had room. */
function limiterAt(flow: BufferedFlow, at: number, isSimulated: boolean): LimitedBy | null {
  const [one, next] = [flow.samples[at]!, flow.samples[at + 1]!]
  const uses = flow.queues.flatMap(({ samples: queue }) => {
    const i = queue.findIndex(({ us }) => us === one.us)
    const [from, to] = [queue[i], queue[i + 1]]
    return from && to ? (8e6 * (to.bytes - from.bytes)) / (to.us - from.us) / from.rate : []
  })
  if (uses.some(use => use >= SATURATED)) return null
  if (!(isSimulated && uses.length > 0) && one.rttUs > QUEUED * one.minRttUs) return null
  // The acknowledgments of one window may all come at once, so the rate is that of some round trips.
  const first = flow.samples.findLast(({ us }) => us <= one.us - one.rttUs) ?? one
  const last = flow.samples.find(({ us }) => us >= next.us + one.rttUs) ?? next
  const rate = (8e6 * (last.acked - first.acked)) / (last.us - first.us)
  const waited = (side: BufferSide): boolean =>
    (next.limitedUs?.[side] ?? 0) - (one.limitedUs?.[side] ?? 0) > (next.us - one.us) / 2
  const reaches = (side: BufferSide): boolean =>
    (rate * one.minRttUs) / 8e6 >= PATH_SHARE * (flow.buffers[side]?.bytes ?? Number.POSITIVE_INFINITY)
  if (one.isMemoryShort && fillsSendBuffer(one)) return 'memory'
  const isSendBound = reaches('send') && (waited('send') || fillsSendBuffer(one))
  if (isSendBound && one.unsent < one.mss) return 'send'
  if (reaches('receive') && (waited('receive') || fillsPeerWindow(one, rate))) return 'receive'
  return isSendBound ? 'send' : null
}

/** @returns the flow, if a default held it back for a good part of its time */
export function limitedByDefault(
  flow: BufferedFlow,
  { settings }: WorkloadPlan,
  topology: Topology,
): LimitedFlow[] {
  const { samples, queues, buffers } = flow
  const holders = samples
    .slice(1)
    .map((_, at) => limiterAt(flow, at, topology.mode === 'sim'))
    .filter(by => by !== null)
    .filter(by => (by === 'memory' || settings.windowBytes === 0) && isDefault(flow, by, topology))
  if (holders.length < TIME_SHARE * samples.length) return []
  const count = (by: LimitedBy): number => holders.filter(one => one === by).length
  const by = holders.reduce((most, one) => (count(one) > count(most) ? one : most))
  const rates = queues.flatMap(({ samples, rivals }) =>
    samples.length === 0 ? [] : Math.max(...samples.map(one => one.rate)) / (1 + rivals),
  )
  const rate = Math.min(settings.bitsPerSecond || Number.POSITIVE_INFINITY, ...rates)
  const bytes = buffers[by === 'memory' ? 'send' : by]!.bytes
  return [{ ...flow, by, wantedBytes: wantedBytes(flow, bytes, rate, samples.at(-1)!.minRttUs, topology) }]
}

/** @param bytes - the size that is too small @param rate - the flow's share of its path, in bit/s */
export function wantedBytes(
  { from, to }: BufferedFlow,
  bytes: number,
  rate: number,
  rttUs: number,
  topology: Topology,
): number {
  // A buffer needs twice the bytes of the path, and Linux counts its own overhead too. Without a rate, nothing is enough.
  const factor = [from, to].some(node => isKernelHost(topology, node)) ? 3 : 2
  const needed = Number.isFinite(rate) ? (factor * rate * rttUs) / 8e6 : 4 * bytes
  return Math.min(BUFFER_BYTES_MAX, STEP_BYTES * Math.ceil(Math.max(needed, 2 * bytes) / STEP_BYTES))
}

const mibText = (bytes: number): string => `${Math.ceil(bytes / MIB)}MiB`

function nodesText(nodes: readonly string[]): string {
  const all = [...new Set(nodes)]
  return all.length > 3 ? `${all[0]} to ${all.at(-1)}` : all.join(', ')
}

/** Names the settings of both ends: with only one, the other's default would be the next limit. */
function remedyOf(held: readonly LimitedFlow[], { settings }: WorkloadPlan, topology: Topology): string {
  const bytes = settings.windowBytes || held.reduce((most, flow) => Math.max(most, flow.wantedBytes), 0)
  // The senders' data is one shared block, so larger buffers alone need hardly more memory.
  const isShort = held.some(({ by }) => by === 'memory')
  const memoryBytes = held.reduce((most, flow) => Math.max(most, 4 * memoryOf(topology, flow)), 0)
  const memory = isShort ? [`memoryBytes: ${mibText(Math.min(MEMORY_BYTES_MAX, memoryBytes))}`] : []
  const nodes = new Map<string, string[]>()
  for (const flow of held)
    for (const side of ['send', 'receive'] as const) {
      const node = ownerOf(flow, side)
      const isSmall = settings.windowBytes === 0 && (flow.buffers[side]?.bytes ?? 0) < bytes
      const keys = [
        ...(isSmall ? [`${KEYS[side]}: ${mibText(bytes)}`] : []),
        ...(side === 'send' ? memory : []),
      ]
      const setting = isKernelHost(topology, node)
        ? isSmall && `sysctls: {${SYSCTLS[side]}: ${SYSCTL_STARTS[side]} ${bytes}}`
        : keys.length > 0 && `tcp: {${keys.join(', ')}}`
      if (setting) nodes.set(setting, [...(nodes.get(setting) ?? []), node])
    }
  const byKeys = [...nodes].map(([setting, names]) => `"${setting}" for ${nodesText(names)}`).join(' and ')
  // A kernel allows only a small "window=".
  const hasKernel = held.some(({ from, to }) => isKernelHost(topology, from) || isKernelHost(topology, to))
  const isEnough = !hasKernel && memory.length === 0 && bytes <= WINDOW_BYTES_MAX
  const byWindow = isEnough ? `"window=${mibText(bytes)}" for the event, or ` : ''
  return `set ${byWindow}${byKeys}; a value that you set is not reported`
}

/** @param location - names the event */
export function noteDefaults(
  note: NoteDeviation,
  location: string,
  held: readonly LimitedFlow[],
  plan: WorkloadPlan,
  topology: Topology,
): void {
  const [flow] = held
  if (flow === undefined) return
  const { by } = flow
  const label = by === 'memory' ? 'memory' : `largest ${by} buffer`
  const size = bytesText(by === 'memory' ? memoryOf(topology, flow) : flow.buffers[by]!.bytes)
  const text = `limited by the default of TCP's ${label} (${keyOf(topology, ownerOf(flow, by), by)}, ${size})`
  note({
    kind: 'cap',
    place: location,
    count: held.length,
    unit: 'flow',
    text,
    remedy: remedyOf(held, plan, topology),
  })
}
