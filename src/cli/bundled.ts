/**
 * Starts a command from a bundle, loading only the parts that the command needs, with V8's code cache. Loading
 * individual modules takes several times as long. `scripts/project/bundle.mjs` builds the parts.
 */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { cachedDataVersionTag } from 'node:v8'
import { Script } from 'node:vm'

const PLACE = new URL('../bundle/commands/', import.meta.url)
/** The compiler's settings. */
const SETTINGS = new URL('../../tsconfig.json', import.meta.url)
const FIRST = './run-process.cjs'
/** Commands that run unbundled, because they load user modules that must share this package's code. */
const SHARING = new Set([
  'bench',
  'module',
  'run',
  'sim',
  'course start',
  'lab record',
  'lab up',
  'node boot',
  'node run',
])

/** Larger files are no lab files. */
const LAB_FILE_BYTES_MAX = 1_000_000

/** True for a file that may name code of the user. `view` starts twice as fast from the bundle, so it looks first. */
function mayLoadCode(path: string): boolean {
  try {
    const stat = statSync(path)
    if (!stat.isFile() || stat.size > LAB_FILE_BYTES_MAX) return false
    return /\b(?:app|own|modules?)["']?\s*:|\.[cm]?[jt]s\b/.test(readFileSync(path, 'latin1'))
  } catch {
    return false
  }
}

interface Part {
  readonly exports: Record<string, unknown>
}

type Load = (name: string) => unknown
type Import = (name: string) => Promise<unknown>
type Run = (load: Load, exports: object, part: Part, importModule: Import, place: string) => void

/** Location of a part's V8 code cache for this Node version and processor. */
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

/** @returns null if `name` is not a bundle part of this package */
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
 * @param words - the command-line arguments
 * @returns false if nothing was started: there is no bundle for this Node version, the bundle is stale, or the command
 * must run unbundled
 */
export function startBundled(words: readonly string[]): boolean {
  const [group = '', command = ''] = words.filter(word => !word.startsWith('-'))
  if (SHARING.has(group) || SHARING.has(`${group} ${command}`)) return false
  if (group === 'view' && words.some(mayLoadCode)) return false
  let first: Script | null
  try {
    // Check for a stale bundle only in a git clone, because file times in an installed package are arbitrary.
    const made = new URL(FIRST, PLACE)
    if (existsSync(SETTINGS) && statSync(made).mtimeMs < statSync(new URL(import.meta.url)).mtimeMs)
      return false
    first = openPart(FIRST)
  } catch {
    return false
  }
  // `cachedDataRejected` is undefined if there is no code cache for this Node version.
  if (first?.cachedDataRejected !== false) return false
  runParts(undefined, first)
  return true
}
