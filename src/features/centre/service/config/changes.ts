/** Turns the requests of `putnext config` into changes. It is pure: `part.ts` checks the changes and stores them. */

import * as v from 'valibot'
import type { Features } from '../../../../node/features.ts'
import { withoutSecrets } from '../../../../node/services/option-effects.ts'
import { byName } from '../../../../node/services/options.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { suggestion } from '../../../../stack/base/text/did-you-mean.ts'
import type { KnownNode } from '../server/parts.ts'
import {
  ALL,
  type ConfigDocument,
  type ConfigTarget,
  documentSchema,
  expandRanges,
  groupSchema,
  isSelector,
  nodeSettingsSchema,
  ownLabelsSchema,
  parseOrThrow,
  parseTarget,
  targetText,
} from './document.ts'
import { applyDocumentEdits, type ConfigChange, type ConfigLedger, type PastChange } from './ledger.ts'
import { longForm } from './node-file.ts'
import type { ConfigResolver } from './resolver.ts'
import {
  editsBetween,
  entryOf,
  isSame,
  isTree,
  keyText,
  parseKey,
  startsWith,
  type TreeEdit,
  type TreePath,
  type ValueTree,
  valueAt,
  withValue,
} from './tree.ts'
import { requireMatch } from './unmatched.ts'

/** Largest number of keys in one request. */
const KEYS_MAX = 256
/** Largest number of edits that are shown, and of characters in each value. */
const [LINES_MAX, VALUE_TEXT_MAX] = [1_000, 2_000]

/** All that requests read. */
export interface ConfigView {
  readonly features: Features
  readonly ledger: ConfigLedger
  readonly resolver: ConfigResolver
  readonly nodes: ReadonlyMap<string, KnownNode>
}

/** Validates a request. @throws StackError `ERR_BAD_CONFIG` */
export const withRequest =
  <Entries extends v.ObjectEntries, Result>(
    entries: Entries,
    run: (request: v.InferOutput<v.ObjectSchema<Entries, undefined>>, view: ConfigView) => Result,
  ) =>
  (request: unknown, view: ConfigView): Result =>
    run(parseOrThrow(v.object(entries), request, 'the request'), view)

export const valueText = (value: unknown): string => {
  const text = value === undefined ? '(none)' : JSON.stringify(value)
  return text.length > VALUE_TEXT_MAX ? `${text.slice(0, VALUE_TEXT_MAX)}… (${text.length} characters)` : text
}

/** @param depth - the number of words of the edit's path that precede a node's file: 3 in the document */
export const displayEdit = (features: Features, { path, before, after }: TreeEdit, depth = 3): TreeEdit => ({
  path,
  before: withoutSecrets(features, before, path.slice(depth)),
  after: withoutSecrets(features, after, path.slice(depth)),
})

/** Describes edits of the document, one in each line. */
export function editLines(features: Features, edits: readonly TreeEdit[]): string[] {
  const lines = edits.slice(0, LINES_MAX).map(edit => {
    const { path, before, after } = displayEdit(features, edit)
    const [section, name, ...rest] = path
    const key = keyText(rest[0] === 'values' ? rest.slice(1) : rest)
    const location =
      name === undefined ? section : `${targetText([section as ConfigTarget[0], name])}  ${key}`.trimEnd()
    return `${location}: ${valueText(before)} -> ${valueText(after)}`
  })
  return edits.length > LINES_MAX ? [...lines, `and ${edits.length - LINES_MAX} more`] : lines
}

/** The edits between two documents. An empty document has no leaf. */
export const documentEdits = (a: ConfigDocument, b: ConfigDocument): TreeEdit[] =>
  editsBetween(a, b).filter(({ path }) => path.length > 0)

export const invertEdits = (edits: readonly TreeEdit[]): TreeEdit[] =>
  edits.map(({ path, before, after }) => ({ path, before: after, after: before }))

/** Applies edits that were made for an earlier document. @throws StackError `ERR_CONFLICT` if one no longer fits */
export function applyEditsStrictly(config: ConfigDocument, edits: readonly TreeEdit[]): ConfigDocument {
  const next = applyDocumentEdits(config, edits)
  const byKey = (all: readonly TreeEdit[]) => new Map(all.map(edit => [JSON.stringify(edit.path), edit]))
  const [wanted, applied] = [byKey(edits), byKey(documentEdits(config, next))]
  // An entry without content comes and goes with the other edits in it.
  const isEmptyEntry = ({ path, before, after }: TreeEdit): boolean =>
    path.length === 2 && isTree(before ?? after)
  const [, stale] =
    [...wanted, ...applied].find(
      ([key, edit]) => !isEmptyEntry(edit) && !isSame(wanted.get(key), applied.get(key)),
    ) ?? []
  if (stale === undefined) return next
  throw new StackError('ERR_CONFLICT', `${keyText(stale.path)} has been changed since`, {
    hint: '"putnext config history" shows the later change; undo that first, or make this change anew',
  })
}

