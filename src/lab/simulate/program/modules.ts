/** The modules of one incarnation. Loading is synchronous, so it takes no virtual time and has one order. */
import { readFileSync } from 'node:fs'
import { createRequire, isBuiltin, Module } from 'node:module'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { CODE_URL } from '../../../stack/host/package-path.ts'
import { coded } from '../../../stack/socket/coded-error.ts'
import { loadAddon } from '../disk/addons.ts'
import { currentIncarnation, outsideIncarnations } from '../incarnation.ts'
import type { Untyped } from '../patches.ts'
import { loadBuiltIn, withOwnClasses } from './built-ins.ts'
import { isTyped } from './resolve.ts'
import type { ModuleLink } from './rewrite.ts'
import type { HostScript } from './script.ts'
import type { ProgramSources } from './sources.ts'

interface LinkedModule {
  readonly namespace: Untyped
  /** Returns a promise only if there is a top-level `await` in the module or below it. */
  evaluate(): Promise<unknown> | undefined
}

const nodeRequire = createRequire(CODE_URL)
/** As in Node's loader. */
const WASM_OPTIONS = { builtins: ['js-string'], importedStringConstants: 'wasm:js/string-constants' }
const isNative = (file: string): boolean => isBuiltin(file) || file.endsWith('.node')
const urlOf = (file: string): string => (isBuiltin(file) ? file : pathToFileURL(file).href)
/** The first binding of a name stays. */
const bind = (object: object, name: string, get: () => unknown): boolean =>
  Reflect.defineProperty(object, name, { get, enumerable: true })
const sortedKeys = (object: object) => [...Object.getOwnPropertyNames(object).sort(), Symbol.toStringTag]
const namedFirst = (a: Untyped, b: Untyped): number => Number(a.names === 'all') - Number(b.names === 'all')

export class IncarnationModules {
  private readonly cache: Record<string, Untyped> = Object.create(null)
  private readonly linked = new Map<string, LinkedModule>()
  private readonly compiled = new Map<string, object>()
  private readonly global: Untyped
  private readonly main: string
  private readonly sources: ProgramSources

  constructor(global: object, main: string, sources: ProgramSources) {
    this.sources = sources
    this.global = global
    this.main = main
  }

  requireFrom(from: string): Untyped {
    const require = (name: string) =>
      this.require(this.sources.resolve(name, from, 'require'), this.cache[from])
    const nodes = outsideIncarnations(() => createRequire(from))
    return Object.assign(require, nodes, { cache: this.cache, main: this.cache[this.main] })
  }

