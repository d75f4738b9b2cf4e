/** Brings a running node to another configuration, for the keys that `changedKeys` calls live. */
import { isDeepStrictEqual } from 'node:util'
import { trustOf } from '../../transport/trust.ts'
import type { TlsTrust } from '../../trust/tls/enable.ts'
import type { NodeConfig } from '../config.ts'
import { startFilter } from '../config-filter.ts'
import { isWireguard, loadWireguard, withContext } from '../links.ts'
import { takeOver } from '../take-over.ts'
import { withDefaultRules } from '../trust-rules.ts'
import { changeModules } from './link-modules.ts'
import { isSameButModules } from './live-keys.ts'
import type { ManagedNode, NodeParts } from './node-parts.ts'

/**
 * Parts of the node that the keys do not concern stay as they are, with changes that were made by hand.
 * @throws StackError; a call with the former configuration and the same keys then restores it
 */
export async function applyLive(
  node: ManagedNode,
  parts: NodeParts,
  config: NodeConfig,
  keys: readonly string[],
): Promise<void> {
  const has = (...tops: string[]): boolean => keys.some(key => tops.includes(key.split('.')[0]!))
  const before = node.config
  let { links } = config
  try {
    if (has('modules', 'links', 'autopush', 'filter'))
      await parts.services.still(async () => {
        if (links.some(isWireguard)) await loadWireguard()
        if (has('filter')) await startFilter(node.network, config.filter ?? {}, parts.directory)
        links = await parts.modules.change(before, config, parts.directory)
      })
    if (has('forwarding', 'limits', 'tcp')) node.network.configure?.(before, config)
    if (has('links', 'routes')) changeLinks(node, parts, { ...config, links }, has('links'))
  } finally {
    // Also after a failure: the way back must know the routes that may have been added.
    node.config = config
  }
  if (!has('services', 'trust')) return
  const trust = trustOf(node.runtime) as TlsTrust | null
  trust?.setRules(withDefaultRules(config.services, config.trust?.allow))
  await parts.services.change()
}

function changeLinks(node: ManagedNode, { links }: NodeParts, config: NodeConfig, mayDiffer: boolean): void {
  const reopen: string[] = []
  for (const wanted of mayDiffer ? config.links : []) {
    const link = links.get(wanted.name)
    if (link === undefined || isDeepStrictEqual(link.config, wanted)) continue
    if (!isSameButModules(link.config, wanted)) {
      reopen.push(wanted.name)
      continue
    }
    try {
      changeModules(link.stream, link.config.modules, wanted.modules)
    } catch (error) {
      throw withContext(`link ${wanted.name}`, error)
    }
    links.set(wanted.name, { ...link, config: wanted })
  }
  takeOver(node, config, reopen)
}