/** Reads a target that must exist, unless it is a node or a list of labels. @throws StackError `ERR_NOT_FOUND` */
export function resolveTarget({ ledger: { config }, nodes }: ConfigView, text: string): ConfigTarget {
  const target = parseTarget(text)
  const [section, name] = target
  const isGroup = entryOf(config.groups, name) !== undefined
  if (section === 'groups' && !isGroup && name !== ALL && !isSelector(name))
    throw new StackError(
      'ERR_NOT_FOUND',
      `there is no group ${name}${suggestion(name, Object.keys(config.groups ?? {}))}`,
      {
        hint: `make it with "putnext config group ${name} --select LABEL=VALUE"`,
      },
    )
  if (text === name && section === 'nodes' && isGroup && !nodes.has(name) && !valueAt(config, target))
    throw new StackError('ERR_NOT_FOUND', `no node ${name} has reported to the centre`, {
      hint: `write group:${name} for the group, or node:${name} for a node that will come`,
    })
  return target
}

/** Returns the edits of one entry. A group with a name of its own stays when it is empty, since others may include it. */
function entryEdits(
  config: ConfigDocument,
  target: ConfigTarget,
  change: (entry: ValueTree) => unknown,
): TreeEdit[] {
  const [section, name] = target
  const before = valueAt(config, target) as ValueTree | undefined
  const schema = section === 'groups' ? groupSchema : nodeSettingsSchema
  const after = parseOrThrow(schema, change(before ?? {}) ?? {}, targetText(target))
  const isRetained =
    Object.keys(after).length > 0 || (section === 'groups' && name !== ALL && !isSelector(name))
  return editsBetween(before, isRetained ? after : undefined, target)
}

/** As {@link entryEdits}, for a target that may be a range of nodes. */
const targetEdits = (view: ConfigView, text: string, change: (entry: ValueTree) => unknown): TreeEdit[] =>
  expandRanges([text]).flatMap(one => entryEdits(view.ledger.config, resolveTarget(view, one), change))

function withKey(values: unknown, path: TreePath, value: unknown): unknown {
  const list = path.findIndex((_, at) => Array.isArray(valueAt(values, path.slice(0, at))))
  if (list > 0)
    throw new StackError('ERR_BAD_ARGUMENT', `${keyText(path.slice(0, list))} is a list: set it as a whole`)
  return longForm((withValue(values, path, value) ?? {}) as ValueTree)
}

/** The changes that concern a target, and a key if one is given; the latest first. A node's include those of its groups. */
export function changesOf(view: ConfigView, text?: string, key?: string): PastChange[] {
  const changes = view.ledger.history.map(({ change }) => change).reverse()
  if (text === undefined) return changes
  const target = parseTarget(text)
  const node = target[0] === 'nodes' ? view.nodes.get(target[1]) : undefined
  const inside = key === undefined ? [] : ['values', ...parseKey(key)]
  const paths = (node === undefined ? [target] : view.resolver.targetsOf(node)).map(one => [
    ...one,
    ...inside,
  ])
  const concerns = ({ path }: TreeEdit): boolean =>
    paths.some(one => startsWith(path, one) || startsWith(one, path))
  return changes.filter(
    ({ edits, restart }) =>
      edits.some(concerns) || (key === undefined && node && restart?.includes(node.name)),
  )
}

export function changeByNumber({ history }: ConfigLedger, number: number): PastChange {
  const found = history.find(({ change }) => change.number === number)
  if (found !== undefined) return found.change
  throw new StackError('ERR_NOT_FOUND', `the history has no change ${number}`, {
    hint: '"putnext config history" lists the changes that it keeps',
  })
}

/** Repeated undoing goes further back: it skips the undos, and the changes that they took back. */
function lastToUndo(view: ConfigView, target?: string, key?: string): PastChange {
  const undone = new Set<number>()
  for (const { number, undoes } of changesOf(view))
    if (undoes !== undefined && !undone.has(number)) undone.add(undoes)
  const found = changesOf(view, target, key).find(
    ({ number, undoes, edits }) => undoes === undefined && !undone.has(number) && edits.length > 0,
  )
  if (found !== undefined) return found
  if (target !== undefined && /^\d+$/.test(target))
    throw new StackError(
      'ERR_NOT_FOUND',
      `${target} is read as a node's name, and no change concerns that node`,
      {
        hint: `for the change with this number, run "putnext config undo --change ${target}"`,
      },
    )
  if (target !== undefined) requireMatch(view, parseTarget(target))
  throw new StackError('ERR_NOT_FOUND', 'the history has no such change that could be undone', {
    hint: '"putnext config history" lists the changes, and --change N rolls one back',
  })
}

