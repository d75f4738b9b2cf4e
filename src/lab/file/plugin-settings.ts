/** Plug-ins turn their keys in a lab file into fields of its nodes, and those into keys of node files. */

import type * as v from 'valibot'
import type { KeySet, NodeConfig } from '../../node/config/schema.ts'
import { fromPlugins } from '../../node/given-plugins.ts'
import {
  type LabNodeKeys,
  type LabPlugin,
  type LabReading,
  type LoadSupervisor,
  labPlugins,
  type NodeKeys,
} from '../plugin.ts'
import { labSchemaWith, nodeEntries } from '../topology/schema.ts'
import type { LabNode } from '../topology/topology.ts'

const has = (set: KeySet | undefined, key: string): boolean => Object.hasOwn(set?.keys ?? {}, key)

/** The keys of a lab's nodes that go into their node files as they are written. */
const passedKeys = fromPlugins((given: readonly LabPlugin[]): v.ObjectEntries => {
  const passed = given.flatMap(({ keys = {}, labKeys, labNodeKeys }) =>
    Object.entries(keys).filter(
      ([key]) => !has(labKeys, key) && !has(labNodeKeys, key) && !(key in nodeEntries),
    ),
  )
  return Object.fromEntries(passed)
})

/** The plug-ins' declarations of keys on nodes. */
export const declaredNodeKeys = (): LabNodeKeys[] => labPlugins().flatMap(plugin => plugin.labNodeKeys ?? [])

export const labSchema = fromPlugins((given: readonly LabPlugin[]) => {
  const atTop = given.flatMap(plugin => plugin.labKeys ?? [])
  return labSchemaWith(atTop, [...declaredNodeKeys(), { keys: passedKeys() }])
})

/** Returns true if a plug-in has this key at the top level of lab files, and not on their nodes. */
export const isLabWide = (key: string): boolean =>
  labPlugins().some(plugin => has(plugin.labKeys, key) && !has(plugin.labNodeKeys, key))

/** Picks the passed keys of a node in a lab file. */
export const passedIn = (node: object | null | undefined): Record<string, unknown> =>
  Object.fromEntries(Object.entries(node ?? {}).filter(([key]) => Object.hasOwn(passedKeys(), key)))

function withPassedKeys(node: LabNode, { input, complain }: LabReading): LabNode {
  const passedOn = passedIn(input.nodes[node.name])
  const keys = Object.keys(passedOn)
  if (node.kind !== 'stack')
    for (const key of keys) complain(['nodes', node.name, key], `${key} is for nodes of kind stack`)
  return keys.length === 0 ? node : { ...node, passedOn }
}

export const placePlugins = (nodes: readonly LabNode[], file: LabReading): readonly LabNode[] =>
  labPlugins().reduce(
    (placed, plugin) => plugin.placeInLab?.(placed, file) ?? placed,
    nodes.map(node => withPassedKeys(node, file)) as readonly LabNode[],
  )

export const pluginKeysOf = (node: LabNode): NodeKeys =>
  Object.assign({}, node.passedOn, ...labPlugins().map(plugin => plugin.inNodeFile?.(node)))

export const forTrial = (config: NodeConfig): NodeConfig =>
  labPlugins().reduce((rest, plugin) => plugin.inLabTrial?.(rest) ?? rest, config)

export const announcedAddresses = (node: LabNode): string[] =>
  labPlugins().flatMap(plugin => plugin.announcedBy?.(node) ?? [])

/** Returns the supervisor of a node, if it has one. @param file - keys of a node file, checked or not */
export function supervisorOf(
  file: { readonly [Key in keyof NodeConfig]?: unknown },
): LoadSupervisor | undefined {
  const supervisions = labPlugins().flatMap(plugin => plugin.supervision ?? [])
  return supervisions.find(({ key }) => file[key] !== undefined)?.load
}
