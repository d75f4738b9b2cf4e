/** The audit log in a node. It opens after trust has started, and closes after the services. */

import type { NodeFeature } from '../../node/node-feature.ts'
import type { StartContext } from '../../node/steps.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { ProductNode } from '../shared/product-types.ts'
import { credentialsOf } from '../trust/in-node.ts'
import type { NodeAudit } from './node-audit.ts'

const audits = new WeakMap<Runtime, NodeAudit>()

/** Returns null if the node keeps no audit log. */
export const auditLogOf = ({ runtime }: ProductNode): NodeAudit | null => audits.get(runtime) ?? null

async function openLog(
  node: ProductNode,
  { directory, modules, blockInspector }: StartContext,
): Promise<void> {
  if (node.config.audit!.requireSigned)
    blockInspector(`${node.name} accepts only signed changes (audit.requireSigned)`)
  const { NodeAudit } = await import('./node-audit.ts')
  const { config, runtime } = node
  audits.set(runtime, await NodeAudit.start(node, config.audit!, credentialsOf(runtime)!, directory))
  await modules.recordLoads()
}

export const auditInNode: Partial<NodeFeature> = {
  beforeServices: (node: ProductNode, start) =>
    node.config.trust && node.config.audit && openLog(node, start),
  servicesClosed: (node, delivers) => auditLogOf(node)?.log.close(delivers),
}
