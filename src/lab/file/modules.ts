/** Resolves the user's module files in a lab file once, so that each node finds them whenever it starts. */

import { resolve } from 'node:path'
import { parseAutopushSpec } from '../../node/config/module-entry.ts'
import { portDriverProblem } from '../../node/config/network.ts'
import { type DriverEntry, parseDriverEntry } from '../../node/config/own-link.ts'
import { type Features, perFeatures } from '../../node/features.ts'
import { LAZY_MODULES, registerBuiltinModules } from '../../node/modules/builtin-modules.ts'
import { noModuleFile } from '../../node/modules/module-loader.ts'
import { findModuleFile, isModulePath } from '../../node/modules/module-path.ts'
import { signatures } from '../../node/security.ts'
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { Registry } from '../../stack/streams/registry.ts'
import type { LabDiagnostic } from '../topology/diagnostics.ts'
import type { LabInput } from '../topology/schema.ts'
import { FABRIC, type LabModule, type LabNode, type Topology } from '../topology/topology.ts'
import { withFilter } from './filters.ts'
import { withAutopush } from './link-autopush.ts'
import { ETHER } from './link-modules.ts'
import { replaceOptions } from './service-references.ts'
import { tunnelFileOf } from './tunnels.ts'

const builtin = perFeatures(features => {
  const registry = new Registry()
  registerBuiltinModules(features, registry)
  return registry
})

interface PlacedModules {
  readonly nodes: readonly LabNode[]
  readonly code: Topology['code']
  readonly diagnostics: readonly LabDiagnostic[]
}

/** @returns the result of `find`; or `otherwise` if it fails, with the error added to the diagnostics */
function attemptInto(diagnostics: LabDiagnostic[]) {
  return <T>(path: LabDiagnostic['path'], find: () => T, otherwise: T): T => {
    try {
      return find()
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      const hint = error.hint === undefined ? '' : `; ${error.hint}`
      diagnostics.push({ path, message: `${error.message}${hint}` })
      return otherwise
    }
  }
}

/**
 * Returns a lab file's links with their module files resolved.
 * @param directory - base for relative paths
 */
export function placeLinkModules(
  features: Features,
  input: LabInput,
  directory: string,
): { readonly links: LabInput['links']; readonly diagnostics: readonly LabDiagnostic[] } {
  const diagnostics: LabDiagnostic[] = []
  const attempt = attemptInto(diagnostics)
  const loads = filesOf(input).length > 0
  const links = input.links.map((link, i) => {
    if (typeof link === 'string') return link
    const place = <T extends Pick<typeof link, 'modules'> & { driver?: DriverEntry | undefined }>(
      owner: T,
      ...path: string[]
    ): T => {
      const { driver } = owner
      const find = (): DriverEntry => resolveDriver(driver!, directory, loads)
      const modules = owner.modules?.map((push, at) =>
        attempt(
          ['links', i, ...path, 'modules', at],
          () => resolveModule(features, push, directory, loads),
          push,
        ),
      )
      return {
        ...owner,
        modules,
        ...(driver && { driver: attempt(['links', i, ...path, 'driver'], find, driver) }),
      }
    }
    const ends = (key: 'from' | 'at'): typeof link.from =>
      link[key] &&
      Object.fromEntries(Object.entries(link[key]).map(([node, end]) => [node, place(end, key, node)]))
    return { ...place(link), from: ends('from'), at: ends('at') }
  })
  return { links, diagnostics }
}

/**
 * @param topology - the lab, without the file's settings for all nodes
 * @param directory - base for relative paths
 */
