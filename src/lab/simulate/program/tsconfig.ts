/** Reads the tsconfig.json that applies to a file. */
import { readFileSync, realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, isAbsolute, join, resolve, sep } from 'node:path'
import { attempt } from '../../../node/base/attempt.ts'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { refuse } from '../options.ts'
import type { Untyped } from '../patches.ts'

export interface ProjectConfig {
  /** Undefined if no folder above the file has a tsconfig.json. */
  readonly file?: string
  /** The `compilerOptions`, with those that it extends. `baseUrl` is absolute. */
  readonly options: Readonly<Record<string, Untyped>>
  /** Folder of the file that declares `paths`. */
  readonly pathsFolder?: string | undefined
  /** `files`, `include` and `exclude`, as absolute patterns. */
  readonly lists?: Readonly<Record<string, readonly string[]>>
  /** Paths of the configurations that it refers to. */
  readonly references?: readonly string[]
}

const STRING_OR_COMMENT = /("(?:\\.|[^"\\])*")|\/\/.*|\/\*[\s\S]*?\*\//g
const STRING_OR_LAST_COMMA = /("(?:\\.|[^"\\])*")|,(?=\s*[\]}])/g
const WILDCARDS: Record<string, string> = { '**/': '(?:.*/)?', '*': '[^/]*', '?': '[^/]' }

/** Configurations by folder, and referenced ones by file. Each is read once in a process. */
const configs = new Map<string, ProjectConfig>()

/** `statSync` throws if the path leads through a file. */
export const isFile = (path: string): boolean =>
  attempt(() => statSync(path, { throwIfNoEntry: false }))?.isFile() === true

function parse(file: string, top: string): Untyped {
  const text = decodeText(readFileSync(file), file)
  const json = text.replace(STRING_OR_COMMENT, '$1').replace(STRING_OR_LAST_COMMA, '$1')
  const folder = JSON.stringify(dirname(top)).slice(1, -1)
  try {
    return JSON.parse(json.replace(/\$\{configDir\}/g, () => folder).trim() || '{}')
  } catch (error) {
    return refuse(`${file}: ${(error as Error).message}`)
  }
}

function findBase(name: string, from: string): string {
  const isPath = name.startsWith('.') || isAbsolute(name)
  for (const one of [name, `${name}.json`, `${name}/tsconfig.json`]) {
    try {
      const file = isPath ? resolve(dirname(from), one) : createRequire(from).resolve(one)
      if (isFile(file) && (isPath || file.endsWith('.json'))) return realpathSync(file)
    } catch {
      // No package has this form of the name.
    }
  }
  return refuse(`${from} extends ${name}, which is missing: install it, or correct the path`)
}

/** @param below - the files that extend this one, beginning with the project's own */
function read(file: string, below: readonly string[] = []): ProjectConfig {
  if (below.includes(file)) refuse(`${file} extends itself`)
  const json = parse(file, below[0] ?? file)
  const { extends: names = [], compilerOptions: own = {} } = json
  const absolute = (path: string): string => resolve(dirname(file), path)
  const bases = [names].flat().map(name => read(findBase(name, file), [...below, file]))
  if (own.baseUrl) own.baseUrl = absolute(own.baseUrl)
  const options = Object.assign({}, ...bases.map(base => base.options), own)
  const pathsFolder = own.paths ? dirname(file) : bases.findLast(base => base.pathsFolder)?.pathsFolder
  const lists = Object.assign({}, ...bases.map(base => base.lists))
  for (const key of ['files', 'include', 'exclude']) if (json[key]) lists[key] = json[key].map(absolute)
  const references = json.references?.map(({ path }: Untyped) => absolute(path))
  return { file, options, pathsFolder, lists, references }
}

function nearestConfig(path: string): ProjectConfig {
  const folder = dirname(path)
  if (folder === path) return { options: {} }
  const file = join(folder, 'tsconfig.json')
  return configs.getOrInsertComputed(folder, () => (isFile(file) ? read(file) : nearestConfig(folder)))
}

/** Returns true if a pattern of `include` or `exclude` names the file, or a folder above it. */
function matches(pattern: string, file: string): boolean {
  const slashed = (path: string): string => `${path.replaceAll(sep, '/')}/`
  const source = slashed(pattern).replace(/\*\*\/|\W/g, sign => WILDCARDS[sign] ?? `\\${sign}`)
  return new RegExp(`^${source}`).test(slashed(file))
}

function includes({ file: own, lists = {} }: ProjectConfig, file: string): boolean {
  const { files, include = files ? [] : [dirname(own!)], exclude = [] } = lists
  const isIn = (patterns: readonly string[]): boolean => patterns.some(one => matches(one, file))
  return files?.includes(file) || (isIn(include) && !isIn(exclude))
}

function referenced(path: string): ProjectConfig[] {
  const file = isFile(path) ? path : join(path, 'tsconfig.json')
  return isFile(file) ? [configs.getOrInsertComputed(file, () => read(file))] : []
}

/** Returns the nearest tsconfig.json, or else the first of its references that includes the file. */
export function configAbove(file: string): ProjectConfig {
  const nearest = nearestConfig(file)
  if (!nearest.references || includes(nearest, file)) return nearest
  return nearest.references.flatMap(referenced).find(one => includes(one, file)) ?? nearest
}

/** Returns the places that `paths` gives for a name. An exact key wins, and then the longest prefix. */
export function resolveAliases(name: string, { options, pathsFolder }: ProjectConfig): string[] {
  const paths: Record<string, string[]> = options['paths'] ?? {}
  const matchesKey = (key: string): boolean => {
    const [head, tail] = key.split('*') as [string, string?]
    return tail !== undefined && name.startsWith(head) && name.slice(head.length).endsWith(tail)
  }
  const patterns = Object.keys(paths).filter(matchesKey)
  patterns.sort((a, b) => b.indexOf('*') - a.indexOf('*'))
  const key = Object.hasOwn(paths, name) ? name : patterns[0]
  if (key === undefined) return []
  const matched = name.slice(key.indexOf('*')).slice(0, name.length - key.length + 1)
  const base = options['baseUrl'] ?? pathsFolder
  return paths[key]!.map(target => resolve(base, target.split('*').join(matched)))
}
