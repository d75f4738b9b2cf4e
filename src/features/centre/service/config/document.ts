/** The centre's configuration as one document: groups, single nodes, and their values. `config export` prints it. */

import * as v from 'valibot'
import { byName } from '../../../../node/services/options.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { NAME_RANGE, spellOutRange } from '../../../../stack/base/text/name-range.ts'
import type { Labels, NodeFile } from '../protocol/messages.ts'
import { longForm, OWN_KEYS } from './node-file.ts'
import { entryOf, isTree, keyText, parseKey, type ValueTree, valueAt } from './tree.ts'

const GROUPS_MAX = 1_000
const NODES_MAX = 50_000
/** Largest number of labels of a node, and of entries in each list. */
const LIST_MAX = 64
const VALUE_DEPTH_MAX = 32

/** The group of all nodes. */
export const ALL = 'all'
/** The label whose values are the groups in a node's certificate. */
export const CERTIFICATE_LABEL = 'group'

export interface ConfigLayer {
  readonly values?: NodeFile
  /** Keys for which a node's own file wins. */
  readonly local?: readonly string[]
}

export interface ConfigGroup extends ConfigLayer {
  /** The labels that a member has; a list admits each of its values. Without it, the group is only for including. */
  readonly select?: Readonly<Record<string, string | readonly string[]>>
  readonly include?: readonly string[]
  readonly priority?: number
}

export interface NodeSettings extends ConfigLayer {
  readonly labels?: Labels
}

/** An empty map or list is always left out, so that a configuration has only one form. */
export interface ConfigDocument {
  /** Labels that a node's own file may set under `trust`. */
  readonly ownLabels?: readonly string[]
  readonly groups?: Readonly<Record<string, ConfigGroup>>
  readonly nodes?: Readonly<Record<string, NodeSettings>>
}

const WORD = '[A-Za-z0-9][\\w.@+-]{0,63}'
const WORD_FORM = 'must be 1 to 64 letters, digits and _ . @ + -'
const SELECTOR = new RegExp(`^${WORD}=${WORD}(?:,${WORD}=${WORD}){0,7}$`)

const word = v.pipe(v.string(WORD_FORM), v.regex(new RegExp(`^${WORD}$`), WORD_FORM))
const labelValue = v.pipe(
  v.union([v.string(), v.number(), v.boolean()], WORD_FORM),
  v.transform(String),
  word,
)
const listOf = <T extends v.GenericSchema>(item: T) => v.pipe(v.array(item), v.maxLength(LIST_MAX))

/** The limit keeps the search quick. */
const isRange = (text: string): boolean => text.length <= 64 && NAME_RANGE.test(text)

const nodeName = v.pipe(
  v.string(),
  v.regex(/^[a-z0-9](?:[a-z0-9.-]{0,30}[a-z0-9])?$/, 'is not a name of a node'),
  v.check(name => !isRange(name), 'is a range: name one node here'),
)
const groupName = v.pipe(
  v.string(),
  v.check(name => v.is(word, name) || SELECTOR.test(name), `${WORD_FORM}, or labels as role=web`),
)

function isPlain(value: unknown, depth = 0): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value !== 'object' || value === null) return true
  if (depth === VALUE_DEPTH_MAX || Object.hasOwn(value, '__proto__')) return false
  return Object.values(value).every(inner => isPlain(inner, depth + 1))
}

/** Returns the first key that only a node's own file can set, or that would replace such keys as a whole. */
function ownKeyIn(values: NodeFile): string | undefined {
  const whole = ['trust', 'modules'].find(key => key in values && !isTree(values[key]))
  return whole ?? OWN_KEYS.filter(path => valueAt(values, path) !== undefined).map(keyText)[0]
}

function isKey(text: string): boolean {
  try {
    return parseKey(text).length > 0
  } catch {
    return false
  }
}

const withoutEmpty = (entry: object): ValueTree =>
  Object.fromEntries(
    Object.entries(entry).filter(([, value]) =>
      typeof value === 'object' ? Object.keys(value).length > 0 : value !== undefined && value !== 0,
    ),
  )

const layerEntries = {
  values: v.optional(
    v.pipe(
      v.custom<NodeFile>(isTree, 'must be a mapping, as in a node file'),
      v.check(values => isPlain(values), `must be plain values, at most ${VALUE_DEPTH_MAX} levels deep`),
      v.transform(longForm),
      v.check(
        values => ownKeyIn(values) === undefined,
        ({ input }) => `the centre cannot set ${ownKeyIn(input)}: it comes from each node's own file`,
      ),
    ),
  ),
  local: v.optional(listOf(v.pipe(v.string(), v.check(isKey, 'must be a key, as tcp.ecn')))),
}

export const groupSchema = v.pipe(
  v.strictObject({
    select: v.optional(
      v.pipe(
        byName(word, v.union([labelValue, listOf(labelValue)], `${WORD_FORM}, or a list of such`)),
        v.maxEntries(LIST_MAX),
      ),
    ),
    include: v.optional(listOf(groupName)),
    priority: v.optional(v.pipe(v.number(), v.safeInteger())),
    ...layerEntries,
  }),
  v.transform(group => withoutEmpty(group) as ConfigGroup),
)

const ownLabel = v.pipe(
  word,
  v.check(name => name !== CERTIFICATE_LABEL, `the label ${CERTIFICATE_LABEL} comes from certificates only`),
)

