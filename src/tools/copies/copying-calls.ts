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

const resultSize: CopySize = result => result?.byteLength ?? 0
const inputSize: CopySize = (_result, _self, [input]) => input?.byteLength ?? 0
const returnedSize: CopySize = result => result
const measuredSize: CopySize = () => null

/** Resolves an index as the methods of arrays do. An object is not converted again, since that would run its code. */
function resolveIndex(length: number, index: unknown, fallback: number): number {
  if (typeof index !== 'number' && typeof index !== 'string') return fallback
  const integer = Math.trunc(Number(index)) || 0
  return integer < 0 ? Math.max(0, length + integer) : Math.min(integer, length)
}

const textSize: CopySize = (text, { length }, [, start, end]) =>
  text === ''
    ? 0
    : resolveIndex(length, end, length) -
      (typeof start === 'number' && start < 0 ? 0 : resolveIndex(length, start, 0))

const moveSize: CopySize = (_, { length, BYTES_PER_ELEMENT }, [target, start, end]) => {
  const [to, from] = [resolveIndex(length, target, 0), resolveIndex(length, start, 0)]
  return to === from ? 0 : Math.min(resolveIndex(length, end, length) - from, length - to) * BYTES_PER_ELEMENT
}

/** A result that is longer than its parts is padded with zeros. */
const partsSize: CopySize = (result, _, [parts]) =>
  Math.min(
    result.length,
    parts.reduce((sum: number, part: Uint8Array) => sum + part.length, 0),
  )

/** Bytes are not copied onto themselves. */
const copySize: CopySize = (bytes, self, [target, to = 0, from = 0]) =>
  target === self && to === from ? 0 : bytes

/** Node starts a worker with a message of its own, which is the program's copy only if it carries the program's data. */
const messageSize: CopySize = (_result, _self, [message]) => {
  if (!Object.hasOwn(Object(message), 'cwdCounter')) return null
  const { workerData, environmentData, doEval } = message
  return workerData !== undefined || environmentData?.size > 0 || doEval ? null : 0
}

/** Node encodes text in native code: with memcpy, with SIMD or in a loop, depending on its version and on the text. */
export const textSizeAt =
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
  const update = textSizeAt(0, 1)
  return [
    [Buffer, 'Buffer.', { from, concat: partsSize, copyBytesFrom: resultSize }],
    [
      Buffer.prototype,
      'buffer.',
      { copy: copySize, write: returnedSize, toString: textSize, fill: measuredSize },
    ],
    [TypedArray, 'TypedArray.', { from: resultSize }],
    [TypedArray.prototype, 'array.', { set, slice: resultSize, copyWithin: moveSize }],
    [ArrayBuffer.prototype, 'arrayBuffer.', { slice: resultSize }],
    [SharedArrayBuffer.prototype, 'arrayBuffer.', { slice: resultSize }],
    [TextDecoder.prototype, 'decoder.', { decode: inputSize }],
    [StringDecoder.prototype, 'decoder.', { write: inputSize }],
    [TextEncoder.prototype, 'encoder.', { encode: resultSize, encodeInto: result => result.written }],
    [globalThis, '', { structuredClone: measuredSize }],
    [JSON, 'JSON.', { stringify: text => text?.length ?? 0, parse: measuredSize }],
    [v8, 'v8.', { serialize: measuredSize, deserialize: measuredSize }],
    [threads.MessagePort.prototype, '', { postMessage: messageSize }],
    [threads, '', { receiveMessageOnPort: measuredSize }],
    [crypto.Hash.prototype, 'text for hash.', { update, _transform: update }],
    [crypto.Hmac.prototype, 'text for hmac.', { update, _transform: update }],
    [crypto.Sign.prototype, 'text for sign.', { update }],
    [crypto.Verify.prototype, 'text for verify.', { update }],
    [crypto, 'text for crypto.', { hash: textSizeAt(1) }],
    [zlib, 'text for zlib.', { crc32: textSizeAt(0) }],
  ]
}

/** The calls of Putnext's addon through which the stack copies. */
export const ADDON_CALLS: Readonly<Record<string, CopySize>> = {
  copyBytes: measuredSize,
  copyWithin: measuredSize,
}
