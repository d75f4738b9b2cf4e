/** Starts the stacks and switches of a lab, each in a process of its own or in a shared one. */
import type { NodeConfigInput } from '../../node/config/schema.ts'
import type { HostPorts } from '../state/host-ports.ts'
import type { JournalSummary, LabJournal } from '../state/journal.ts'
import type { LabNode } from '../topology/topology.ts'
import { completeLog } from './node-log.ts'
import { type LabProcessContext, type StartedNode, startNode } from './node-process.ts'
import { SharedProcesses } from './shared/processes.ts'
import { ownProcessReason } from './shared/sharing.ts'

export class StackStarter {
  private readonly context: LabProcessContext
  private readonly summary: JournalSummary
  private readonly shared: SharedProcesses

  /** @param summary - the journal's state before the first start */
  constructor(context: LabProcessContext, summary: JournalSummary) {
    this.context = context
    this.summary = summary
    this.shared = new SharedProcesses(context, summary)
  }

  /**
   * @param config - from `prepareNode`
   * @param published - sockets from `openHostPorts`
   */
  start(
    journal: LabJournal,
    node: LabNode,
    config: NodeConfigInput,
    published: HostPorts['published'],
  ): StartedNode {
    const { context } = this
    completeLog(context.directory, this.summary, node.name)
    const reason =
      context.topology.shareProcesses === undefined
        ? undefined
        : ownProcessReason(context.features, context.topology, node, config)
    return reason === null
      ? this.shared.start(journal, node)
      : startNode(context, journal, node, published, reason)
  }
}
