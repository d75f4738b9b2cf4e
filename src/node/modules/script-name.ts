/**
 * Gives a user's file its plain URL as its name in V8, so that breakpoints bind by file and stack traces are plain. The
 * URL of an edited file has a query, which makes Node load it again.
 */
import { readFileSync } from 'node:fs'
import Module, { type LoadFnOutput, type LoadHookSync } from 'node:module'
import { pathToFileURL } from 'node:url'
import { compileCache } from '../../stack/host/compile-cache.ts'
import { CODE_URL } from '../../stack/host/package-path.ts'
import { stripQuietly } from '../../stack/host/strip-types.ts'
import { isTypeScript } from './module-path.ts'

const VERSION_QUERY = /\?(?:changed|run)=\d+$/
/** A sweep adds it to load a file again for each run. */
const RUN_QUERY = /\?run=\d+$/

/** If this file runs as TypeScript, a test runner loads the modules, and calls no hook. */
const hasNodesLoader = (): boolean => !isTypeScript(CODE_URL)

/** Appends the name, so that no line moves. */
const withScriptName = (code: string, url: string): string =>
  VERSION_QUERY.test(url) ? `${code}\n//# sourceURL=${url.replace(VERSION_QUERY, '')}\n` : code

/** Loading Node's stripper of types takes half as long as the start of a node. */
function stripped(text: string, url: string): string | null {
  const strip = (): string | null => stripQuietly(text, url)
  const cache = compileCache()
  return cache === undefined ? strip() : cache.stripped(url, text, strip)
}

function named(url: string, loaded: LoadFnOutput): LoadFnOutput {
  const { format, source } = loaded
  // CommonJS is named by its path already.
  if (!source || (format !== 'module' && format !== 'module-typescript')) return loaded
  const text = typeof source === 'string' ? source : new TextDecoder().decode(source)
  // If Node stripped the types itself, it would append the whole URL as the name.
  const code = format === 'module' ? text : stripped(text, url.replace(VERSION_QUERY, ''))
  return code === null ? loaded : { ...loaded, format: 'module', source: withScriptName(code, url) }
}

/**
 * @param url - of the file at `path`, plain or with `?changed=NUMBER`
 * @param onLoad - called if Node reads the file for this import
 */
export async function importNamed(
  path: string,
  url: string,
  onLoad?: () => void,
): Promise<Record<string, unknown>> {
  await compileCache()?.preloadEntries(readFileSync(path, 'utf8'))
  const load: LoadHookSync = (name, context, next) => {
    if (name.replace(RUN_QUERY, '') !== url) return next(name, context)
    onLoad?.()
    // The file's own imports load as they would without Putnext.
    hooks?.deregister()
    return named(name, next(name, context))
  }
  const hooks = hasNodesLoader() ? Module.registerHooks({ load }) : undefined
  try {
    return await import(url)
  } finally {
    hooks?.deregister()
  }
}

/** Finds out whether the program has already imported a file, by importing it. The next import repeats an error. */
export async function wasImported(path: string): Promise<boolean> {
  if (!hasNodesLoader()) return false
  let isRead = false
  await importNamed(path, pathToFileURL(path).href, () => {
    isRead = true
  }).catch(() => {})
  return !isRead
}
