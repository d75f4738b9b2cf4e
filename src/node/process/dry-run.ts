/** The first checks of `--dry-run`, which need the node's files. A managed node runs them on each assignment. */

import { StackError } from '../../stack/base/errors.ts'
import type { NodeConfig } from '../config/config.ts'
import { checkFilter } from '../config/filter.ts'
import type { Features } from '../features.ts'
import { checkCongestion, checkModules } from '../modules/check-modules.ts'
import { checkProtocolNames } from '../modules/check-replacements.ts'
import { checkOwnServices } from '../running/check-own-services.ts'
import { securityOf } from '../security.ts'

/**
 * Reads the filter, the modules and the WireGuard files. {@link requireOwnServices} covers the user's services.
 * @returns warnings
 * @throws StackError as starting the node would
 */
export async function checkNodeFiles(
  features: Features,
  config: NodeConfig,
  directory: string,
): Promise<string[]> {
  const pushes = Object.fromEntries([
    ...Object.entries(config.autopush).map(([driver, specs]) => [`autopush of ${driver}`, specs] as const),
    ...config.links.map(({ name, modules }) => [`link ${name}`, modules] as const),
  ])
  await checkNodeFilter(config, directory)
  const drivers = config.links.filter(link => link.driver === 'own')
  const { modules, signing, processors } = config
  checkProtocolNames(
    config,
    await checkModules(features, modules, pushes, directory, signing, processors, drivers),
  )
  const [unknown] = await checkCongestion(features, config, config.modules, directory)
  if (unknown !== undefined) throw new StackError('ERR_BAD_CONFIG', `tcp: ${unknown.message}`)
  const warnings = [...(securityOf(features)?.warnings(config) ?? [])]
  for (const link of config.links) {
    if (link.driver !== 'wireguard') continue
    const { readLinkConf } = await import('../links/wireguard-link.ts')
    warnings.push(...readLinkConf(link, directory).warnings)
  }
  return warnings
}

/** The part of {@link checkNodeFiles} that loads none of the user's code. @throws StackError */
export async function checkNodeFilter({ filter }: NodeConfig, directory: string): Promise<void> {
  if (filter !== undefined) await checkFilter(filter, directory)
}

/** Loads the user's services, and checks their options. @throws StackError `ERR_BAD_CONFIG` */
export async function requireOwnServices(
  features: Features,
  config: NodeConfig,
  directory: string,
): Promise<void> {
  const problems = await checkOwnServices(features, config.services, directory, config.signing)
  const lines = problems.map(({ path, message }) => `${path.join('.')}: ${message}`)
  if (lines.length > 0) throw new StackError('ERR_BAD_CONFIG', lines.join('\n'))
}
