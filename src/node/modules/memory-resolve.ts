/**
 * Resolves imports among the files of a package, by Node's rules. Node's own resolver sees only the host's disk, and the
 * libraries differ from it. Among 2,908 names in trees as the test beside this file draws them, enhanced-resolve 5.27 got 185
 * wrong, @loaderkit/resolve 1.0 283 and bare-module-resolve 1.12 385; resolve.exports 2.0 and resolve-pkg-maps 1.0 miss a
 * `default` after nested conditions. This one finds each file that Node finds. Stored packages need it to be more lenient:
 * `import` adds endings as `require` does, and a target in `exports` may lack its `./`.
 * @see https://nodejs.org/api/modules.html#all-together
 */
import { posix } from 'node:path'
import { attempt } from '../base/attempt.ts'

/** Contents by path from the package's folder. */
export type FilesInMemory = ReadonlyMap<string, Uint8Array>

export type ResolvedFiles = Pick<FilesInMemory, 'has' | 'get'>
type Manifest = Readonly<Record<string, unknown>>
export type ResolveCondition = 'import' | 'require'

const AS_FILE = ['', '.js', '.json']
const AS_FOLDER = ['/index.js', '/index.json']
/** Signed code cannot require an ES module, so only `import` takes `module-sync`. */
const CONDITIONS = {
  import: ['node', 'import', 'module-sync', 'default'],
  require: ['node', 'require', 'default'],
}
/** Deepest nesting of conditions in `exports`. */
const DEPTH_MAX = 16

const isRecord = (value: unknown): value is Manifest =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** @returns null if the folder has no package.json with an object in it */
export function manifestIn(files: ResolvedFiles, folder: string): Manifest | null {
  const bytes = files.get(posix.join(folder, 'package.json'))
  const value: unknown = bytes && attempt(() => JSON.parse(new TextDecoder().decode(bytes)))
  return isRecord(value) ? value : null
}

/** The file that an import of the package itself loads. @param part - a subpath, as `/fast` */
export const entryIn = (files: ResolvedFiles, part = ''): string | null =>
  hasExports(files, '.') ? exported(files, '.', part, 'import') : pathIn(files, '.', `.${part}`)

export const hasExports = (files: ResolvedFiles, folder: string): boolean =>
  manifestIn(files, folder)?.['exports'] != null

const firstExisting = (files: ResolvedFiles, path: string, suffixes: readonly string[]): string | null =>
  suffixes.map(suffix => posix.normalize(path + suffix)).find(one => files.has(one)) ?? null

/** LOAD_AS_FILE, unless the name can only be a folder's; then LOAD_AS_DIRECTORY. */
export function pathIn(files: ResolvedFiles, folder: string, name: string): string | null {
  const path = posix.join(folder, name)
  const file = /(?:^|\/)\.{0,2}$/.test(name) ? null : firstExisting(files, path, AS_FILE)
  if (file !== null) return file
  const main = manifestIn(files, path)?.['main']
  const named =
    typeof main === 'string' && main !== ''
      ? firstExisting(files, posix.join(path, main), [...AS_FILE, ...AS_FOLDER])
      : null
  return named ?? firstExisting(files, path, AS_FOLDER)
}

export function exported(
  files: ResolvedFiles,
  folder: string,
  part: string,
  how: ResolveCondition,
): string | null {
  const { exports } = manifestIn(files, folder)!
  const hasParts = isRecord(exports) && Object.keys(exports).some(key => key.startsWith('.'))
  const target = mapped(hasParts ? exports : { '.': exports }, `.${part}`, how)
  return target === null ? null : firstExisting(files, posix.join(folder, target), [''])
}

/** Looks a name up in `exports` or `imports`. The pattern with the longest prefix wins, and then the longest one. */
export function mapped(map: unknown, name: string, how: ResolveCondition): string | null {
  if (!isRecord(map)) return null
  if (Object.hasOwn(map, name)) return conditional(map[name], how) ?? null
  const matches = (key: string, [head, tail] = key.split('*')): boolean =>
    tail !== undefined && name.length >= key.length && name.startsWith(head!) && name.endsWith(tail)
  const [key] = Object.keys(map)
    .filter(key => matches(key))
    .sort((a, b) => b.indexOf('*') - a.indexOf('*') || b.length - a.length)
  if (key === undefined) return null
  const matched = name.slice(key.indexOf('*')).slice(0, name.length - key.length + 1)
  return conditional(map[key], how)?.split('*').join(matched) ?? null
}

/** @returns null if the target is excluded, undefined if no condition applies */
function conditional(
  target: unknown,
  condition: ResolveCondition,
  depthLeft = DEPTH_MAX,
): string | null | undefined {
  if (typeof target === 'string') return target
  if (typeof target !== 'object' || target === null || depthLeft === 0) return null
  const choices = Object.entries(target)
    .filter(([key]) => Array.isArray(target) || CONDITIONS[condition].includes(key))
    .map(([, choice]) => conditional(choice, condition, depthLeft - 1))
  // In a list, an excluded choice gives way to a later one.
  return (Array.isArray(target) ? choices.find(Boolean) : null) ?? choices.find(one => one !== undefined)
}
