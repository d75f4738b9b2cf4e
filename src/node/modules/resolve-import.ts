/** Resolves an import in a file of a package, with the rules of `memory-resolve.ts`. Most nodes never load it. */
import { isBuiltin } from 'node:module'
import { posix } from 'node:path'
import {
  exported,
  hasExports,
  manifestIn,
  mapped,
  pathIn,
  type ResolveCondition,
  type ResolvedFiles,
} from './memory-resolve.ts'

/** @param from - path of the importing file @returns a path, or `node:NAME`; null if the package has no such file */
export function resolveIn(
  files: ResolvedFiles,
  name: string,
  from: string,
  condition: ResolveCondition,
): string | null {
  if (/^\.\.?(?:\/|$)/.test(name)) return pathIn(files, posix.dirname(from), name)
  const folders = from.split('/').map((_, at, parts) => posix.join('.', ...parts.slice(0, -at - 1)))
  const scope = folders.find(one => isNodeModules(one) || files.has(posix.join(one, 'package.json'))) ?? '.'
  const manifest = manifestIn(files, scope)
  if (name.startsWith('#')) {
    const target = mapped(manifest?.['imports'], name, condition)
    if (target === null || target.startsWith('#')) return null
    if (isBuiltin(target)) return target.replace(/^(?:node:)?/, 'node:')
    return resolveIn(files, target, posix.join(scope, 'package.json'), condition)
  }
  const [, owner, part = ''] = /^((?:@[^/]+\/)?[^/]+)(\/.*)?$/.exec(name) ?? []
  if (owner === undefined) return null
  if (manifest?.['name'] === owner && hasExports(files, scope)) return exported(files, scope, part, condition)
  for (const folder of folders.filter(one => condition === 'import' || !isNodeModules(one))) {
    const store = posix.join(folder, 'node_modules')
    if (hasExports(files, `${store}/${owner}`)) return exported(files, `${store}/${owner}`, part, condition)
    const found = pathIn(files, store, condition === 'import' && part === '' ? `${name}/` : name)
    if (found !== null) return found
  }
  return null
}

const isNodeModules = (folder: string): boolean => posix.basename(folder) === 'node_modules'
