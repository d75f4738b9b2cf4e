/** Generates all files for one interface. The same text and options give byte-identical output. */
import { formatImportExport } from './code.ts'
import { emitDissector } from './emit-dissector.ts'
import { emitStubs } from './emit-stubs.ts'
import { emitTypes } from './emit-types.ts'
import { type IdlInterface, type NamedType, typesIn, type WireType } from './model.ts'
import { FileScope, type Specifiers } from './scope.ts'

interface GenerateOptions {
  /** Base name of the interface file. Used in the names and first lines of the generated files. */
  readonly file: string
  /** Extension in imports between generated files: `.ts` if they run directly, `.js` if they are compiled first. */
  readonly imports?: '.ts' | '.js'
  /** Module specifiers of the runtime. Default: `putnext/xdr` and `putnext/rpc`. */
  readonly specifiers?: Partial<Specifiers>
  /** Generate only `F-types.ts`, which contains everything, and omit the files that re-export parts of it. */
  readonly oneFile?: boolean
  /** Whether to also generate a Wireshark dissector, in Lua. */
  readonly wireshark?: boolean
}

/** Returns the generated files by name, in dependency order. */
export function generate(found: IdlInterface, options: GenerateOptions): ReadonlyMap<string, string> {
  const from = withoutUnused(found)
  const scope = new FileScope(from)
  const specifiers = { xdr: 'putnext/xdr', rpc: 'putnext/rpc', ...options.specifiers }
  const base = baseName(options.file)
  const note = `// Made from ${options.file.replace(/[^\x20-\x7e]/g, '?')} by putnext rpcgen. Edits are lost when it runs again.\n`
  const files = new Map<string, string>()
  const add = (part: string, paragraphs: readonly string[]): void => {
    const text = paragraphs.filter(paragraph => paragraph !== '').join('\n')
    files.set(`${base}-${part}.ts`, note + (text || 'export {}\n'))
  }
  const body = [...emitTypes(from, scope), ...emitStubs(from, scope)]
  add('types', [scope.importLines(specifiers), ...body])
  if (options.oneFile !== true) {
    const main = `./${base}-types${options.imports ?? '.ts'}`
    const reexport = (names: Iterable<string>): string => formatImportExport('export', main, names)
    add('codecs', [reexport(scope.exports.codecs)])
    if (from.programs.length > 0)
      for (const part of ['procedures', 'client', 'server'] as const)
        add(part, [reexport(scope.exports[part])])
  }
  if (options.wireshark === true) files.set(`${base}.lua`, emitDissector(from, base))
  return files
}

/** Turns `bootparam_prot.x` into `bootparam-prot`. */
export function baseName(file: string): string {
  const base = file
    .replace(/\.[^.]*$/, '')
    .replace(/[^A-Za-z0-9]+/g, '-')
    .replace(/^-+|-+$/g, '')
    .toLowerCase()
  return base === '' ? 'interface' : base
}

/** Drops unused types that were predeclared from C's headers. */
function withoutUnused(found: IdlInterface): IdlInterface {
  const used = new Set<NamedType>()
  const visit = (type: WireType): void => {
    if (type.kind === 'array' || type.kind === 'optional') return visit(type.element)
    if (type.kind === 'named') used.add(type.type)
  }
  for (const type of found.types) if (!type.isPredeclared) for (const part of typesIn(type.body)) visit(part)
  for (const { versions } of found.programs)
    for (const { procedures } of versions)
      for (const { parameters, result } of procedures)
        [...parameters.map(({ type }) => type), result].forEach(visit)
  // Iterating a Set also visits elements added during the iteration.
  for (const type of used) for (const part of typesIn(type.body)) visit(part)
  return {
    ...found,
    constants: found.constants.filter(({ isPredeclared }) => !isPredeclared),
    types: found.types.filter(type => !type.isPredeclared || used.has(type)),
  }
}
