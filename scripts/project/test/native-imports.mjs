// Lets Node import our TypeScript: in the workers of fast.config.mjs, and in programs that are started with
// `--import` of this file. Node 20 cannot do that by itself, and Node 22 lacks `using`.
// This file is also the module of hooks that it registers.

import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import nodeModule, { createRequire, SourceMap } from 'node:module'
import { fileURLToPath } from 'node:url'
import { compileModule } from './compile-module.mjs'
import { THRIFTY_OPTIONS, WORKER_ENVIRONMENT, WORKER_OPTIONS } from './worker-options.mjs'

const ROOT = new URL('../../../', import.meta.url).href
/** Compiled modules and their source maps, named by the hash of their source. */
const CACHE = fileURLToPath(new URL('build/test/compiled/', ROOT))

/** Hash of the compiler's version and options, on which the cache depends too. */
const COMPILER = ['package.json', 'scripts/project/test/compile-module.mjs']
  .map(path => hash('sha1', readFileSync(new URL(path, ROOT))))
  .join()

/** @type {Map<string, SourceMap | null>} Read on demand: most tests never format a stack trace. */
const maps = new Map()

/** Mark of the copy of this file in Node's thread for hooks. Every other thread needs the hooks. */
const AS_HOOKS = '?hooks'

if (!import.meta.url.endsWith(AS_HOOKS)) {
  // Node has `registerHooks` since 22.15.
  const { registerHooks } = /** @type {{ registerHooks?: (hooks: object) => void }} */ (nodeModule)
  if (process.execArgv.includes('--expose-internals')) wrapLoader()
  else if (registerHooks !== undefined) registerHooks({ resolve: resolveOurs, load: loadOurs })
  else nodeModule.register(import.meta.url + AS_HOOKS)
  // Processes that tests fork are to run as a user's do.
  process.execArgv = process.execArgv.filter(
    option => ![...WORKER_OPTIONS, ...THRIFTY_OPTIONS].includes(option),
  )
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
 * Resolves an import between our modules without asking the file system.
 * @param {string} name
 * @param {string} [parent]
 */
function relativeModule(name, parent) {
  return parent !== undefined && isOurs(parent) && /^\.\.?\/.*\.ts$/.test(name)
    ? { url: new URL(name, parent).href, format: 'module', shortCircuit: true }
    : null
}

/**
 * @param {string} name
 * @param {{ parentURL?: string }} context
 * @param {(name: string, context: object) => object} next
 */
function resolveOurs(name, context, next) {
  return relativeModule(name, context.parentURL) ?? next(name, context)
}

/**
 * Other TypeScript is left to the product's hooks, and then to Node, which strips types itself.
 * @param {string} url @param {object} context @param {(url: string, context: object) => object} next
 */
function loadOurs(url, context, next) {
  return isOurs(url) ? loadCompiled(url) : next(url, context)
}

/**
 * Hooks of `register` run in another thread, and asking it for each import makes loading four times as dear: 1.5 s more
 * for each process. This wraps the methods of Node's own loader instead. worker-options.mjs allows it on Node 20, which
 * changes no more.
 */
function wrapLoader() {
  const loader = createRequire(import.meta.url)('internal/modules/esm/loader').getOrInitializeCascadedLoader()
  const nextResolve = loader.resolve.bind(loader)
  const nextLoad = loader.load.bind(loader)
  /** @param {string} name @param {string | undefined} parent @param {object} attributes */
  loader.resolve = (name, parent, attributes) =>
    relativeModule(name, parent) ?? nextResolve(name, parent, attributes)
  /** Hooks that the product registers come first, as they do after `register`. @param {string} url @param {object} context */
  loader.load = async (url, context) =>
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
  return CACHE + hash('sha1', COMPILER + url + readFileSync(new URL(url), 'utf8'))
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
function loadCompiled(url) {
  const path = cached(url)
  if (!existsSync(`${path}.js`)) compileModule(fileURLToPath(url), path)
  const source = readFileSync(`${path}.js`, 'utf8')
  return { format: /** @type {const} */ ('module'), source, responseURL: url, shortCircuit: true }
}
