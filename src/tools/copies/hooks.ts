/** Hooks into Node and Putnext, for the copies and the payload that no public call of JavaScript shows. */
import crypto from 'node:crypto'
import { Socket } from 'node:net'
import threads from 'node:worker_threads'
import type { CallCounter } from './call-counter.ts'
import { ADDON_CALLS, textSizeAt } from './copying-calls.ts'
import type { CountingLibrary } from './library.ts'
import { replace } from './replace.ts'

export function countInAddon(counter: CallCounter, library: CountingLibrary): void {
  const { dlopen } = process
  process.dlopen = (...args) => {
    dlopen(...args)
    if (!args[1].endsWith('/putnext.node')) return counter.noteUnseen('addons', args[1])
    const addon = args[0] as { exports: object }
    addon.exports = { ...addon.exports }
    counter.wrap(addon.exports, '', ADDON_CALLS)
    // Only the relay of `putnext run` makes such pairs.
    replace(addon.exports, 'unixPair', (makePair, self, [ends]) => {
      const status = makePair.call(self, ends)
      if (status === 0) for (const fd of (ends as Int32Array).subarray(0, 2)) library.markRelay(fd)
      return status
    })
  }
}

interface PendingWrite {
  readonly chunk: string | Uint8Array
  readonly encoding: string
}

interface SocketInternals {
  readonly _handle?: { readonly writeUtf8String?: unknown } | null
  _writeGeneric(isMany: boolean, data: unknown, encoding: string, done: unknown): void
}

/**
 * Node's sockets encode a string in native code, and in a loop unless it is ASCII. This makes that same copy one step
 * earlier, where it is counted. Putnext's sockets already encode with a counted call.
 */
export function countWrittenText(counter: CallCounter): void {
  const calls = { write: (text: string, encoding: string) => Buffer.from(text, encoding as BufferEncoding) }
  counter.wrap(calls, 'text for socket.', { write: bytes => bytes.length })
  const encoded = ({ chunk, encoding }: PendingWrite): PendingWrite =>
    typeof chunk === 'string' && chunk !== ''
      ? { chunk: calls.write(chunk, encoding), encoding: 'buffer' }
      : { chunk, encoding }
  // The text of a function is a copy too.
  const known = new WeakMap<object, boolean>()
  const isNative = (method: unknown): boolean =>
    typeof method === 'function' &&
    known.getOrInsertComputed(method, () => `${method}`.endsWith('{ [native code] }'))
  const prototype = Socket.prototype as unknown as SocketInternals
  const write = prototype._writeGeneric
  prototype._writeGeneric = function (isMany, data, encoding, done) {
    if (!isNative(this._handle?.writeUtf8String) || (data as { allBuffers?: boolean }).allBuffers)
      return write.call(this, isMany, data, encoding, done)
    if (isMany) return write.call(this, true, (data as PendingWrite[]).map(encoded), encoding, done)
    const one = encoded({ chunk: data as string, encoding })
    return write.call(this, false, one.chunk, one.encoding, done)
  }
}

/** @returns null if Node's permission model forbids it */
function fileBinding(): object | null {
  const noDeprecation = Object.getOwnPropertyDescriptor(process, 'noDeprecation')
  Reflect.set(process, 'noDeprecation', true)
  try {
    return Reflect.get(process, 'binding')('fs')
  } catch {
    return null
  } finally {
    if (noDeprecation === undefined) Reflect.deleteProperty(process, 'noDeprecation')
    else Object.defineProperty(process, 'noDeprecation', noDeprecation)
  }
}

/** All the calls for files that convert text in native code end in three functions of Node's binding. */
export function countFileText(counter: CallCounter): void {
  const binding = fileBinding()
  if (binding === null) {
    counter.noteUnseen('file-text')
    return
  }
  counter.wrap(binding, 'text for file.', {
    writeString: textSizeAt(1, 3),
    writeFileUtf8: textSizeAt(1),
    readFileUtf8: text => (typeof text === 'string' ? Buffer.byteLength(text) : null),
  })
}

/**
 * A cipher may copy its output, and encodes text in native code. So text is encoded one step earlier, where it is
 * counted. The class of the native handle can be reached only through a cipher.
 */
export function countInCiphers(counter: CallCounter): void {
  const calls = { update: (text: string, encoding: BufferEncoding) => Buffer.from(text, encoding) }
  counter.wrap(calls, 'text for cipher.', { update: bytes => bytes.length })
  const hooked = new WeakSet<object>()
  const hook = (cipher: object): void => {
    const key = Object.getOwnPropertySymbols(cipher).find(({ description }) => description === 'kHandle')
    const handles = key && Object.getPrototypeOf(Reflect.get(cipher, key))
    if (!handles || hooked.has(handles)) return
    hooked.add(handles)
    counter.wrap(handles, 'cipher.', { update: () => null })
    replace(handles, 'update', (update, handle, [data, encoding]) => {
      const known = Buffer.isEncoding(encoding as string) ? (encoding as BufferEncoding) : 'utf8'
      return update.call(handle, typeof data === 'string' ? calls.update(data, known) : data, encoding)
    })
  }
  for (const name of ['Cipheriv', 'Decipheriv'])
    for (const method of ['update', '_transform'])
      replace(Reflect.get(crypto, name).prototype, method, (original, cipher, args) => {
        hook(cipher)
        return Reflect.apply(original, cipher, args)
      })
}

/** A worker with an environment of its own reads NODE_OPTIONS from there. */
export function countInWorkers(option: string): void {
  threads.Worker = new Proxy(threads.Worker, {
    construct(Worker, [file, options], target) {
      const { env } = options ?? {}
      if (typeof env !== 'object' || env === null) return Reflect.construct(Worker, [file, options], target)
      const NODE_OPTIONS = `${option} ${env.NODE_OPTIONS ?? ''}`
      return Reflect.construct(Worker, [file, { ...options, env: { ...env, NODE_OPTIONS } }], target)
    },
  })
}
