/** Starts the stacks and switches of a lab, each in a process of its own or in a shared one. */
import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { HostPorts } from '../state/host-ports.ts'
import type { JournalSummary, LabJournal } from '../state/journal.ts'
import type { LabNode } from '../topology/topology.ts'
import { completeLog } from './node-log.ts'
import { type LabProcessContext, type StartedNode, startNode } from './node-process.ts'
import { SharedProcesses } from './shared/processes.ts'
import { ownProcessReason } from './shared/sharing.ts'

/**
 * @param summary - the journal's state before the first start
 * @returns a function that starts a node with its file from `prepareNode`, and its sockets from `openHostPorts`
 */
export function stackStarter(context: LabProcessContext, journal: LabJournal, summary: JournalSummary) {
  const { features, topology, directory } = context
  const shared = new SharedProcesses(context, summary)
  return (node: LabNode, config: NodeConfigInput, published: HostPorts['published']): StartedNode => {
    completeLog(directory, summary, node.name)
    const reason =
      topology.shareProcesses === undefined ? undefined : ownProcessReason(features, topology, node, config)
    return reason === null
      ? shared.start(journal, node)
      : startNode(context, journal, node, published, reason)
  }
}
