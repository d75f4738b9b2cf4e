/**
 * Loads the user's files anew for each run of a thread, which keeps Putnext's compiled code. If a run may have left
 * state anywhere else, the thread is spent.
 */
import { channel } from 'node:diagnostics_channel'
import fs from 'node:fs'
import Module, { createRequire, isBuiltin, type ResolveFnOutput } from 'node:module'
import { fileURLToPath } from 'node:url'
import { getHeapStatistics } from 'node:v8'
import { hasModuleSyntax, isInModulePackage } from '../../node/modules/module-syntax.ts'
import { CODE_URL } from '../../stack/host/package-path.ts'
import { analyzeReach, type CodeReach } from './code-reach.ts'
import { SharedObjects } from './shared-objects.ts'
import { isPutnextFile } from './watch-inputs.ts'

/** Node never frees an ES module, nor what its variables hold. */
const RUNS_MAX = 200
const GROWTH_MAX_BYTES = 256 * 2 ** 20

/** The modules that keep all their state in their exports. */
const PLAIN_BUILT_INS = /^node:(?:assert|buffer|crypto|events|fs|path|url|util|zlib)(?:\/|$)/
const PLAIN_ENTRIES = /^putnext\/(?:congestion|connection|driver|packet|queue|streams|transport)$/
const ENTRY_CHANNEL = 'putnext.sweep.entry'

const { cache } = createRequire(CODE_URL)

/** Literals lead to these without naming a global. */
const intrinsics = (): unknown[] => [
  [Object, Array, String, Number, Boolean, BigInt, Symbol, RegExp, Promise, Map, Set, Date, Buffer],
  [Error, TypeError, RangeError, SyntaxError, ReferenceError, Uint8Array, ArrayBuffer, DataView],
  [async () => {}, function* () {}, async function* () {}],
  [[].values(), new Map().values(), new Set().values(), ''[Symbol.iterator](), ''.matchAll(/./g)],
]

/** A module with the exports of an entry point, which publishes them before a user's file can change them. */
function publishingModule(url: string): ResolveFnOutput {
  const source = `import { channel } from 'node:diagnostics_channel'
import * as entry from ${JSON.stringify(url)}
export * from ${JSON.stringify(url)}
channel('${ENTRY_CHANNEL}').publish(entry)`
  return { url: `data:text/javascript,${encodeURIComponent(source)}`, format: 'module' }
}

export class FreshCode {
  private readonly onStale: () => void
  private readonly entries = channel(ENTRY_CHANNEL)
  private readonly reaches = new Map<string, CodeReach | null>()
  /** The user's files of this run, and whether `require` has loaded them. */
  private readonly files = new Map<string, boolean>()
  private shared: SharedObjects | null = null
  /** Counts only the runs with a user's files. */
  private runs = 0
  private firstExternalBytes = 0
  private isTainted = false

  /** @param onStale - called if this run needs a new thread, since it could see the state of an earlier one */
  constructor(onStale: () => void) {
    this.onStale = onStale
    this.entries.subscribe(entry => this.shared?.watch(entry))
    Module.registerHooks({
      resolve: (name, context, next) => {
        const { parentURL = '', conditions } = context
        const found = next(name, context)
        const isRequired = ![...conditions].includes('import')
        if (found.url.startsWith('file:') && !isPutnextFile(found.url))
          return this.resolveFile(found, isRequired)
        const isUsers = parentURL.startsWith('file:') && !isPutnextFile(parentURL)
        if (PLAIN_ENTRIES.test(name) && !isRequired) return publishingModule(found.url)
        if (isUsers || name.startsWith('putnext')) this.useBuiltIn(found.url)
        return found
      },
    })
  }

  /** Call it before code runs whose state cannot be reset. */
  private needOwnThread(): void {
    this.isTainted = true
    if (this.runs > 0) this.onStale()
  }

  private useBuiltIn(url: string): void {
    const name = isBuiltin(url) ? url.replace(/^(?:node:)?/, 'node:') : ''
    if (PLAIN_BUILT_INS.test(name)) this.shared?.watch(process.getBuiltinModule(name))
    else this.needOwnThread()
  }

  private resolveFile(found: ResolveFnOutput, isRequired: boolean): ResolveFnOutput {
    const path = fileURLToPath(found.url)
    if (this.isTainted) return found
    if (!this.canReload(path, isRequired, found.format)) this.needOwnThread()
    this.files.set(path, isRequired)
    if (this.runs === 0 || isRequired) return found
    const url = new URL(found.url)
    url.search += `${url.search === '' ? '' : '&'}run=${this.runs}`
    return { ...found, url: url.href }
  }

  private canReload(path: string, isRequired: boolean, format: ResolveFnOutput['format']): boolean {
    // `import` and `require` share a file only under its plain URL.
    if (this.files.has(path)) return this.files.get(path) === isRequired
    if (path.endsWith('.json')) return true
    if (!/\.[cm]?[jt]s$/.test(path) || !fs.existsSync(path)) return false
    // `require` loads an ES module only once.
    if (isRequired && (format?.startsWith('module') || !/\.c?js$/.test(path) || hasModuleSyntax(path)))
      return false
    if (isRequired && path.endsWith('.js') && isInModulePackage(path)) return false
    return (
      this.reaches.getOrInsertComputed(fs.readFileSync(path, 'utf8'), code => this.watchReach(code)) !== null
    )
  }

  private watchReach(code: string): CodeReach | null {
    const reach = analyzeReach(code, name => Object.hasOwn(globalThis, name))
    if (reach === null) return null
    if (this.shared === null) {
      this.shared = new SharedObjects()
      this.shared.watchGlobalKeys()
      this.shared.watchProperty(process, 'env')
      this.shared.watch(intrinsics())
    }
    for (const name of reach.names) this.shared.addName(name)
    for (const name of reach.globals) this.shared.watchProperty(globalThis, name)
    return reach
  }

  /** Forgets the files of the run that has ended. @returns false if the thread must not start another run */
  reset(): boolean {
    if (this.isTainted) return false
    if (this.files.size === 0) return true
    for (const path of this.files.keys()) delete cache[path]
    this.files.clear()
    const { used_heap_size, external_memory } = getHeapStatistics()
    // The nodes' arenas are external memory, which is mostly untouched, and serves the next run too.
    if (this.runs === 0) this.firstExternalBytes = external_memory
    const grownBytes = used_heap_size + external_memory - this.firstExternalBytes
    if (++this.runs >= RUNS_MAX || grownBytes > GROWTH_MAX_BYTES) return false
    return (
      process.getActiveResourcesInfo().every(kind => kind === 'MessagePort') && !this.shared?.hasChanged()
    )
  }
}
