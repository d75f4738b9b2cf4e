/** Answers the requests of `putnext config` that change nothing. */

import * as v from 'valibot'
import { withoutSecrets } from '../../../../node/services/option-effects.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { NodeFile } from '../protocol/messages.ts'
import type { KnownNode } from '../server/parts.ts'
import {
  type ConfigView,
  changeByNumber,
  changesOf,
  displayEdit,
  documentEdits,
  editLines,
  invertEdits,
  optionalText,
  resolveTarget,
  withRequest,
} from './changes.ts'
import { ALL, type ConfigGroup, parseTarget, selectorOf, targetText } from './document.ts'
import { applyDocumentEdits, type PastChange } from './ledger.ts'
import { buildNodeFile, longForm, ownKeysOf } from './node-file.ts'
import { fileEdits } from './reach.ts'
import {
  canonicalText,
  isTree,
  keyText,
  leavesOf,
  parseKey,
  startsWith,
  type TreePath,
  valueAt,
} from './tree.ts'
import { requireMatch, unknownNodesText } from './unmatched.ts'

/** The name of a node's own file as the source of a value. */
const OWN_FILE = 'own file'

/** A node that has not reported yet has the values of its name and its labels at the centre. */
function nodeNamed(
  view: ConfigView,
  text: string,
): Pick<KnownNode, 'name' | 'groups' | 'own'> & {
  report: Pick<KnownNode['report'], 'labels' | 'pending' | 'refused'>
} {
  const target = resolveTarget(view, text)
  const [section, name] = target
  if (section === 'groups')
    throw new StackError('ERR_BAD_ARGUMENT', `${text} is a group; name one of its nodes`)
  const node = view.nodes.get(name)
  if (node !== undefined) return node
  if (valueAt(view.ledger.config, target) !== undefined)
    return { name, groups: [], own: {}, report: { labels: {}, pending: [], refused: null } }
  throw new StackError('ERR_NOT_FOUND', unknownNodesText(view, [name]), {
    hint: '"putnext centre nodes" lists the nodes',
  })
}

/** The whole file of a node, or the values of a group. */
function fileOf(view: ConfigView, text: string): NodeFile {
  const target = resolveTarget(view, text)
  requireMatch(view, target)
  if (target[0] === 'groups') return view.resolver.layerOf(target).values ?? {}
  const node = nodeNamed(view, text)
  return buildNodeFile(view.features, node.own, view.resolver.valuesOf(node))
}

const changeHeader = ({ number, atMs, asker: requester, approval }: PastChange) => ({
  number,
  atMs,
  by: requester.by,
  approvedBy: approval?.approver.by ?? null,
})

/** Returns the value of a source at a path, or the one above it that replaces the whole map. */
function valueFor(values: unknown, [key, ...rest]: TreePath): unknown {
  return key === undefined || !isTree(values) ? values : valueFor(valueAt(values, [key]), rest)
}

function explainValues(view: ConfigView, text: string, key: string | undefined) {
  const { resolver } = view
  const node = nodeNamed(view, text)
  const assigned = resolver.valuesOf(node)
  const [own, file] = [longForm(node.own), longForm(buildNodeFile(view.features, node.own, assigned))]
  const keyPath = key === undefined ? [] : parseKey(key)
  const targets = resolver.targetsOf(node).reverse()
  const ownKeys = ownKeysOf(view.features, node.own, assigned.values)
  const changes = changesOf(view)
  const lastChange = (path: TreePath) =>
    changes.find(({ edits }) => edits.some(edit => startsWith(path, edit.path)))
  const explain = (path: TreePath) => {
    const sources = targets.flatMap(target => {
      const value = withoutSecrets(view.features, valueFor(resolver.layerOf(target).values, path), path)
      const change = value === undefined ? undefined : lastChange([...target, 'values', ...path])
      return value === undefined
        ? []
        : { source: targetText(target), value, change: change ? changeHeader(change) : null }
    })
    const ownValue = withoutSecrets(view.features, valueFor(own, path), path)
    const ownSource = ownValue === undefined ? [] : [{ source: OWN_FILE, value: ownValue, change: null }]
    const localBy = targets.find(target =>
      resolver.layerOf(target).local?.some(one => startsWith(path, parseKey(one))),
    )
    const isOwnOnly = ownKeys.some(one => startsWith(path, one))
    return {
      key: keyText(path),
      value: withoutSecrets(view.features, valueAt(file, path), path),
      /** The strongest first. */
      sources: isOwnOnly
        ? ownSource
        : localBy === undefined
          ? [...sources, ...ownSource]
          : [...ownSource, ...sources],
      /** The sources whose values do not count, since the node runs only signed code. */
      ignored: isOwnOnly ? sources.map(({ source }) => source) : [],
      localBy: localBy === undefined ? null : targetText(localBy),
    }
  }
  const paths = leavesOf(valueAt(file, keyPath), keyPath).map(({ path }) => path)
  return {
    labels: resolver.labelsOf(node),
    ignoredLabels: ignoredLabels(view, node),
    groups: resolver.groupsOf(node),
    keys: (paths.length === 0 ? [keyPath] : paths).map(explain),
    pending: node.report.pending,
    refused: node.report.refused,
  }
}

