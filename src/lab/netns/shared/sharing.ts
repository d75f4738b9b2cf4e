/** Decides which nodes of a lab share processes, and how many processes they get. */
import type { NodeConfigInput } from '../../../node/config/schema.ts'
import { reasonForOwnProcess } from '../../../node/process/sharing.ts'
import { grantedCpus } from '../../../stack/host/process/granted.ts'
import { endingTurn, graceMsOf, LAST_TURN } from '../../file/dependencies.ts'
import type { LabNode, Topology } from '../../topology/topology.ts'

/** Largest number of shared processes on this machine; 0 in a lab that has none. */
export const sharedProcessesMax = ({ shareProcesses = 0 }: Topology): number =>
  shareProcesses === true ? grantedCpus() : shareProcesses

/**
 * Says why a node needs a process of its own in a lab that shares processes.
 * @param config - the content of its node file
 * @returns null if it may share
 */
export function ownProcessReason(
  { shareModules }: Pick<Topology, 'shareModules'>,
  node: LabNode,
  config: NodeConfigInput,
): string | null {
  if (node.ownProcess === true) return 'it has "ownProcess: true"'
  if ((node.ports ?? []).length > 0) return 'it publishes ports on the host'
  const endsApart = endingTurn(node) < LAST_TURN || graceMsOf(node) > 0
  return (
    reasonForOwnProcess(config, shareModules) ??
    (endsApart ? 'its services must end before other nodes do' : null)
  )
}

export const sharesProcess = (topology: Topology, node: LabNode, config: NodeConfigInput): boolean =>
  topology.shareProcesses !== undefined && ownProcessReason(topology, node, config) === null
