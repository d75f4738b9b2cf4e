/** Finds out whose code an uncaught error comes from: by its stack trace, or else by who has started the work. */
import { AsyncLocalStorage, createHook, executionAsyncResource } from 'node:async_hooks'
import { fileFrames, stackOf } from '../../stack/base/stack-trace.ts'
import { PACKAGE_ROOT } from '../../stack/host/package-path.ts'
import type { FileVersion } from './file-versions.ts'

/** A run of the top level of a module file, and of the files that it imports. */
export interface FileRun {
  /** The URL of the import, once the file has loaded. */
  url: string | null
  /** The first uncaught error of work that the run has started, if no node was using the file then. */
  failure: { readonly error: unknown } | null
}

/** Timers and promises inherit this context at no cost. */
export const fileRuns = new AsyncLocalStorage<FileRun>()

/** The real paths of users' files that this thread has imported, whatever they export. */
export const importedFiles = new Set<string>()

const isPutnextFile = (file: string): boolean =>
  ['dist/', 'src/'].some(folder => file.startsWith(PACKAGE_ROOT + folder))

/** The files in an error's stack trace, innermost first. Node's own are left out. */
export function stackTraceFiles(error: unknown): { userFiles: string[]; hasPutnextFiles: boolean } {
  const all = fileFrames(stackOf(error)).map(({ file }) => file)
  return { userFiles: all.filter(file => !isPutnextFile(file)), hasPutnextFiles: all.some(isPutnextFile) }
}

const packageOf = (file: string): string | undefined =>
  /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(file)?.[0]

/** True if `file` is known to be the version's own, or imported by it. Of a package, all files count. */
export const hasFile = ({ real, imports }: FileVersion, file: string): boolean =>
  [real, ...imports.keys()].some(one => file === one || file.startsWith(packageOf(one) ?? '\0'))

/**
 * A stack trace names all versions of a file alike, but a timer of a replaced version must not stop the new one. V8's
 * call sites have the URL of the import. They are offered only once, when `stack` is first read.
 * @returns nothing if the stack was read before
 */
export function importUrlsOf(error: unknown): (string | null | undefined)[] {
  const format = Error.prepareStackTrace
  let urls: (string | null | undefined)[] = []
  if (!(error instanceof Error) || format === undefined) return urls
  Error.prepareStackTrace = (thrown, sites) => {
    urls = sites.map(site => site.getFileName())
    return format(thrown, sites)
  }
  try {
    void error.stack
  } finally {
    Error.prepareStackTrace = format
  }
  return urls
}

/**
 * Remembers who has started each timer, promise and request. Entering a context at each call of a module would slow
 * every packet. This slows every promise instead, so it is made only where elimination cannot find the culprit.
 */
export class AsyncOrigins<Starter> {
  private readonly starters = new WeakMap<object, Starter>()

  /** @param running - returns the code that is running now, if it knows */
  constructor(running: () => Starter | undefined) {
    createHook({
      init: (_id, _type, _trigger, resource) => {
        const starter = running() ?? this.current
        if (starter !== undefined) this.starters.set(resource, starter)
      },
    }).enable()
  }

  /** The starter of the work that is running, or whose uncaught error is being reported. */
  get current(): Starter | undefined {
    return this.starters.get(executionAsyncResource())
  }
}
