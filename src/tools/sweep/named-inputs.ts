/** The inputs of a sweep that show without a run: Putnext's build, and the files and programs that a lab names. */
import { createHash } from 'node:crypto'
import { globSync, readFileSync, statSync } from 'node:fs'
import { isAbsolute, join, resolve } from 'node:path'
import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import { PACKAGE_ROOT } from '../../stack/host/package-path.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { type RunInput, readInput } from './input-state.ts'

/** Two builds with the same version number can differ. */
export function hashOfBuild(): string {
  const hash = createHash('sha256')
  for (const path of globSync('{dist,prebuilds}/**/*.{js,node,so,wasm}', { cwd: PACKAGE_ROOT }).sort())
    hash.update(path).update(readFileSync(join(PACKAGE_ROOT, path)))
  return hash.digest('hex')
}

/** Lists the texts that may be paths: absolute ones, and any among the settings of services and events. */
function* pathsIn(value: unknown, mayBeRelative = false): Generator<string> {
  if (typeof value === 'string' && value.length > 1 && (mayBeRelative || isAbsolute(value))) yield value
  if (typeof value !== 'object' || value === null) return
  for (const [key, inner] of Object.entries(value))
    yield* pathsIn(inner, mayBeRelative || key === 'services' || key === 'file')
}

function kindOf(path: string): 'file' | 'folder' | undefined {
  try {
    const stats = statSync(path)
    return stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : undefined
  } catch {
    return undefined
  }
}

/** @param hasScripts - true if the lab names a user's code, which in namespaces runs in other processes */
export function* namedInputs(lab: Topology, directory: string, hasScripts: boolean): Generator<RunInput> {
  const events = lab.events?.map(({ options }) => options)
  for (const path of new Set(pathsIn({ ...lab, events, variables: null }))) {
    const kind = kindOf(resolve(directory, path))
    if (kind === 'file') yield readInput('path', path, directory)
    if (kind === 'folder') yield ['unknown', `the lab names the folder ${path}`, '']
  }
  const { hasNamespaces, hasNodeProcesses } = capabilitiesOf(lab)
  if (hasScripts && hasNodeProcesses) yield ['unknown', 'modules in namespaces can read any file', '']
  if (!hasNamespaces) return
  for (const { name, exec } of lab.nodes) if (exec.length > 0) yield ['unknown', `${name} runs programs`, '']
  if (!lab.nodes.some(({ kind }) => kind === 'linux')) return
  for (const program of ['iperf3', 'ping']) {
    const path = findProgram([program])
    if (path !== null) yield readInput('path', path, directory)
  }
  yield readInput('variable', 'PATH', directory)
}
