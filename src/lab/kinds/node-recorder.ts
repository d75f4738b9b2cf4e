/** Chooses how the packets of a lab's node are captured. */
import { ControlClient } from '../../node/control/client.ts'
import { withNodeNames } from '../capture/node-names.ts'
import { namespaceRecorder } from '../capture/of-namespace.ts'
import { stackRecorder } from '../capture/of-stack.ts'
import type { PacketRecorder, RecordingOptions } from '../capture/recording.ts'
import { kernelAddresses } from '../file/hosts.ts'
import { nodeOf, type Topology, TUN_DEVICE } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'

/** Longest wait for a node's list of modules, in ms. */
const ASK_MS = 1_000

/** Whether the capture reads the interfaces of the node's kernel. The caller must then have entered the lab. */
export function tapsKernel(topology: Topology, name: string, { at }: RecordingOptions): boolean {
  const node = nodeOf(topology, name)
  if (node.kind === 'linux') return topology.mode === 'netns'
  return !at && kernelAddresses(topology, node).length > 0
}

/**
 * @param spell - writes the option `at` with this value, as the caller would
 * @returns what a user must know about the packets of this capture; null if nothing
 */
export async function captureNote(
  { topology, directory }: LabHandle,
  name: string,
  options: RecordingOptions,
  spell: (at: string) => string,
): Promise<string | null> {
  const node = nodeOf(topology, name)
  if (node.kind === 'linux' || !tapsKernel(topology, name, options)) return null
  // Only the node knows the modules that were pushed since its start. It may be paused.
  const links = await new ControlClient(directory.socket(name), ASK_MS).links().catch(() => [node])
  if (links.every(({ modules }) => modules.length === 0)) return null
  return `these are the packets below the modules of ${name}; to see them above, add ${spell(TUN_DEVICE)}`
}

/** Without `at`, it records every packet that crosses the node once, in any kind of lab. */
export function nodeRecorder(lab: LabHandle, node: string, given: RecordingOptions): PacketRecorder {
  return withNodeNames(lab.topology, given, options => {
    if (!tapsKernel(lab.topology, node, options))
      return stackRecorder(new ControlClient(lab.directory.socket(node)), options)
    return lab.farRecorder(node, options) ?? namespaceRecorder(lab.namespaces()!, node, options)
  })
}