export const nodeSettingsSchema = v.pipe(
  v.strictObject({
    labels: v.optional(v.pipe(byName(ownLabel, labelValue), v.maxEntries(LIST_MAX))),
    ...layerEntries,
  }),
  v.transform(node => withoutEmpty(node) as NodeSettings),
)

export const ownLabelsSchema = listOf(ownLabel)

export const documentSchema = v.pipe(
  v.strictObject({
    version: v.literal(1, 'must be 1'),
    ownLabels: v.optional(ownLabelsSchema),
    groups: v.optional(byName(groupName, groupSchema)),
    nodes: v.optional(byName(nodeName, nodeSettingsSchema)),
  }),
  v.transform(
    ({ ownLabels, groups, nodes = {} }) =>
      withoutEmpty({ ownLabels, groups, nodes: withoutEmpty(nodes) }) as ConfigDocument,
  ),
)

/** @throws StackError `ERR_BAD_CONFIG` */
export function parseOrThrow<T extends v.GenericSchema>(
  schema: T,
  value: unknown,
  subject: string,
): v.InferOutput<T> {
  const result = v.safeParse(schema, value, { abortEarly: true })
  if (result.success) return result.output
  const [issue] = result.issues
  const where = v.getDotPath(issue)
  throw new StackError('ERR_BAD_CONFIG', `${subject}: ${where === null ? '' : `${where}: `}${issue.message}`)
}

/** The place of a group or of a node in the document. */
export type ConfigTarget = readonly [section: 'groups' | 'nodes', name: string]

export const isSelector = (name: string): boolean => name.includes('=')

/** Replaces each range of nodes, as `web1..5`, with its names. @throws StackError `ERR_BAD_ARGUMENT` */
export function expandRanges(targets: readonly string[]): string[] {
  let left = NODES_MAX
  const all = targets.flatMap(text => {
    if (text.startsWith('group:') || isSelector(text) || !isRange(text)) return text
    const names = spellOutRange(text, left)
    left -= names.length
    if (names.length > 0) return names
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `${text}: a range counts upwards, and has at most ${NODES_MAX} nodes`,
    )
  })
  return [...new Set(all)]
}

/** Reads `all`, `group:NAME`, `LABEL=VALUE,…`, `node:NAME` or `NAME`. @throws StackError `ERR_BAD_CONFIG` */
export function parseTarget(text: string): ConfigTarget {
  const subject = JSON.stringify(text)
  if (text !== ALL && !text.startsWith('group:') && !isSelector(text))
    return ['nodes', parseOrThrow(nodeName, text.replace(/^node:/, ''), subject)]
  const name = parseOrThrow(groupName, text.replace(/^group:/, ''), subject)
  return ['groups', name.split(',').sort().join(',')]
}

export function targetText([section, name]: ConfigTarget): string {
  if (section === 'nodes') return name === ALL ? `node:${name}` : name
  return name === ALL || isSelector(name) ? name : `group:${name}`
}

/** A group whose name is a list of labels selects by its name. */
export const selectorOf = (name: string, group: ConfigGroup | undefined): ConfigGroup['select'] =>
  isSelector(name) ? Object.fromEntries(name.split(',').map(pair => pair.split('='))) : group?.select

/**
 * Lists groups with all that they include, each once, and each after those that it includes.
 * @throws StackError `ERR_BAD_CONFIG` for a loop, or a group that does not exist
 */
export function withIncluded({ groups }: ConfigDocument, names: readonly string[]): string[] {
  const done = new Set<string>()
  const visit = (name: string, above: readonly string[]): void => {
    if (done.has(name)) return
    if (above.includes(name)) {
      const loop = [...above.slice(above.indexOf(name)), name].join(' -> ')
      throw new StackError('ERR_BAD_CONFIG', `groups include each other in a loop: ${loop}`, {
        hint: 'move their common values into a further group, and include that one',
      })
    }
    const group = entryOf(groups, name)
    if (group === undefined && name !== ALL && above.length > 0)
      throw new StackError(
        'ERR_BAD_CONFIG',
        `the group ${above.at(-1)} includes ${name}, which would not exist`,
      )
    for (const included of group?.include ?? []) visit(included, [...above, name])
    done.add(name)
  }
  for (const name of names) visit(name, [])
  return [...done]
}

/** Finds the mistakes that no single entry shows. @throws StackError `ERR_BAD_CONFIG` */
export function checkDocument(config: ConfigDocument): void {
  const refuse = (message: string): never => {
    throw new StackError('ERR_BAD_CONFIG', message)
  }
  const groups = Object.entries(config.groups ?? {})
  if (groups.length > GROUPS_MAX) refuse(`a centre has at most ${GROUPS_MAX} groups`)
  if (Object.keys(config.nodes ?? {}).length > NODES_MAX)
    refuse(`a centre has values of at most ${NODES_MAX} nodes`)
  for (const [name, { select, priority }] of groups) {
    if (select !== undefined && (name === ALL || isSelector(name)))
      refuse(`the group ${name} cannot have "select": its name selects its nodes`)
    if (priority !== undefined && name === ALL)
      refuse('the group all cannot have a priority: every other group wins')
    const sorted = parseTarget(`group:${name}`)[1]
    if (sorted !== name) refuse(`write the labels of the group ${name} in alphabetical order: ${sorted}`)
  }
  withIncluded(config, Object.keys(config.groups ?? {}))
}
