/** Opens the parts of a centre from the store, each time that it becomes the active one. */
import { openConfig } from '../config/part.ts'
import { openUpgrades } from '../upgrade/part.ts'
import type { CentreContext, ConfigPart, UpgradePart } from './parts.ts'

export interface CentreParts {
  readonly config: ConfigPart
  readonly upgrade: UpgradePart
}

/** `context.nodes` is complete. If this throws, the centre gives up its lease, and tries again. */
export async function openParts(context: CentreContext): Promise<CentreParts> {
  const config = await openConfig(context, name => upgrade.releaseOf(name) !== null)

  const upgrade: UpgradePart = await openUpgrades(context, config)
  return { config, upgrade }
}
