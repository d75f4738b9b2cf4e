/**
 * Puts a node's file together from its own file and the centre's values. The centre and the node both use this. Links
 * and own services that the centre adds are started in order of name.
 */

import type { Features } from '../../../../node/features.ts'
import { optionsWith } from '../../../../node/services/option-effects.ts'
import type { Assignment, NodeFile } from '../protocol/messages.ts'
import { entryOf, isTree, parseKey, type TreePath, type ValueTree, valueAt, withValue } from './tree.ts'

/** Keys that only a node's own file can set: its identity, its way to the centre, and the keys that it trusts. */
export const OWN_KEYS: readonly TreePath[] = [
  ...['name', 'version', 'centre', 'control'].map(key => [key]),
  ...['root', 'certificate', 'key', 'revoked', 'authority'].map(key => ['trust', key]),
  ...['trusted', 'allowOlder', 'versions'].map(key => ['modules', key]),
]

/** Effects that give control of a node's files, among them its own file and its key. */
const UNSIGNED_ACCESS = ['runs', 'writes', 'serves'] as const

export const runsOnlySigned = (own: NodeFile): boolean => valueAt(own, ['modules', 'trusted']) !== undefined

/** Returns the keys at which a value has a declared option. A list is set as a whole, so its key stands for its items. */
function keysOf(value: unknown, [segment, ...rest]: TreePath): TreePath[] {
  if (segment === undefined) return value === undefined ? [] : [[]]
  if (Array.isArray(value)) return value.some(item => keysOf(item, rest).length > 0) ? [[]] : []
  const keys = segment === '*' && isTree(value) ? Object.keys(value) : [segment]
  return keys.flatMap(key => keysOf(valueAt(value, [key]), rest).map(inner => [key, ...inner]))
}

/** Returns the keys that the centre's values cannot set for the node with this own file. */
export function ownKeysOf(features: Features, own: NodeFile, values: NodeFile): readonly TreePath[] {
  if (!runsOnlySigned(own)) return OWN_KEYS
  const lower = longForm(own)
  const file = applyOverrides(lower, longForm(values))
  const takesWork = optionsWith(features, 'takesWork').some(option => valueAt(lower, option))
  const options = takesWork
    ? optionsWith(features, ...UNSIGNED_ACCESS, 'choosesWork')
    : optionsWith(features, ...UNSIGNED_ACCESS)
  const found = options.flatMap(option => [...keysOf(file, option), ...keysOf(lower, option)])
  const keys = found.flatMap(path => {
    const entry = path.slice(0, -1)
    // The centre may still remove a link, or turn off a service that only has such an option.
    if (path.length > 2 && path[0] !== 'trust' && !isTree(valueAt(file, entry))) return []
    // Without its folder, the rest of an entry would make the file invalid.
    return [/^(directory|folder)$/.test(path.at(-1)!) && valueAt(lower, path) === undefined ? entry : path]
  })
  return [...OWN_KEYS, ...keys]
}

/** Services whose entries name a module. */
const HOSTING_SERVICES = ['own', 'programs', 'stateMachines']
const PACKAGE_PREFIX = 'package:'

const mapValues = (tree: unknown, change: (value: unknown) => unknown): unknown =>
  isTree(tree) ? Object.fromEntries(Object.entries(tree).map(([key, one]) => [key, change(one)])) : tree

const mapItems = (list: unknown, change: (value: unknown) => unknown): unknown =>
  Array.isArray(list) ? list.map(change) : list

function updateAt(file: NodeFile, path: TreePath, change: (value: unknown) => unknown): NodeFile {
  const value = valueAt(file, path)
  return value === undefined ? file : (withValue(file, path, change(value)) as NodeFile)
}

function linksByName(links: unknown): unknown {
  if (!Array.isArray(links) || !links.every(link => typeof link?.name === 'string')) return links
  const byName = Object.fromEntries(links.map(({ name, ...link }) => [name, link]))
  // A list with a mistake stays as it is, so that the check of the file finds the mistake.
  return Object.keys(byName).length === links.length ? byName : links
}

/** Turns short forms into maps, so that each value has one key: `links.eth0.mtu`, `services.echo`, `modules.files`. */
export function longForm(file: NodeFile): NodeFile {
  let long = updateAt(file, ['links'], linksByName)
  long = updateAt(long, ['modules'], modules => (Array.isArray(modules) ? { files: modules } : modules))
  long = updateAt(long, ['services'], services =>
    Array.isArray(services) && services.every(name => typeof name === 'string')
      ? Object.fromEntries(services.map(name => [name, true]))
      : services,
  )
  const longEntry = (module: unknown): unknown => (typeof module === 'string' ? { module } : module)
  for (const service of HOSTING_SERVICES)
    long = updateAt(long, ['services', service], entries => mapValues(entries, longEntry))
  return updateAt(long, ['services', 'app'], longEntry)
}

