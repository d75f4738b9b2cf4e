/** The modules of one life. Loading is synchronous, so it takes no virtual time and has one order. */
import { createRequire, isBuiltin, Module } from 'node:module'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { outsideLives } from '../life.ts'
import type { Untyped } from '../patches.ts'
import { resolve, sourceOf } from './sources.ts'

interface Linked {
  readonly namespace: Untyped
  /** Returns a promise only if there is a top-level `await` in the module or below it. */
  evaluate(): Promise<unknown> | undefined
}

const nodeRequire = createRequire(import.meta.url)
const isNative = (file: string): boolean => isBuiltin(file) || file.endsWith('.node')
const hasFixedExports = (file: string) =>
  !isNative(file) && sourceOf(file).links?.every(({ names }) => names !== 'all')
const urlOf = (file: string): string => (isBuiltin(file) ? file : pathToFileURL(file).href)
/** The first binding of a name stays. */
const bind = (object: object, name: string, get: () => unknown): boolean =>
  Reflect.defineProperty(object, name, { get, enumerable: true })
const namedFirst = (a: Untyped, b: Untyped): number => Number(a.names === 'all') - Number(b.names === 'all')

export class LifeModules {
  private readonly cache: Record<string, Untyped> = Object.create(null)
  private readonly linked = new Map<string, Linked>()
  private readonly global: Untyped
  private readonly main: string

  constructor(global: object, main: string) {
    this.global = global
    this.main = main
  }

  requireFrom(from: string): Untyped {
    const require = (name: string) => this.require(resolve(name, from, 'require'), this.cache[from])
    return Object.assign(
      require,
      outsideLives(() => createRequire(from)),
      { cache: this.cache, main: this.cache[this.main] },
    )
  }

  require(file: string, parent: unknown = null): Untyped {
    if (file === 'node:process' || file === 'node:console') return this.global[file.slice('node:'.length)]
    if (isNative(file)) return nodeRequire(file)
    if (file in this.cache) return this.cache[file].exports
    if (sourceOf(file).links) return this.requireModule(file)
    const module = Object.defineProperty(new Module(file), 'parent', { value: parent, writable: true })
    this.cache[file] = Object.assign(module, { filename: file, paths: [] })
    module.require = this.requireFrom(file)
    try {
      this.make(file).call(module.exports, module.exports, module.require, module, file, dirname(file))
      module.loaded = true
    } finally {
      if (!module.loaded) delete this.cache[file]
    }
    return module.exports
  }

  async import(file: string): Promise<unknown> {
    // An asynchronous generator needs a microtask to finish its first step.
    const { namespace, evaluate } = await this.link(file)
    await evaluate()
    return namespace
  }

  private requireModule(file: string): unknown {
    const { namespace, evaluate } = this.link(file)
    if (evaluate())
      throw Object.assign(new Error(`${file} has a top-level await: use import()`), {
        code: 'ERR_REQUIRE_ASYNC_MODULE',
      })
    if ('default' in namespace) Reflect.defineProperty(namespace, '__esModule', { value: true })
    return namespace['module.exports'] ?? namespace
  }

  private make(file: string, self?: object): Untyped {
    const load = async (name: unknown) => this.import(await resolve(String(name), file, 'import'))
    return sourceOf(file).make(this.global, this.global, load, self)
  }

  private link(file: string): Linked {
    if (this.linked.has(file)) return this.linked.get(file)!
    const namespace = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } })
    let run: Linked['evaluate'] = (): undefined => {
      const exports = this.require(file)
      bind(namespace, 'default', () => exports)
      for (const name in exports) bind(namespace, name, () => exports[name])
      if (typeof exports === 'object')
        for (const name of Object.getOwnPropertyNames(exports ?? {}))
          bind(namespace, name, () => exports[name])
    }
    let outcome: { pending?: Promise<unknown> | undefined; error?: unknown } | undefined
    const evaluate = () => {
      try {
        if (!outcome) {
          // A cycle that comes back here goes on without waiting.
          outcome = {}
          outcome = { pending: run() }
        }
      } catch (error) {
        outcome = { error }
      }
      if ('error' in outcome) throw outcome.error
      return outcome.pending
    }
    this.linked.set(file, { namespace, evaluate })
    try {
      if (!isNative(file) && sourceOf(file).links) run = this.linkModule(file, namespace)
    } catch (error) {
      outcome = { error }
    }
    return { namespace, evaluate }
  }

  private linkModule(file: string, namespace: object): Linked['evaluate'] {
    const find = (name: string) => resolve(name, file, 'import')
    const meta = { url: urlOf(file), filename: file, dirname: dirname(file), main: file === this.main }
    Object.assign(meta, { resolve: (name: string) => urlOf(find(name)) })
    const self = { meta, namespace, imports: Object.create(null), plain: (value: unknown) => value }
    const steps = this.make(
      file,
      self,
    )((all: [string, () => unknown][]) => all.map(one => bind(namespace, ...one)))
    const isAsync = 'then' in steps.next()
    const links = sourceOf(file).links!.map(link => ({ ...link, other: this.link(find(link.specifier)) }))
    const connect = (): void => {
      for (const { into, names, other } of links.toSorted(namedFirst)) {
        const all = () => Object.keys(other.namespace).filter(name => name !== 'default')
        for (const [name, theirs] of names === 'all' ? all().map(one => [one, one] as const) : names)
          bind(self[into], name, () => (theirs === null ? other.namespace : other.namespace[theirs]))
      }
    }
    connect()
    return () => {
      const pending = links.flatMap(({ other }) => other.evaluate() ?? [])
      // The names of CommonJS modules are known only now.
      connect()
      for (const { names, other, specifier } of links)
        for (const [, name] of names === 'all' || !hasFixedExports(find(specifier)) ? [] : names)
          if (name && !(name in other.namespace))
            throw new SyntaxError(`${file}: ${specifier} has no export ${name}`)
      if (pending.length > 0) return Promise.all(pending).then(() => steps.next())
      const step = steps.next()
      return isAsync ? step : undefined
    }
  }
}
