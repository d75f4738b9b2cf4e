/**
 * Finds a node's labels, groups and values in one version of the configuration. From weak to strong: the node's own file,
 * `all`, the groups that select the node, and its own values at the centre. Groups are ordered by priority, then by the
 * number of labels that they select, then by name.
 * A group that is included several times is applied only once.
 */
import type { Assignment, Labels, NodeFile } from '../protocol/messages.ts'
import type { KnownNode } from '../server/parts.ts'
import {
  ALL,
  CERTIFICATE_LABEL,
  type ConfigDocument,
  type ConfigGroup,
  type ConfigLayer,
  type ConfigTarget,
  selectorOf,
  withIncluded,
} from './document.ts'
import { deepMerge } from './node-file.ts'
import { canonicalText, entryOf } from './tree.ts'

/** Number of entries at which a cache begins anew. Nodes choose their labels, so the keys have no bound of their own. */
const CACHED_MAX = 65_536

export type NodeValues = Pick<Assignment, 'values' | 'local'>
export type LabelledNode = Pick<KnownNode, 'name' | 'groups'> & {
  readonly report: { readonly labels: Labels }
}

export function cached<Key, Value>(cache: Map<Key, Value>, key: Key, make: () => Value): Value {
  if (!cache.has(key)) {
    if (cache.size >= CACHED_MAX) cache.clear()
    cache.set(key, make())
  }
  return cache.get(key)!
}

function isSelected(select: NonNullable<ConfigGroup['select']>, labels: Labels): boolean {
  return Object.entries(select).every(([label, wanted]) => {
    const value = entryOf(labels, label)
    const values = label === CERTIFICATE_LABEL ? (value?.split(',') ?? []) : [value]
    return [wanted].flat().some(one => values.includes(one))
  })
}

/** @param layers - the weakest first */
export function mergeLayers(layers: readonly ConfigLayer[]): NodeValues {
  const values = layers.reduce<unknown>((lower, layer) => deepMerge(lower, layer.values ?? {}), {})
  return {
    // Sorted, so that the assignment's id does not depend on the order in which values were set.
    values: JSON.parse(canonicalText(values)) as NodeFile,
    local: [...new Set(layers.flatMap(layer => layer.local ?? []))].sort(),
  }
}

export class ConfigResolver {
  readonly config: ConfigDocument
  /** Labels by which any group selects. */
  readonly usedLabels: readonly string[]
  private readonly hasTrust: boolean
  private readonly selecting: readonly { name: string; select: NonNullable<ConfigGroup['select']> }[]
  private readonly groupsByLabels = new Map<string, readonly string[]>()
  private readonly valuesByLayers = new Map<string, NodeValues>()

  constructor(config: ConfigDocument, hasTrust: boolean) {
    this.config = config
    this.hasTrust = hasTrust
    this.selecting = Object.entries(config.groups ?? {})
      .flatMap(([name, group]) => {
        const select = selectorOf(name, group)
        if (select === undefined) return []
        return { name, select, priority: group.priority ?? 0, count: Object.keys(select).length }
      })
      .sort((a, b) => a.priority - b.priority || a.count - b.count || (a.name < b.name ? -1 : 1))
    this.usedLabels = [...new Set(this.selecting.flatMap(({ select }) => Object.keys(select)))]
  }

  /** Under `trust`, a node could otherwise claim a role to get that role's secrets. */
  mayClaim(label: string): boolean {
    return !this.hasTrust || (this.config.ownLabels?.includes(label) ?? false)
  }

  private labelOf({ name, groups, report }: LabelledNode, label: string): string | undefined {
    if (label === CERTIFICATE_LABEL && groups.length > 0) return groups.join(',')
    const given = entryOf(entryOf(this.config.nodes, name)?.labels, label)
    return given ?? (this.mayClaim(label) ? entryOf(report.labels, label) : undefined)
  }

  labelsOf(node: LabelledNode): Labels {
    const named = { ...node.report.labels, ...entryOf(this.config.nodes, node.name)?.labels }
    const labels = [...Object.keys(named), CERTIFICATE_LABEL].map(label => [label, this.labelOf(node, label)])
    return Object.fromEntries(labels.filter(([, value]) => value !== undefined))
  }

  /** The weakest first. */
  groupsOf(node: LabelledNode): readonly string[] {
    const key = JSON.stringify(this.usedLabels.map(label => this.labelOf(node, label)))
    return cached(this.groupsByLabels, key, () => {
      const labels = this.labelsOf(node)
      const selected = this.selecting.filter(({ select }) => isSelected(select, labels))
      return withIncluded(this.config, [ALL, ...selected.map(({ name }) => name)])
    })
  }

  /** The entries that make a node's values, the weakest first. */
  targetsOf(node: LabelledNode): ConfigTarget[] {
    return [...this.groupsOf(node).map((name): ConfigTarget => ['groups', name]), ['nodes', node.name]]
  }

  layerOf([section, name]: ConfigTarget): ConfigLayer {
    return entryOf<ConfigLayer>(this.config[section], name) ?? {}
  }

  /** Nodes that have the same groups, and no values of their own, get the same object. */
  valuesOf(node: LabelledNode): NodeValues {
    const { values, local } = this.layerOf(['nodes', node.name])
    const key = `${this.groupsOf(node).join(' ')} :${values === undefined && local === undefined ? '' : node.name}`
    return cached(this.valuesByLayers, key, () =>
      mergeLayers(this.targetsOf(node).map(one => this.layerOf(one))),
    )
  }

  /** Returns true if a target names or includes the node. Labels select nodes even without a group of that name. */
  covers([section, name]: ConfigTarget, node: LabelledNode): boolean {
    if (section === 'nodes') return node.name === name
    const select = selectorOf(name, undefined)
    return (
      this.groupsOf(node).includes(name) || (select !== undefined && isSelected(select, this.labelsOf(node)))
    )
  }
}
