/**
 * Values of an interface as JSON, for users and scripts:
 *
 * | in the interface | in JSON |
 * | --- | --- |
 * | int, unsigned, float, double | a number; `"NaN"`, `"Infinity"`, `"-Infinity"` |
 * | hyper | a string of decimal digits, since JSON's numbers end at 2^53; a number is taken too if it is whole and below that |
 * | bool | true, false |
 * | enum | a member's name; its number is taken too |
 * | string | a string |
 * | opaque | `"hex:00ff"` up to 64 bytes, `"base64:…"` beyond; taken are both, and `"text:…"` for UTF-8 |
 * | struct | an object, fields called as in the file |
 * | union | an object with the discriminant, and the arm's field if it has one |
 * | array, linked list | an array |
 * | `T *` | null, or the value |
 */
import { StackError } from '../../../stack/base/errors.ts'
import { type DynamicFields, selectArm } from './dynamic-codec.ts'
import {
  type IdlEnumMember,
  type IdlField,
  type NamedType,
  resolveAliases,
  type TypeBody,
  type WireType,
} from './model.ts'
import { listEntryOf, visibleFields } from './typescript-names.ts'

type Union = Extract<TypeBody, { kind: 'union' }>
type Opaque = Extract<WireType, { kind: 'opaque' }>

const HEX_BYTES_MAX = 64
const DEPTH_MAX = 100
const NOT_FINITE = new Map([
  ['NaN', Number.NaN],
  ['Infinity', Number.POSITIVE_INFINITY],
  ['-Infinity', Number.NEGATIVE_INFINITY],
])

/**
 * Converts a procedure's arguments from JSON: nothing for no parameter, a value for one, an array for several.
 * @throws StackError `ERR_BAD_ARGUMENT` with the path of the bad value
 */
export function argumentFromJson(parameters: readonly IdlField[], json: unknown): unknown {
  if (parameters.length === 0) {
    if (json === undefined || json === null) return undefined
    throw new StackError('ERR_BAD_ARGUMENT', 'this procedure takes no arguments')
  }
  if (parameters.length === 1) return valueFromJson(parameters[0]!.type, json, parameters[0]!.name || 'args')
  const values = severalArguments(json, parameters.length)
  return parameters.map(({ name, type }, at) => valueFromJson(type, values[at], name || `args[${at}]`))
}

function severalArguments(json: unknown, count: number): readonly unknown[] {
  if (Array.isArray(json) && json.length === count) return json
  const wanted = `this procedure takes an array of ${count} arguments`
  return throwBadValue('args', Array.isArray(json) ? `${wanted}, not of ${json.length}` : wanted)
}

/** @throws StackError `ERR_BAD_ARGUMENT` with the path of the bad value */
export function valueFromJson(type: WireType, json: unknown, location: string, depth = 0): unknown {
  if (depth > DEPTH_MAX) throwBadValue(location, `nested deeper than ${DEPTH_MAX}`)
  const real = resolveAliases(type)
  const list = listEntryOf(real)
  const inner = (of: WireType) => (one: unknown, at: number) =>
    valueFromJson(of, one, `${location}[${at}]`, depth + 1)
  if (list !== null) return array(json, location).map(inner({ kind: 'named', type: list }))
  switch (real.kind) {
    case 'void':
      return json === undefined || json === null
        ? undefined
        : throwBadValue(location, 'there is no value here')
    case 'primitive':
      return primitiveFromJson(real.primitive, json, location)
    case 'string':
      return typeof json === 'string' ? json : throwMismatch(location, json, 'a string')
    case 'opaque':
      return opaqueFromJson(real, json, location)
    case 'array': {
      const values = real.isFixed ? tuple(json, real.size!, location) : array(json, location)
      return values.map(inner(real.element))
    }
    case 'optional':
      return json === null || json === undefined
        ? null
        : valueFromJson(real.element, json, location, depth + 1)
    case 'named':
      return namedFromJson(real.type, json, location, depth)
  }
}

function namedFromJson(type: NamedType, json: unknown, location: string, depth: number): unknown {
  const { body, isListEntry } = type
  switch (body.kind) {
    case 'alias':
      return valueFromJson(body.type, json, location, depth + 1)
    case 'enum':
      return enumFromJson(body.members, json, location)
    case 'struct':
      return fieldsFromJson(visibleFields(body.fields, isListEntry), json, location, depth)
    case 'union': {
      const { discriminant } = body
      const given = record(json, location)[discriminant.name]
      const value = valueFromJson(discriminant.type, given, `${location}.${discriminant.name}`, depth + 1)
      const arm = selectArm(body, Number(value))
      if (arm === null)
        throwMismatch(`${location}.${discriminant.name}`, given, `one of ${formatCases(body)}`)
      return fieldsFromJson(
        arm.field === null ? [discriminant] : [discriminant, arm.field],
        json,
        location,
        depth,
      )
    }
  }
}

function formatCases({ arms }: Union): string {
  return arms.flatMap(({ cases }) => cases.map(({ name, value }) => name ?? String(value))).join(', ')
}

function fieldsFromJson(
  fields: readonly IdlField[],
  json: unknown,
  location: string,
  depth: number,
): DynamicFields {
  const given = record(json, location)
  const unknown = Object.keys(given).find(key => !fields.some(({ name }) => name === key))
  if (unknown !== undefined) {
    throwBadValue(
      `${location}.${unknown}`,
      `there is no such field; there are ${fields.map(({ name }) => name).join(', ')}`,
    )
  }
  return Object.fromEntries(
    fields.map(({ name, type }) => [
      name,
      valueFromJson(type, given[name], `${location}.${name}`, depth + 1),
    ]),
  )
}

