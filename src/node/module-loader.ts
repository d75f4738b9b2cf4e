/** Loads a user's protocol modules: ES modules that export one or more ModuleInfo objects. */

import { spawnSync } from 'node:child_process'
import { realpathSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { StackError } from '../base/errors.ts'
import type { ImportedFile } from '../service/declaration.ts'
import type { AnyModule } from '../streams/module.ts'
import { findModuleFile, isModulePath, isTypeScript } from './module-path.ts'
import { providePutnext } from './own-package.ts'

/** Timeout for Node to check one file, in ms. */
const CHECK_TIMEOUT_MS = 10_000

const isSide = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && typeof (value as { put?: unknown }).put === 'function'

/** Whether a value has the shape of a ModuleInfo or DriverInfo. */
function isModuleInfo(value: unknown): value is AnyModule {
  if (typeof value !== 'object' || value === null) return false
  const { name, hiwat, lowat, open, close, read, write } = value as Record<string, unknown>
  return (
    typeof name === 'string' &&
    typeof hiwat === 'number' &&
    typeof lowat === 'number' &&
    typeof open === 'function' &&
    typeof close === 'function' &&
    isSide(read) &&
    isSide(write)
  )
}

/** The result of loading a module file. */
interface ModuleFile {
  /** Modules that the file exports; at least one. */
  readonly modules: readonly AnyModule[]
  /** Names under which the file appears in stack traces. */
  readonly names: readonly string[]
  /** All exports of the file. */
  readonly exported: Readonly<Record<string, unknown>>
}

/**
 * Loads a user's file, or reloads it if it was edited since the last load.
 * @param file - path relative to `directory`, or the name of a package installed there
 * @param onImport - called just before the import itself
 * @throws StackError `ERR_NOT_FOUND` if there is no such file or package, `ERR_BAD_CONFIG` if it fails to load
 */
export async function importFile(
  file: string,
  directory: string,
  onImport?: () => void,
): Promise<ImportedFile & { /** How stacks name it. */ readonly names: readonly string[] }> {
  const path = findModuleFile(file, directory)
  if (path === null) throw noModuleFile(file, directory)
  if (isTypeScript(path)) (await import('./typescript.ts')).teachTypeScript(realpathSync(path))
  providePutnext(path)
  onImport?.()
  try {
    // Put the modification time in the URL, so that an edited file is loaded again.
    const changed = `?changed=${Math.trunc(statSync(path).mtimeMs)}`
    const exported = (await import(`${pathToFileURL(path).href}${changed}`)) as Record<string, unknown>
    const real = realpathSync(path)
    return {
      path,
      names: [`${pathToFileURL(real).href}${changed}`, real],
      exported,
      whereThrown: error => whereThrown(error, path),
    }
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause)
    const line = cause instanceof Error ? lineOf(cause, path) : null
    const where = line === null ? path : `${path}:${line}`
    throw new StackError('ERR_BAD_CONFIG', `the module file ${where} does not load: ${text}`, { cause })
  }
}

/**
 * Loads protocol modules as {@link importFile} does.
 * @throws StackError also `ERR_BAD_CONFIG` if it exports none
 */
export async function loadModuleFile(file: string, directory = process.cwd()): Promise<ModuleFile> {
  const { path, names, exported } = await importFile(file, directory)
  const modules = [...new Set(Object.values(exported).filter(isModuleInfo))]
  if (modules.length === 0)
    throw new StackError('ERR_BAD_CONFIG', `the module file ${path} exports no ModuleInfo`, {
      hint: 'export an object with name, hiwat, lowat, open, close, read and write; "putnext module new" writes one',
    })
  return { modules, names, exported }
}

export function noModuleFile(name: string, directory: string): StackError {
  const path = resolve(directory, name)
  if (isModulePath(name) && !name.startsWith('@'))
    return new StackError('ERR_NOT_FOUND', `there is no module file ${path}`)
  return new StackError(
    'ERR_NOT_FOUND',
    `there is no module file ${path}, and no package "${name}" is installed`,
    {
      hint: `install it there: npm install ${name}`,
    },
  )
}

/** The line of a file that an error refers to; null if it refers to another file, or the line is unknown. */
function lineOf(error: Error, path: string): string | null {
  const named = lineIn(error.stack ?? '', path)
  if (named !== null || !(error instanceof SyntaxError) || isTypeScript(path)) return named
  // Node prints the location of a syntax error only to the terminal. `--check` does not run the file.
  const { stderr } = spawnSync(process.execPath, ['--check', path], {
    encoding: 'utf8',
    timeout: CHECK_TIMEOUT_MS,
  })
  return lineIn(stderr ?? '', path)
}

/** Returns the position in a module's file at which `error` was thrown, as precisely as it is known. */
export function whereThrown(error: unknown, path: string): string {
  const line = error instanceof Error ? lineIn(error.stack ?? '', realpathSync(path)) : null
  return line === null ? path : `${path}:${line}`
}

function lineIn(text: string, path: string): string | null {
  const plain = text.replaceAll(pathToFileURL(path).href, path).replaceAll(/\?changed=\d+/g, '')
  const at = plain.indexOf(`${path}:`)
  return at < 0 ? null : (/^\d+/.exec(plain.slice(at + path.length + 1))?.[0] ?? null)
}
