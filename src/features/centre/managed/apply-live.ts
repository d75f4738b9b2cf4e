/**
 * Brings a running node to another configuration, for the keys that `changedKeys` calls live. A changed service also
 * restarts those that depend on it: `member` restarts `jobs` and `mapreduce`, `names` restarts `programs` and `dns`,
 * `rpcbind` restarts `nfs`, and `centre` restarts `boot`. The node stays in its cluster unless `member` changes.
 */

import type { TlsTrust } from '../../../distributed/trust/tls/enable.ts'
import { staysOpen, takeOver } from '../../../node/links/take-over.ts'
import { applySettings, type ConfiguredParts, hasKey } from '../../../node/running/apply-settings.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import type { ProductConfig } from '../../shared/product-types.ts'
import { withDefaultRules } from '../../trust/trust-rules.ts'
import type { ManagedNode } from './node-parts.ts'

/**
 * Parts of the node that the keys do not concern stay as they are, with changes that were made by hand.
 * @throws StackError; a call with the former configuration and the same keys then restores it
 */
export async function applyLive(
  node: ManagedNode,
  parts: ConfiguredParts,
  config: ProductConfig,
  keys: readonly string[],
): Promise<void> {
  const { whole } = node
  try {
    const links = await applySettings(node, parts, config, keys)
    // The other processors need the modules before the first gives them a new link.
    if (whole !== null) await whole.applySettings(config, keys)
    const differing = (hasKey(keys, 'links') ? links : []).filter(wanted => {
      const link = parts.links.get(wanted.name)
      return link !== undefined && !staysOpen(link.config, wanted)
    })
    if (hasKey(keys, 'links', 'routes'))
      takeOver(
        node,
        { ...config, links },
        differing.map(({ name }) => name),
      )
    if (whole !== null) await whole.confirmLinks()
  } finally {
    // Also after a failure: the way back must know the routes that may have been added.
    node.config = config
  }
  if (!hasKey(keys, 'services', 'trust')) return
  const trust = trustOf(node.runtime) as TlsTrust | null
  trust?.setRules(withDefaultRules(node.features, config.services, config.trust?.allow))
  await parts.services.change()
}
