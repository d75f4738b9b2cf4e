/**
 * Starts a command from the few parts of the package that it needs, with what V8 has compiled of them before: single modules take several times as
 * long. `scripts/project/bundle.mjs` makes the parts.
 */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { cachedDataVersionTag } from 'node:v8'
import { Script } from 'node:vm'

const PLACE = new URL('../bundle/commands/', import.meta.url)
/** The compiler's settings. */
const SETTINGS = new URL('../../tsconfig.json', import.meta.url)
const FIRST = './run-process.cjs'
/** They load modules of their users, which share this package's code with them. */
const SHARING = new Set(['bench', 'module', 'run', 'sim', 'lab up', 'node run'])

interface Part {
  readonly exports: Record<string, unknown>
}

type Load = (name: string) => unknown
type Import = (name: string) => Promise<unknown>
type Run = (load: Load, exports: object, part: Part, importModule: Import, place: string) => void

/** Where V8 of this Node, on this processor, finds what it has compiled of a part. */
export const compiledPlace = (name: string): URL => new URL(`${name}-${cachedDataVersionTag()}.bin`, PLACE)

/** @param opened - called with each part before it runs */
export function runParts(
  opened: (name: string, script: Script) => void = () => {},
  first = openPart(FIRST),
): void {
  const others = createRequire(PLACE)
  const known = new Map<string, Part>()
  const load: Load = name => {
    const found = known.get(name)
    if (found !== undefined) return found.exports
    const script = name === FIRST ? first : openPart(name)
    if (script === null) return others(name)
    opened(name, script)
    const part: Part = { exports: {} }
    known.set(name, part)
    const run = script.runInThisContext() as Run
    run(load, part.exports, part, from => import(from), PLACE.href)
    return part.exports
  }
  load(FIRST)
}

/** @returns null for what is no part of this package */
function openPart(name: string): Script | null {
  if (!name.startsWith('./')) return null
  const file = new URL(name, PLACE)
  const { pathname: filename } = file
  const text = readFileSync(file, 'latin1')
  const compiled = compiledPlace(name)
  return new Script(
    text,
    existsSync(compiled) ? { filename, cachedData: readFileSync(compiled) } : { filename },
  )
}

/**
 * @param words - of the command line
 * @returns false if nothing was started: there are no such parts for this Node, something was compiled after them, or the command needs the single
 * modules
 */
export function startBundled(words: readonly string[]): boolean {
  const [group = '', command = ''] = words.filter(word => !word.startsWith('-'))
  if (SHARING.has(group) || SHARING.has(`${group} ${command}`)) return false
  let first: Script | null
  try {
    // Only in a clone something is compiled; an installed package has files of any time.
    const made = new URL(FIRST, PLACE)
    if (existsSync(SETTINGS) && statSync(made).mtimeMs < statSync(new URL(import.meta.url)).mtimeMs)
      return false
    first = openPart(FIRST)
  } catch {
    return false
  }
  // Undefined: nothing was compiled for this Node.
  if (first?.cachedDataRejected !== false) return false
  runParts(undefined, first)
  return true
}
