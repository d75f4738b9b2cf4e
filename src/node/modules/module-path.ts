/** Finds the file of a module that a configuration or a command names: a path, the folder of a package, or an installed package. */

import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join, resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import type { PreparedImport } from '../base/code-source.ts'
import { entryIn, manifestIn } from './memory-resolve.ts'

/** Matches a package name such as `hop` or `@me/hop`, with an optional subpath as in `hop/fast`. */
const PACKAGE = /^((?:@[^/\\]+\/)?[^./\\@][^/\\]*)(\/.+)?$/
const FILE = /\.[cm]?[jt]s$/
/** TypeScript comes first: JavaScript beside it is compiled from it. */
const SOURCE_EXTENSIONS = ['.ts', '.mts', '.mjs', '.js']

/** The entries of packages that a node of this process has verified, by path. Their files exist only in memory. */
export const mounted = new Map<string, () => PreparedImport>()

/** Whether `word` is a module's path rather than its name. */
export function isModulePath(word: string): boolean {
  return word.includes('/') || FILE.test(word)
}

export const isTypeScript = (path: string): boolean => /\.[cm]?ts$/.test(path)

/**
 * @param name - a path relative to `directory`, or the name of a package installed there
 * @returns null if there is no such file or package
 * @throws StackError `ERR_BAD_CONFIG` if the package exports nothing under that name
 */
export function findModuleFile(name: string, directory: string): string | null {
  if (mounted.has(name)) return name
  const path = resolve(directory, name)
  const stat = statSync(path, { throwIfNoEntry: false })
  if (stat?.isFile() === true) return path
  if (stat?.isDirectory() === true && isModulePath(name) && isPackage(path))
    return resolveEntry(path, '', () => sourceHint(name, directory))
  const [, owner, part = ''] = PACKAGE.exec(name) ?? []
  if (owner === undefined) return null
  const directories = createRequire(join(resolve(directory), 'index.js')).resolve.paths(owner) ?? []
  const folder = directories.map(directory => join(directory, owner)).find(isPackage)
  return folder === undefined ? null : resolveEntry(folder, part)
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()
const isPackage = (folder: string): boolean => isFile(join(folder, 'package.json'))

function filesIn(folder: string) {
  const has = (path: string): boolean => isFile(join(folder, path))
  return { has, get: (path: string) => (has(path) ? readFileSync(join(folder, path)) : undefined) }
}

/**
 * Points to the source file that `name` probably stands for: the one in that folder which is named after its package or
 * after the folder, as `module new` writes it, or else `name` with an extension.
 * @returns null if there is no such file
 */
export function sourceHint(name: string, directory: string): string | null {
  const path = resolve(directory, name)
  const stems = [manifestIn(filesIn(path), '.')?.['name'], basename(path)]
    .filter(stem => typeof stem === 'string')
    .map(stem => join(name, basename(stem)))
  const file = [...stems, name]
    .flatMap(stem => SOURCE_EXTENSIONS.map(extension => stem + extension))
    .find(one => isFile(resolve(directory, one)))
  return file === undefined ? null : `name the module's file: ${file}`
}

/**
 * @param part - a subpath, as `/fast`
 * @param hint - gives better advice than to correct package.json, if there is any
 */
function resolveEntry(folder: string, part: string, hint?: () => string | null): string {
  const files = filesIn(folder)
  if (manifestIn(files, '.') === null)
    throw new StackError(
      'ERR_BAD_CONFIG',
      `${join(folder, 'package.json')} cannot be read: it is not a JSON object`,
    )
  const entry = entryIn(files, part)
  if (entry !== null) return join(folder, entry)
  throw new StackError(
    'ERR_BAD_CONFIG',
    `the package ${folder} offers no ${part === '' ? 'module' : `.${part}`}`,
    {
      hint: hint?.() ?? 'its package.json must name a file that exists: "exports": "./hop.mjs"',
    },
  )
}
