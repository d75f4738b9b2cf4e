/** The metrics of one node: what `GET /metrics` answers. */

import { fullDisks, type NodeWithDisks } from '../../distributed/parts/store/node-state.ts'
import { centre as centreService } from '../../distributed/service/centre/declaration.ts'
import { NODE_TROUBLES } from '../../distributed/service/centre/protocol/overview.ts'
import { store as storeService } from '../../distributed/service/store/declaration.ts'
import type { HeldCredentials } from '../../distributed/trust/certificates/held-credentials.ts'
import type { TlsTrust } from '../../distributed/trust/tls/enable.ts'
import { addCounter } from '../../stack/base/counters.ts'
import { lostLogLines } from '../../stack/host/process-log.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { PartCounters } from '../network/network.ts'
import { describePlumbing, type StreamView } from '../plumbing/plumbing.ts'
import { formatMetrics, type MetricFamily, type Sample } from './metrics.ts'

interface MetricsSource {
  readonly name: string
  readonly version: string
  readonly uptimeSeconds: number
  readonly gauges?: readonly MetricFamily[]
}

/** The parts of a node on whose state an operator sets alerts. */
interface WatchedNode extends NodeWithDisks {
  readonly config: { readonly trust?: object | undefined }
  certificateProblem(): object | null
}

/** @param all - the {@link stackFamilies} of each processor, which are added up */
export function nodeMetrics(source: MetricsSource, all: readonly MetricFamily[][]): string {
  const stacks = all[0]!.map((family, at) => ({
    ...family,
    samples: unique(all.flatMap(families => families[at]!.samples)),
  }))
  return formatMetrics([...processFamilies(source), ...(source.gauges ?? []), ...stacks])
}

/** The metrics that each processor has of its own. */
export function stackFamilies(runtime: Runtime, network: PartCounters): MetricFamily[] {
  // Leave out connections: they come and go, so their labels would grow without bound.
  const streams = describePlumbing(runtime, 0)
  return [
    ...runtimeFamilies(runtime),
    ...arenaFamilies(runtime),
    ...plumbingFamilies(streams, network),
    networkFamily(network),
  ]
}

const one = (value: number): Sample[] => [{ labels: {}, value }]

/** @param value - undefined if the node lacks that part */
function gauge(name: string, help: string, value: number | boolean | Sample[] | undefined): MetricFamily {
  const samples = typeof value === 'object' ? value : value === undefined ? [] : one(Number(value))
  return { name, help, type: 'gauge', samples }
}

export function stateGauges(node: WatchedNode): MetricFamily[] {
  const trust = node.config.trust && (trustOf(node.runtime) as TlsTrust | null)
  const untilMs = (trust?.credentials as HeldCredentials | undefined)?.ownUntilMs ?? null
  const server = node.services.find(storeService)?.running.server
  const store = server !== undefined && 'leadership' in server ? server.leadership : undefined
  const centre = node.services.find(centreService)?.running
  const { nodes, upgrade } = centre?.term?.fleet() ?? {}
  const troubled = NODE_TROUBLES.map(trouble => ({
    labels: { trouble },
    value: nodes?.filter(({ troubles }) => troubles.some(each => each.trouble === trouble)).length ?? 0,
  }))
  return [
    gauge(
      'putnext_certificate_expiry_timestamp_seconds',
      "First end of a certificate in the node's chain.",
      untilMs === null ? [] : untilMs / 1_000,
    ),
    gauge(
      'putnext_certificate_valid',
      'Whether it is neither expired nor revoked.',
      untilMs === null ? [] : node.certificateProblem() === null,
    ),
    gauge('putnext_disk_full', 'Whether the store or the audit log has no room.', fullDisks(node).length > 0),
    gauge('putnext_store_has_leader', 'Whether this member knows a leader.', store?.hasLeader),
    gauge('putnext_store_is_leader', 'Whether this member leads.', store?.isLeader),
    gauge('putnext_centre_active', 'Whether this centre is the active one.', centre && centre.term !== null),
    gauge('putnext_centre_nodes', 'Nodes that the centre knows.', nodes?.length),
    gauge('putnext_centre_troubled_nodes', 'Nodes by their state in "centre status".', nodes && troubled),
    gauge(
      'putnext_upgrade_state',
      'The upgrade that runs, or else the last one; always 1.',
      upgrade ? [{ labels: { package: upgrade.name, state: upgrade.state }, value: 1 }] : [],
    ),
  ]
}

