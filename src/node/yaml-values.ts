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
  visit,
  type YAMLMap,
} from 'yaml'
import { UNREADABLE } from '../host/text-file.ts'
import { DEPTH_MAX, PROBLEMS_MAX, type YamlFault } from './yaml-syntax.ts'

/** Prefix of keys that are left out everywhere: users keep comments and anchors under them. */
const EXTENSION_PREFIX = 'x-'

/** Most values that all aliases in a file may expand to. Settings shared by 256 nodes need a few thousand. */
const REPEATED_MAX = 250_000

type Report = (at: number, message: string) => void

const offsetOf = (node: unknown): number => (node as Node | null)?.range?.[0] ?? 0

const isExtension = (node: unknown): boolean =>
  isPair(node) && isScalar(node.key) && String(node.key.value).startsWith(EXTENSION_PREFIX)

export function readValues(parsed: Document): {
  readonly value: unknown
  readonly faults: readonly YamlFault[]
} {
  const faults: YamlFault[] = []
  const report: Report = (offset, message) => {
    if (faults.length < PROBLEMS_MAX) faults.push({ offset, message })
  }
  // Work on a copy: the original keeps its aliases, so that later messages point to where a value is used.
  const document = parsed.clone()
  // Else the library warns of keys that are collections, which may stand under an extension.
  document.options.logLevel = 'error'
  for (const node of replaceAliases(document, report))
    if (isMap(node)) checkKeys(node, report)
    else if (isScalar(node) && String(node.value).includes(UNREADABLE))
      report(offsetOf(node), 'a character here is not readable: save the file as UTF-8')
  if (faults.length > 0) return { value: null, faults }
  const reviver = (key: unknown, value: unknown) =>
    String(key).startsWith(EXTENSION_PREFIX) ? undefined : value
  return { value: document.toJS({ reviver }), faults }
}

/** Replaces each alias with the node that it names. @returns the set of all nodes */
function replaceAliases(document: Document, report: Report): Set<Node> {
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
          ? report(aliasAt, `*${node.source} stands within what it refers to`)
          : named
      }
      if (role === 'key' && isCollection(node) && !path.some(isExtension))
        report(offsetOf(node), 'a key must be a word or a number')
      if (!nodes.has(node)) {
        nodes.add(node)
        if (node.anchor !== undefined) anchors.set(node.anchor, node)
      } else if (role !== 'key' && ++repeated > REPEATED_MAX)
        return stop(`too much is repeated by aliases: at most ${REPEATED_MAX} values`)
      const isTooDeep = isCollection(node) && path.filter(isCollection).length >= DEPTH_MAX
      return isTooDeep ? stop(`nested too deeply: at most ${DEPTH_MAX} levels`) : undefined
    },
  })
  return nodes
}

function checkKeys(map: YAMLMap, report: Report): void {
  const names = new Set<string>()
  for (const { key, value } of map.items) {
    if (!isScalar(key)) continue
    const name = String(key.value ?? '')
    // The library reads the merge key `<<` as a symbol.
    if (typeof key.value === 'symbol') {
      if (!(isSeq(value) ? value.items : [value]).every(source => isMap(source) || isAlias(source)))
        report(Math.max(offsetOf(key), offsetOf(value)), '<< takes a mapping, or a list of them')
    } else if (names.has(name))
      report(offsetOf(key), `keys must be unique: ${JSON.stringify(name)} is here already`)
    else names.add(name)
  }
}
