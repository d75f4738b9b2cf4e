/**
 * Converts keys and values from the form that programs use. The store keeps keys as strings with one character per
 * byte.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { markConstant } from '../../rpc/xdr/constant.ts'
import { encodeKey, isAscii } from './key-text.ts'
import { KEY_BYTES, VALUE_BYTES } from './store-types.ts'

/** A key or value of the store. A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array

const encoder = new TextEncoder()

function toBytes(given: Bytes, noun: string): Uint8Array {
  if (typeof given === 'string') return encoder.encode(given)
  if (given instanceof Uint8Array) return given
  const type = given === null ? 'null' : typeof given
  throw new StackError('ERR_BAD_ARGUMENT', `a ${noun} is text or bytes, not ${type}`, {
    hint: 'use String(...) or JSON.stringify(...)',
  })
}

/**
 * Returns a copy of a value, so that the program may reuse its memory. The program must never get that copy.
 * @throws StackError `ERR_BAD_ARGUMENT` if it is too long
 */
export function storedValue(value: Bytes): Uint8Array {
  const bytes = toBytes(value, 'value')
  checkLength('value', bytes.length, VALUE_BYTES)
  return markConstant(typeof value === 'string' ? bytes : copyOf(bytes))
}

/**
 * Lengths of the values whose copies share memory, in bytes. Memory of its own costs such a value more than all other
 * work of a client for it. V8 keeps shorter ones in its heap.
 */
const SHARED = { least: 65, most: 2_048 } as const
const SHARED_BYTES = 16 * 1024
let shared = new ArrayBuffer(0)
let used = SHARED_BYTES

function copyOf(bytes: Uint8Array): Uint8Array {
  const { length } = bytes
  if (length < SHARED.least || length > SHARED.most) return new Uint8Array(bytes)
  if (used + length > SHARED_BYTES) {
    shared = new ArrayBuffer(SHARED_BYTES)
    used = 0
  }
  const copy = new Uint8Array(shared, used, length)
  used += length
  copy.set(bytes)
  return copy
}

/** @returns the key as the store keeps it @throws StackError `ERR_BAD_ARGUMENT` if it is too long, or no text */
export function keyOf(key: Bytes): string {
  if (typeof key === 'string' && key.length <= KEY_BYTES && isAscii(key)) return key
  const bytes = typeof key === 'string' ? encodeKey(key) : toBytes(key, 'key')
  checkLength('key', bytes.length, KEY_BYTES)
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}

function checkLength(noun: string, bytes: number, max: number): void {
  if (bytes > max)
    throw new StackError('ERR_BAD_ARGUMENT', `a ${noun} has ${max} bytes at most, and this one ${bytes}`)
}

export const keyBytes = (key: string): Uint8Array => Buffer.from(key, 'latin1')

const KEY_BYTES_SHOWN = 200

/** The start of a key, as text for users. */
export const keyText = (key: string): string =>
  Buffer.from(key.slice(0, KEY_BYTES_SHOWN), 'latin1').toString()

/** The end of the range of all keys that begin with `prefix`. */
export function prefixEnd(prefix: string): string {
  const last = prefix.replace(/\xff+$/, '')
  return last === '' ? '\0' : last.slice(0, -1) + String.fromCharCode(last.charCodeAt(last.length - 1) + 1)
}

/** The first key that can follow this one. */
export const keyAfter = (key: string): string => (key.length < KEY_BYTES ? `${key}\0` : prefixEnd(key))
