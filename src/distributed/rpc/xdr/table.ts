/**
 * Codecs of structs, unions and argument lists, from tables of their fields. `rpcgen` writes such tables, and tools
 * build them from an interface file at run time.
 *
 * A table is given as a function and read on first use: so types may refer to each other in any order, and a program
 * pays only for the types that it uses. A loop goes over the fields; a table that is used often is unrolled
 * (unroll.ts), where Node allows it.
 */
import { createField, type XdrCodec, type XdrField, type XdrFields, type XdrLayout } from './field.ts'
import { unroll } from './unroll.ts'

/** Number of values that the generic loop handles for a table before specialized code is generated for it. */
export const UNROLL_AFTER = 100

/** The codec of each field, in the order of the wire. */
export type XdrFieldTable<T = XdrFields> = { readonly [Name in keyof T]: XdrCodec<T[Name]> }

/** The field of each arm, none for `void`. A key is a value of the discriminant, or `default`. */
export type XdrUnionTable = Readonly<Record<string, XdrFieldTable>>

/** A struct (RFC 4506 §4.14): `xdr.struct(() => ({ name: xdr.string(255), size: xdr.uint }))`. */
export function xdrStruct<T>(table: () => XdrFieldTable<T>): XdrCodec<T> {
  return tableCodec(() => ({ fields: fieldsOf(table() as XdrFieldTable), arms: null }))
}

/** A union (§4.15): `xdr.union('status', xdr.int, () => ({ 0: { size: xdr.uint }, default: {} }))`. */
export function xdrUnion<T>(
  name: string,
  discriminant: XdrCodec<number | boolean>,
  table: () => XdrUnionTable,
): XdrCodec<T> {
  return tableCodec(() => {
    const { default: rest, ...cases } = table()
    const armOf = (arm: XdrFieldTable): XdrField | null => fieldsOf(arm)[0] ?? null
    const arms = new Map(Object.entries(cases).map(([key, arm]) => [parseCase(key), armOf(arm)]))
    return { fields: [createField(name, discriminant)], arms, defaultArm: rest && armOf(rest) }
  })
}

/** Several arguments of a procedure as a tuple, one after the other on the wire. */
export function xdrArguments<T extends readonly unknown[]>(
  ...table: { readonly [At in keyof T]: readonly [name: string, codec: XdrCodec<T[At]>] }
): XdrCodec<Readonly<T>> & { readonly count: number } {
  const fields = table.map(([name, codec]) => createField(name, codec))
  return {
    count: fields.length,
    encode(xdr, values) {
      for (let at = 0; at < fields.length; at++) fields[at]!.put(xdr, fields[at]!.name, values[at])
    },
    decode: xdr => fields.map(({ name, get }) => get(xdr, name)) as unknown as T,
  }
}

function fieldsOf(table: XdrFieldTable): XdrField[] {
  return Object.entries(table).map(([name, codec]) => createField(name, codec))
}

function parseCase(key: string): number | boolean {
  return key === 'true' || key === 'false' ? key === 'true' : Number(key)
}

function tableCodec<T>(read: () => XdrLayout): XdrCodec<T> {
  let layout: XdrLayout | undefined
  let uses = 0
  const use = (): XdrLayout => {
    layout ??= read()
    if (++uses === UNROLL_AFTER) Object.assign(codec, unroll(layout))
    return layout
  }
  const codec: XdrCodec<XdrFields> = {
    encode(xdr, value) {
      const { fields, arms, defaultArm } = use()
      for (const { name, put } of fields) put(xdr, name, value[name])
      if (arms === null) return
      const { name } = fields[0]!
      const tag = value[name] as number | boolean
      const arm = arms.has(tag) ? arms.get(tag) : defaultArm
      if (arm === undefined) return xdr.refuseDiscriminant(name, tag)
      arm?.put(xdr, arm.name, value[arm.name])
    },
    decode(xdr) {
      const { fields, arms, defaultArm } = use()
      const value: XdrFields = {}
      for (const { name, get } of fields) setField(value, name, get(xdr, name))
      if (arms === null) return value
      const { name } = fields[0]!
      const tag = value[name] as number | boolean
      const arm = arms.has(tag) ? arms.get(tag) : defaultArm
      if (arm === undefined) return xdr.failDiscriminant(name, Number(tag))
      if (arm !== null) setField(value, arm.name, arm.get(xdr, arm.name))
      return value
    },
  }
  return codec as XdrCodec<T>
}

function setField(value: XdrFields, name: string, field: unknown): void {
  // An assignment to this name would let a peer choose the value's prototype.
  if (name !== '__proto__') value[name] = field
  else
    Object.defineProperty(value, name, { value: field, enumerable: true, writable: true, configurable: true })
}