function processFamilies({ name, version, uptimeSeconds }: MetricsSource): MetricFamily[] {
  return [
    gauge('putnext_node_info', 'The node and its version; always 1.', [
      { labels: { node: name, version }, value: 1 },
    ]),
    gauge('putnext_uptime_seconds', 'Seconds since the node started.', uptimeSeconds),
    gauge(
      'putnext_process_resident_bytes',
      'Memory of the process in the machine.',
      process.memoryUsage.rss(),
    ),
    {
      name: 'putnext_log_lost_lines_total',
      help: 'Lines of the log that could not be written.',
      type: 'counter',
      samples: one(lostLogLines()),
    },
  ]
}

function runtimeFamilies(runtime: Runtime): MetricFamily[] {
  return [
    gauge('putnext_process_heap_bytes', 'JavaScript heap in use.', process.memoryUsage().heapUsed),
    {
      name: 'putnext_service_runs_total',
      help: 'Service procedures that the scheduler ran.',
      type: 'counter',
      samples: one(runtime.scheduler.runs),
    },
    {
      name: 'putnext_module_faults_total',
      help: 'Modules that threw and were taken off.',
      type: 'counter',
      samples: one(runtime.counters['module-faults']),
    },
    {
      name: 'putnext_flushed_by_pop_total',
      help: 'Messages freed because the module that had queued them was taken off.',
      type: 'counter',
      samples: one(runtime.counters['messages-flushed-by-pop']),
    },
  ]
}

function arenaFamilies({ arena }: Runtime): MetricFamily[] {
  const byClass = (value: (one: (typeof arena.classes)[number]) => number): Sample[] =>
    arena.classes.map(each => ({ labels: { class: each.name }, value: value(each) }))
  const places = Object.keys(arena.copies) as (keyof typeof arena.copies)[]
  return [
    gauge('putnext_arena_bytes', 'Size of the memory for packets.', arena.bytes.length),
    gauge(
      'putnext_arena_blocks_in_use',
      'Blocks that hold something, by size class.',
      byClass(({ inUse }) => inUse),
    ),
    gauge(
      'putnext_arena_blocks_peak',
      'The most blocks that were ever in use at once.',
      byClass(({ peak }) => peak),
    ),
    {
      name: 'putnext_arena_exhausted_total',
      help: 'Requests that found no block of the size class.',
      type: 'counter',
      samples: byClass(({ exhausted }) => exhausted),
    },
    {
      name: 'putnext_copied_bytes_total',
      help: 'Bytes copied, by place: inside the stack, at the edge of the program, by the kernel, at the port.',
      type: 'counter',
      samples: places.map(place => ({ labels: { place }, value: arena.copies[place].bytes })),
    },
    {
      name: 'putnext_copies_total',
      help: 'Copies made, by place.',
      type: 'counter',
      samples: places.map(place => ({ labels: { place }, value: arena.copies[place].calls })),
    },
  ]
}

function plumbingFamilies(streams: readonly StreamView[], network: PartCounters): MetricFamily[] {
  const counters: Sample[] = []
  const queued: Sample[] = []
  for (const { name: stream, instances } of streams) {
    for (const { label: module, kind, counters: own, read, write } of instances) {
      // A multiplexor reports the same counters on each of its streams; count it once, as a part of the network.
      const shown = kind === 'driver' && module in network ? {} : own
      for (const [counter, value] of Object.entries(shown))
        counters.push({ labels: { stream, module, counter }, value })
      if (kind === 'head') continue
      queued.push({ labels: { stream, module, direction: 'read' }, value: read.bytes })
      queued.push({ labels: { stream, module, direction: 'write' }, value: write.bytes })
    }
  }
  return [
    {
      name: 'putnext_module_events_total',
      help: 'Counters of the modules and drivers of streams, by name.',
      type: 'counter',
      samples: counters,
    },
    gauge('putnext_queue_bytes', 'Bytes that wait on the queues of a module.', queued),
  ]
}

/** Sums samples with equal labels. Label sets must be unique, but streams may share a name, and processors do. */
function unique(samples: readonly Sample[]): Sample[] {
  const found = new Map<string, Sample>()
  for (const sample of samples) {
    const key = JSON.stringify(sample.labels)
    const before = found.get(key)
    const value =
      before === undefined
        ? sample.value
        : addCounter(sample.labels['counter'] ?? '', before.value, sample.value)
    found.set(key, { ...sample, value })
  }
  return [...found.values()]
}

function networkFamily(network: PartCounters): MetricFamily {
  return {
    name: 'putnext_network_events_total',
    help: 'Counters of IP, ICMP, TCP and UDP, by name; drops are named by their reason.',
    type: 'counter',
    samples: Object.entries(network).flatMap(([part, counters]) =>
      Object.entries(counters).map(([counter, value]) => ({ labels: { part, counter }, value })),
    ),
  }
}
