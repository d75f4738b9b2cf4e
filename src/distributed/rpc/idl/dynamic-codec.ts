/**
 * Builds the codec tables of ../xdr/table.ts from an interface, for tools that load a `.x` file at run time. Values are
 * as in generated code, except that fields keep their original names, hypers are always bigints, and opaques are always
 * copied.
 */
import { type XdrCodec, type XdrFieldTable, xdr } from '../xdr/index.ts'
import { PRIMITIVES } from './emit-codecs.ts'
import {
  type IdlField,
  type NamedType,
  type ResolvedArm,
  resolveAliases,
  type TypeBody,
  type WireType,
} from './model.ts'
import { listEntryOf, visibleFields } from './typescript-names.ts'

type Codec = XdrCodec<unknown>
type Union = Extract<TypeBody, { kind: 'union' }>
/** A struct or a union as a value. */
export type DynamicFields = Readonly<Record<string, unknown>>

/** The arm of a union that a discriminant chooses. @param value - booleans are 0 and 1. @returns null if there is none */
export function selectArm({ arms }: Union, value: number): ResolvedArm | null {
  const arm = arms.find(({ cases }) => cases.some(one => one.value === value))
  return arm ?? arms.find(({ isDefault }) => isDefault) ?? null
}

/** The codecs of one interface. Each type's codec is created once, so that types can be recursive. */
export class DynamicCodecs {
  readonly #named = new Map<NamedType, Codec>()

  /** Returns the codec for a procedure's arguments. Several parameters form a tuple, encoded in order. */
  argument(parameters: readonly IdlField[]): Codec {
    if (parameters.length === 0) return xdr.void
    if (parameters.length === 1) return this.codecFor(parameters[0]!.type)
    return xdr.arguments(...parameters.map(({ name, type }) => [name, this.codecFor(type)] as const))
  }

  codecFor(type: WireType): Codec {
    const list = listEntryOf(type)
    if (list !== null) return xdr.list(this.#namedCodec(list))
    switch (type.kind) {
      case 'void':
        return xdr.void
      case 'primitive':
        return xdr[PRIMITIVES[type.primitive]]
      case 'string': {
        const max = type.max ?? undefined
        return type.style.string === 'latin1' ? xdr.latin1(max) : xdr.string(max)
      }
      case 'opaque':
        return type.isFixed ? xdr.opaqueFixed(type.size!) : xdr.opaque(type.size ?? undefined)
      case 'array': {
        const of = this.codecFor(type.element)
        return type.isFixed ? xdr.arrayFixed(of, type.size!) : xdr.array(of, type.size ?? undefined)
      }
      case 'optional':
        return xdr.optional(this.codecFor(type.element))
      case 'named':
        return this.#namedCodec(type.type)
    }
  }

  #namedCodec(type: NamedType): Codec {
    if (!this.#named.has(type)) this.#named.set(type, this.#bodyCodec(type))
    return this.#named.get(type)!
  }

  #bodyCodec({ body, isListEntry }: NamedType): Codec {
    switch (body.kind) {
      case 'alias':
        return this.codecFor(body.type)
      case 'enum':
        return xdr.enum(Object.fromEntries(body.members.map(({ name, value }) => [name, value])))
      case 'struct':
        return xdr.struct(() => this.#table(visibleFields(body.fields, isListEntry)))
      case 'union': {
        const { name, type } = body.discriminant
        return xdr.union(name, this.codecFor(type) as XdrCodec<number | boolean>, () => this.#arms(body))
      }
    }
  }

  #table(fields: readonly IdlField[]): XdrFieldTable {
    return Object.fromEntries(fields.map(({ name, type }) => [name, this.codecFor(type)]))
  }

  #arms({ discriminant, arms }: Union): Record<string, XdrFieldTable> {
    const real = resolveAliases(discriminant.type)
    const isBool = real.kind === 'primitive' && real.primitive === 'bool'
    const rows: Record<string, XdrFieldTable> = {}
    for (const { cases, isDefault, field } of arms) {
      const table = this.#table(field === null ? [] : [field])
      for (const { value } of cases) rows[String(isBool ? value === 1 : value)] = table
      if (isDefault) rows.default = table
    }
    return rows
  }
}
