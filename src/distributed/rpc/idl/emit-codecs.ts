/** Emits each type's codec as a call to `putnext/xdr`. Structs and unions are passed as tables. */
import { formatAssignment, object, quoted, WIDTH } from './code.ts'
import type { IdlField, NamedType, WireType } from './model.ts'
import type { FileScope } from './scope.ts'
import { listEntryOf, visibleFields } from './typescript-names.ts'
import { type UnionBody, unionText } from './union-arms.ts'

/** The names that the language's own types have in `xdr`. */
export const PRIMITIVES = {
  int: 'int',
  'unsigned int': 'uint',
  hyper: 'hyper',
  'unsigned hyper': 'uhyper',
  float: 'float',
  double: 'double',
  quadruple: 'quadruple',
  bool: 'bool',
} as const

export function emitCodec(type: NamedType, scope: FileScope): string {
  const { body } = type
  const name = scope.names.type(type)
  const head = `export const ${codecName(type, scope)}: ${scope.imported('xdr', 'XdrCodec', 'type ')}<${name}> =`
  switch (body.kind) {
    case 'alias':
      return formatAssignment(head, codecText(body.type, scope))
    case 'enum':
      return formatAssignment(head, `${scope.builtIn('enum')}(${name})`)
    case 'struct': {
      const fields = visibleFields(body.fields, type.isListEntry)
      const forms = scope.names.fields(fields)
      const rows = fields.map(field => fieldRow(field, forms, scope))
      return table(head, scope.builtIn('struct'), [], rows)
    }
    case 'union': {
      const { discriminant, arms } = body
      const forms = scope.names.fields([discriminant, ...arms.flatMap(({ field }) => field ?? [])])
      const first = [quoted(forms.get(discriminant.name)!), codecText(discriminant.type, scope)]
      return table(head, scope.builtIn('union'), first, unionRows(body, forms, scope))
    }
  }
}

/** `head maker(first, () => ({ rows }))` */
function table(head: string, factory: string, first: readonly string[], rows: readonly string[]): string {
  const start = `${head} ${factory}(${[...first, '() => ('].join(', ')}`
  if (start.length < WIDTH) return `${object(start, rows, '))')}\n`
  const indented = rows.map(row => row.replaceAll('\n', '\n  '))
  const last = object('() => (', indented, '),', '  ')
  return `${head} ${factory}(\n${first.map(one => `  ${one},\n`).join('')}${last}\n)\n`
}

function fieldRow({ name, type }: IdlField, forms: ReadonlyMap<string, string>, scope: FileScope): string {
  return `${forms.get(name)}: ${codecText(type, scope)}`
}

function unionRows(body: UnionBody, forms: ReadonlyMap<string, string>, scope: FileScope): string[] {
  const row = (key: string, field: IdlField | null): string =>
    field === null
      ? `${key}: {}`
      : object(`${key}: `, [fieldRow(field, forms, scope)], ',', '  ').slice(2, -1)
  const { arms, defaultArm } = unionText(body, scope.names)
  return [
    ...arms.flatMap(({ cases, field }) => cases.map(one => row(/^\w+$/.test(one) ? one : `[${one}]`, field))),
    ...(defaultArm === null ? [] : [row('default', defaultArm.field)]),
  ]
}

function codecName(type: NamedType, scope: FileScope): string {
  return scope.exported('codecs', scope.names.codec(type))
}

/** An expression of type `XdrCodec`. */
export function codecText(type: WireType, scope: FileScope): string {
  const factoryCall = (name: string, ...args: (string | number | null)[]): string =>
    `${scope.builtIn(name)}(${args.filter(arg => arg !== null).join(', ')})`
  switch (type.kind) {
    case 'void':
      return scope.builtIn('void')
    case 'primitive': {
      const isNumber = type.primitive.endsWith('hyper') && type.style.hyper === 'number'
      return scope.builtIn(`${PRIMITIVES[type.primitive]}${isNumber ? 'Number' : ''}`)
    }
    case 'string':
      return factoryCall(type.style.string === 'latin1' ? 'latin1' : 'string', type.max)
    case 'opaque':
      return factoryCall(
        `opaque${type.style.opaque === 'view' ? 'View' : ''}${type.isFixed ? 'Fixed' : ''}`,
        type.size,
      )
    case 'array':
      return factoryCall(type.isFixed ? 'arrayFixed' : 'array', codecText(type.element, scope), type.size)
    case 'optional':
      return factoryCall(listEntryOf(type) === null ? 'optional' : 'list', codecText(type.element, scope))
    case 'named':
      return codecName(type.type, scope)
  }
}
