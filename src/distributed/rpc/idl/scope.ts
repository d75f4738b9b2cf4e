/** The names at the top level of the generated file: what it declares and what it imports. */
import { formatImportExport, order } from './code.ts'
import type { IdlInterface, WireType } from './model.ts'
import { TypeScriptNames, typeText } from './typescript-names.ts'

/** Module specifiers from which generated files import the runtime. */
export interface Specifiers {
  readonly xdr: string
  readonly rpc: string
}

/** The generated files that each re-export some of the names. */
type ExportPart = 'codecs' | 'procedures' | 'client' | 'server'

export class FileScope {
  readonly names: TypeScriptNames
  /** The items of each re-exporting file's `export { … }`. */
  readonly exports: Readonly<Record<ExportPart, Set<string>>> = {
    codecs: new Set(),
    procedures: new Set(),
    client: new Set(),
    server: new Set(),
  }
  readonly #imports = { xdr: new Set<string>(), rpc: new Set<string>() }
  readonly #taken: Set<string>
  readonly #locals = new Map<string, string>()

  constructor(from: IdlInterface) {
    this.names = new TypeScriptNames(from)
    const types = from.types.map(type => this.names.type(type))
    this.#taken = new Set([...from.constants.map(({ name }) => name), ...types])
  }

  /** Imports a name of the runtime. @returns its name in the file */
  imported(from: keyof Specifiers, name: string, kind: '' | 'type ' = ''): string {
    const local = this.#local(from, name)
    this.#imports[from].add(`${kind}${name}${local === name ? '' : ` as ${local}`}`)
    return local
  }

  /** A member of the runtime's `xdr`. */
  builtIn(name: string): string {
    return `${this.imported('xdr', 'xdr')}.${name}`
  }

  /** Declares a name, or refers to it. @returns its name in the file */
  exported(part: ExportPart, name: string, kind: '' | 'type ' = ''): string {
    const local = this.#local(part, name)
    this.exports[part].add(`${kind}${local}${local === name ? '' : ` as ${name}`}`)
    return local
  }

  typeText(type: WireType): string {
    return typeText(type, this.names, () => this.imported('xdr', 'XdrOpaque', 'type '))
  }

  importLines(specifiers: Specifiers): string {
    const { rpc, xdr } = this.#imports
    const rpcLine = (isType: boolean): string =>
      formatImportExport(
        'import',
        specifiers.rpc,
        [...rpc].filter(name => name.startsWith('type ') === isType),
      )
    const lines = [rpcLine(true) + rpcLine(false), formatImportExport('import', specifiers.xdr, xdr)]
    // The formatter sorts imports by their paths.
    return (order(specifiers.rpc, specifiers.xdr) < 0 ? lines : lines.reverse()).join('')
  }

  /** Returns a unique local name, appending `_` as needed. The interface's own constants and types keep their names. */
  #local(origin: string, name: string): string {
    const key = `${origin} ${name}`
    let local = this.#locals.get(key)
    if (local !== undefined) return local
    for (local = name; this.#taken.has(local);) local += '_'
    this.#taken.add(local)
    this.#locals.set(key, local)
    return local
  }
}
