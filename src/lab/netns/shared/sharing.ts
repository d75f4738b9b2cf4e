/** Decides which nodes of a lab share processes, and how many processes they get. */
import type { NodeConfigInput } from '../../../node/config/schema.ts'
import type { Features } from '../../../node/features.ts'
import { reasonForOwnProcess } from '../../../node/process/sharing.ts'
import { availableCpus } from '../../../stack/host/process/resource-limits.ts'
import { graceMsOf, LAST_STOP_ORDER, stopOrder } from '../../file/dependencies.ts'
import type { LabNode, Topology } from '../../topology/topology.ts'

/** Largest number of shared processes on this machine; 0 in a lab that has none. */
export const sharedProcessesMax = ({ shareProcesses = 0 }: Topology): number =>
  shareProcesses === true ? availableCpus() : shareProcesses

/**
 * Says why a node needs a process of its own in a lab that shares processes.
 * @param config - the content of its node file
 * @returns null if it may share
 */
export function ownProcessReason(
  features: Features,
  { shareModules }: Pick<Topology, 'shareModules'>,
  node: LabNode,
  config: NodeConfigInput,
): string | null {
  if (node.ownProcess === true) return 'it has "ownProcess: true"'
  if ((node.ports ?? []).length > 0) return 'it publishes ports on the host'
  const endsApart = stopOrder(features, node) < LAST_STOP_ORDER || graceMsOf(features, node) > 0
  return (
    reasonForOwnProcess(features, config, shareModules) ??
    (endsApart ? 'its services must end before other nodes do' : null)
  )
}

export const sharesProcess = (
  features: Features,
  topology: Topology,
  node: LabNode,
  config: NodeConfigInput,
): boolean =>
  topology.shareProcesses !== undefined && ownProcessReason(features, topology, node, config) === null
