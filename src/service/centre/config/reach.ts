/** Finds the nodes that a change reaches, and refuses a change that would give any node a file with mistakes. */
import { StackError } from '../../../base/errors.ts'
import type { NodeFile } from '../protocol/messages.ts'
import type { KnownNode } from '../server/parts.ts'
import { type ConfigTarget, targetText } from './document.ts'
import { longForm, nodeFileOf, packagesIn } from './node-file.ts'
import { type ConfigResolver, cached, type NodeValues } from './resolver.ts'
import { editsBetween, isTree, keyText, parseKey, startsWith, type ValueTree } from './tree.ts'

/** Keys that no check compares with another key. A change of these is checked once for all nodes with equal values. */
const INDEPENDENT_KEYS = ['arena', 'dns', 'guard', 'hosts', 'limits', 'seed', 'tcp']
/** Number of checked files after which the centre first does its other work. */
const CHECKS_PER_TURN = 100
/** Largest number of mistakes in one error, and of nodes with mistakes after which the check ends. */
const [MISTAKES_MAX, REFUSING_MAX] = [10, 4]

export interface ChangeChecks {
  mistakesOf(file: NodeFile): readonly string[]
  hasPackage(name: string): boolean
  /** Returns the differing keys that a running node cannot apply, as `arena.size` or `links`. */
  restartKeysOf(before: NodeFile, after: NodeFile): readonly string[]
  pause(): Promise<void>
}

/** The effect of a change on some nodes. */
export interface ChangeEffect {
  readonly nodes: string[]
  /** Keys whose values change. */
  readonly keys: readonly string[]
  /** The part of `keys` that applies only after a restart. */
  readonly restart: readonly string[]
}

export const namesText = (names: readonly string[], most = 4): string =>
  names.length <= most + 1
    ? names.join(', ')
    : `${names.slice(0, most).join(', ')} and ${names.length - most} more`

function refuse(mistakes: ReadonlyMap<string, readonly string[]>, isPartial = false): void {
  if (mistakes.size === 0) return
  const lines = [...mistakes]
    .slice(0, MISTAKES_MAX)
    .map(([mistake, names]) => `${namesText(names)}: ${mistake}`)
  if (isPartial) lines.push('further nodes were not checked')
  throw new StackError('ERR_BAD_CONFIG', lines.join('\n'), {
    hint: 'the change was refused, and no node has changed',
  })
}

const lackingPackages = (file: NodeFile, checks: ChangeChecks): string[] =>
  packagesIn(file)
    .filter(name => !checks.hasPackage(name))
    .map(name => `the centre has no package ${name}; add it with "putnext upgrade start"`)

/** Returns a driver that takes the given keys of a link. */
const driverFor = (link: ValueTree): string =>
  'file' in link
    ? 'wireguard'
    : 'wire' in link || 'ethernet' in link
      ? 'wire'
      : 'memory' in link
        ? 'ethernet'
        : 'tap'

/**
 * Refuses values that no node could accept, whatever its own file and its other groups add. The sample file has no name,
 * so its check ends before it compares keys with each other; missing keys may still come from elsewhere.
 * @throws StackError `ERR_BAD_CONFIG`
 */
function checkAlone(target: ConfigTarget, values: NodeFile, checks: ChangeChecks): void {
  const links = Object.entries(isTree(values['links']) ? values['links'] : {}).flatMap(([name, link]) =>
    isTree(link) ? { name, driver: driverFor(link) } : [],
  )
  const own = { version: 1, links, trust: { root: 'root', certificate: 'certificate', key: 'key' } }
  const file = nodeFileOf(own, { values, local: [] })
  const mistakes = checks.mistakesOf(file).filter(mistake => !/the key \S+ is missing/.test(mistake))
  // Rules are read only in a file without other mistakes.
  if (mistakes.length === 0 && typeof file['filter'] === 'string')
    mistakes.push(...checks.mistakesOf({ version: 1, name: 'sample', filter: file['filter'] }))
  refuse(new Map([...mistakes, ...lackingPackages(file, checks)].map(one => [one, [targetText(target)]])))
}

