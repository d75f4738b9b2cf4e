/** Finds the nodes that a change reaches, and refuses a change that would give any node a file with mistakes. */

import type { FilelessProblem } from '../../../../node/config/yaml-reader.ts'
import type { Features } from '../../../../node/features.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { NodeFile } from '../protocol/messages.ts'
import type { KnownNode } from '../server/parts.ts'
import { type ConfigTarget, targetText } from './document.ts'
import { buildNodeFile, longForm, packagesIn, runsOnlySigned } from './node-file.ts'
import { type ConfigResolver, cached, type NodeValues } from './resolver.ts'
import { editsBetween, isTree, keyText, parseKey, startsWith, type ValueTree, withValue } from './tree.ts'

/** Keys that are checked against each other. No other key is checked against links and routes. */
const NETWORK_KEYS = ['kind', 'links', 'routes', 'forwarding', 'multipath', 'autopush']
/** Keys that differ from node to node. They matter for the check of a change only if it has them, or is of the network. */
const PER_NODE_KEYS = ['name', 'links', 'routes', 'hosts', 'centre', 'control', 'seed', 'power']
/** Number of checked files after which the centre first does its other work. */
const CHECKS_PER_TURN = 100
/** Largest number of mistakes in one error, and of nodes with mistakes after which the check ends. */
const [MISTAKES_MAX, REFUSING_MAX] = [10, 4]

export interface ChangeChecks {
  readonly features: Features
  findMistakes(file: NodeFile): readonly FilelessProblem[]
  hasPackage(name: string): boolean
  /** Returns the differing keys that a running node cannot apply, as `arena.size` or `links`. */
  restartKeysOf(before: NodeFile, after: NodeFile): readonly string[]
  restartedServicesOf(before: NodeFile, after: NodeFile): readonly string[]
  pause(): Promise<void>
}

/** The effect of a change on some nodes. */
export interface ChangeEffect {
  readonly nodes: string[]
  /** Keys whose values change. */
  readonly keys: readonly string[]
  /** The part of `keys` that applies only after a restart. */
  readonly restart: readonly string[]
  /** The packages that the nodes get or lose. They restart for these by themselves, which applies all keys. */
  readonly packages: readonly string[]
  /** The running services that the nodes restart at once. Left out if there are none. */
  readonly services?: readonly string[]
}

export const namesText = (names: readonly string[], max = 4): string =>
  names.length <= max + 1
    ? names.join(', ')
    : `${names.slice(0, max).join(', ')} and ${names.length - max} more`

function refuse(problems: ReadonlyMap<string, readonly string[]>, isPartial = false): void {
  if (problems.size === 0) return
  const lines = [...problems]
    .slice(0, MISTAKES_MAX)
    .map(([problem, names]) => `${namesText(names)}: ${problem}`)
  if (isPartial) lines.push('further nodes were not checked')
  throw new StackError('ERR_BAD_CONFIG', lines.join('\n'), {
    hint: 'the change was refused, and no node has changed',
  })
}

const missingPackages = (file: NodeFile, checks: ChangeChecks): FilelessProblem[] =>
  packagesIn(file)
    .filter(name => !checks.hasPackage(name))
    .map(name => ({ text: `the centre has no package ${name}; add it with "putnext upgrade start"` }))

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
 * Finds values that no node could accept, whatever its own file and its other groups add. The sample file has no name,
 * so its check ends before it compares keys with each other; missing keys may still come from elsewhere.
 */
function standaloneProblems(values: NodeFile, checks: ChangeChecks): FilelessProblem[] {
  const links = Object.entries(isTree(values['links']) ? values['links'] : {}).flatMap(([name, link]) =>
    isTree(link) ? { name, driver: driverFor(link) } : [],
  )
  const own = { version: 1, links, trust: { root: 'root', certificate: 'certificate', key: 'key' } }
  const file = buildNodeFile(checks.features, own, { values, local: [] })
  // Most values are complete, and a file without mistakes is checked much faster.
  const isComplete = checks.findMistakes({ ...file, name: 'sample' }).length === 0
  const problems = isComplete ? [] : checks.findMistakes(file).filter(({ kind }) => kind !== 'missing-key')
  // Rules are read only in a file without other mistakes.
  if (!isComplete && problems.length === 0 && typeof file['filter'] === 'string')
    problems.push(...checks.findMistakes({ version: 1, name: 'sample', filter: file['filter'] }))
  return [...problems, ...missingPackages(file, checks)]
}

/** @throws StackError `ERR_BAD_CONFIG` for a key that no node file can have */
export function checkKey(key: string, checks: ChangeChecks): void {
  const values = withValue({}, parseKey(key), true) as NodeFile
  const unknown = standaloneProblems(values, checks).find(({ kind }) => kind === 'unknown-key')
  if (unknown !== undefined) throw new StackError('ERR_BAD_CONFIG', unknown.text)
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
    refuse(new Map(standaloneProblems(values, checks).map(({ text }) => [text, [targetText(target)]])))
    if (done.size % CHECKS_PER_TURN === 0) await checks.pause()
  }
}

