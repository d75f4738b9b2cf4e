/** Imports a module and all that it imports from bytes in memory. */
import * as nodeModule from 'node:module'
import { pathToFileURL } from 'node:url'
import { MessageChannel } from 'node:worker_threads'
import { PACKAGE_ROOT } from '../../host/package-path.ts'
import { markOf, resolve, type ServedSource, type SourceAnswer } from './hooks.ts'
import { MemoryModules, REGISTRY_NAME, type VerifiedBytes } from './memory-modules.ts'
import { sha256 } from './signed-files.ts'

/** Verified files in a form that can be sent to a thread. */
export interface VerifiedModule {
  /** Absolute path of the signed file, without symbolic links. */
  readonly path: string
  readonly digest: string
  /** The bytes of all files, by such paths. */
  readonly files: ReadonlyMap<string, Uint8Array>
}

export interface PreparedImport {
  /** The module's name in stack traces. */
  readonly url: string
  run(): Promise<Record<string, unknown>>
}

type ModulesByMark = Map<string, MemoryModules>

/** Exists in Node 22.15 and later; our type definitions are for an earlier version. */
const { registerHooks } = nodeModule as { registerHooks?: (hooks: object) => void }

/** The table is global, because hooks are too: a process may have this file twice, from the bundle and from the package. */
function registry(): ModulesByMark {
  const global = globalThis as Record<symbol, ModulesByMark | undefined>
  const key = Symbol.for(REGISTRY_NAME)
  global[key] ??= installHooks(new Map())
  return global[key]
}

function installHooks(all: ModulesByMark): ModulesByMark {
  const serve = (url: string): ServedSource => {
    const modules = all.get(markOf(url)!)
    if (modules === undefined) throw new Error(`${url} belongs to no signed module`)
    return modules.serve(url)
  }
  if (registerHooks !== undefined) {
    const load = (url: string, context: object, next: (url: string, context: object) => unknown): unknown =>
      markOf(url) === null ? next(url, context) : { ...serve(url), shortCircuit: true }
    registerHooks({ resolve, load })
    return all
  }
  const { port1, port2 } = new MessageChannel()
  port1.on('message', ({ id, url }: { id: number; url: string }) => {
    try {
      port1.postMessage({ id, served: serve(url) } satisfies SourceAnswer)
    } catch (error) {
      port1.postMessage({
        id,
        error: error instanceof Error ? error : new Error(String(error)),
      } satisfies SourceAnswer)
    }
  })
  port1.unref()
  nodeModule.register(pathToFileURL(`${PACKAGE_ROOT}dist/trust/signatures/hooks.js`), {
    data: port2,
    transferList: [port2],
  })
  return all
}

/** @param digest - identifies the bytes: the same path and digest give the same instance of the module */
export function prepareImport(path: string, digest: string, source: VerifiedBytes): PreparedImport {
  const mark = sha256(`${digest} ${path}`).slice(0, 32)
  const modules = registry().get(mark) ?? new MemoryModules(mark, source)
  registry().set(mark, modules)
  const url = modules.urlOf(path)
  // A test runner would read a file: URL itself, from the disk. It leaves a data: URL to Node.
  const entry = `data:text/javascript,${encodeURIComponent(`export * as exported from ${JSON.stringify(url)}`)}`
  return { url, run: async () => (await import(entry)).exported }
}

export const prepareVerified = (
  { path, digest, files }: VerifiedModule,
  strip?: VerifiedBytes['strip'],
): PreparedImport => prepareImport(path, digest, { bytesOf: file => files.get(file), strip })
