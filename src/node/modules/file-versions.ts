/**
 * The versions of users' files that this thread has loaded. Node loads a URL once. So a file is imported by its plain
 * URL, and all its importers share it. A file gets a query only if it was edited, or imports a file that was.
 */
import { readFileSync, realpathSync, statSync } from 'node:fs'
import Module, { createRequire, isBuiltin, type ResolveHookSync } from 'node:module'
import { dirname, sep } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MAIN_FILE, startedMs } from '../../stack/host/package-path.ts'
import { importedNames } from './imported-paths.ts'
import { findModuleFile } from './module-path.ts'
import { importNamed, wasImported } from './script-name.ts'

/** Largest number of imported files that are followed from one file. */
const IMPORTS_MAX = 1_024
/** Small enough that 257 times a remainder is still an exact number. */
const DIGEST_PRIME = 2 ** 44 - 17

/** A version of a user's file. All paths are real. */
export interface FileVersion {
  readonly real: string
  /** The URL of its import. */
  readonly url: string
  /** The file's modification time, in ms. */
  readonly changedMs: number
  /**
   * The URL of each file that it imports by a literal name, directly or not. Those inside installed packages are not
   * followed.
   */
  readonly imports: ReadonlyMap<string, string>
}

/** A file as the disk has it at one time, with its direct imports. */
interface FileState {
  readonly changedMs: number
  readonly imports: readonly string[]
}

type Files = ReadonlyMap<string, FileState>

/** The state that each file had when its plain URL was loaded. It also has the files that the loaded ones import. */
const firstStates = new Map<string, FileState>()
/** The URLs with a query that were given out. */
const versionedUrls = new Set<string>()

/** The files that the program itself had imported before a node was given them. */
export const importedByProgram = new Set<string>()

/** For the URL of each importing version: the URLs that replace plain ones. */
const targets = new Map<string, ReadonlyMap<string, string>>()

export const plainUrl = (real: string): string => pathToFileURL(real).href

const readChangedMs = (real: string): number =>
  Math.trunc(statSync(real, { throwIfNoEntry: false })?.mtimeMs ?? Number.NaN)

const isInstalled = (real: string): boolean => real.includes(`${sep}node_modules${sep}`)

/** The imported files of which this version has older code than the disk: installed packages, and the main file. */
export const editedImports = ({ imports }: FileVersion): string[] =>
  [...imports].flatMap(([real, url]) =>
    url === plainUrl(real) && firstStates.get(real)!.changedMs !== readChangedMs(real) ? real : [],
  )

function findImport(name: string, from: string): string[] {
  if (isBuiltin(name) || /^putnext(?:\/|$)/.test(name)) return []
  try {
    const path = findModuleFile(name, dirname(from))
    return path === null ? [] : [realpathSync(path)]
  } catch {
    // The import itself reports what is wrong with the name.
    return []
  }
}

function read(real: string): FileState {
  let text = ''
  try {
    if (/\.[cm]?[jt]s$/.test(real) && !isInstalled(real)) text = readFileSync(real, 'utf8')
  } catch {
    // The import itself reports a file that cannot be read.
  }
  return {
    changedMs: readChangedMs(real),
    imports: importedNames(text).flatMap(name => findImport(name, real)),
  }
}

/** A file and all that it imports, directly or not. */
function importClosure(real: string, stateOf: (real: string) => FileState | undefined): Files {
  const files = new Map<string, FileState>()
  const names = new Set([real])
  for (const name of names) {
    const state = files.size <= IMPORTS_MAX ? stateOf(name) : undefined
    if (state === undefined) continue
    files.set(name, state)
    for (const next of state.imports) names.add(next)
  }
  return files
}

function versionOf(real: string, files: Files, urlOf: (real: string) => string): FileVersion {
  const imports = new Map(files.keys().map(file => [file, urlOf(file)]))
  imports.delete(real)
  return { real, url: urlOf(real), changedMs: files.get(real)!.changedMs, imports }
}

/** The version of a signed file, which passes its query on to its imports, or of a file in a deployed package. */
export function versionAt(real: string, url: string): FileVersion {
  const query = /\?.*/.exec(url)?.[0] ?? ''
  const files = importClosure(real, read)
  for (const [file, state] of query === '' ? files : []) firstStates.getOrInsert(file, state)
  return versionOf(real, files, file => (file === real ? url : plainUrl(file) + query))
}

