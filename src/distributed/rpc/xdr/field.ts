/** How a codec reads and writes its value as a named field, so that an error can name the field at no cost. */
import type { XdrDecoder } from './decoder.ts'
import type { XdrEncoder } from './encoder.ts'

/** How values of one type are written and read. `rpcgen` makes one for each type of an interface, named `colorXdr` for `color`. */
export interface XdrCodec<T> {
  /** @throws XdrError if the value is not of the type; the encoder's message is freed then */
  encode(xdr: XdrEncoder, value: T): void
  /** @throws XdrError if the bytes are not of the type; the `XdrOpaque` values decoded so far are then freed */
  decode(xdr: XdrDecoder): T
}

type PutField<T> = (xdr: XdrEncoder, name: string, value: T) => void
type GetField<T> = (xdr: XdrDecoder, name: string) => T

/** The values of another codec that a field holds: one, one or none, or an array of at most `max`. */
export interface XdrInner {
  readonly form: 'nested' | 'optional' | 'array'
  readonly of: XdrCodec<unknown>
  readonly max?: number | undefined
}

export interface XdrField {
  readonly name: string
  readonly inner: XdrInner | null
  readonly put: PutField<unknown>
  readonly get: GetField<unknown>
}

/** A struct or a union as a value. */
export type XdrFields = Record<string, unknown>

/** The table of a struct or a union, as its codec reads it. The field of a `void` arm is null. */
export interface XdrLayout {
  /** The fields of a struct, or the discriminant of a union. */
  readonly fields: readonly XdrField[]
  /** The arms of a union by the discriminant's value; null for a struct. */
  readonly arms: ReadonlyMap<number | boolean, XdrField | null> | null
  /** The default arm, if there is one. */
  readonly defaultArm?: XdrField | null | undefined
}

const BUILT_IN = new WeakMap<object, Omit<XdrField, 'name'>>()

/** The codec of a type that the encoder and the decoder have methods for. */
export function builtIn<T>(put: PutField<T>, get: GetField<T>, inner: XdrInner | null = null): XdrCodec<T> {
  const codec: XdrCodec<T> = { encode: (xdr, value) => put(xdr, '', value), decode: xdr => get(xdr, '') }
  BUILT_IN.set(codec, { put: put as PutField<unknown>, get, inner })
  return codec
}

/** A field of any type that is not built in counts as one level of nesting. */
export function createField(name: string, codec: XdrCodec<unknown>): XdrField {
  const direct = BUILT_IN.get(codec)
  if (direct !== undefined) return { name, ...direct }
  return {
    name,
    put: (xdr, name, value) => xdr.putNested(name, value, codec),
    get: (xdr, name) => xdr.nested(name, codec),
    inner: { form: 'nested', of: codec },
  }
}