function primitiveFromJson(primitive: string, json: unknown, location: string): unknown {
  switch (primitive) {
    case 'bool':
      return typeof json === 'boolean' ? json : throwMismatch(location, json, 'true or false')
    case 'hyper':
    case 'unsigned hyper': {
      const isDigits = typeof json === 'string' && /^-?[0-9]{1,20}$/.test(json)
      if (isDigits || Number.isSafeInteger(json)) return BigInt(json as string | number)
      return throwMismatch(location, json, 'a string of decimal digits')
    }
    case 'float':
    case 'double': {
      const number = typeof json === 'string' ? NOT_FINITE.get(json) : json
      return typeof number === 'number' ? number : throwMismatch(location, json, 'a number')
    }
    default:
      return Number.isInteger(json) ? json : throwMismatch(location, json, 'a whole number')
  }
}

function enumFromJson(members: readonly IdlEnumMember[], json: unknown, location: string): number {
  const found = members.find(({ name, value }) => name === json || value === json)
  return found?.value ?? throwMismatch(location, json, `one of ${members.map(({ name }) => name).join(', ')}`)
}

function opaqueFromJson({ isFixed, size }: Opaque, json: unknown, location: string): Uint8Array {
  const wanted = 'bytes, as "hex:00ff", "base64:AP8=" or "text:abc"'
  const match = typeof json === 'string' ? /^(hex|base64|text):(.*)$/s.exec(json) : null
  if (match === null) throwMismatch(location, json, wanted)
  const [, form, text] = match as unknown as [string, string, string]
  const isComplete = form === 'text' || (form === 'hex' ? /^(?:[0-9a-fA-F]{2})*$/.test(text) : isBase64(text))
  if (!isComplete) throwMismatch(location, json, wanted)
  const bytes = decodeBytes(form, text)
  if (isFixed && bytes.length !== size) throwBadValue(location, `${bytes.length} bytes, must be ${size}`)
  return bytes
}

/** Whether `text` is base64 that encodes whole bytes, with or without padding. */
function isBase64(text: string): boolean {
  const digits = text.replace(/={1,2}$/, '').length
  return (
    /^[A-Za-z0-9+/]*={0,2}$/.test(text) &&
    digits % 4 !== 1 &&
    (digits === text.length || text.length % 4 === 0)
  )
}

function decodeBytes(form: string, text: string): Uint8Array {
  if (form === 'text') return new TextEncoder().encode(text)
  if (form === 'base64') return Uint8Array.from(atob(text), character => character.charCodeAt(0))
  return Uint8Array.from({ length: text.length / 2 }, (_, at) =>
    Number.parseInt(text.slice(2 * at, 2 * at + 2), 16),
  )
}

/** Converts a value to JSON: see the table above. */
export function valueToJson(type: WireType, value: unknown): unknown {
  const real = resolveAliases(type)
  const list = listEntryOf(real)
  if (list !== null) return (value as unknown[]).map(one => valueToJson({ kind: 'named', type: list }, one))
  switch (real.kind) {
    case 'void':
      return null
    case 'primitive':
      if (typeof value === 'bigint') return String(value)
      return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
    case 'string':
      return value
    case 'opaque':
      return opaqueToJson(value as Uint8Array)
    case 'array':
      return (value as unknown[]).map(one => valueToJson(real.element, one))
    case 'optional':
      return value === null ? null : valueToJson(real.element, value)
    case 'named':
      return namedToJson(real.type, value)
  }
}

function namedToJson({ body, isListEntry }: NamedType, value: unknown): unknown {
  const fieldsToJson = (fields: readonly IdlField[]) =>
    Object.fromEntries(
      fields.map(({ name, type }) => [name, valueToJson(type, (value as DynamicFields)[name])]),
    )
  switch (body.kind) {
    case 'alias':
      return valueToJson(body.type, value)
    case 'enum':
      return body.members.find(one => one.value === value)?.name ?? value
    case 'struct':
      return fieldsToJson(visibleFields(body.fields, isListEntry))
    case 'union': {
      const { discriminant } = body
      const arm = selectArm(body, Number((value as DynamicFields)[discriminant.name]))
      return fieldsToJson(arm === null || arm.field === null ? [discriminant] : [discriminant, arm.field])
    }
  }
}

function opaqueToJson(bytes: Uint8Array): string {
  return bytes.length <= HEX_BYTES_MAX ? `hex:${bytes.toHex()}` : `base64:${bytes.toBase64()}`
}

function array(json: unknown, location: string): readonly unknown[] {
  return Array.isArray(json) ? json : throwMismatch(location, json, 'an array')
}

function tuple(json: unknown, size: number, location: string): readonly unknown[] {
  const values = array(json, location)
  return values.length === size
    ? values
    : throwBadValue(location, `${values.length} elements, must be ${size}`)
}

function record(json: unknown, location: string): DynamicFields {
  const isRecord = typeof json === 'object' && json !== null && !Array.isArray(json)
  return isRecord ? (json as DynamicFields) : throwMismatch(location, json, 'an object')
}

/** Most characters of an invalid value that an error message shows. */
const PREVIEW_CHARS_MAX = 40

function throwMismatch(location: string, json: unknown, wanted: string): never {
  if (json === undefined) return throwBadValue(location, `missing, must be ${wanted}`)
  const text = JSON.stringify(json)
  return throwBadValue(
    location,
    `${text.length > PREVIEW_CHARS_MAX ? `${text.slice(0, PREVIEW_CHARS_MAX)}...` : text} is not ${wanted}`,
  )
}

function throwBadValue(location: string, text: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', `${location}: ${text}`)
}
