/**
 * The limits of a node's TCP that follow from the buffers which a lab asks for, by `tcp` or by `window=`. Buffers above
 * 8 MiB raise `memoryBytes` and `reassemblySegments` in proportion, unless the lab sets them.
 */

import { parseBytes } from '../../stack/base/text/quantities.ts'
import { limitsForBuffers, TCP_SETTINGS, type TcpSettings } from '../../stack/transport/settings.ts'
import type { LabNode, Topology } from '../topology/topology.ts'
import { nodesIn } from './events/workload-pairs.ts'

/** The lab's schema has turned sizes into numbers. */
const tcpSettingsOf = ({ tcp = {} }: LabNode): Partial<TcpSettings> => tcp as Partial<TcpSettings>

const windows = new WeakMap<Topology, Map<string, number>>()

/** For each end of a workload with `window=`, the largest. */
function windowsOf({ events = [] }: Topology): Map<string, number> {
  const found = new Map<string, number>()
  for (const { action, targets, options } of events) {
    if ((action !== 'flows' && action !== 'iperf') || options['window'] === undefined) continue
    const bytes = parseBytes(options['window'])
    for (const name of targets.flatMap(nodesIn)) found.set(name, Math.max(bytes, found.get(name) ?? 0))
  }
  return found
}

function windowBytes(topology: Topology, { name, replace }: LabNode): number {
  // A user's own TCP takes no settings.
  return replace?.tcp === undefined ? (windows.getOrInsertComputed(topology, windowsOf).get(name) ?? 0) : 0
}

/** The node's key `tcp`, with the limits that follow from `window=`. The node derives the others itself. */
export function tcpKeyOf(topology: Topology, node: LabNode): LabNode['tcp'] {
  const bytes = windowBytes(topology, node)
  if (bytes <= TCP_SETTINGS.receiveBytesMax) return node.tcp
  return { ...node.tcp, ...limitsForBuffers(tcpSettingsOf(node), bytes) }
}

/** The memory of the node's TCP, in bytes. */
export const tcpMemoryBytes = (topology: Topology, node: LabNode): number =>
  limitsForBuffers(tcpSettingsOf(node), windowBytes(topology, node)).memoryBytes ??
  tcpSettingsOf(node).memoryBytes ??
  TCP_SETTINGS.memoryBytes