/** Maps are merged key by key; any other value replaces the lower one. */
export function deepMerge(lower: unknown, upper: unknown): unknown {
  if (!isTree(lower) || !isTree(upper)) return upper
  const entries = Object.entries(upper).map(([key, value]) => [key, deepMerge(entryOf(lower, key), value)])
  return { ...lower, ...Object.fromEntries(entries) }
}

/** As {@link deepMerge}, and null removes a key. */
function applyOverrides(lower: unknown, upper: unknown): unknown {
  if (!isTree(upper)) return upper
  const entries = new Map(isTree(lower) ? Object.entries(lower) : [])
  for (const [key, value] of Object.entries(upper)) {
    const next = applyOverrides(entries.get(key), value)
    if (next === null) entries.delete(key)
    else entries.set(key, next)
  }
  // Removing an option of a service that is off must not turn the service on.
  const onlyRemoves = lower === undefined || lower === false
  return onlyRemoves && entries.size === 0 && Object.keys(upper).length > 0
    ? (lower ?? null)
    : Object.fromEntries(entries)
}

/** The node's own links keep their order. Values for a link that it lacks apply only if they name a driver. */
function linkList(links: ValueTree, own: unknown): unknown[] {
  const ownNames: string[] = Array.isArray(own) ? own.map(link => link?.name) : []
  return [...new Set([...ownNames, ...Object.keys(links)])].flatMap(name => {
    const link = entryOf(links, name)
    if (!isTree(link)) return link === undefined ? [] : [link]
    return 'driver' in link || ownNames.includes(name) ? [{ ...link, name }] : []
  })
}

/**
 * Returns the file with which a node runs. The centre's values override the node's own, except for {@link ownKeysOf} and
 * for the keys in `local` that the own file has. The result is not validated, and still has its `package:NAME`s.
 */
export function buildNodeFile(
  features: Features,
  own: NodeFile,
  { values, local }: Pick<Assignment, 'values' | 'local'>,
): NodeFile {
  const [lower, upper] = [longForm(own), longForm(values)]
  let file = applyOverrides(lower, upper)
  for (const path of local.map(parseKey)) {
    const value = valueAt(lower, path)
    if (value !== undefined) file = withValue(file, path, deepMerge(valueAt(file, path), value))
  }
  for (const path of ownKeysOf(features, own, values)) file = withValue(file, path, valueAt(lower, path))
  const entries = Object.entries((file ?? {}) as ValueTree).flatMap(([key, value]) => {
    if (!Object.hasOwn(upper, key)) return [[key, own[key]]]
    if (key === 'links' && isTree(value)) return [[key, linkList(value, own[key])]]
    if (key === 'modules' && isTree(value) && Object.keys(value).every(one => one === 'files'))
      return [[key, value['files'] ?? []]]
    // Rules have no meaning for a node without certificates.
    return key === 'trust' && own[key] === undefined ? [] : [[key, value]]
  })
  return Object.fromEntries(entries)
}

/** Replaces each `package:NAME` that stands where a node file names the file of a module, a driver or a service. */
export function withPackages(file: NodeFile, fileOf: (name: string) => string): NodeFile {
  const resolveName = (segment: unknown): unknown =>
    typeof segment === 'string' && segment.startsWith(PACKAGE_PREFIX)
      ? fileOf(segment.slice(PACKAGE_PREFIX.length))
      : segment
  const resolvePush = (push: unknown): unknown =>
    isTree(push)
      ? Object.fromEntries(Object.entries(push).map(([module, options]) => [resolveName(module), options]))
      : resolveName(push)
  const resolvePushes = (list: unknown): unknown => mapItems(list, resolvePush)
  const resolveLink = (link: unknown): unknown =>
    isTree(link) ? updateAt(updateAt(link, ['modules'], resolvePushes), ['driver'], resolvePush) : link
  const resolveEntry = (entry: unknown): unknown =>
    isTree(entry) ? updateAt(entry, ['module'], resolveName) : resolveName(entry)
  let result = updateAt(file, ['modules'], modules => mapItems(modules, resolveName))
  result = updateAt(result, ['modules', 'files'], files => mapItems(files, resolveName))
  result = updateAt(result, ['links'], links => mapValues(mapItems(links, resolveLink), resolveLink))
  result = updateAt(result, ['autopush'], drivers => mapValues(drivers, resolvePushes))
  for (const service of HOSTING_SERVICES)
    result = updateAt(result, ['services', service], entries => mapValues(entries, resolveEntry))
  return updateAt(result, ['services', 'app'], resolveEntry)
}

/** Lists the names of the packages that a node file, or a part of one, names. They are sorted, each once. */
export function packagesIn(file: NodeFile): string[] {
  const names = new Set<string>()
  withPackages(file, name => {
    names.add(name)
    return name
  })
  return [...names].sort()
}
