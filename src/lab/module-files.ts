/** Files of a user's own that nodes of a lab load: whether they do load is known before anything stops for them. */

import { isAbsolute } from 'node:path'
import { checkModules } from '../node/check-modules.ts'
import { importFile } from '../node/module-loader.ts'
import { serviceFiles } from './service-places.ts'
import { type LabModule, type LabNode, linksOf, type Topology } from './topology.ts'

const fileOf = (push: LabModule): string => (typeof push === 'string' ? push : Object.keys(push)[0]!)

/**
 * Loads the files into this process, each once.
 * @param nodes - those of the lab that are to start
 * @throws StackError `ERR_BAD_CONFIG` of the first that does not load, with its line; `ERR_NOT_FOUND` for a module that no file has
 */
export async function checkModuleFiles(topology: Topology, nodes: readonly LabNode[]): Promise<void> {
  for (const node of nodes) {
    const pushed = [
      ...node.modules,
      ...Object.values(node.autopush ?? {}).flat(),
      ...linksOf(topology, node.name).flatMap(({ modules = [] }) => modules),
    ].map(push => ({ module: fileOf(push) }))
    // A lab file that was read has whole paths; all else are names.
    if (node.kind !== 'linux') await checkModules(node.load ?? [], { [`node ${node.name}`]: pushed }, '/')
  }
  for (const file of new Set(nodes.flatMap(serviceFiles).filter(isAbsolute))) await importFile(file, '/')
}
