/** The checks of the centre and the audit log in `--dry-run`. */

import type { NodeConfig } from '../../../../node/config/config.ts'
import type { DryRun } from '../../../../tools/cli/plugin.ts'
import { openImages } from '../../../centre/managed/keeper.ts'
import { packagesIn } from '../../../centre/service/config/node-file.ts'

/** A managed node starts without its centre, and so without the services that need packages. */
export function dryRun(config: NodeConfig): DryRun {
  const { centre, ...alone } = config
  const folders = { audit: config.audit?.directory }
  if (centre === undefined) return { config, folders }
  const services = Object.entries(config.services).map(([name, options]) => [
    name,
    packagesIn({ services: { [name]: options } }).length > 0 ? null : options,
  ])
  return {
    config: { ...alone, services: Object.fromEntries(services) },
    folders,
    open: (directory, disk) => openImages(config, directory, disk),
  }
}
