/**
 * Plain values of a YAML document. The library makes the values and applies merge keys. Two things are done here first:
 *
 * - Aliases are replaced and counted. The library searches all anchors and aliases again for each alias, which is
 *   quadratic, and its limit counts uses of an anchor, not the size or depth of the result.
 * - Mistakes are found with their positions. The library's errors about aliases and merge keys have none, and its check
 *   for duplicate keys compares each key with all others.
 */

import {
  type Document,
  isAlias,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  Scalar,
  visit,
  type YAMLMap,
} from 'yaml'
import { type ExpansionBudget, overBudget, VALUE_CHARACTERS } from './budget.ts'
import { formsAt, isClosed, type KeyPath } from './schema-keys.ts'
import { DEPTH_MAX, PROBLEMS_MAX, type YamlFault } from './yaml-syntax.ts'

/** Prefix of keys under which users keep comments and anchors. */
const EXTENSION_PREFIX = 'x-'

/** A word that YAML changes by reading it as a number or boolean, such as `22.10`, `007` or `True`. */
class SpelledValue {
  readonly value: unknown
  readonly text: string

  constructor({ value, source }: Scalar) {
    this.value = value
    this.text = source!
  }

  /** True if a number cannot hold the digits, as those of a long identifier or of the digest `12e3456`. */
  get overflows(): boolean {
    if (/^[+-]?\d+$/.test(this.text)) return !Number.isSafeInteger(this.value)
    return /\d/.test(this.text) && !Number.isFinite(this.value)
  }
}

/** Most values that all aliases in a file may expand to. Settings shared by 256 nodes need a few thousand. */
const REPEATED_MAX = 250_000

type Report = (at: number, message: string) => void

const offsetOf = (node: unknown): number => (node as Node | null)?.range?.[0] ?? 0

const isExtension = (node: unknown): boolean =>
  isPair(node) && isScalar(node.key) && String(node.key.value).startsWith(EXTENSION_PREFIX)

/** An `x-` key that defines an anchor is no name, wherever it stands. */
const isTemplate = (pair: Pair): boolean =>
  isExtension(pair) &&
  Boolean((pair.value as Node | null)?.anchor) &&
  offsetOf(pair.value) > offsetOf(pair.key)

/** @returns a value for {@link plainValue} */
export function readValues(
  parsed: Document,
  budget: ExpansionBudget,
): {
  readonly value: unknown
  readonly errors: readonly YamlFault[]
} {
  const errors: YamlFault[] = []
  const report: Report = (offset, message) => {
    if (errors.length < PROBLEMS_MAX) errors.push({ offset, message })
  }
  // Work on a copy: the original keeps its aliases, so that later messages point to where a value is used.
  const document = parsed.clone()
  // Else the library warns of keys that are collections, which may stand under an extension.
  document.options.logLevel = 'error'
  const nodes = replaceAliases(document, budget, report)
  for (const node of nodes) if (isMap(node)) checkKeys(node, report)
  for (const node of [...nodes].filter(isScalar)) {
    const { value, source, tag } = node
    if (['number', 'boolean'].includes(typeof value) && !tag && String(value) !== source)
      node.value = new SpelledValue(node)
    // YAML 1.1 has dates, and no setting is one.
    if (typeof value === 'object' && value !== null && !tag) node.value = source
  }
  return { value: errors.length > 0 ? null : document.toJS(), errors }
}

/**
 * Settles what only the schema can decide. An `x-` key is a comment beside fixed keys, but a name where the user
 * chooses the keys. `007` is text where text is expected.
 * @param prefersText - `007` is also text where the schema does not say
 */
export function plainValue(read: unknown, schema: unknown, path: KeyPath, prefersText: boolean): unknown {
  if (read instanceof SpelledValue) {
    const types = formsAt(schema, path).map(({ type, literal }) =>
      type === 'literal' ? typeof literal : type,
    )
    // A label takes all three types, and makes text of them.
    const isLabel = ['string', 'number', 'boolean'].every(type => types.includes(type))
    const isText =
      isLabel ||
      (!types.includes(typeof read.value) && (prefersText || read.overflows || types.includes('string')))
    return isText ? read.text : read.value
  }
  if (typeof read !== 'object' || read === null) return read
  const inner = (value: unknown, key: string | number) =>
    plainValue(value, schema, [...path, key], prefersText)
  if (Array.isArray(read)) return read.map(inner)
  const isComment = (key: string): boolean =>
    key.startsWith(EXTENSION_PREFIX) && isClosed(formsAt(schema, path))
  return Object.fromEntries(
    Object.entries(read).flatMap(([key, value]) => (isComment(key) ? [] : [[key, inner(value, key)]])),
  )
}

/** Replaces each alias with the node that it names. @returns the set of all nodes */
function replaceAliases(document: Document, budget: ExpansionBudget, report: Report): Set<Node> {
  const nodes = new Set<Node>()
  const anchors = new Map<string, Node>()
  let repeated = 0
  let aliasAt = 0
  const stop = (message: string): symbol => {
    report(aliasAt, message)
    return visit.BREAK
  }
  visit(document, {
    Node(role, node, path) {
      if (isAlias(node)) {
        aliasAt = offsetOf(node)
        const named = anchors.get(node.source)
        if (named === undefined) return report(aliasAt, `there is no anchor &${node.source} in front of this`)
        // The visit continues into the returned node, and so counts and measures it.
        return path.includes(named)
          ? report(aliasAt, `*${node.source} is inside the value that it refers to`)
          : named
      }
      if (role === 'key' && isCollection(node) && !path.some(isExtension))
        report(offsetOf(node), 'a key must be a word or a number')
      if (node.tag?.startsWith('!') && !path.some(isExtension))
        report(offsetOf(node), 'YAML reads a word that begins with ! as a tag: put the text in quotes')
      if (!nodes.has(node)) {
        nodes.add(node)
        if (node.anchor !== undefined) anchors.set(node.anchor, node)
      } else if (role !== 'key' && ++repeated > REPEATED_MAX)
        return stop(`too much is repeated by aliases: at most ${REPEATED_MAX} values`)
      else if (!budget.spend(1 + (isScalar(node) ? String(node.value).length / VALUE_CHARACTERS : 0)))
        return stop(overBudget('this alias', 'repeat less text'))
      const isTooDeep = isCollection(node) && path.filter(isCollection).length >= DEPTH_MAX
      return isTooDeep ? stop(`nested too deeply: at most ${DEPTH_MAX} levels`) : undefined
    },
  })
  return nodes
}

function checkKeys(map: YAMLMap, report: Report): void {
  const names = new Set<string>()
  for (const pair of map.items) {
    const { key, value } = pair
    if (!isScalar(key)) continue
    const name = key.source ?? ''
    // The library reads the merge key `<<` as a symbol.
    if (typeof key.value === 'symbol') {
      if (!(isSeq(value) ? value.items : [value]).every(source => isMap(source) || isAlias(source)))
        report(Math.max(offsetOf(key), offsetOf(value)), '<< takes a mapping, or a list of them')
    } else if (names.has(name))
      report(offsetOf(key), `keys must be unique: ${JSON.stringify(name)} is here already`)
    else {
      names.add(name)
      // A key is text: the node 007 is not the node 7.
      if (key.value !== name) pair.key = new Scalar(name)
    }
  }
  map.items = map.items.filter(pair => !isTemplate(pair))
}