/** The labels that a node's file claims without effect, although groups select by them. */
export function ignoredLabels(
  { resolver }: ConfigView,
  node: Parameters<ConfigView['resolver']['labelsOf']>[0],
): string[] {
  const claimed = Object.keys(node.report.labels).filter(
    label => !resolver.mayClaim(label) && resolver.usedLabels.includes(label),
  )
  return claimed.length === 0 ? [] : claimed.filter(label => !Object.hasOwn(resolver.labelsOf(node), label))
}

export const QUERIES = {
  get: withRequest({ target: v.string(), key: optionalText }, ({ target, key }, view) => {
    const file = withoutSecrets(view.features, fileOf(view, target))
    const value = key === undefined ? file : valueAt(longForm(file), parseKey(key))
    if (value !== undefined) return { value }
    throw new StackError('ERR_NOT_FOUND', `${target} has no value for ${key}`, {
      hint: 'without a value, a node uses its default',
    })
  }),

  why: withRequest({ node: v.string(), key: optionalText }, ({ node, key }, view) =>
    explainValues(view, node, key),
  ),

  diff: withRequest({ target: v.string(), other: optionalText }, ({ target, other }, view) => {
    const file = fileOf(view, target)
    const edits =
      other === undefined
        ? fileEdits(nodeNamed(view, target).own, file)
        : fileEdits(file, fileOf(view, other))
    return {
      edits: edits
        .map(one => displayEdit(view.features, one, 0))
        .map(({ path, ...values }) => ({ key: keyText(path), ...values })),
    }
  }),

  since: withRequest({ change: v.number() }, ({ change }, view) => {
    const { config } = view.ledger
    if (change !== 0) changeByNumber(view.ledger, change)
    else if (view.ledger.history.length > 0) changeByNumber(view.ledger, 1)
    const later = changesOf(view).filter(({ number }) => number > change)
    const old = later.reduce((all, { edits }) => applyDocumentEdits(all, invertEdits(edits)), config)
    return { lines: editLines(view.features, documentEdits(old, config)) }
  }),

  history: withRequest(
    {
      target: optionalText,
      key: optionalText,
      limit: v.optional(v.number(), 20),
      change: v.optional(v.number()),
    },
    ({ target, key, limit, change }, view) => {
      const found =
        change === undefined ? changesOf(view, target, key) : [changeByNumber(view.ledger, change)]
      if (found.length === 0 && target !== undefined) {
        if (/^\d+$/.test(target) && !view.nodes.has(target))
          throw new StackError('ERR_NOT_FOUND', unknownNodesText(view, [target]), {
            hint: `for the change with this number, run "putnext config history --change ${target}"`,
          })
        requireMatch(view, parseTarget(target))
      }
      const changes = found.slice(0, limit).map(one => {
        const lines = editLines(view.features, one.edits)
        return {
          ...changeHeader(one),
          summary: one.summary,
          message: one.message ?? null,
          reached: one.reached,
          lines:
            change !== undefined || lines.length <= 10
              ? lines
              : [...lines.slice(0, 9), `and ${one.edits.length - 9} more`],
          /** The stored change with its signatures. */
          record:
            change === undefined
              ? undefined
              : { ...one, edits: one.edits.map(edit => displayEdit(view.features, edit)) },
        }
      })
      return { changes }
    },
  ),

  groups: withRequest({ node: optionalText }, ({ node: named }, view) => {
    const { resolver, nodes } = view
    const counts = new Map<string, number>()
    for (const node of nodes.values())
      for (const name of resolver.groupsOf(node)) counts.set(name, (counts.get(name) ?? 0) + 1)
    const all = new Set([ALL, ...Object.keys(resolver.config.groups ?? {}).sort()])
    const groups = [...(named === undefined ? all : resolver.groupsOf(nodeNamed(view, named)))].map(name => {
      const group: ConfigGroup = resolver.layerOf(['groups', name])
      const { include = [], priority = 0, local = [], values = {} } = group
      const select = selectorOf(name, group) ?? null
      return {
        name,
        select,
        include,
        priority,
        local,
        keys: Object.keys(values),
        nodes: counts.get(name) ?? 0,
      }
    })
    return { groups, ownLabels: resolver.config.ownLabels ?? [] }
  }),

  export: withRequest({}, (_, { ledger }) => ({
    document: { version: 1, ...(JSON.parse(canonicalText(ledger.config)) as object) },
  })),
}
