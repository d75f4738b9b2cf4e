/** Finds the files that programs import, by the rules of Node, TypeScript and Yarn's Plug'n'Play. */
import { readFileSync, realpathSync } from 'node:fs'
import Module, { createRequire } from 'node:module'
import { dirname, isAbsolute, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { manifestIn } from '../../../node/modules/memory-resolve.ts'
import { resolveIn } from '../../../node/modules/resolve-import.ts'
import { coded } from '../../../stack/socket/coded-error.ts'
import type { Untyped } from '../patches.ts'
import { configAbove, isFile, resolveAliases } from './tsconfig.ts'

export type LoadingCall = 'import' | 'require'

const IMPORT_CONDITIONS = new Set(['node', 'import', 'module-sync'])
const resolved = new Map<string, string>()

export const isTyped = (file: string): boolean => /\.(?:[cm]?ts|tsx)$/.test(file)
export const isInPackage = (file: string): boolean => file.includes(`${sep}node_modules${sep}`)
const isRelative = (name: string): boolean => /^\.\.?(?:\/|$)/.test(name)

/** TypeScript names its files by the ending of their output. `resolveIn` drops the root from paths. */
function fileAt(path: string): string | undefined {
  const absolute = isAbsolute(path) ? path : `/${path}`
  return [absolute, absolute.replace(/js$/, 'ts'), absolute.replace(/js$/, 'tsx')].find(isFile)
}
const has = (path: string): boolean => fileAt(path) !== undefined
const disk = { has, get: (path: string) => (has(path) ? readFileSync(fileAt(path)!) : undefined) }

/** Adds endings, and looks into folders. */
function complete(name: string, from: string): string | undefined {
  const [path, base] = isAbsolute(name) ? [`.${name}`, '/root'] : [name, from.replaceAll(sep, '/')]
  const found = isAbsolute(name) && has(name) ? name : resolveIn(disk, path, base, 'import')
  if (found?.startsWith('node:')) return found
  return found && has(found) ? realpathSync(fileAt(found)!) : undefined
}

function findAsNode(name: string, from: string, call: LoadingCall): string {
  if (call === 'require') return createRequire(from).resolve(name)
  const isPath = isAbsolute(name) || isRelative(name)
  const yarn = isPath ? null : (Module as Untyped).findPnpApi?.(from)
  const found = yarn?.resolveRequest(name, from, { conditions: IMPORT_CONDITIONS }) ?? complete(name, from)
  if (found) return found
  throw coded(Error, 'ERR_MODULE_NOT_FOUND', `Cannot find module '${name}' imported from ${from}`)
}

function find(name: string, from: string, call: LoadingCall, isCompiled: boolean): string {
  if (name.startsWith('file:')) return findAsNode(fileURLToPath(name), from, call)
  if (!isCompiled) return findAsNode(name, from, call)
  if (isRelative(name) || isAbsolute(name)) return complete(name, from) ?? findAsNode(name, from, call)
  const config = configAbove(from)
  for (const path of resolveAliases(name, config)) {
    const found = complete(path, from)
    if (found && !/\.d\.[cm]?ts$/.test(found)) return found
  }
  try {
    return findAsNode(name, from, call)
  } catch (error) {
    const { baseUrl } = config.options
    const found = (baseUrl && complete(join(baseUrl, name), from)) || complete(name, from)
    if (found && (isTyped(found) || !isInPackage(found))) return found
    throw error
  }
}

/** @param isCompiled - true to follow tsconfig.json, and to let `require` find TypeScript */
export function resolveFile(name: string, from: string, call: LoadingCall, isCompiled = false): string {
  const key = `${call}\0${from}\0${name}\0${isCompiled}`
  return resolved.getOrInsertComputed(key, () => find(name, from, call, isCompiled))
}

const typeIn = (folder: string): unknown =>
  (manifestIn(disk, folder) ?? { type: folder !== dirname(folder) && typeIn(dirname(folder)) })['type']

/** Returns true if the file's ending or its package makes it an ES module. */
export const isDeclaredModule = (file: string): boolean =>
  /\.m[jt]s$/.test(file) || (/\.[jt]sx?$/.test(file) && typeIn(dirname(file)) === 'module')