const texts = v.pipe(v.array(v.string()), v.maxLength(KEYS_MAX))
export const optionalText = v.optional(v.string())

/** By the second word of the command. */
export const CHANGES: Readonly<Record<string, (request: unknown, view: ConfigView) => ConfigChange>> = {
  set: withRequest(
    {
      target: v.string(),
      values: v.pipe(v.array(v.tuple([v.string(), v.unknown()])), v.maxLength(KEYS_MAX)),
    },
    ({ target, values }, view) => ({
      summary: `set ${target}`,
      edits: targetEdits(view, target, entry => ({
        ...entry,
        values: values.reduce((all, [key, value]) => withKey(all, parseKey(key), value), entry['values']),
      })),
    }),
  ),

  unset: withRequest({ target: v.string(), keys: texts }, ({ target, keys }, view) => ({
    summary: `unset ${target}`,
    edits: targetEdits(view, target, entry => {
      const missing = keys.find(key => valueAt(entry['values'], parseKey(key)) === undefined)
      if (missing !== undefined)
        throw new StackError('ERR_NOT_FOUND', `the centre has no value of ${missing} for ${target} itself`, {
          hint: `"putnext config why NODE ${missing}" shows its source; the value null removes a key of a weaker source`,
        })
      return keys.reduce<unknown>(
        (all, key) => withValue(all, ['values', ...parseKey(key)], undefined),
        entry,
      )
    }),
  })),

  label: withRequest(
    { nodes: v.array(v.string()), labels: byName(v.string(), v.nullable(v.string())) },
    ({ nodes, labels }, view) => ({
      summary: 'label',
      edits: expandRanges(nodes).flatMap(name =>
        entryEdits(view.ledger.config, parseTarget(`node:${name}`), entry =>
          Object.entries(labels).reduce<unknown>(
            (all, [label, value]) => withValue(all, ['labels', label], value ?? undefined),
            entry,
          ),
        ),
      ),
    }),
  ),

  group: withRequest(
    {
      name: v.string(),
      remove: v.optional(v.boolean()),
      settings: v.optional(byName(v.string(), v.unknown())),
    },
    ({ name, remove, settings }, view) => {
      const text = `group:${name.replace(/^group:/, '')}`
      const { config } = view.ledger
      const target = remove ? resolveTarget(view, text) : parseTarget(text)
      return {
        summary: `${remove ? 'remove ' : ''}group ${target[1]}`,
        edits: remove
          ? editsBetween(valueAt(config, target), undefined, target)
          : entryEdits(config, target, entry => ({ ...entry, ...settings })),
      }
    },
  ),

  local: withRequest({ target: v.string(), keys: texts }, ({ target, keys }, view) => ({
    summary: `local ${target}`,
    edits: targetEdits(view, target, entry => ({ ...entry, local: keys })),
  })),

  'own-labels': withRequest({ labels: ownLabelsSchema }, ({ labels }, { ledger }) => ({
    summary: 'own-labels',
    edits: editsBetween(ledger.config.ownLabels, labels.length === 0 ? undefined : labels, ['ownLabels']),
  })),

  apply: withRequest({ document: v.unknown() }, ({ document }, { ledger }) => ({
    summary: 'apply',
    edits: documentEdits(ledger.config, parseOrThrow(documentSchema, document, 'the document')),
  })),

  undo: withRequest(
    { target: optionalText, key: optionalText, change: v.optional(v.number()) },
    ({ target, key, change }, view) => {
      const { number, edits } =
        change === undefined ? lastToUndo(view, target, key) : changeByNumber(view.ledger, change)
      if (edits.length === 0)
        throw new StackError('ERR_BAD_ARGUMENT', `change ${number} is a restart, which is final`)
      const { config } = view.ledger
      return {
        summary: `undo ${number}`,
        undoes: number,
        edits: documentEdits(config, applyEditsStrictly(config, invertEdits(edits))),
      }
    },
  ),

  restart: withRequest(
    { target: v.string(), only: v.optional(v.array(v.string())) },
    ({ target, only }, view) => {
      const [wanted, allowed] = [
        expandRanges([target]).map(one => resolveTarget(view, one)),
        only && new Set(only),
      ]
      for (const one of wanted) requireMatch(view, one)
      const nodes = [...view.nodes.values()].filter(
        node =>
          node.isPresent &&
          node.report.pending.length > 0 &&
          (allowed?.has(node.name) ?? true) &&
          wanted.some(one => view.resolver.covers(one, node)),
      )
      return { summary: `restart ${target}`, edits: [], restart: nodes.map(({ name }) => name).sort() }
    },
  ),
}
