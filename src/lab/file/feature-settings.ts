/** Features turn their keys in a lab file into fields of its nodes, and those into keys of node files. */

import type * as v from 'valibot'
import type { KeySet, NodeConfig } from '../../node/config/schema.ts'
import { type Features, perFeatures } from '../../node/features.ts'
import {
  type LabNodeKeys,
  type LabParseContext,
  type LoadSupervisor,
  labHooks,
  type NodeKeys,
} from '../lab-feature.ts'
import { labSchemaWith, nodeEntries } from '../topology/schema.ts'
import type { LabNode } from '../topology/topology.ts'

const has = (set: KeySet | undefined, key: string): boolean => Object.hasOwn(set?.keys ?? {}, key)

/** The keys of a lab's nodes that go into their node files as they are written. */
const passedKeys = perFeatures((features): v.ObjectEntries => {
  const passed = labHooks(features).flatMap(({ keys = {}, labKeys, labNodeKeys }) =>
    Object.entries(keys).filter(
      ([key]) => !has(labKeys, key) && !has(labNodeKeys, key) && !(key in nodeEntries),
    ),
  )
  return Object.fromEntries(passed)
})

/** The features' declarations of keys on nodes. */
export const declaredNodeKeys = (features: Features): LabNodeKeys[] =>
  labHooks(features).flatMap(feature => feature.labNodeKeys ?? [])

export const labSchema = perFeatures(features => {
  const atTop = labHooks(features).flatMap(feature => feature.labKeys ?? [])
  return labSchemaWith(atTop, [...declaredNodeKeys(features), { keys: passedKeys(features) }])
})

/** Returns true if a feature has this key at the top level of lab files, and not on their nodes. */
export const isLabWide = (features: Features, key: string): boolean =>
  labHooks(features).some(feature => has(feature.labKeys, key) && !has(feature.labNodeKeys, key))

/** Picks the passed keys of a node in a lab file. */
export const pickPassedKeys = (
  features: Features,
  node: object | null | undefined,
): Record<string, unknown> =>
  Object.fromEntries(Object.entries(node ?? {}).filter(([key]) => Object.hasOwn(passedKeys(features), key)))

function withPassedKeys(node: LabNode, { features, input, complain }: LabParseContext): LabNode {
  const passedOn = pickPassedKeys(features, input.nodes[node.name])
  const keys = Object.keys(passedOn)
  if (node.kind !== 'stack')
    for (const key of keys) complain(['nodes', node.name, key], `${key} is for nodes of kind stack`)
  return keys.length === 0 ? node : { ...node, passedOn }
}

export const placeFeatures = (nodes: readonly LabNode[], file: LabParseContext): readonly LabNode[] =>
  labHooks(file.features).reduce(
    (placed, feature) => feature.placeInLab?.(placed, file) ?? placed,
    nodes.map(node => withPassedKeys(node, file)) as readonly LabNode[],
  )

export const featureKeysOf = (features: Features, node: LabNode): NodeKeys =>
  Object.assign({}, node.passedOn, ...labHooks(features).map(feature => feature.inNodeFile?.(node)))

export const forTrial = (features: Features, config: NodeConfig): NodeConfig =>
  labHooks(features).reduce((rest, feature) => feature.inLabTrial?.(rest) ?? rest, config)

/** Returns the supervisor of a node, if it has one. @param file - keys of a node file, checked or not */
export function supervisorOf(
  features: Features,
  file: Readonly<Record<string, unknown>>,
): LoadSupervisor | undefined {
  const supervisions = labHooks(features).flatMap(feature => feature.supervision ?? [])
  return supervisions.find(({ key }) => file[key] !== undefined)?.load
}
