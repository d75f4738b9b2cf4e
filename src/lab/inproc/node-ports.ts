/** The published ports of a node in a lab in one process. They stay open while it is stopped. */
import type { AddressInfo } from 'node:net'
import type { Node } from '../../node/node.ts'
import { PortImpairer } from '../../node/process/port-impairer.ts'
import { forwardConnections, forwardDatagrams, listPublished } from '../../node/process/publish.ts'
import { portFaultsOf } from '../file/port-faults.ts'
import { openHostPorts } from '../state/host-ports.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { LabNode } from '../topology/topology.ts'
import type { InprocLab } from './inproc-lab.ts'

export interface NodePorts {
  /** Call it for each later incarnation of the node. */
  started(node: Node): void
  close(): void
}

export async function forwardPorts(
  lab: InprocLab,
  directory: LabDirectory,
  node: LabNode,
): Promise<NodePorts> {
  const { name } = node
  const { published, close } = await openHostPorts(directory, node)
  const target = (): Node | null => (lab.isRunning(name) ? lab.node(name) : null)
  const onStart = published.map(({ server, to, lookup }): NodePorts['started'] => {
    const entrance = new PortImpairer(() => portFaultsOf(lab.topology, lab.faultState(), name, to))
    if ('bind' in server) return forwardDatagrams(server, target, to, entrance)
    forwardConnections(server, target, to, lookup < 0 ? undefined : lookup, entrance)
    return started => server.listening && listPublished(started, server.address() as AddressInfo)
  })
  const started = (incarnation: Node): void => {
    for (const call of onStart) call(incarnation)
  }
  if (lab.isRunning(name)) started(lab.node(name))
  return { started, close }
}
