/** Opens the parts of a centre from the store, each time that it becomes the active one. */
import { openUpgrades } from '../upgrade/part.ts'
import type { CentreContext, ConfigPart, UpgradePart } from './parts.ts'

export interface CentreParts {
  readonly config: ConfigPart
  readonly upgrade: UpgradePart
}

const NO_VALUES = { values: {}, local: [], restart: 0 }

/** `context.nodes` is complete. If this throws, the centre gives up its lease, and tries again. */
export async function openParts(context: CentreContext): Promise<CentreParts> {
  const config: ConfigPart = {
    commands: {},
    problems: () => [],
    valuesOf: () => NO_VALUES,
    labelsOf: node => node.report.labels,
  }

  const upgrade = await openUpgrades(context, config)
  return { config, upgrade }
}
