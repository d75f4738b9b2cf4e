/** The checks of a sweep that load the user's code. */
import { checkModuleFiles } from '../../../lab/file/module-files.ts'
import { trialConfigs } from '../../../lab/file/node-check.ts'
import { checkOwnOptions } from '../../../lab/inspect/own-options.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import type { Features } from '../../../node/features.ts'
import { tryStartAll } from '../node/try-start.ts'

/** Checks a lab as `lab up --dry-run` does. @returns warnings @throws StackError as starting the lab would */
export async function tryLab(features: Features, file: string, topology: Topology): Promise<string[]> {
  await checkOwnOptions(features, file, topology)
  await checkModuleFiles(features, topology, topology.nodes)
  return await tryStartAll(features, trialConfigs(features, topology))
}
