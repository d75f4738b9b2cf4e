/** The calls of JavaScript that copy, with the bytes that each was asked to copy. */
import crypto from 'node:crypto'
import { StringDecoder } from 'node:string_decoder'
import { isAnyArrayBuffer } from 'node:util/types'
import v8 from 'node:v8'
import threads from 'node:worker_threads'
import zlib from 'node:zlib'

/**
 * Computes the size of a call's copy from its result, its `this` and its arguments. Some calls copy in a loop, where
 * the library sees nothing. Null stands for all that the library has seen.
 */
// biome-ignore lint/suspicious/noExplicitAny: each call has its own types, and has accepted its arguments by now
export type CopySize = (result: any, self: any, args: any[]) => number | null

/** An object, its name in reports, and its methods that copy. */
type Owner = readonly [owner: object, label: string, methods: Readonly<Record<string, CopySize>>]

const ofResult: CopySize = result => result?.byteLength ?? 0
const ofInput: CopySize = (_result, _self, [input]) => input?.byteLength ?? 0
const returned: CopySize = result => result
const asSeen: CopySize = () => null

/** Resolves an index as the methods of arrays do. An object is not converted again, since that would run its code. */
function indexIn(length: number, index: unknown, fallback: number): number {
  if (typeof index !== 'number' && typeof index !== 'string') return fallback
  const whole = Math.trunc(Number(index)) || 0
  return whole < 0 ? Math.max(0, length + whole) : Math.min(whole, length)
}

const ofText: CopySize = (text, { length }, [, start, end]) =>
  text === ''
    ? 0
    : indexIn(length, end, length) - (typeof start === 'number' && start < 0 ? 0 : indexIn(length, start, 0))

const ofMove: CopySize = (_, { length, BYTES_PER_ELEMENT }, [target, start, end]) => {
  const [to, from] = [indexIn(length, target, 0), indexIn(length, start, 0)]
  return to === from ? 0 : Math.min(indexIn(length, end, length) - from, length - to) * BYTES_PER_ELEMENT
}

/** A result that is longer than its parts is padded with zeros. */
const ofParts: CopySize = (result, _, [parts]) =>
  Math.min(
    result.length,
    parts.reduce((sum: number, part: Uint8Array) => sum + part.length, 0),
  )

/** Bytes are not copied onto themselves. */
const ofCopy: CopySize = (bytes, self, [target, to = 0, from = 0]) =>
  target === self && to === from ? 0 : bytes

/** Node starts a worker with a message of its own, which is the program's copy only if it carries the program's data. */
const ofMessage: CopySize = (_result, _self, [message]) => {
  if (!Object.hasOwn(Object(message), 'cwdCounter')) return null
  const { workerData, environmentData, doEval } = message
  return workerData !== undefined || environmentData?.size > 0 || doEval ? null : 0
}

/** Node encodes text in native code: with memcpy, with SIMD or in a loop, depending on its version and on the text. */
export const ofTextAt =
  (index: number, encodingIndex = -1): CopySize =>
  (_result, _self, args) => {
    const [text, encoding] = [args[index], args[encodingIndex]]
    if (typeof text !== 'string') return 0
    return Buffer.byteLength(text, Buffer.isEncoding(encoding) ? encoding : 'utf8')
  }

/** Such a call is a loop, and the calls within it are counted by themselves. */
export const runsProgramCode = (call: string, args: readonly unknown[]): boolean =>
  call === 'TypedArray.from'
    ? args[1] !== undefined || !ArrayBuffer.isView(args[0])
    : call.startsWith('JSON.') && typeof args[1] === 'function'

export function copyingCalls(): Owner[] {
  const TypedArray = Object.getPrototypeOf(Uint8Array)
  const from: CopySize = (result, _, [source]) => (isAnyArrayBuffer(source) ? 0 : result.length)
  const set: CopySize = (_, self, [source]) => (source.length ?? 0) * self.BYTES_PER_ELEMENT
  const update = ofTextAt(0, 1)
  return [
    [Buffer, 'Buffer.', { from, concat: ofParts, copyBytesFrom: ofResult }],
    [Buffer.prototype, 'buffer.', { copy: ofCopy, write: returned, toString: ofText, fill: asSeen }],
    [TypedArray, 'TypedArray.', { from: ofResult }],
    [TypedArray.prototype, 'array.', { set, slice: ofResult, copyWithin: ofMove }],
    [ArrayBuffer.prototype, 'arrayBuffer.', { slice: ofResult }],
    [SharedArrayBuffer.prototype, 'arrayBuffer.', { slice: ofResult }],
    [TextDecoder.prototype, 'decoder.', { decode: ofInput }],
    [StringDecoder.prototype, 'decoder.', { write: ofInput }],
    [TextEncoder.prototype, 'encoder.', { encode: ofResult, encodeInto: result => result.written }],
    [globalThis, '', { structuredClone: asSeen }],
    [JSON, 'JSON.', { stringify: text => text?.length ?? 0, parse: asSeen }],
    [v8, 'v8.', { serialize: asSeen, deserialize: asSeen }],
    [threads.MessagePort.prototype, '', { postMessage: ofMessage }],
    [threads, '', { receiveMessageOnPort: asSeen }],
    [crypto.Hash.prototype, 'text for hash.', { update, _transform: update }],
    [crypto.Hmac.prototype, 'text for hmac.', { update, _transform: update }],
    [crypto.Sign.prototype, 'text for sign.', { update }],
    [crypto.Verify.prototype, 'text for verify.', { update }],
    [crypto, 'text for crypto.', { hash: ofTextAt(1) }],
    [zlib, 'text for zlib.', { crc32: ofTextAt(0) }],
  ]
}

/** The calls of Putnext's addon through which the stack copies. */
export const ADDON_CALLS: Readonly<Record<string, CopySize>> = { copyBytes: asSeen, copyWithin: asSeen }
