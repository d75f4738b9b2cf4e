/** Emits, for each version of a program, its procedure table and the types of the stubs built from that table. */
import { array, call, quoted, tsdoc } from './code.ts'
import { codecText } from './emit-codecs.ts'
import type { IdlInterface, IdlProgram, ResolvedProcedure, ResolvedVersion } from './model.ts'
import { lowerFirst, versionName } from './names.ts'
import type { FileScope } from './scope.ts'

interface Version {
  readonly program: IdlProgram
  readonly version: ResolvedVersion
  /** The version's TypeScript name, such as `NfsV3`. */
  readonly typeName: string
  /** `version 3 of NFS_PROGRAM` */
  readonly title: string
  /** `nfsV3Procedures` */
  readonly table: string
  readonly methods: ReadonlyMap<string, string>
}

/** Names that a parameter must not have: reserved words, and names that the generated methods use. */
const RESERVED_PARAMETERS: ReadonlySet<string> = new Set(
  (
    'options context arguments eval await yield this let static default delete new class function in if ' +
    'for do case var with void enum export import return switch throw try typeof while super null true ' +
    'false else const continue break catch debugger extends finally instanceof package private protected ' +
    'public implements interface'
  ).split(' '),
)

/** @returns the paragraphs of the file */
export function emitStubs(from: IdlInterface, scope: FileScope): string[] {
  const versions = collectVersions(from, scope)
  const numbers = new Map<string, number>()
  for (const { program, version } of versions) {
    numbers.set(program.name, program.number)
    if (!numbers.has(version.name)) numbers.set(version.name, version.number)
  }
  return [
    [...numbers]
      .map(([name, value]) => `export const ${scope.exported('procedures', name)} = ${value}\n`)
      .join(''),
    ...versions.flatMap(one => [procedureTable(one, scope), client(one, scope), service(one, scope)]),
  ]
}

function collectVersions({ programs }: IdlInterface, scope: FileScope): Version[] {
  const all = programs.flatMap(program => program.versions.map(version => ({ program, version })))
  const forms = all.map(({ program, version }) => versionName(program.name, version.number))
  return all.map(({ program, version }, at) => {
    const isTaken = forms.indexOf(forms[at]!) !== forms.lastIndexOf(forms[at]!)
    const typeName = isTaken ? `${program.name}V${version.number}` : forms[at]!
    const title = `version ${version.number} of ${program.name}`
    const table = scope.exported('procedures', `${lowerFirst(typeName)}Procedures`)
    return { program, version, typeName, title, table, methods: scope.names.procedures(version) }
  })
}

function procedureTable({ program, version, title, table, methods }: Version, scope: FileScope): string {
  const rows = version.procedures.map(procedure => {
    const { number, name, result, isIdempotent } = procedure
    const row = [String(number), quoted(name), argumentCodec(procedure, scope), codecText(result, scope)]
    return `${array(`${methods.get(name)}: `, isIdempotent ? [...row, "'idempotent'"] : row, ',', '  ')}\n`
  })
  const doc = tsdoc(version.doc ?? program.doc ?? `The procedures of ${title}.`)
  const body = rows.length === 0 ? '{}' : `{\n${rows.join('')}}`
  const factory = scope.imported('rpc', 'rpcProcedures')
  return `${doc}export const ${table} = ${factory}(${program.number}, ${version.number}, ${body})\n`
}

function argumentCodec({ parameters }: ResolvedProcedure, scope: FileScope): string {
  if (parameters.length <= 1) return codecText(parameters[0]?.type ?? { kind: 'void' }, scope)
  const rows = parameters.map(({ name, type }) => `[${quoted(name)}, ${codecText(type, scope)}]`)
  return call(scope.builtIn('arguments'), rows, ',', '    ').slice(4, -1)
}

function client({ version, typeName, title, table, methods }: Version, scope: FileScope): string {
  if (version.procedures.length === 0) return ''
  const name = scope.exported('client', `${typeName}Client`)
  const options = `options?: ${scope.imported('rpc', 'RpcCallOptions', 'type ')}`
  const list = version.procedures.map(one => signature(one, methods, options, 'Promise', scope))
  const declaration = `export const ${name} = ${scope.imported('rpc', 'rpcClientClass')}<${name}>`
  const doc = tsdoc(`Calls ${title}: each method is a procedure on the other side.`)
  return `${doc}export interface ${name} {\n${list.join('')}}\n${call(declaration, [quoted(`${typeName}Client`), table])}\n`
}

function service({ program, version, typeName, title, table, methods }: Version, scope: FileScope): string {
  const rpcType = (name: string): string => scope.imported('rpc', name, 'type ')
  const name = scope.exported('server', `${typeName}Service`, 'type ')
  const list = version.procedures
    .filter(one => !isNull(one))
    .map(one => signature(one, methods, `context: ${rpcType('RpcContext')}`, rpcType('Awaitable'), scope))
  const type =
    list.length === 0 ? `type ${name} = Record<never, never>` : `interface ${name} {\n${list.join('')}}`
  const declaration = `export function ${scope.exported('server', `${lowerFirst(typeName)}Service`)}`
  const head = call(declaration, [`service: ${name}`], `: ${rpcType('RpcService')} {`)
  const args = [quoted(program.name), String(program.number), String(version.number), table, 'service']
  const body = call(`return ${scope.imported('rpc', 'rpcService')}`, args, '', '  ')
  return (
    `${tsdoc(`The methods that a server of ${title} implements.`)}export ${type}\n` +
    `${tsdoc(`The dispatch table of ${title}, to be registered with a server.`)}${head}\n${body}\n}\n`
  )
}

/** Whether this is the NULL procedure (number 0, no arguments or results), which the runtime answers itself. */
function isNull({ number, parameters, result }: ResolvedProcedure): boolean {
  return number === 0 && parameters.length === 0 && result.kind === 'void'
}

/** `method(parameters, last): Wrapper<Result>` */
function signature(
  { name, doc, parameters, result }: ResolvedProcedure,
  methods: Version['methods'],
  last: string,
  wrapper: string,
  scope: FileScope,
): string {
  const forms = scope.names.fields(parameters)
  const declared = parameters.map(({ name, type }) => {
    const form = forms.get(name)!
    return `${form}${RESERVED_PARAMETERS.has(form) ? '_' : ''}: ${scope.typeText(type)}`
  })
  // In an interface, `new(…)` would declare a constructor.
  const method = methods.get(name) === 'new' ? "'new'" : methods.get(name)!
  return `${tsdoc(doc, '  ')}${call(method, [...declared, last], `: ${wrapper}<${scope.typeText(result)}>`, '  ')}\n`
}