  require(file: string, parent: Module | null = null): Untyped {
    if (file === 'node:process' || file === 'node:console') return this.global[file.slice('node:'.length)]
    if (isNative(file)) return isBuiltin(file) ? loadBuiltIn(file, nodeRequire) : loadAddon(file, nodeRequire)
    if (file in this.cache) return this.cache[file].exports
    if (this.sources.scriptOf(file).links) return this.requireModule(file)
    const module = Object.defineProperty(new Module(file), 'parent', { value: parent, writable: true })
    this.cache[file] = Object.assign(module, { filename: file, id: file === this.main ? '.' : file })
    const require = this.requireFrom(file)
    Object.assign(module, { require, paths: require.resolve.paths('any-package') })
    parent?.children.push(module)
    try {
      const { exports } = module
      withOwnClasses(() =>
        this.make(file).call(exports, exports, module.require, module, file, dirname(file)),
      )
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
      throw coded(Error, 'ERR_REQUIRE_ASYNC_MODULE', `${file} has a top-level await: use import()`)
    if ('default' in namespace) Reflect.defineProperty(namespace, '__esModule', { value: true })
    return namespace['module.exports'] ?? namespace
  }

  private make(file: string, self?: object): Untyped {
    const loading = (take: (found: string) => unknown) => async (name: unknown) => {
      const incarnation = currentIncarnation()
      if (incarnation?.hasWorkTime) await new Promise<void>(done => incarnation.afterWorkTime(done))
      return take(await this.sources.resolve(String(name), file, 'import'))
    }
    const source = loading(found => this.sourceOf(found))
    const load = Object.assign(loading(this.import.bind(this)), { source })
    return this.sources.scriptOf(file).make(this.global, this.global, load, self)
  }

  /** The value of `import source`, which only WebAssembly has. */
  private sourceOf(file: string): object {
    if (!file.endsWith('.wasm'))
      throw coded(SyntaxError, 'ERR_SOURCE_PHASE_NOT_DEFINED', `${file}: "import source" needs a .wasm file`)
    const compile = () => new this.global.WebAssembly.Module(readFileSync(file), WASM_OPTIONS)
    return this.compiled.getOrInsertComputed(file, () => outsideIncarnations(compile))
  }

  private link(file: string): LinkedModule {
    if (this.linked.has(file)) return this.linked.get(file)!
    const bindings = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } })
    const namespace: Untyped = new Proxy(bindings, { ownKeys: sortedKeys })
    let run: LinkedModule['evaluate'] = (): undefined => {
      const exports = this.require(file)
      bind(namespace, 'default', () => exports)
      // As in Node, a name keeps its first value, so a wrapper can call the function that it replaces.
      for (const [name, own] of Object.entries(Object.getOwnPropertyDescriptors(exports ?? {})))
        if (own.enumerable || typeof exports === 'object')
          bind(namespace, name, () => (own.get ? exports[name] : own.value))
      for (const name in exports) bind(namespace, name, () => exports[name])
    }
    let outcome: { pending?: Promise<unknown> | undefined; error?: unknown } = {}
    let calls = 0
    const evaluate = () => {
      try {
        // A cycle that comes back here goes on without waiting.
        if (calls++ === 0 && !('error' in outcome)) outcome = { pending: withOwnClasses(run) }
      } catch (error) {
        outcome = { error }
      }
      if ('error' in outcome) throw outcome.error
      return outcome.pending
    }
    this.linked.set(file, { namespace, evaluate })
    try {
      if (!isNative(file) && this.sources.scriptOf(file).links) run = this.linkModule(file, namespace)
    } catch (error) {
      outcome = { error }
    }
    return { namespace, evaluate }
  }

  private linkModule(file: string, namespace: object): LinkedModule['evaluate'] {
    const find = (name: string) => this.sources.resolve(name, file, 'import')
    const url = urlOf(file)
    const locate = (name: string) => (/^[./]/.test(name) ? new URL(name, url).href : urlOf(find(name)))
    const meta = { url, filename: file, dirname: dirname(file), main: file === this.main, resolve: locate }
    const self = { meta, namespace, imports: Object.create(null), plain: (value: unknown) => value }
    const offer = (all: [string, () => unknown][]) => all.map(one => bind(namespace, ...one))
    const steps = this.make(file, self)(offer)
    const isAsync = 'then' in steps.next()
    const script = this.sources.scriptOf(file)
    const otherOf = ({ specifier, isSource }: ModuleLink): LinkedModule =>
      isSource
        ? { namespace: { default: this.sourceOf(find(specifier)) }, evaluate: () => undefined }
        : this.link(find(specifier))
    const links = script.links!.map(link => ({ ...link, other: otherOf(link) }))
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
      for (const link of links) this.checkNames(script, link, link.other.namespace)
      if (pending.length > 0) return Promise.all(pending).then(() => withOwnClasses(() => steps.next()))
      const step = steps.next()
      return isAsync ? step : undefined
    }
  }

  private checkNames(
    { file, isTransformed }: HostScript,
    { names, specifier }: ModuleLink,
    namespace: object,
  ): void {
    if (names === 'all') return
    for (const [, name] of names) {
      if (!name || name in namespace) continue
      const found = this.sources.resolve(specifier, file, 'import')
      const other = isNative(found) ? undefined : this.sources.scriptOf(found)
      if (!other?.exported) return
      // A compiler that sees one file keeps the import of a type, if it is exported again or describes a decorator.
      const mayBeType =
        !isTyped(found) || other.source.split(/[^\w$]+/).includes(name) || /\btype\s*\*/.test(other.source)
      if (isTransformed && isTyped(file) && mayBeType) continue
      const hint = isTyped(file) ? '. For a type, write "import type"' : ''
      throw new SyntaxError(`${file}: ${specifier} has no export ${name}${hint}`)
    }
  }
}
