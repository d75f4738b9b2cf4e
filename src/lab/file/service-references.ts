/** Resolves service options that name nodes, folders or files. Each service declares these options under `inLab`. */

import { resolve } from 'node:path'
import { declaredServices } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import type { LabMeaning } from '../../node/services/declaration.ts'
import { suggestion } from '../../stack/base/text/did-you-mean.ts'
import { DEFAULT_CALLERS } from '../../stack/socket/caller-gate.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { LabKeyPath, ReportDiagnostic } from '../topology/diagnostics.ts'
import { capabilitiesOf } from '../topology/mode.ts'
import { type LabNode, linksOf, type Topology } from '../topology/topology.ts'
import type { CopyInput } from './copies.ts'
import { placeFeatures } from './feature-settings.ts'
import { filtersForwardedTcp } from './filters.ts'

type Services = LabNode['services']
type Replace<Result = string> = (text: string, path: LabKeyPath) => Result

/**
 * Copies a value, replacing each string whose key path matches `pattern`. Values of the wrong shape are reported later.
 */
function replaceAt(
  value: unknown,
  pattern: readonly string[],
  path: LabKeyPath,
  replace: Replace<unknown>,
): unknown {
  // A list takes in the several values that replace one of its strings.
  if (Array.isArray(value))
    return value.flatMap((item, i) => {
      const replaced = replaceAt(item, pattern, [...path, i], replace)
      return typeof item === 'string' ? replaced : [replaced]
    })
  const [first, ...rest] = pattern
  if (first === undefined) return typeof value === 'string' ? replace(value, path) : value
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, inner]) => [
    key,
    first === '*' || first === key ? replaceAt(inner, rest, [...path, key], replace) : inner,
  ])
  return Object.fromEntries(entries)
}

/** A node's services, with `replace` applied to every option that `inLab` declares as `meaning`. */
export function replaceOptions(
  features: Features,
  { name, services }: LabNode,
  meaning: LabMeaning,
  replace: Replace<unknown>,
): Services {
  let replaced: unknown = services
  for (const [service, { inLab = {} }] of declaredServices(features))
    for (const [pattern, declared] of Object.entries(inLab))
      if (declared === meaning && Object.hasOwn(services, service))
        replaced = replaceAt(
          replaced,
          [service, ...pattern.split('.').filter(Boolean)],
          ['nodes', name, 'services'],
          replace,
        )
  return replaced as Services
}

/** The user's module files that a node's services refer to. */
export function serviceFiles(features: Features, node: LabNode): string[] {
  const files: string[] = []
  replaceOptions(features, node, 'module', file => {
    files.push(file)
    return file
  })
  return files
}

/**
 * Returns the lab's nodes with node names replaced by addresses, the fields of features, and paths made absolute,
 * since node files are written to another folder than the lab file.
 */
export function placeServices(
  features: Features,
  input: CopyInput,
  topology: Topology,
  base: string,
  report: ReportDiagnostic,
): readonly LabNode[] {
  const { nodes, mode } = topology
  const names = nodes.map(({ name }) => name)
  const addressOf: Replace = (text, path) => {
    const [address] = nodes.find(({ name }) => name === text)?.addresses ?? []
    if (address !== undefined) return cidrAddress(address)
    if (names.includes(text)) report(path, `${text} has no address`)
    else if (/^[a-z][^:]*$/i.test(text)) report(path, `there is no node ${text}${suggestion(text, names)}`)
    return text
  }
  const allAddressesOf: Replace<string | string[]> = (text, path) => {
    const node = nodes.find(({ name }) => name === text)
    if (node === undefined)
      return text === 'anyone' || text === DEFAULT_CALLERS ? text : addressOf(text, path)
    const onLinks = linksOf(topology, text).flatMap(({ ends }) => ends.filter(end => end.node === text))
    const all = [...node.addresses, ...onLinks.flatMap(({ addresses }) => addresses)]
    return all.length === 0 ? addressOf(text, path) : [...new Set(all.map(cidrAddress))]
  }
  const folderOf = ({ name }: LabNode): string => (input.isCopy ? `${name}.${input.name}` : name)
  const { hasVirtualDisks } = capabilitiesOf({ mode })
  const placed = nodes.map((given): LabNode => {
    const node = { ...given }
    node.services = replaceOptions(features, node, 'node', addressOf)
    node.services = replaceOptions(features, node, 'callers', allAddressesOf)
    node.services = replaceOptions(features, node, 'path', path => resolve(base, path))
    if (!hasVirtualDisks)
      node.services = replaceOptions(features, node, 'own-folder', path =>
        resolve(base, path, folderOf(node)),
      )
    return node
  })
  return placeFeatures(placed, {
    features,
    input,
    mode,
    directory: base,
    complain: report,
    addressOf,
    folderOf,
    dataPathOf: (node, path) => (hasVirtualDisks ? resolve('/', path) : resolve(base, path, folderOf(node))),
    filtersForwardedTcp,
  })
}
