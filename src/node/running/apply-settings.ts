/** The parts of a live change that each processor of a node makes for itself. */
import { isDeepStrictEqual } from 'node:util'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { NodeConfig } from '../config/config.ts'
import { startFilter } from '../config/filter.ts'
import type { NodeLink } from '../links/link.ts'
import { changeModules, changeNeighbours, neighboursOf } from '../links/link-modules.ts'
import { loadDrivers, needsLoading, withContext } from '../links/links.ts'
import { staysOpen } from '../links/take-over.ts'
import type { OwnModules } from '../modules/own-modules.ts'
import type { Network } from '../network/network.ts'
import type { RunningServices } from './running-services.ts'

export interface ConfiguredNode {
  config: NodeConfig
  readonly network: Network
  readonly runtime: Runtime
}

export interface ConfiguredParts {
  /** Base directory for the paths of the node file. */
  readonly directory: string
  readonly links: Map<string, NodeLink>
  readonly modules: OwnModules
  readonly services: RunningServices
}

export const hasKey = (keys: readonly string[], ...tops: string[]): boolean =>
  keys.some(key => tops.includes(key.split('.')[0]!))

/**
 * Changes the filter, the settings of IP and TCP, the loaded modules, and the modules and neighbours of the links that stay open.
 * @returns the configuration's links, with module names in place of files and packages
 */
export async function applySettings(
  node: ConfiguredNode,
  parts: ConfiguredParts,
  config: NodeConfig,
  keys: readonly string[],
): Promise<NodeConfig['links']> {
  const before = node.config
  let { links } = config
  if (hasKey(keys, 'modules', 'links', 'autopush', 'filter'))
    await parts.services.still(async () => {
      if (links.some(needsLoading)) await loadDrivers(links)
      if (hasKey(keys, 'filter')) await startFilter(node.network, config.filter ?? {}, parts.directory)
      links = await parts.modules.change(before, config, parts.directory)
    })
  if (hasKey(keys, 'forwarding', 'limits', 'tcp')) node.network.configure?.(before, config)
  for (const wanted of hasKey(keys, 'links') ? links : []) {
    const link = parts.links.get(wanted.name)
    if (link === undefined) continue
    const neighbours = neighboursOf(wanted)
    const hasModules = isDeepStrictEqual(link.config.modules, wanted.modules)
    const hasNeighbours = isDeepStrictEqual(neighboursOf(link.config), neighbours)
    if (hasModules && hasNeighbours) continue
    // Only the first processor has a link's whole configuration, and can see that it will be opened again.
    if ((node.runtime.siblings?.index ?? 0) === 0 && !staysOpen(link.config, wanted)) continue
    try {
      if (!hasModules) changeModules(link.stream, link.config.modules, wanted.modules)
      if (!hasNeighbours) changeNeighbours(link.stream, neighbours)
    } catch (error) {
      throw withContext(`link ${wanted.name}`, error)
    }
    const changed = { modules: wanted.modules, ...(!hasNeighbours && { neighbours }) }
    parts.links.set(wanted.name, { ...link, config: { ...link.config, ...changed } })
  }
  return links
}