/** The difference between two versions of the values that some nodes share. */
interface ValuesChange {
  /** The top-level keys that differ. */
  readonly keys: readonly string[]
  /** By the text of those keys in a node's own file. Null if the node's file stays as it is. */
  readonly effects: Map<string, ChangeEffect | null>
  /** The shapes of own files that were checked with the new values, and had no mistake. */
  readonly validShapes: Set<string>
  /** The new services as JSON. */
  readonly services: string
}

function valuesChange(before: NodeValues, after: NodeValues): ValuesChange {
  const local = [...before.local, ...after.local].filter(
    key => before.local.includes(key) !== after.local.includes(key),
  )
  const paths = [...editsBetween(before.values, after.values).map(({ path }) => path), ...local.map(parseKey)]
  const keys = [...new Set(paths.flatMap(path => path[0] ?? []))]
  return {
    keys,
    effects: new Map(),
    validShapes: new Set(),
    services: JSON.stringify(after.values['services'] ?? {}),
  }
}

/** Returns the part of a node's own file that decides whether a change gives it a mistake. */
function shapeOf({ name, own }: KnownNode, { keys, services }: ValuesChange): string {
  // The options of a service may have to list the node's name.
  const isNamed = `${services}${JSON.stringify(own['services'])}`.includes(`"${name}"`)
  if (isNamed || keys.some(key => NETWORK_KEYS.includes(key))) return name
  const shared = Object.entries(own).filter(([key]) => keys.includes(key) || !PER_NODE_KEYS.includes(key))
  return JSON.stringify(
    shared.map(([key, value]) =>
      key === 'trust' && isTree(value) ? { allow: value['allow'] } : [key, value],
    ),
  )
}

/** The leaves in which two files differ. An empty map at the top means the same as none. */
export const fileEdits = (a: NodeFile, b: NodeFile) =>
  editsBetween(longForm(a), longForm(b)).filter(
    ({ path, before, after }) => path.length > 1 || !isTree(before ?? after),
  )

function problemsWith({ own }: KnownNode, values: NodeValues, checks: ChangeChecks): string[] {
  const file = buildNodeFile(checks.features, own, values)
  return [...checks.findMistakes(file), ...missingPackages(file, checks)].map(({ text }) => text)
}

/** @throws StackError `ERR_BAD_CONFIG` with the mistakes and their nodes */
export async function computeEffects(
  nodes: readonly KnownNode[],
  [old, next]: readonly [ConfigResolver, ConfigResolver],
  checks: ChangeChecks,
): Promise<ChangeEffect[]> {
  const changes = new Map<NodeValues, Map<NodeValues, ValuesChange>>()
  const effects = new Map<string, ChangeEffect>()
  const problems = new Map<string, string[]>()
  const refusing = new Set<string>()
  let checkCount = 0
  for (const node of nodes) {
    if (refusing.size === REFUSING_MAX) refuse(problems, true)
    const [before, after] = [old.valuesOf(node), next.valuesOf(node)]
    const change = cached(
      cached(changes, before, () => new Map<NodeValues, ValuesChange>()),
      after,
      () => valuesChange(before, after),
    )
    if (change.keys.length === 0) continue
    const ownText = JSON.stringify([runsOnlySigned(node.own), change.keys.map(key => node.own[key])])
    const effect = cached(change.effects, ownText, () => {
      const files = [
        buildNodeFile(checks.features, node.own, before),
        buildNodeFile(checks.features, node.own, after),
      ] as const
      const paths = fileEdits(...files).map(({ path }) => path)
      if (paths.length === 0) return null
      const [had, has] = [packagesIn(files[0]), packagesIn(files[1])]
      const packages = [...had, ...has].filter(name => had.includes(name) !== has.includes(name))
      const fixed = packages.length > 0 ? [] : checks.restartKeysOf(...files).map(parseKey)
      const keys = paths.map(keyText)
      const restart = paths.filter(path => fixed.some(one => startsWith(path, one))).map(keyText)
      const isOfServices = packages.length === 0 && change.keys.includes('services')
      const services = isOfServices ? checks.restartedServicesOf(...files) : []
      return cached(effects, JSON.stringify([keys, restart, packages, services]), () => ({
        nodes: [],
        keys,
        restart,
        packages,
        ...(services.length > 0 && { services }),
      }))
    })
    if (effect === null) continue
    effect.nodes.push(node.name)
    const shape = shapeOf(node, change)
    if (change.validShapes.has(shape)) continue
    if (++checkCount % CHECKS_PER_TURN === 0) await checks.pause()
    const found = problemsWith(node, after, checks)
    if (found.length === 0) change.validShapes.add(shape)
    // A node whose file has mistakes already must not block the changes of all others, nor its own repair.
    const known = found.length === 0 ? [] : problemsWith(node, before, checks)
    for (const problem of found.filter(one => !known.includes(one))) {
      cached(problems, problem, () => []).push(node.name)
      refusing.add(node.name)
    }
  }
  refuse(problems)
  return [...effects.values()]
}
