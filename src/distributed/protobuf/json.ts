/**
 * The JSON form of messages, as in etcd's gateway: names as in their descriptions, 64-bit numbers as text, bytes as
 * base64, enum values by name. Fields with the default value are omitted.
 */
import { unreachable } from '../../stack/base/errors.ts'
import type { MessageType, NamedField } from './fields.ts'

type Json = Readonly<Record<string, unknown>>

export function toJson<T>({ fields }: MessageType<T>, value: T): Json {
  const json: Record<string, unknown> = {}
  for (const field of fields) {
    const given = (value as Json)[field.property]
    if (given === undefined || given === null) continue
    if (!field.isRepeated) {
      if (!isDefaultValue(field, given)) json[field.jsonName] = fieldToJson(field, given)
    } else if ((given as readonly unknown[]).length > 0)
      json[field.jsonName] = (given as readonly unknown[]).map(item => fieldToJson(field, item))
  }
  return json
}

const isDefaultValue = (field: NamedField, value: unknown): boolean =>
  field.kind === 'bytes' ? (value as Uint8Array).length === 0 : value === field.none

function fieldToJson(field: NamedField, value: unknown): unknown {
  switch (field.kind) {
    case 'int64':
    case 'uint64':
      return String(value)
    case 'int32':
    case 'uint32':
    case 'bool':
    case 'string':
      return value
    case 'enum':
      return field.choices[value as number] ?? value
    case 'latin1':
      return Buffer.from(value as string, 'latin1').toString('base64')
    case 'bytes':
      return Buffer.from(value as Uint8Array).toString('base64')
    case 'message':
      return toJson(field.message!(), value)
    default:
      return unreachable(field.kind)
  }
}

/** An error in JSON that a peer sent, worded as in etcd's gateway. */
export class JsonFault extends Error {}

const GO_TYPES = {
  int64: 'int64',
  uint64: 'uint64',
  int32: 'int32',
  uint32: 'uint32',
  enum: 'int32',
  bool: 'bool',
  string: 'string',
  latin1: '[]uint8',
  bytes: '[]uint8',
  message: 'map[string]json.RawMessage',
} as const satisfies Readonly<Record<NamedField['kind'], string>>

/** Ignores unknown fields. @throws JsonFault */
export function fromJson<T>(type: MessageType<T>, json: unknown): T {
  if (!isObject(json)) throw typeMismatch(json, GO_TYPES.message)
  const value: Record<string, unknown> = { ...(type.none as object) }
  for (const field of type.fields) {
    const given = json[field.jsonName] ?? json[camel(field.jsonName)] ?? null
    if (given !== null)
      value[field.property] = field.isRepeated ? parseList(field, given) : parseValue(field, given)
  }
  return value as T
}

const isObject = (json: unknown): json is Json =>
  typeof json === 'object' && json !== null && !Array.isArray(json)
const camel = (name: string): string => name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())

function typeMismatch(json: unknown, wanted: string): JsonFault {
  const kind = Array.isArray(json) ? 'array' : typeof json === 'boolean' ? 'bool' : typeof json
  return new JsonFault(`json: cannot unmarshal ${kind} into Go value of type ${wanted}`)
}

function parseList(field: NamedField, given: unknown): readonly unknown[] {
  if (!Array.isArray(given)) throw typeMismatch(given, '[]json.RawMessage')
  return given.map(item => parseValue(field, item))
}

function parseValue(field: NamedField, given: unknown): unknown {
  switch (field.kind) {
    case 'int64':
      return parseInt64(field, given, -(2n ** 63n), 2n ** 63n)
    case 'uint64':
      return parseInt64(field, given, 0n, 2n ** 64n)
    case 'int32':
      return Number(parseInt64(field, given, -(2n ** 31n), 2n ** 31n))
    case 'uint32':
      return Number(parseInt64(field, given, 0n, 2n ** 32n))
    case 'bool':
    case 'string': {
      const wanted = field.kind === 'bool' ? 'boolean' : 'string'
      if (typeof given !== wanted) throw typeMismatch(given, GO_TYPES[field.kind])
      return given
    }
    case 'enum':
      return parseEnum(field, given)
    case 'latin1':
      return parseBase64(given).toString('latin1')
    case 'bytes':
      return parseBase64(given)
    case 'message':
      return fromJson(field.message!(), given)
    default:
      return unreachable(field.kind)
  }
}

/** Parses a 64-bit integer from a number or a string. JSON numbers have only 53 bits in many languages. */
function parseInt64({ kind }: NamedField, given: unknown, min: bigint, end: bigint): bigint {
  if (typeof given !== 'number' && typeof given !== 'string') throw typeMismatch(given, GO_TYPES[kind])
  const text = String(given)
  const isNumber = /^-?\d{1,20}$/.test(text)
  if (!isNumber && typeof given === 'string')
    throw new JsonFault(`invalid character ${JSON.stringify(text[0] ?? '')} looking for beginning of value`)
  const number = isNumber ? BigInt(text) : end
  if (number < min || number >= end)
    throw new JsonFault(`json: cannot unmarshal number ${text} into Go value of type ${GO_TYPES[kind]}`)
  return number
}

function parseEnum(field: NamedField, given: unknown): number {
  if (typeof given === 'number' && Number.isInteger(given)) return given
  const number = field.choices.indexOf(String(given))
  if (number < 0) throw new JsonFault(`unknown value ${JSON.stringify(given)} for enum ${field.jsonName}`)
  return number
}

function parseBase64(given: unknown): Buffer {
  if (typeof given !== 'string') throw typeMismatch(given, GO_TYPES.bytes)
  const good = /^(?:[A-Za-z0-9+/]{4})*/.exec(given)![0].length
  const rest = given.slice(good)
  if (rest !== '' && !/^(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)$/.test(rest))
    throw new JsonFault(`illegal base64 data at input byte ${good}`)
  return Buffer.from(given, 'base64')
}
