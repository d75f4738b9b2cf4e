/** The lab to which a node belongs. */
import { basename, dirname, resolve } from 'node:path'
import type { LabNode, Topology } from '../../../lab/topology/topology.ts'
import type { ControlClient } from '../../../node/control/client.ts'

/** @returns null unless the client talks to a node of a lab, in any mode */
export async function labOfNode(
  client: ControlClient,
): Promise<{ topology: Topology; node: LabNode } | null> {
  const { knownLabs, LabDirectory } = await import('../../../lab/state/lab-directory.ts')
  const socket = resolve(client.path)
  const [lab, state] = [basename(dirname(socket)), dirname(dirname(socket))]
  if (!knownLabs(state).includes(lab)) return null
  const directory = new LabDirectory(lab, state)
  const topology = directory.readTopology()
  const node = topology?.nodes.find(({ name }) => directory.socket(name) === socket)
  return topology && node ? { topology, node } : null
}
