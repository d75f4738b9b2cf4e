/**
 * Resolves imports among the files of a package in memory, by Node's rules. Node's own resolver looks at the host's
 * disk, which does not have these files.
 * @see https://nodejs.org/api/esm.html#resolution-algorithm-specification
 */
import { posix } from 'node:path'

/** Contents by path from the package's folder. */
export type FilesInMemory = ReadonlyMap<string, Uint8Array>

type Manifest = Readonly<Record<string, unknown>>
type Condition = 'import' | 'require'

const ENDINGS = ['', '.js', '.json', '/index.js', '/index.json']
/** Deepest nesting of conditions in `exports`. */
const DEPTH_MAX = 16

const isRecord = (value: unknown): value is Manifest =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** @returns null if the folder has no package.json with an object in it */
export function manifestIn(files: FilesInMemory, folder: string): Manifest | null {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(files.get(posix.join(folder, 'package.json'))))
    return isRecord(value) ? value : null
  } catch {
    return null
  }
}

/** The file that an import of the package itself loads. */
export const entryIn = (files: FilesInMemory): string | null => exported(files, '.', '.', 'import')

/** @param from - path of the importing file @returns null if the package has no such file */
export function resolveIn(files: FilesInMemory, name: string, from: string, how: Condition): string | null {
  if (/^\.\.?(?:\/|$)/.test(name)) return fileAt(files, posix.join(posix.dirname(from), name))
  const [, owner = '', part = ''] = /^((?:@[^/]+\/)?[^/]+)(\/.*)?$/.exec(name) ?? []
  for (let folder = posix.dirname(from); ; folder = posix.dirname(folder)) {
    const manifest = manifestIn(files, folder)
    if (manifest !== null && name.startsWith('#'))
      return mapped(files, folder, manifest['imports'], name, how)
    if (manifest?.['name'] === owner && 'exports' in manifest) return exported(files, folder, `.${part}`, how)
    const installed = posix.join(folder, 'node_modules', owner)
    if (files.has(`${installed}/package.json`)) return exported(files, installed, `.${part}`, how)
    if (folder === posix.dirname(folder)) return null
  }
}

const fileAt = (files: FilesInMemory, path: string): string | null =>
  ENDINGS.map(ending => posix.normalize(path + ending)).find(one => files.has(one)) ?? null

/** @param part - `.` for the package itself */
function exported(files: FilesInMemory, folder: string, part: string, how: Condition): string | null {
  const { exports, main } = manifestIn(files, folder) ?? {}
  if (exports === undefined)
    return fileAt(files, posix.join(folder, part === '.' && typeof main === 'string' ? main : part))
  const hasParts = isRecord(exports) && Object.keys(exports).some(key => key.startsWith('.'))
  return mapped(files, folder, hasParts ? exports : { '.': exports }, part, how)
}

/** Looks a name up in `exports` or `imports`. The pattern with the longest prefix wins. */
function mapped(
  files: FilesInMemory,
  folder: string,
  map: unknown,
  name: string,
  how: Condition,
): string | null {
  if (!isRecord(map)) return null
  const patterns = Object.keys(map)
    .map(key => key.split('*'))
    .filter(([head, tail]) => tail !== undefined && name.startsWith(head!) && name.endsWith(tail))
    .sort(([a], [b]) => b!.length - a!.length)
  const [head = '', tail] = Object.hasOwn(map, name) ? [name] : (patterns[0] ?? [])
  const target = conditional(map[tail === undefined ? head : `${head}*${tail}`], how, DEPTH_MAX)
  if (target === null) return null
  const path = posix.join(
    folder,
    target.split('*').join(name.slice(head.length, name.length - (tail?.length ?? 0))),
  )
  return files.has(path) ? path : null
}

function conditional(target: unknown, how: Condition, depthLeft: number): string | null {
  if (typeof target === 'string') return target
  if (typeof target !== 'object' || target === null || depthLeft === 0) return null
  for (const [key, choice] of Object.entries(target)) {
    const applies = Array.isArray(target) || ['node', how, 'default'].includes(key)
    const found = applies ? conditional(choice, how, depthLeft - 1) : null
    if (found !== null) return found
  }
  return null
}
