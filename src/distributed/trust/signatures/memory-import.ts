/** Imports a module and all that it imports from bytes in memory. */

import Module from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { PreparedImport, VerifiedModule } from '../../../node/base/code-source.ts'
import type { FilesInMemory } from '../../../node/modules/memory-resolve.ts'
import { resolveIn } from '../../../node/modules/resolve-import.ts'
import { MOUNT_ROOT, markOf, resolveHook } from './hooks.ts'
import { MemoryModules, REGISTRY_NAME, type VerifiedBytes } from './memory-modules.ts'
import { sha256 } from './signed-files.ts'

type ModulesByMark = Map<string, MemoryModules>

/** The table is global, because hooks are too: a process may have this file twice, from the bundle and from the package. */
function registry(): ModulesByMark {
  const global = globalThis as Record<symbol, ModulesByMark | undefined>
  const key = Symbol.for(REGISTRY_NAME)
  global[key] ??= installHooks(new Map())
  return global[key]
}

function installHooks(all: ModulesByMark): ModulesByMark {
  const modulesOf = (url: string): MemoryModules => {
    const modules = all.get(markOf(url)!)
    if (modules === undefined) throw new Error(`${url} belongs to no signed module`)
    return modules
  }
  Module.registerHooks({
    resolve: resolveHook((url, name) => modulesOf(url).locate(url, name)),
    load: (url, context, next) =>
      markOf(url) === null ? next(url, context) : { ...modulesOf(url).serve(url), shortCircuit: true },
  })
  return all
}

/** @param digest - identifies the bytes: the same path and digest give the same instance of the module */
export function prepareImport(path: string, digest: string, source: VerifiedBytes): PreparedImport {
  const mark = sha256(`${digest} ${path}`).slice(0, 32)
  const modules = registry().getOrInsertComputed(mark, () => new MemoryModules(mark, source))
  const url = modules.urlOf(path)
  // A test runner would read a file: URL itself, from the disk. It leaves a data: URL to Node.
  const entry = `data:text/javascript,${encodeURIComponent(`export * as exported from ${JSON.stringify(url)}`)}`
  return { url, run: async () => (await import(entry)).exported }
}

export const prepareVerified = ({ path, digest, files }: VerifiedModule): PreparedImport =>
  prepareImport(path, digest, { bytesOf: file => files.get(file) })

/**
 * Gives the files of a verified package paths that exist only in this process.
 * @param label - name and version, for stack traces
 * @returns the path of `entry`, and the way to import it
 */
export function mountPackage(
  label: string,
  digest: string,
  files: FilesInMemory,
  entry: string,
): { path: string; prepare(): PreparedImport } {
  const root = `${MOUNT_ROOT}${label}-${digest.slice(0, 16)}/`
  const source: VerifiedBytes = {
    bytesOf: path => (path.startsWith(root) ? files.get(path.slice(root.length)) : undefined),
    resolve(name, from, how) {
      const isUrl = how === 'import' && /^(?:\.{0,2}\/|file:\/\/\/)/.test(name)
      const path = isUrl ? fileURLToPath(new URL(name, pathToFileURL(from))) : name
      const found = path.startsWith(root)
        ? resolveIn(files, `./${path.slice(root.length)}`, 'package.json', how)
        : resolveIn(files, path, from.slice(root.length), how)
      if (found !== null) return files.has(found) ? root + found : found
      const error = new Error(
        `the package ${label} lacks "${name}", which ${from.slice(root.length)} imports`,
      )
      // Libraries test for these codes to do without an optional dependency.
      throw Object.assign(error, { code: how === 'import' ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND' })
    },
  }
  return { path: root + entry, prepare: () => prepareImport(root + entry, digest, source) }
}