/** An import that was missing, and is there now, counts as an edit too. */
const isEdited = (real: string, state: FileState): boolean =>
  JSON.stringify(firstStates.get(real)) !== JSON.stringify(state)

/** Depends only on the edits, so that all importers of a version, and all threads, arrive at the same URL. */
function queryFor(edits: readonly [string, FileState][]): string {
  const text = JSON.stringify(edits.toSorted(([one], [other]) => (one < other ? -1 : 1)))
  // Loading node:crypto would slow the start of every node with a module.
  const digest = Buffer.from(text).reduce((sum, byte) => (sum * 257 + byte) % DIGEST_PRIME, 0)
  return `?changed=${digest}`
}

/** The URLs of the files that must be loaded again, by real path. */
function reloadUrlsFor(root: string, files: Files, main: string | undefined): Map<string, string> {
  // A package would mix its new entry with old inner files, and the main file would run the program again.
  const own = new Map(
    files.entries().filter(([real]) => real === root || !(real === main || isInstalled(real))),
  )
  const edits = [...own].filter(([real, state]) => real === main || isEdited(real, state))
  const reloadUrls = new Map<string, string>()
  for (const real of edits.length > 0 ? own.keys() : []) {
    const reached = importClosure(real, file => own.get(file))
    const causes = edits.filter(([file]) => reached.has(file))
    if (causes.length > 0) reloadUrls.set(real, plainUrl(real) + queryFor(causes))
  }
  return reloadUrls
}

/** By real path. Nodes that start together wait for the same answer. */
const priorImportChecks = new Map<string, Promise<void>>()

/** Counts a file as edited if the program may have imported an earlier text of it. */
async function checkPriorImport(real: string): Promise<void> {
  // A file that is moved into place keeps its modification time.
  const isRewritten = (statSync(real, { throwIfNoEntry: false })?.ctimeMs ?? 0) >= startedMs()
  if (!(await wasImported(real))) return
  importedByProgram.add(real)
  if (isRewritten) firstStates.set(real, { changedMs: -1, imports: [] })
}

/**
 * Imports the version of a file that the disk has now, with those of the files that it imports.
 * @param onVersion - called before the import, so also if it fails
 */
export async function importCurrent(
  real: string,
  onVersion: (version: FileVersion) => void,
): Promise<Record<string, unknown>> {
  const [main] = findImport(MAIN_FILE ?? '', real)
  const isNew = !firstStates.has(real)
  const files = importClosure(real, read)
  for (const [file, state] of files) firstStates.getOrInsert(file, state)
  // The program's main file may be waiting for this very import, at its top level.
  if (real === main) importedByProgram.add(real)
  else if (isNew && !reloadUrlsFor(real, files, main).has(real))
    priorImportChecks.set(real, checkPriorImport(real))
  await priorImportChecks.get(real)
  const reloadUrls = reloadUrlsFor(real, files, main)
  for (const [file, url] of reloadUrls) {
    // Node keeps CommonJS by its path, whatever the query.
    if (!versionedUrls.has(url) && file !== main) delete createRequire(file).cache[file]
    versionedUrls.add(url)
  }
  if (reloadUrls.size > 1)
    redirectImports(new Map(reloadUrls.entries().map(([file, url]) => [plainUrl(file), url])))
  const version = versionOf(real, files, file => reloadUrls.get(file) ?? plainUrl(file))
  onVersion(version)
  return importNamed(real, version.url)
}

const resolve: ResolveHookSync = (name, context, next) => {
  const resolved = next(name, context)
  const url = targets.get(context.parentURL ?? '')?.get(resolved.url)
  return url === undefined ? resolved : { ...resolved, url }
}

/**
 * Makes the `import` statements of a reloaded file reach the versions that were loaded with it.
 * @param reloadUrls - the new URL of each file that is loaded again, by its plain URL
 */
function redirectImports(reloadUrls: ReadonlyMap<string, string>): void {
  if (targets.size === 0) Module.registerHooks({ resolve })
  for (const url of reloadUrls.values()) targets.getOrInsert(url, reloadUrls)
}
