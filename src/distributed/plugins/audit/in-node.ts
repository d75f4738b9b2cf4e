/** The audit log in a `Node`. It opens after trust has started, and closes after the services. */

import type { Node } from '../../../node/node.ts'
import type { NodePlugin } from '../../../node/plugin.ts'
import type { StartContext } from '../../../node/steps.ts'
import { barInspector } from '../../../stack/host/process/inspector-bar.ts'
import { credentialsOf } from '../trust/in-node.ts'
import type { NodeAudit } from './node-audit.ts'

declare module '../../../node/node.ts' {
  interface Node {
    /** The audit log; null if the node keeps none. */
    audit: NodeAudit | null
  }
}

async function openLog(node: Node, { directory, modules }: StartContext): Promise<void> {
  if (node.config.audit!.requireSigned)
    barInspector(`${node.name} accepts only signed changes (audit.requireSigned)`)
  const { NodeAudit } = await import('./node-audit.ts')
  node.audit = await NodeAudit.start(node, node.config.audit!, credentialsOf(node.runtime)!, directory)
  await modules.recordLoads()
}

export const auditInNode: Partial<NodePlugin> = {
  beforeServices: (node, start) => node.config.trust && node.config.audit && openLog(node, start),
  servicesClosed: (node, delivers) => node.audit?.log.close(delivers),
  members: { audit: null },
}
