/** Finds the file of a module that a configuration or a command names: a path, the folder of a package, or an installed package. */
import { readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { StackError } from '../base/errors.ts'
import type { PreparedImport } from '../trust/signatures/memory-import.ts'
import type { Transpiler } from './transpilers.ts'

/** The conditions of `exports` that apply to an `import`. */
const CONDITIONS = ['node', 'import', 'module-sync', 'default']
/** Matches a package name such as `hop` or `@me/hop`, with an optional subpath as in `hop/fast`. */
const PACKAGE = /^((?:@[^/\\]+\/)?[^./\\@][^/\\]*)(\/.+)?$/
const FILE = /\.[cm]?[jt]s$/

/** The entries of packages that a node of this process has verified, by path. Their files exist only in memory. */
export const mounted = new Map<string, (strip: Transpiler | undefined) => PreparedImport>()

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
  if (stat?.isDirectory() === true && isModulePath(name) && isPackage(path)) return entryOf(path, '.')
  const [, owner, part = ''] = PACKAGE.exec(name) ?? []
  if (owner === undefined) return null
  const places = createRequire(join(resolve(directory), 'index.js')).resolve.paths(owner) ?? []
  const folder = places.map(place => join(place, owner)).find(isPackage)
  return folder === undefined ? null : entryOf(folder, `.${part}`)
}

const isPackage = (folder: string): boolean =>
  statSync(join(folder, 'package.json'), { throwIfNoEntry: false })?.isFile() === true

/** @param part - `.` for the package itself */
function entryOf(folder: string, part: string): string {
  const { exports, main } = manifestOf(folder)
  const target = exports === undefined ? (part === '.' ? (main ?? 'index.js') : part) : offered(exports, part)
  const file = typeof target === 'string' ? join(folder, target) : null
  if (file !== null && statSync(file, { throwIfNoEntry: false })?.isFile() === true) return file
  throw new StackError(
    'ERR_BAD_CONFIG',
    `the package ${folder} offers no ${part === '.' ? 'module' : part}${file === null ? '' : `: there is no ${file}`}`,
    { hint: 'its package.json names the file of the module: "exports": "./hop.mjs"' },
  )
}

function manifestOf(folder: string): { exports?: unknown; main?: unknown } {
  const file = join(folder, 'package.json')
  try {
    return JSON.parse(new TextDecoder().decode(readFileSync(file))) as { exports?: unknown; main?: unknown }
  } catch (cause) {
    throw new StackError('ERR_BAD_CONFIG', `${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

/** The target in `exports` for a subpath of the package; patterns are not supported. */
function offered(exports: unknown, part: string): unknown {
  const hasParts = isRecord(exports) && Object.keys(exports).some(key => key.startsWith('.'))
  if (hasParts) return conditional(exports[part])
  return part === '.' ? conditional(exports) : undefined
}

function conditional(target: unknown): unknown {
  if (Array.isArray(target)) return conditional(target[0])
  if (!isRecord(target)) return target
  // The first matching condition wins, in the order the package lists them.
  const key = Object.keys(target).find(one => CONDITIONS.includes(one))
  return key === undefined ? undefined : conditional(target[key])
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
