/** Looks up the TypeScript name of each item in one interface. */
import {
  type IdlField,
  type IdlInterface,
  type NamedType,
  type ResolvedVersion,
  resolveAliases,
  type WireType,
} from './model.ts'
import { convertNames, lowerFirst, methodNames, pascalCase, propertyCase } from './names.ts'

/** The TypeScript names of types, codecs, fields and procedures. */
export class TypeScriptNames {
  readonly #types: ReadonlyMap<string, string>
  readonly #codecs: ReadonlyMap<string, string>

  constructor({ types, constants }: IdlInterface) {
    const names = types.map(({ name }) => name)
    const values = new Set(constants.map(({ name }) => name))
    this.#types = convertNames(names, pascalCase, values)
    this.#codecs = convertNames([...this.#types.values()], name => `${lowerFirst(name)}Xdr`)
  }

  type({ name }: NamedType): string {
    return this.#types.get(name)!
  }

  codec(type: NamedType): string {
    const name = this.#codecs.get(this.type(type))!
    return name.endsWith('Xdr') ? name : `${name}Xdr`
  }

  fields(fields: readonly IdlField[]): ReadonlyMap<string, string> {
    return convertNames(
      fields.map(({ name }) => name),
      propertyCase,
    )
  }

  procedures({ procedures }: ResolvedVersion): ReadonlyMap<string, string> {
    return methodNames(procedures.map(({ name }) => name))
  }
}

/** The TypeScript type for a wire type. @param viewType - imports `XdrOpaque` and returns its name */
export function typeText(type: WireType, names: TypeScriptNames, viewType: () => string): string {
  switch (type.kind) {
    case 'void':
      return 'void'
    case 'primitive':
      return primitiveText(type)
    case 'string':
      return 'string'
    case 'opaque':
      return type.style.opaque === 'bytes' ? 'Uint8Array' : viewType()
    case 'named':
      return names.type(type.type)
    case 'array':
      return `readonly ${typeText(type.element, names, viewType)}[]`
    case 'optional': {
      const of = typeText(type.element, names, viewType)
      return listEntryOf(type) === null ? `${of} | null` : `readonly ${of}[]`
    }
  }
}

function primitiveText({ primitive, style }: Extract<WireType, { kind: 'primitive' }>): string {
  switch (primitive) {
    case 'bool':
      return 'boolean'
    case 'hyper':
    case 'unsigned hyper':
      return style.hyper
    case 'quadruple':
      return 'never'
    default:
      return 'number'
  }
}

/** Returns the node type if `type` is the head of a linked list. */
export function listEntryOf(type: WireType): NamedType | null {
  return type.kind === 'optional' && type.element.kind === 'named' && type.element.type.isListEntry
    ? type.element.type
    : null
}

/** The fields that are seen in TypeScript: a list's entry has no `next`. */
export function visibleFields(fields: readonly IdlField[], isListEntry: boolean): readonly IdlField[] {
  return isListEntry ? fields.slice(0, -1) : fields
}

/** Returns a discriminant's enum type; `null` if it is not an enum. */
export function underlyingEnum(type: WireType): NamedType | null {
  const real = resolveAliases(type)
  return real.kind === 'named' && real.type.body.kind === 'enum' ? real.type : null
}
