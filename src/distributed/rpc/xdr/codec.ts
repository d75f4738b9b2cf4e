/** The codecs of the language's own types (RFC 4506 §4). Structs and unions are in table.ts. */
import { builtIn, type XdrCodec } from './field.ts'
import type { XdrOpaque } from './opaque.ts'

export type { XdrCodec }

/** Codec that reads and writes no bytes, for a procedure without an argument or without a result. */
export const xdrVoid: XdrCodec<void> = {
  encode() {},
  decode() {},
}

/** 32 bits, signed (§4.1). */
export const xdrInt: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putInt(name, value),
  (xdr, name) => xdr.int(name),
)

/** 32 bits, unsigned (§4.2). */
export const xdrUint: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putUint(name, value),
  (xdr, name) => xdr.uint(name),
)

/** XDR's `bool`. */
export const xdrBool: XdrCodec<boolean> = builtIn(
  (xdr, name, value) => xdr.putBool(name, value),
  (xdr, name) => xdr.bool(name),
)

/** 64 bits, signed (§4.5). */
export const xdrHyper: XdrCodec<bigint> = builtIn(
  (xdr, name, value) => xdr.putHyper(name, value),
  (xdr, name) => xdr.hyper(name),
)

/** Codec for an unsigned 64-bit integer, as a bigint. */
export const xdrUhyper: XdrCodec<bigint> = builtIn(
  (xdr, name, value) => xdr.putUhyper(name, value),
  (xdr, name) => xdr.uhyper(name),
)

/** A signed hyper as a number. Values beyond 2^53 - 1 are rejected when encoding and decoding. */
export const xdrHyperNumber: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putHyperNumber(name, value),
  (xdr, name) => xdr.hyperNumber(name),
)

/** Codec for an unsigned 64-bit integer, as a number. The value must be a safe integer. */
export const xdrUhyperNumber: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putUhyperNumber(name, value),
  (xdr, name) => xdr.uhyperNumber(name),
)

/** Codec for a 32-bit IEEE 754 number. */
export const xdrFloat: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putFloat(name, value),
  (xdr, name) => xdr.float(name),
)

/** Codec for a 64-bit IEEE 754 number. */
export const xdrDouble: XdrCodec<number> = builtIn(
  (xdr, name, value) => xdr.putDouble(name, value),
  (xdr, name) => xdr.double(name),
)

/**
 * Placeholder codec for the XDR type `quadruple`, which is not supported.
 * @throws XdrError `xdr-not-supported`, always: no JavaScript value holds 128 bits of floating point (§4.8)
 */
export const xdrQuadruple: XdrCodec<never> = builtIn(
  (xdr, name) => xdr.refuseQuadruple(name),
  (xdr, name) => xdr.refuseQuadruple(name),
)

/** A string of UTF-8. @param max - bytes */
export function xdrString(max?: number): XdrCodec<string> {
  return builtIn(
    (xdr, name, value) => xdr.putString(name, value, max),
    (xdr, name) => xdr.string(name, max),
  )
}

/** A string whose bytes are the characters U+0000 to U+00FF. @param max - bytes */
export function xdrLatin1(max?: number): XdrCodec<string> {
  return builtIn(
    (xdr, name, value) => xdr.putLatin1(name, value, max),
    (xdr, name) => xdr.latin1(name, max),
  )
}

/** Variable-length opaque, copied both ways (§4.10). */
export function xdrOpaque(max?: number): XdrCodec<Uint8Array> {
  return builtIn(
    (xdr, name, value) => xdr.putOpaque(name, value, max),
    (xdr, name) => xdr.opaque(name, max),
  )
}

/** Fixed-length opaque, copied both ways (§4.9). */
export function xdrOpaqueFixed(size: number): XdrCodec<Uint8Array> {
  return builtIn(
    (xdr, name, value) => xdr.putOpaqueFixed(name, value, size),
    (xdr, name) => xdr.opaqueFixed(name, size),
  )
}

/** Variable-length opaque without a copy; see {@link XdrOpaque} for ownership. */
export function xdrOpaqueView(max?: number): XdrCodec<XdrOpaque> {
  return builtIn(
    (xdr, name, value) => xdr.putOpaque(name, value, max),
    (xdr, name) => xdr.opaqueView(name, max),
  )
}

/** Fixed-length opaque without a copy. */
export function xdrOpaqueViewFixed(size: number): XdrCodec<XdrOpaque> {
  return builtIn(
    (xdr, name, value) => xdr.putOpaqueFixed(name, value, size),
    (xdr, name) => xdr.opaqueViewFixed(name, size),
  )
}

/**
 * An enumeration (§4.3).
 * @param members - its names and numbers, as the generated `const Color = { RED: 2, … } as const`
 */
export function xdrEnum<E extends number>(members: Readonly<Record<string, E>>): XdrCodec<E> {
  const values: ReadonlySet<number> = new Set(Object.values(members))
  return builtIn(
    (xdr, name, value) => xdr.putEnum(name, value, values),
    (xdr, name) => xdr.enum(name, values) as E,
  )
}

/** `T *name` (§4.19). */
export function xdrOptional<T>(of: XdrCodec<T>): XdrCodec<T | null> {
  return builtIn<T | null>(
    (xdr, name, value) => xdr.putOptional(name, value, of),
    (xdr, name) => xdr.optional(name, of),
    { form: 'optional', of },
  )
}

/** `T name<max>` (§4.13). */
export function xdrArray<T>(of: XdrCodec<T>, max?: number): XdrCodec<readonly T[]> {
  return builtIn(
    (xdr, name, value) => xdr.putArray(name, value, of, max),
    (xdr, name) => xdr.array(name, of, max),
    { form: 'array', of, max },
  )
}

/** `T name[size]` (§4.12). */
export function xdrArrayFixed<T>(of: XdrCodec<T>, size: number): XdrCodec<readonly T[]> {
  return builtIn(
    (xdr, name, value) => xdr.putArrayFixed(name, value, of, size),
    (xdr, name) => xdr.arrayFixed(name, of, size),
  )
}

/** A linked list as an array: `struct entry { …; entry *next; }` and `entry *name` (§4.19). @param of - an entry without its `next` */
export function xdrList<T>(of: XdrCodec<T>, max?: number): XdrCodec<readonly T[]> {
  return builtIn(
    (xdr, name, value) => xdr.putList(name, value, of, max),
    (xdr, name) => xdr.list(name, of, max),
  )
}
