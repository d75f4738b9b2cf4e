/** The metrics of one node: what `GET /metrics` answers. */

import { addCounter } from '../../stack/base/counters.ts'
import { lostLogLines } from '../../stack/host/process/process-log.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { PartCounters } from '../network/network.ts'
import { describePlumbing, type StreamView } from '../plumbing/plumbing.ts'
import { formatMetrics, gauge, type MetricFamily, one, type Sample } from './metrics.ts'

interface MetricsSource {
  readonly name: string
  readonly version: string
  readonly uptimeSeconds: number
  readonly gauges?: readonly MetricFamily[]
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
      help: 'Failures of modules, drivers, queues, congestion controls and protocols.',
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

function arenaFamilies({ arena, payload }: Runtime): MetricFamily[] {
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
    {
      name: 'putnext_payload_bytes_total',
      help: 'Bytes that programs have sent and received on their sockets.',
      type: 'counter',
      samples: [
        { labels: { direction: 'sent' }, value: payload['bytes-sent'] },
        { labels: { direction: 'received' }, value: payload['bytes-received'] },
      ],
    },
  ]
}

function plumbingFamilies(streams: readonly StreamView[], network: PartCounters): MetricFamily[] {
  const counters: Sample[] = []
  const queued: Sample[] = []
  for (const { name: stream, instances } of streams) {
    for (const { label: module, kind, counters: own, read, write } of instances) {
      // A multiplexor reports the same counters on each of its streams; count it once, as a part of the network.
      const exported = kind === 'driver' && module in network ? {} : own
      for (const [counter, value] of Object.entries(exported))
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
