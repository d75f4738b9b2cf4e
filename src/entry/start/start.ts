/**
 * Starts a program of dist/ from the compile cache. Its chunks then run as scripts, without Node's loader of ES modules.
 * This folder becomes one file that imports nothing, since that would be loaded without the cache.
 */
import { RUN_ONCE } from './as-script.ts'
import { cacheFolder, passOn } from './cache-folder.ts'
import { type CompiledFile, compileFile, strippedFile } from './code-cache.ts'
import { preloadEntries } from './entry-points.ts'

const modules = process.getBuiltinModule('node:module')
const { dirname, join } = process.getBuiltinModule('node:path')
const { fileURLToPath, pathToFileURL } = process.getBuiltinModule('node:url')

const DIST = dirname(import.meta.dirname)
const DIST_URL = pathToFileURL(`${DIST}/`).href
/** Any other option of Node may ask for source maps, hooks or a debugger, which need the modules themselves. */
const HARMLESS_OPTION =
  /^--(max.(old|semi).space.size|no-warnings|no-deprecation|disable-warning|dns-result-order|use-\w+-ca)(=|$)/

const loading = new Map<string, Promise<unknown>>()
/** The exports of the chunks that have run, by URL. */
const evaluated = new Map<string, unknown>()
const binders: (() => void)[] = []

/** Both forms of a chunk run through this, so a user's module that imports Putnext gets the classes that the node has. */
function runOnce(run: () => unknown, url: string): unknown {
  // A user's module may be a bundle with a copy of Putnext, whose chunks all have the same URL.
  if (!url.startsWith(DIST_URL)) return run()
  if (!evaluated.has(url)) evaluated.set(url, run())
  return evaluated.get(url)
}

/** Keeps names that were imported from Node's modules up to date, as in an ES module. */
function followBuiltin(bind: () => void): void {
  bind()
  binders.push(bind)
}

async function loadFile(cache: string, path: string, isProgram: boolean): Promise<unknown> {
  const url = pathToFileURL(path).href
  if (evaluated.has(url)) return evaluated.get(url)
  let compiled: CompiledFile | null = null
  try {
    compiled = compileFile(cache, path, url, isProgram)
  } catch {
    // The file is missing or unreadable. Node reports that in its usual words.
  }
  if (compiled === null) return import(url)
  const importLater = load.bind(null, cache, dirname(path))
  const imported: unknown[] = []
  for (const name of compiled.imports)
    imported.push(name.startsWith('node:') ? process.getBuiltinModule(name) : await importLater(name))
  return compiled.code(imported, { url }, importLater, followBuiltin)
}

function load(cache: string, folder: string, name: string, options?: ImportCallOptions): Promise<unknown> {
  if (!name.startsWith('.')) return import(name, options)
  // Chunks import each other hundreds of times, and `join` is slow until V8 has optimized it.
  const path = name.lastIndexOf('/') === 1 ? folder + name.slice(1) : join(folder, name)
  if (!loading.has(path)) {
    const loaded = loadFile(cache, path, false)
    loading.set(path, loaded)
    // A shortage of descriptors passes.
    loaded.catch(() => loading.delete(path))
  }
  return loading.get(path)!
}

/** An entry point only passes on the names of chunks, so it does not call {@link runOnce} itself. */
async function evaluateEntry(cache: string, url: string): Promise<object> {
  const exported = await loadFile(cache, fileURLToPath(url), false)
  evaluated.set(url, exported)
  return exported as object
}

function needsModules(): boolean {
  const { NODE_OPTIONS = '', NODE_V8_COVERAGE } = process.env
  const options = [...process.execArgv, ...NODE_OPTIONS.split(' ').filter(Boolean)]
  return Boolean(NODE_V8_COVERAGE) || !options.every(option => HARMLESS_OPTION.test(option))
}

/** @param program - its path from dist/ */
export async function start(program: string): Promise<void> {
  const cache = needsModules() ? null : cacheFolder(dirname(DIST))
  if (cache === null) return void (await import(DIST_URL + program))
  Object.defineProperty(globalThis, Symbol.for(RUN_ONCE), { value: runOnce })
  // src/stack/host/compile-cache.ts describes this object.
  const forUsers = {
    preloadEntries: (code: string) => preloadEntries(url => evaluateEntry(cache, url), code),
    stripped: strippedFile.bind(null, cache),
    passOn: passOn.bind(null, cache),
  }
  Object.defineProperty(globalThis, Symbol.for('putnext.compileCache'), { value: forUsers })
  const sync = modules.syncBuiltinESMExports
  modules.syncBuiltinESMExports = (): void => {
    sync()
    for (const bind of binders) bind()
  }
  await loadFile(cache, join(DIST, program), true)
}
