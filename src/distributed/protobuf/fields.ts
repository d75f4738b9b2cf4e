/**
 * Protocol Buffers (proto3) messages, described by tables that the encoder, the decoder and the JSON form share. An
 * omitted field has its default value: 0, false, '', no bytes, an empty list, or null for a message.
 */
export type FieldKind =
  | 'int64'
  | 'uint64'
  | 'int32'
  | 'uint32'
  | 'bool'
  | 'enum'
  | 'string'
  /** Bytes represented as a string with one character per byte, so that they can be compared and used as map keys. */
  | 'latin1'
  | 'bytes'
  | 'message'

export interface ProtoField<T> {
  readonly number: number
  readonly kind: FieldKind
  readonly isRepeated: boolean
  /** The field's JSON name; null if it is derived from the property name, as `prev_kv` from `prevKv`. */
  readonly jsonName: string | null
  /** The names of an enumeration's values, by number. */
  readonly choices: readonly string[]
  /** Returns the field's message type. Lazy, since messages may be recursive. */
  readonly message: (() => MessageType<unknown>) | null
  readonly none: T
}

export interface NamedField extends ProtoField<unknown> {
  readonly property: string
  readonly jsonName: string
}

export interface MessageType<T> {
  readonly name: string
  /** The fields, in ascending order of number. */
  readonly fields: readonly NamedField[]
  /** Index into `fields` for each field number; -1 for unknown numbers. */
  readonly indexes: Int16Array
  readonly none: T
}

type Fields = Readonly<Record<string, ProtoField<unknown>>>
type ValueOf<F> = F extends ProtoField<infer T> ? T : never
/** The TypeScript type of a message type's values. */
export type MessageOf<M> = M extends MessageType<infer T> ? T : never

const EMPTY_BYTES = new Uint8Array(0)
const EMPTY: readonly never[] = []

const scalar =
  <T>(kind: FieldKind, none: T) =>
  (number: number, jsonName: string | null = null): ProtoField<T> => ({
    number,
    kind,
    jsonName,
    none,
    isRepeated: false,
    choices: EMPTY,
    message: null,
  })

export const int64 = scalar<bigint>('int64', 0n)
export const uint64 = scalar<bigint>('uint64', 0n)
export const int32 = scalar<number>('int32', 0)
export const uint32 = scalar<number>('uint32', 0)
export const bool = scalar<boolean>('bool', false)
export const string = scalar<string>('string', '')
export const latin1 = scalar<string>('latin1', '')
export const bytes = scalar<Uint8Array>('bytes', EMPTY_BYTES)

/** @param choices - names of the enum's values, starting at 0 */
export const enumeration = (
  number: number,
  choices: readonly string[],
  jsonName: string | null = null,
): ProtoField<number> => ({
  ...scalar('enum', 0)(number, jsonName),
  choices,
})

export const message = <T>(number: number, type: () => MessageType<T>): ProtoField<T | null> => ({
  ...scalar<T | null>('message', null)(number),
  message: type,
})

export const repeated = <T>(field: ProtoField<T>): ProtoField<readonly NonNullable<T>[]> => ({
  ...field,
  isRepeated: true,
  none: EMPTY,
})

export function messageType<F extends Fields>(
  name: string,
  fields: F,
): MessageType<{ readonly [K in keyof F]: ValueOf<F[K]> }> {
  const named = Object.entries(fields).map(([property, field]) => ({
    ...field,
    property,
    jsonName: field.jsonName ?? property.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`),
  }))
  named.sort((a, b) => a.number - b.number)
  const indexes = new Int16Array((named.at(-1)?.number ?? 0) + 1).fill(-1)
  for (const [index, { number }] of named.entries()) indexes[number] = index
  const none = Object.fromEntries(named.map(field => [field.property, field.none]))
  return { name, fields: named, indexes, none: none as { readonly [K in keyof F]: ValueOf<F[K]> } }
}

/** Builds a message from some of its fields, with defaults for the rest. */
export const make = <T>({ none }: MessageType<T>, given: Partial<T>): T => ({ ...none, ...given })

/** Wire types. */
export const VARINT = 0
export const FIXED64 = 1
export const DELIMITED = 2
export const FIXED32 = 5

export function wireTypeOf(kind: FieldKind): number {
  return kind === 'string' || kind === 'latin1' || kind === 'bytes' || kind === 'message' ? DELIMITED : VARINT
}
