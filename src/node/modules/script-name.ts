/**
 * Gives a user's file its plain URL as its name in V8, so that breakpoints bind by file and stack traces are plain. The
 * URL of an edited file has a query, which makes Node load it again. Before Node 22.15, this file also runs in
 * the loader's thread.
 */
import { readFileSync } from 'node:fs'
import * as nodeModule from 'node:module'
import { pathToFileURL } from 'node:url'
import type { MessagePort } from 'node:worker_threads'
import { compileCache } from '../../stack/host/compile-cache.ts'
import { CODE_URL, distFile, IS_BUNDLED } from '../../stack/host/package-path.ts'
import { stripQuietly } from '../../stack/host/strip-types.ts'
import { isTypeScript } from './module-path.ts'

const VERSION_QUERY = /\?changed=\d+$/

interface Loaded {
  readonly format?: string | null | undefined
  readonly source?: string | ArrayBuffer | NodeJS.TypedArray | undefined
}

type LoadHook = (url: string, context: object, next: (url: string, context: object) => Loaded) => Loaded

/** Exists in Node 22.15 and later; our type definitions are for an earlier version. */
const { registerHooks } = nodeModule as {
  registerHooks?: (hooks: { load: LoadHook }) => { deregister(): void }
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

/** Carries each URL that Node loads, from the loader's thread to the importing one. */
let loads: MessagePort | null = null

/** Node calls it in the loader's thread. */
export function initialize(port: MessagePort): void {
  loads = port
}

/** A hook that does not call the next one must report its URL itself. */
export const reportLoad = (url: string): void => loads?.postMessage(url)

/** Node's asynchronous load hook. */
export async function load(
  url: string,
  context: object,
  next: (url: string, context: object) => Promise<Loaded>,
): Promise<Loaded> {
  reportLoad(url)
  const loaded = await next(url, context)
  return VERSION_QUERY.test(url) ? named(url, loaded) : loaded
}

const threads = (): typeof import('node:worker_threads') =>
  nodeModule.createRequire(CODE_URL)('node:worker_threads')

/** Before Node 22.15 a hook needs a thread, which slows every later import. Only a file that was written while the program ran needs it. */
function startLoaderThread(): void {
  if (loads !== null || registerHooks !== undefined || !hasNodesLoader()) return
  try {
    const { port1, port2 } = new (threads().MessageChannel)()
    nodeModule.register(pathToFileURL(distFile('node/script-name.js')), {
      data: port2,
      transferList: [port2],
    })
    loads = port1
  } catch {
    // Node's permissions may forbid threads. The module still runs, under the URL of its import.
  }
}

/**
 * @param url - of the file at `path`, plain or with `?changed=NUMBER`
 * @param onLoad - called if Node reads the file for this import, which it tells only from 22.15 on
 */
export async function importNamed(
  path: string,
  url: string,
  onLoad?: () => void,
): Promise<Record<string, unknown>> {
  await compileCache()?.preloadEntries(readFileSync(path, 'utf8'))
  if (VERSION_QUERY.test(url)) startLoaderThread()
  const load: LoadHook = (name, context, next) => {
    if (name !== url) return next(name, context)
    onLoad?.()
    // The file's own imports load as they would without Putnext.
    hooks?.deregister()
    return named(url, next(url, context))
  }
  const hooks = hasNodesLoader() ? registerHooks?.({ load }) : undefined
  try {
    return await import(url)
  } finally {
    hooks?.deregister()
  }
}

const reportedUrls = new Set<string>()

/** Takes the loader thread's report that this URL was loaded. @returns false if there is none */
function takeReport(url: string): boolean {
  while (loads !== null) {
    const report = threads().receiveMessageOnPort(loads)
    if (report === undefined) break
    reportedUrls.add(report.message as string)
  }
  return reportedUrls.delete(url)
}

/**
 * Finds out whether the program has already imported a file, by importing it. The next import repeats an error.
 * @param isWorthThread - the answer is worth the thread that it needs before Node 22.15
 * @returns null if Node cannot tell; the file is then not imported
 */
export async function wasImported(path: string, isWorthThread: boolean): Promise<boolean | null> {
  // The loader of Putnext's own test runner calls no hook.
  if (isTypeScript(CODE_URL)) return false
  if (isWorthThread) startLoaderThread()
  if (IS_BUNDLED || (registerHooks === undefined && loads === null)) return null
  const url = pathToFileURL(path).href
  let isRead = false
  takeReport(url)
  await importNamed(path, url, () => {
    isRead = true
  }).catch(() => {})
  return !isRead && !takeReport(url)
}
