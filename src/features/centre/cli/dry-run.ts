/** The checks of a managed node in `--dry-run`. */

import type { DryRun } from '../../../tools/cli/tool-hooks.ts'
import type { ProductConfig } from '../../shared/product-types.ts'
import { openImages } from '../managed/keeper.ts'
import { packagesIn } from '../service/config/node-file.ts'

/** A managed node starts without its centre, and so without the services that need packages. */
export function dryRun(config: ProductConfig): DryRun {
  const { centre, ...alone } = config
  if (centre === undefined) return { config }
  const services = Object.entries(config.services).map(([name, options]) => [
    name,
    packagesIn({ services: { [name]: options } }).length > 0 ? null : options,
  ])
  return {
    config: { ...alone, services: Object.fromEntries(services) },
    open: (directory, disk) => openImages(config, directory, disk),
  }
}