/** Checks the values of each target by themselves, equal ones only once. @throws StackError `ERR_BAD_CONFIG` */
export async function checkValues(
  targets: readonly ConfigTarget[],
  resolver: ConfigResolver,
  checks: ChangeChecks,
): Promise<void> {
  const done = new Set<string>()
  for (const target of targets) {
    const { values = {} } = resolver.layerOf(target)
    if (done.size === done.add(JSON.stringify(values)).size) continue
    checkAlone(target, values, checks)
    if (done.size % CHECKS_PER_TURN === 0) await checks.pause()
  }
}

/** The difference between two versions of the values that some nodes share. */
interface ValuesChange {
  /** The top-level keys that differ. */
  readonly keys: readonly string[]
  /** By the text of those keys in a node's own file. Null if the node's file stays as it is. */
  readonly effects: Map<string, ChangeEffect | null>
  /** By the same text, if all keys are independent. */
  readonly mistakes: Map<string, readonly string[]> | null
}

function valuesChange(before: NodeValues, after: NodeValues): ValuesChange {
  const local = [...before.local, ...after.local].filter(
    key => before.local.includes(key) !== after.local.includes(key),
  )
  const paths = [...editsBetween(before.values, after.values).map(({ path }) => path), ...local.map(parseKey)]
  const keys = [...new Set(paths.flatMap(path => path[0] ?? []))]
  const isIndependent = keys.every(key => INDEPENDENT_KEYS.includes(key))
  return { keys, effects: new Map(), mistakes: isIndependent ? new Map() : null }
}

/** The leaves in which two files differ. An empty map at the top means the same as none. */
export const fileEdits = (a: NodeFile, b: NodeFile) =>
  editsBetween(longForm(a), longForm(b)).filter(
    ({ path, before, after }) => path.length > 1 || !isTree(before ?? after),
  )

/** A node whose file has mistakes already must not block the changes of all others, nor its own repair. */
function newMistakes(own: NodeFile, before: NodeValues, after: NodeValues, checks: ChangeChecks): string[] {
  const mistakesWith = (values: NodeValues): string[] => {
    const file = nodeFileOf(own, values)
    return [...checks.mistakesOf(file), ...lackingPackages(file, checks)]
  }
  const mistakes = mistakesWith(after)
  const old = mistakes.length === 0 ? [] : mistakesWith(before)
  return mistakes.filter(mistake => !old.includes(mistake))
}

/** @throws StackError `ERR_BAD_CONFIG` with the mistakes and their nodes */
export async function reachOf(
  nodes: readonly KnownNode[],
  [old, next]: readonly [ConfigResolver, ConfigResolver],
  checks: ChangeChecks,
): Promise<ChangeEffect[]> {
  const changes = new Map<NodeValues, Map<NodeValues, ValuesChange>>()
  const effects = new Map<string, ChangeEffect>()
  const mistakes = new Map<string, string[]>()
  const refusing = new Set<string>()
  let checkCount = 0
  for (const node of nodes) {
    if (refusing.size === REFUSING_MAX) refuse(mistakes, true)
    const [before, after] = [old.valuesOf(node), next.valuesOf(node)]
    const change = cached(
      cached(changes, before, () => new Map<NodeValues, ValuesChange>()),
      after,
      () => valuesChange(before, after),
    )
    if (change.keys.length === 0) continue
    const ownText = JSON.stringify(change.keys.map(key => node.own[key]))
    const effect = cached(change.effects, ownText, () => {
      const files = [nodeFileOf(node.own, before), nodeFileOf(node.own, after)] as const
      const paths = fileEdits(...files).map(({ path }) => path)
      if (paths.length === 0) return null
      const fixed = checks.restartKeysOf(...files).map(parseKey)
      const keys = paths.map(keyText)
      const restart = paths.filter(path => fixed.some(one => startsWith(path, one))).map(keyText)
      return cached(effects, JSON.stringify([keys, restart]), () => ({ nodes: [], keys, restart }))
    })
    if (effect === null) continue
    effect.nodes.push(node.name)
    if (!change.mistakes?.has(ownText) && ++checkCount % CHECKS_PER_TURN === 0) await checks.pause()
    const check = (): readonly string[] => newMistakes(node.own, before, after, checks)
    for (const mistake of change.mistakes === null ? check() : cached(change.mistakes, ownText, check)) {
      cached(mistakes, mistake, () => []).push(node.name)
      refusing.add(node.name)
    }
  }
  refuse(mistakes)
  return [...effects.values()]
}
