/** Finds targets that match no node. They may be typing mistakes, or be meant for nodes that will come. */

import { StackError } from '../../../../stack/base/errors.ts'
import { suggestion } from '../../../../stack/base/text/did-you-mean.ts'
import type { KnownNode } from '../server/parts.ts'
import { ALL, type ConfigTarget, isSelector, selectorOf } from './document.ts'
import { namesText } from './reach.ts'
import type { ConfigResolver } from './resolver.ts'
import type { TreeEdit } from './tree.ts'

/** Largest number of groups that the warnings of one change name. */
const GROUPS_MAX = 5

interface Fleet {
  readonly resolver: ConfigResolver
  readonly nodes: ReadonlyMap<string, KnownNode>
}

/** The labels of all nodes, each as `role=web`. */
function labelsIn({ resolver, nodes }: Fleet): string[] {
  const pairs = new Set<string>()
  for (const node of nodes.values())
    for (const [label, values] of Object.entries(resolver.labelsOf(node)))
      for (const value of values.split(',')) pairs.add(`${label}=${value}`)
  return [...pairs]
}

export function unknownNodesText(fleet: Fleet, names: readonly string[]): string {
  const name = names[0]!
  const label = labelsIn(fleet).find(pair => pair.endsWith(`=${name}`))
  const near =
    label === undefined ? suggestion(name, [ALL, ...fleet.nodes.keys()]) : `; did you mean "${label}"?`
  return `no node ${namesText(names)} has reported to the centre${near}`
}

function emptyGroupText(fleet: Fleet, name: string): string {
  const known = labelsIn(fleet)
  const select = selectorOf(name, fleet.resolver.layerOf(['groups', name])) ?? {}
  const missing = Object.entries(select)
    .flatMap(([label, values]) => [values].flat().map(value => `${label}=${value}`))
    .find(pair => !known.includes(pair))
  if (missing !== undefined) return `no node has the label ${missing}${suggestion(missing, known)}`
  return isSelector(name) ? `no node has all of the labels ${name}` : `no node is in the group ${name}`
}

/** @param fleet - with the configuration after the edits */
export function unmatchedWarnings(fleet: Fleet, edits: readonly TreeEdit[]): string[] {
  const [names, groups] = [new Set<string>(), new Set<string>()]
  for (const { path, after } of edits) {
    const [section, name, key] = path
    if (after === undefined || name === undefined || key === undefined) continue
    if (section === 'nodes' && !fleet.nodes.has(name)) names.add(name)
    if (section === 'groups' && name !== ALL) groups.add(name)
  }
  for (const node of fleet.nodes.values()) {
    if (groups.size === 0) break
    for (const name of fleet.resolver.groupsOf(node)) groups.delete(name)
  }
  return [
    ...(names.size === 0 ? [] : [unknownNodesText(fleet, [...names])]),
    ...[...groups].slice(0, GROUPS_MAX).map(name => emptyGroupText(fleet, name)),
    ...(groups.size > GROUPS_MAX ? [`${groups.size - GROUPS_MAX} further groups have no node`] : []),
  ]
}

/** @throws StackError `ERR_NOT_FOUND` if a target has neither a node nor an entry in the configuration */
export function requireMatch(fleet: Fleet, target: ConfigTarget): void {
  const { resolver, nodes } = fleet
  const [section, name] = target
  if (Object.hasOwn(resolver.config[section] ?? {}, name)) return
  if (
    section === 'nodes'
      ? nodes.has(name)
      : name === ALL || [...nodes.values()].some(node => resolver.covers(target, node))
  )
    return
  const text = section === 'nodes' ? unknownNodesText(fleet, [name]) : emptyGroupText(fleet, name)
  throw new StackError('ERR_NOT_FOUND', text, {
    hint: '"putnext centre nodes" lists the nodes and their labels',
  })
}