export function placeModules(
  features: Features,
  input: LabInput,
  topology: Topology,
  directory: string,
): PlacedModules {
  const diagnostics: LabDiagnostic[] = []
  const attempt = attemptInto(diagnostics)
  const signed = Array.isArray(input.modules) ? undefined : input.modules
  const load = filesOf(input).map((name, i) =>
    attempt(
      signed === undefined ? ['modules', i] : ['modules', 'files', i],
      () => fileOf(name, directory),
      name,
    ),
  )
  const trusted = (signed?.trusted ?? []).map((key, i) =>
    attempt(['modules', 'trusted', i], () => signatures(features).readKeyWord(key, directory), key),
  )
  const signingOf = ({ name }: Pick<LabNode, 'name'>): Pick<LabNode, 'signing'> => {
    if (signed === undefined) return {}
    const versions = resolve(directory, `${input.name}.${name}.versions.json`)
    return { signing: { trusted, allowOlder: signed.allowOlder, versions } }
  }
  const place = (path: LabDiagnostic['path'], pushes: readonly LabModule[]): LabModule[] =>
    pushes.map(push => attempt(path, () => resolveModule(features, push, directory, load.length > 0), push))
  const placeAll = (path: LabDiagnostic['path'], drivers: NonNullable<LabNode['autopush']>) =>
    Object.fromEntries(
      Object.entries(drivers).map(([driver, pushes]) => {
        const at = [...path, driver]
        return [
          driver,
          place(
            at,
            withUsablePorts(driver, pushes, message => diagnostics.push({ path: at, message })),
          ),
        ]
      }),
    )
  const ofAll = placeAll(['autopush'], input.autopush ?? {})
  const verify = input.verify ? { verify: input.verify } : null
  const hasLinkModules = topology.links.some(link => link.modules || link.modulesAt || link.modulesFrom)
  // All nodes load all files, so those that keep the built-in protocols must say so.
  const choiceOf = ({ replace = {} }: Pick<LabNode, 'replace'>): Pick<LabNode, 'replace'> =>
    topology.nodes.some(node => node.replace !== undefined) ? { replace } : {}
  const withModules = (node: LabNode): LabNode => {
    const path = ['nodes', node.name]
    const code = { ...(load.length === 0 ? {} : { load }), ...signingOf(node), ...verify, ...choiceOf(node) }
    if (node.kind === 'linux' && topology.mode === 'netns') return node
    // In one process, the stack that stands for a kernel host runs the modules and queues of its links.
    if (node.kind === 'linux') return { ...node, ...(hasLinkModules || load.length > 0 ? code : verify) }
    const { autopush = {}, ...rest } = node
    const modules = place([...path, 'modules'], node.modules)
    return {
      ...rest,
      ...withAutopush(topology, modules, ofAll, placeAll([...path, 'autopush'], autopush)),
      services: replaceOptions(features, node, 'module', (file, at) =>
        attempt(at, () => fileOf(file, directory), file),
      ),
      ...code,
    }
  }
  const withTunnel = (node: LabNode): LabNode => {
    const file = input.nodes[node.name]?.wireguard
    if (file === undefined) return node
    const find = (): string => tunnelFileOf(node, file, directory, topology.mode)
    return { ...node, wireguard: attempt(['nodes', node.name, 'wireguard'], find, file) }
  }
  const nodes = topology.nodes.map(node =>
    withFilter(input, withTunnel(withModules(node)), directory, diagnostics),
  )
  const code =
    topology.mode === 'netns' && (input.modules || verify)
      ? { load, ...verify, ...signingOf({ name: FABRIC }), ...choiceOf({}) }
      : undefined
  return { nodes, code, diagnostics }
}

/** Reports the entries with a port that selects nothing, and leaves them out, so that no node reports them again. */
function withUsablePorts(
  driver: string,
  pushes: readonly LabModule[],
  report: (message: string) => void,
): readonly LabModule[] {
  const problem = portDriverProblem(driver)
  if (problem === null) return pushes
  const usable = pushes.filter(push => parseAutopushSpec(push).port === undefined)
  if (usable.length < pushes.length) report(problem)
  return usable
}

const filesOf = ({ modules = [] }: LabInput): readonly string[] =>
  Array.isArray(modules) ? modules : modules.files

function fileOf(name: string, directory: string): string {
  const file = findModuleFile(name, directory)
  if (file === null) throw noModuleFile(name, directory)
  return file
}

function resolveDriver(entry: DriverEntry, directory: string, loads: boolean): DriverEntry {
  const { module: name, options = {} } = parseDriverEntry(entry)
  const file = isModulePath(name) ? fileOf(name, directory) : findModuleFile(name, directory)
  if (file !== null || loads) return { [file ?? name]: options }
  throw new StackError('ERR_NOT_FOUND', `no driver named "${name}"`, {
    hint: 'name its file, or list that under "modules"',
  })
}

/** @param loads - whether the node loads files that could define a module of any name */
function resolveModule(features: Features, push: LabModule, directory: string, loads: boolean): LabModule {
  const { module: name, options = null, ...beside } = parseAutopushSpec(push)
  if (name === ETHER || builtin(features).has(name)) return push
  const file = isModulePath(name) ? fileOf(name, directory) : findModuleFile(name, directory)
  if (file !== null) return typeof push === 'string' ? file : { [file]: options, ...beside }
  if (loads || LAZY_MODULES.includes(name)) return push
  throw new StackError('ERR_NOT_FOUND', `no module named "${name}"`, {
    hint: didYouMean(name, builtin(features).names()),
  })
}
