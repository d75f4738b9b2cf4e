// Lets Node itself import our TypeScript in tests; vitest transforms only the test files. Its transformation turns each use of an
// import into a call of a getter, which takes half of the time of a simulation.
// This file is a set-up file of vitest, and the module of hooks that it registers.

import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire, register, SourceMap } from 'node:module'
import { fileURLToPath } from 'node:url'
import { isMainThread } from 'node:worker_threads'
import { WORKER_ENVIRONMENT, WORKER_OPTIONS } from './worker-options.mjs'

const OPTIONS = { target: 'es2023', typescript: { onlyRemoveTypeImports: true } }
const ROOT = new URL('../../', import.meta.url).href
/** Compiled modules and their source maps, named by the hash of their source. */
const CACHE = fileURLToPath(new URL('build/test/compiled/', ROOT))

/** @type {Map<string, SourceMap | null>} Read on demand: most tests never format a stack trace. */
const maps = new Map()

if (isMainThread) {
  if (process.execArgv.includes('--expose-internals')) hookInThisThread()
  else register(import.meta.url)
  // Processes that tests fork are to run as a user's do.
  process.execArgv = process.execArgv.filter(option => !WORKER_OPTIONS.includes(option))
  for (const name of Object.keys(WORKER_ENVIRONMENT)) delete process.env[name]
  // Vitest formats stack traces itself, and has the source maps of the test files only.
  const format = Error.prepareStackTrace
  Error.prepareStackTrace = (error, frames) =>
    format(error, frames).replace(/(file:\S+\.ts):(\d+):(\d+)/g, inSource)
}

/** Whether it is a module of the project, and not one that a test has written or signed. @param {string} url */
function isOurs(url) {
  return url.endsWith('.ts') && (url.startsWith(`${ROOT}src/`) || url.startsWith(`${ROOT}test/`))
}

/**
 * Registered hooks run in another thread, and asking it for each import makes loading four times as dear: 1.5 s more for each
 * process. This wraps the methods of Node's own loader instead. worker-options.mjs allows it on Node 20, which changes no more.
 */
function hookInThisThread() {
  const loader = createRequire(import.meta.url)('internal/modules/esm/loader').getOrInitializeCascadedLoader()
  const nextResolve = loader.resolve.bind(loader)
  const nextLoad = loader.load.bind(loader)
  /** @param {string} name @param {string | undefined} parent @param {object} attributes */
  loader.resolve = (name, parent, attributes) =>
    parent !== undefined && isOurs(parent) && /^\.\.?\/.*\.ts$/.test(name)
      ? { url: new URL(name, parent).href, format: 'module' }
      : nextResolve(name, parent, attributes)
  /** Hooks that the product registers come first, as they do after `register`. @param {string} url @param {object} context */
  loader.load = (url, context) =>
    isOurs(url)
      ? loadCompiled(url)
      : nextLoad(url, context).catch((/** @type {NodeJS.ErrnoException} */ error) => {
          if (error.code !== 'ERR_UNKNOWN_FILE_EXTENSION' || !isTypeScript(url)) throw error
          return loadCompiled(url)
        })
}

/** @param {string} url */
function isTypeScript(url) {
  return new URL(url).pathname.endsWith('.ts')
}

/** @param {string} url @returns {string} path of the module's files in the cache, without their endings */
function cached(url) {
  return CACHE + hash('sha1', url + readFileSync(new URL(url), 'utf8'))
}

/** @param {string} position @param {string} url @param {string} line @param {string} column */
function inSource(position, url, line, column) {
  if (!maps.has(url)) {
    const path = existsSync(new URL(url)) && `${cached(url)}.map`
    maps.set(url, path && existsSync(path) ? new SourceMap(JSON.parse(readFileSync(path, 'utf8'))) : null)
  }
  const entry = maps.get(url)?.findEntry(Number(line) - 1, Number(column) - 1)
  return entry && 'originalLine' in entry
    ? `${url}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
    : position
}

/** @type {import('node:module').LoadHook} */
export function load(url, context, next) {
  return isTypeScript(url) ? loadCompiled(url) : next(url, context)
}

/** @param {string} url */
async function loadCompiled(url) {
  const path = cached(url)
  if (!existsSync(`${path}.js`)) {
    const { code, map } = await compile(fileURLToPath(url))
    mkdirSync(CACHE, { recursive: true })
    writeWhole(`${path}.map`, JSON.stringify(map))
    writeWhole(`${path}.js`, code)
  }
  const source = readFileSync(`${path}.js`, 'utf8')
  return { format: /** @type {const} */ ('module'), source, responseURL: url, shortCircuit: true }
}

/** Other processes read the cache meanwhile. @param {string} path @param {string} text */
function writeWhole(path, text) {
  writeFileSync(`${path}.${process.pid}`, text)
  renameSync(`${path}.${process.pid}`, path)
}

/** @param {string} path @returns {Promise<{ code: string, map?: unknown }>} */
async function compile(path) {
  const { transformSync } = await import('rolldown/utils')
  const compiled = transformSync(path, readFileSync(path, 'utf8'), {
    ...OPTIONS,
    tsconfig: false,
    sourcemap: true,
  })
  if (compiled.errors.length > 0) throw compiled.errors[0]
  if (Object.keys(compiled.helpersUsed).length === 0) return compiled
  // `using` needs a helper function, which only the bundler has.
  const { build } = await import('rolldown')
  const external = (/** @type {string} */ id) => id !== path && !id.startsWith('@oxc-project/')
  const options = {
    input: path,
    platform: /** @type {const} */ ('node'),
    external,
    makeAbsoluteExternalsRelative: false,
    tsconfig: /** @type {const} */ (false),
    treeshake: false,
    transform: OPTIONS,
  }
  return (await build({ ...options, write: false, output: { sourcemap: 'hidden' } })).output[0]
}
