/**
 * Gives a user's file its plain URL as its name in V8, so that breakpoints bind by file and stack traces are plain. The
 * URL of an edited file has a query, which makes Node load it again. Before Node 22.15, this file also runs in
 * the loader's thread.
 */
import { readFileSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { pathToFileURL } from 'node:url'
import { compileCache } from '../../stack/host/compile-cache.ts'
import { CODE_URL, distFile, IS_BUNDLED } from '../../stack/host/package-path.ts'
import { stripQuietly } from '../../stack/host/strip-types.ts'
import { isTypeScript } from './module-path.ts'

const VERSION_QUERY = /\?changed=\d+$/

interface Loaded {
  readonly format?: string | null | undefined
  readonly source?: string | ArrayBuffer | NodeJS.TypedArray | undefined
}

type Hook<Result> = (url: string, context: object, next: (url: string, context: object) => Result) => Result

/** Exists in Node 22.15 and later; our type definitions are for an earlier version. */
const { registerHooks } = nodeModule as {
  registerHooks?: (hooks: { resolve: Hook<unknown>; load: Hook<Loaded> }) => { deregister(): void }
}

/** A bundle has no file for the loader's thread. If this file runs as TypeScript, a test runner loads the modules. */
const hasNodesLoader = (): boolean => !IS_BUNDLED && !isTypeScript(CODE_URL)

/** Appends the name, so that no line moves. */
export const withScriptName = (code: string, url: string): string =>
  VERSION_QUERY.test(url) ? `${code}\n//# sourceURL=${url.replace(VERSION_QUERY, '')}\n` : code

/** Loading Node's stripper of types takes half as long as the start of a node. */
function stripped(text: string, url: string): string | null {
  const strip = (): string | null => stripQuietly(text, url)
  const cache = compileCache()
  return cache === undefined ? strip() : cache.stripped(url, text, strip)
}

function named(url: string, loaded: Loaded): Loaded {
  const { format, source } = loaded
  // CommonJS is named by its path already.
  if (!source || (format !== 'module' && format !== 'module-typescript')) return loaded
  const text = typeof source === 'string' ? source : new TextDecoder().decode(source)
  // If Node stripped the types itself, it would append the whole URL as the name.
  const code = format === 'module' ? text : stripped(text, url.replace(VERSION_QUERY, ''))
  return code === null ? loaded : { ...loaded, format: 'module', source: withScriptName(code, url) }
}

/** Node's asynchronous load hook. */
export async function load(
  url: string,
  context: object,
  next: (url: string, context: object) => Promise<Loaded>,
): Promise<Loaded> {
  const loaded = await next(url, context)
  return VERSION_QUERY.test(url) ? named(url, loaded) : loaded
}

let hasThread = false

/** Before Node 22.15 a hook needs a thread, which slows every later import. Only an edited file needs it. */
function nameScriptsOnOldNode(): void {
  if (hasThread || registerHooks !== undefined || !hasNodesLoader()) return
  hasThread = true
  try {
    nodeModule.register(pathToFileURL(distFile('node/script-name.js')))
  } catch {
    // Node's permissions may forbid threads. The module still runs, under the URL of its import.
  }
}

/**
 * @param url - of the file at `path`, plain or with `?changed=NUMBER`
 * @returns its exports, and whether Node is known to have loaded this URL before, which needs Node 22.15
 */
export async function importNamed(
  path: string,
  url: string,
): Promise<{ exported: Record<string, unknown>; wasLoaded: boolean }> {
  await compileCache()?.preloadEntries(readFileSync(path, 'utf8'))
  if (VERSION_QUERY.test(url)) nameScriptsOnOldNode()
  let wasLoaded = false
  const resolve: Hook<unknown> = (name, context, next) => {
    // A test runner's own loader calls neither hook.
    wasLoaded ||= name === url
    return next(name, context)
  }
  const load: Hook<Loaded> = (name, context, next) => {
    if (name !== url) return next(name, context)
    wasLoaded = false
    // The file's own imports load as they would without Putnext.
    hooks?.deregister()
    return named(url, next(url, context))
  }
  const hooks = hasNodesLoader() ? registerHooks?.({ resolve, load }) : undefined
  try {
    return { exported: await import(url), wasLoaded }
  } finally {
    hooks?.deregister()
  }
}
