/**
 * Node's loader hooks for signed code. The URL of a signed module has a mark, `?signed=ID`, and passes it on to all its
 * imports. A marked URL is never read from the disk. Before Node 22.15 this file runs in the loader's thread, and gets
 * each source through a port.
 */
import { isBuiltin } from 'node:module'
import type { MessagePort } from 'node:worker_threads'

/** Scheme of the replacements for those of Node's modules that load code. */
export const GUARDED_SCHEME = 'putnext-guarded:'
export const GUARDED_BUILTINS = ['node:module', 'node:worker_threads']
/** Matches import specifiers of this package. */
export const OWN_PACKAGE = /^putnext(?:\/|$)/

/** The folder under which packages in memory appear. No file below it is read from a disk. */
export const MOUNT_ROOT = '/putnext-packages/'

export const markOf = (url: string | undefined): string | null =>
  /^(?:file|putnext-guarded):[^?]*\?signed=([0-9a-f]+)$/.exec(url ?? '')?.[1] ?? null

export interface ServedSource {
  readonly format: string
  readonly source: string
}

interface ResolvedUrl {
  readonly url: string
  readonly shortCircuit?: boolean
}

type MaybeLater<T> = T | Promise<T>

export function resolve<Context extends { readonly parentURL?: string | undefined }>(
  name: string,
  context: Context,
  next: (name: string, context: Context) => MaybeLater<ResolvedUrl>,
  locate: (url: string, name: string) => MaybeLater<string> = ask,
): MaybeLater<ResolvedUrl> {
  const { parentURL } = context
  if (markOf(name) !== null) return { url: name, shortCircuit: true }
  const mark = markOf(parentURL)
  if (mark === null || parentURL!.startsWith(GUARDED_SCHEME)) return next(name, context)
  // A copy of Putnext beside the module has no signature, so use the one that runs.
  if (OWN_PACKAGE.test(name)) return next(name, { ...context, parentURL: import.meta.url })
  const marked = ({ url }: ResolvedUrl): ResolvedUrl => {
    if (GUARDED_BUILTINS.includes(url)) return { url: `${GUARDED_SCHEME}${url}?signed=${mark}` }
    if (url.startsWith('node:')) return { url }
    if (url.startsWith('file:')) return { url: `${url.replace(/[?#].*/, '')}?signed=${mark}` }
    throw new Error(
      `${url.slice(0, 60)} cannot be verified: signed code imports only files and Node's own modules`,
    )
  }
  if (parentURL!.startsWith(`file://${MOUNT_ROOT}`) && !isBuiltin(name)) {
    const located = (url: string): ResolvedUrl => ({ url, shortCircuit: true })
    const url = locate(parentURL!, name)
    return url instanceof Promise ? url.then(located) : located(url)
  }
  const found = next(name, context)
  return found instanceof Promise ? found.then(marked) : marked(found)
}

/** An answer of the thread that has the verified bytes. */
export interface SourceAnswer {
  readonly id: number
  /** The source of a URL, or the URL of a name that it imports. */
  readonly served?: ServedSource | string
  readonly error?: unknown
}

let port: MessagePort
let lastId = 0
const waiting = new Map<number, (answer: SourceAnswer) => void>()

export function initialize(given: MessagePort): void {
  port = given
  port.on('message', (answer: SourceAnswer) => waiting.get(answer.id)?.(answer))
}

export async function load<Context>(
  url: string,
  context: Context,
  next: (url: string, context: Context) => unknown,
): Promise<unknown> {
  if (markOf(url) === null) return next(url, context)
  return { ...(await ask<ServedSource>(url)), shortCircuit: true }
}

async function ask<Served = string>(url: string, name?: string): Promise<Served> {
  const id = ++lastId
  const { served, error } = await new Promise<SourceAnswer>(answered => {
    waiting.set(id, answered)
    port.postMessage({ id, url, name })
  })
  waiting.delete(id)
  if (served === undefined) throw error
  return served as Served
}
