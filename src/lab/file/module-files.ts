/** The user's module files of a lab. They are loaded once before any node is stopped in order to use them. */

import { isAbsolute } from 'node:path'
import { parsePushSpec } from '../../node/config/module-entry.ts'
import { type DriverEntry, parseDriverEntry } from '../../node/config/own-link.ts'
import type { Features } from '../../node/features.ts'
import { checkModules } from '../../node/modules/check-modules.ts'
import { importFile, prepareFile, trialCode } from '../../node/modules/module-loader.ts'
import { endsHere, nodesHere } from '../topology/placement.ts'
import { type LabLink, type LabModule, type LabNode, linksOf, type Topology } from '../topology/topology.ts'
import { serviceFiles } from './service-references.ts'

const pushedAtEnd = ({ modules = [], modulesFrom, modulesAt }: LabLink, node: string): LabModule[] => [
  ...modules,
  ...(modulesFrom?.[node] ?? []),
  ...(modulesAt?.[node] ?? []),
]

/** The users' drivers that a node runs, each with the name of its link. */
const driversAt = (topology: Topology, node: string) =>
  linksOf(topology, node).flatMap(({ name, driver }) =>
    driver ? { ...parseDriverEntry(driver.at[node] as DriverEntry), lower: driver.lower, name } : [],
  )

const pushedInNode = ({ modules, autopush = {} }: LabNode): LabModule[] => [
  ...modules,
  ...Object.values(autopush).flat(),
]

/** @returns the files that the lab file names and that this machine loads, without those that they import */
export function moduleFilesOf(features: Features, topology: Topology): string[] {
  const nodes = nodesHere(topology)
  const pushed = [
    ...topology.links.flatMap(link =>
      endsHere(topology, link).flatMap(({ node }) => pushedAtEnd(link, node)),
    ),
    ...nodes.flatMap(pushedInNode),
  ]
  const names = [
    ...(topology.code?.load ?? []),
    ...nodes.flatMap(node => [...(node.load ?? []), ...serviceFiles(features, node)]),
    ...nodes.flatMap(node => driversAt(topology, node.name).map(({ module }) => module)),
    ...pushed.map(push => parsePushSpec(push).module),
  ]
  return [...new Set(names.filter(isAbsolute))]
}

/**
 * Loads each file once into this process.
 * @param nodes - the nodes that will be started
 * @throws StackError `ERR_BAD_CONFIG` with the line for the first file that fails to load; `ERR_NOT_FOUND` for a module
 * that is in no file
 */
export async function checkModuleFiles(
  features: Features,
  topology: Topology,
  nodes: readonly LabNode[],
): Promise<void> {
  for (const link of topology.links) {
    for (const { node } of link.ends) {
      const pushed = pushedAtEnd(link, node).map(parsePushSpec)
      const code = topology.code ?? topology.nodes.find(({ kind }) => kind !== 'linux')
      if (pushed.length > 0)
        await checkModules(features, code?.load ?? [], { [`node ${node}`]: pushed }, '/', code?.signing)
    }
  }
  for (const node of nodes) {
    const pushed = pushedInNode(node).map(parsePushSpec)
    // After a lab file is read, its paths are absolute. Anything else is a module name.
    if (node.kind !== 'linux')
      await checkModules(
        features,
        node.load ?? [],
        { [`node ${node.name}`]: pushed },
        '/',
        node.signing,
        node.processors,
        driversAt(topology, node.name),
      )
    // To load the program of `app` would run it.
    const imported = serviceFiles(features, { ...node, services: { ...node.services, app: false } })
    for (const file of serviceFiles(features, node).filter(isAbsolute))
      await (imported.includes(file) ? importFile : prepareFile)(
        file,
        '/',
        await trialCode(features, node.signing, '/'),
      )
  }
}
