/** Chooses how the packets of a lab's node are captured. */
import { ControlClient } from '../../node/control/client.ts'
import { withNodeNames } from '../capture/node-names.ts'
import type { PacketRecorder, RecordingOptions } from '../capture/recording.ts'
import { stackRecorder } from '../capture/stack-recorder.ts'
import { isKernelHost } from '../topology/is-kernel-host.ts'
import type { LabCaller, LabHandle } from './lab-handle.ts'

/** Without `at`, it records every packet that crosses the node once. @returns an exit code as `kernelTap` does */
export async function nodeRecorder(
  lab: LabHandle,
  node: string,
  given: RecordingOptions,
  caller: LabCaller,
): Promise<PacketRecorder | number> {
  const tap = isKernelHost(lab.topology, node)
    ? await lab.kernelTap(node, caller)
    : (options: RecordingOptions) => stackRecorder(new ControlClient(lab.directory.socket(node)), options)
  return typeof tap === 'number' ? tap : withNodeNames(lab.topology, given, tap)
}
