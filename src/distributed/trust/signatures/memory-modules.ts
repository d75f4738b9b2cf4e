/**
 * The modules of one signed file, run from bytes in memory: ES modules, CommonJS, JSON and TypeScript. Node's own
 * `require` reads the disk and shares one cache among all callers, so CommonJS gets the one in this file.
 */
import nodeModule from 'node:module'
import { dirname, extname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { compileFunction, constants } from 'node:vm'
import { CODE_URL } from '../../../stack/host/package-path.ts'
import { GUARDED_SCHEME, OWN_PACKAGE, type ServedSource } from './hooks.ts'

/** Name of the global symbol through which generated modules reach their {@link MemoryModules}. */
export const REGISTRY_NAME = 'putnext.signed-modules'
const PARAMETERS = ['exports', 'require', 'module', '__filename', '__dirname']

export interface VerifiedBytes {
  /** @param path - absolute, without symbolic links @returns undefined if the file is not signed */
  readonly bytesOf: (path: string) => Uint8Array | undefined
  /** Finds the file that another one imports. Only files that are not on the host's disk need it. */
  readonly resolve?: (name: string, from: string, how: 'import' | 'require') => string
}

const ownRequire = nodeModule.createRequire(CODE_URL)

const forbidden = (label: string) =>
  function refuse(): never {
    throw new Error(`signed code cannot use ${label}: it would load files that are not verified`)
  }

export class MemoryModules {
  private readonly mark: string
  private readonly source: VerifiedBytes
  private readonly required = new Map<string, { exports: unknown }>()

  constructor(mark: string, source: VerifiedBytes) {
    this.mark = mark
    this.source = source
  }

  urlOf(path: string): string {
    return `${pathToFileURL(path).href}?signed=${this.mark}`
  }

  /** The URL of a name that a package in memory imports. */
  locate(parentUrl: string, name: string): string {
    const id = this.source.resolve!(name, fileURLToPath(parentUrl), 'import')
    return id.startsWith('node:') ? `${GUARDED_SCHEME}${id}?signed=${this.mark}` : this.urlOf(id)
  }

  /** The source for a marked URL, always that of an ES module. */
  serve(url: string): ServedSource {
    if (url.startsWith(GUARDED_SCHEME))
      return this.reexport(url.slice(GUARDED_SCHEME.length, url.indexOf('?')))
    const path = fileURLToPath(url)
    const text = this.readSource(path)
    if (!/\.m?ts$/.test(path))
      return this.isModule(path, text) ? { format: 'module', source: text } : this.reexport(path)
    return { format: 'module-typescript', source: text }
  }

  /** An ES module with the exports of a built-in module, or of a CommonJS or JSON file. */
  private reexport(id: string): ServedSource {
    const names = id.endsWith('.json')
      ? []
      : Object.keys(this.exportsOf(id) ?? {}).filter(name => name !== 'default')
    const quote = JSON.stringify
    const lines = [
      `const all = globalThis[Symbol.for(${quote(REGISTRY_NAME)})].get(${quote(this.mark)}).exportsOf(${quote(id)})`,
      'export default all',
      ...names.map((name, at) => `const v${at} = all[${quote(name)}]; export { v${at} as ${quote(name)} }`),
    ]
    return { format: 'module', source: lines.join('\n') }
  }

  private readSource(path: string): string {
    if (/\.(?:node|wasm|cts)$/.test(path))
      throw new Error(`${path} cannot be verified: signed code loads no native add-on, .wasm or .cts file`)
    const bytes = this.source.bytesOf(path)
    if (bytes === undefined)
      throw new Error(
        `${path} is not among the signed files: add it with "putnext module sign FILE --with PATH"`,
      )
    return new TextDecoder().decode(bytes)
  }

  /** Decides by the syntax where the ending is ambiguous, because a package.json is not signed. */
  private isModule(path: string, text: string): boolean {
    if (/\.m?ts$|\.mjs$/.test(path)) return true
    if (['.cjs', '.json'].includes(extname(path))) return false
    try {
      compileFunction(text, PARAMETERS)
      return false
    } catch {
      return true
    }
  }

  /** @param id - a path, or `node:NAME` */
  exportsOf(id: string): unknown {
    const known = this.required.get(id)
    if (known !== undefined) return known.exports
    const module = { exports: {} as unknown, id, filename: id, require: undefined as unknown }
    this.required.set(id, module)
    try {
      if (id.startsWith('node:')) module.exports = this.builtin(id)
      else if (id.endsWith('.json')) module.exports = JSON.parse(this.readSource(id))
      else {
        const text = this.readSource(id)
        if (this.isModule(id, text))
          throw new Error(`${id} is an ES module: signed code loads it with import, not require`)
        // The marked URL as the file's name passes the mark on to its import() calls.
        const options = {
          filename: this.urlOf(id),
          importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
        }
        module.require = this.requireFrom(id)
        compileFunction(text, PARAMETERS, options).call(
          module.exports,
          module.exports,
          module.require,
          module,
          id,
          dirname(id),
        )
      }
    } catch (error) {
      this.required.delete(id)
      throw error
    }
    return module.exports
  }

  private requireFrom(path: string | URL): unknown {
    const inMemory = this.source.resolve
    const from = String(path).startsWith('file:') ? fileURLToPath(path) : String(path)
    const resolve =
      inMemory === undefined
        ? nodeModule.createRequire(path).resolve
        : (name: string): string => inMemory(name, from, 'require')
    const require = (name: string): unknown => {
      if (OWN_PACKAGE.test(name)) return ownRequire(name)
      return this.exportsOf(nodeModule.isBuiltin(name) ? name.replace(/^(?:node:)?/, 'node:') : resolve(name))
    }
    return Object.assign(require, { resolve, cache: {} })
  }

  private builtin(id: string): unknown {
    if (id === 'node:worker_threads') return { ...ownRequire(id), Worker: forbidden('a Worker') }
    if (id !== 'node:module') return ownRequire(id)
    const { builtinModules, isBuiltin, findSourceMap, SourceMap } = nodeModule
    const guarded = {
      builtinModules,
      isBuiltin,
      findSourceMap,
      SourceMap,
      createRequire: (path: string | URL) => this.requireFrom(path),
      register: forbidden('loader hooks'),
      registerHooks: forbidden('loader hooks'),
    }
    return Object.assign(guarded, { Module: guarded })
  }
}
