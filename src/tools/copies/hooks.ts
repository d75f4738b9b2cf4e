/** Hooks into Node and Putnext, for the copies and the payload that no public call of JavaScript shows. */
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import threads from 'node:worker_threads'
import type { Counters } from '../../stack/base/counters.ts'
import type { CallCounter } from './call-counter.ts'
import { ADDON_CALLS } from './copying-calls.ts'
import type { CountingLibrary } from './library.ts'

/** The counters of a transport that add up to its payload, in a program that uses Putnext 0.6.0 or earlier. */
const PAYLOAD = [
  ['bytes-in', 'received', 1],
  ['bytes-out', 'sent', 1],
  ['retransmitted-bytes', 'sent', -1],
] as const

export function countInAddon(counter: CallCounter): void {
  const { dlopen } = process
  process.dlopen = (...args) => {
    dlopen(...args)
    if (!args[1].endsWith('/putnext.node')) return
    const addon = args[0] as { exports: object }
    addon.exports = { ...addon.exports }
    counter.wrap(addon.exports, '', ADDON_CALLS)
  }
}

export function watchPayload(library: CountingLibrary): (counters: Counters) => void {
  const rows = PAYLOAD.map(([, direction]) => library.rowOf(`traffic\nputnext\n${direction}`))
  return counters => {
    for (const [index, [name, , sign]] of PAYLOAD.entries()) {
      let value = 0
      const set = (next: number): void => {
        library.add(rows[index]!, sign * (next - value))
        value = next
      }
      if (name in counters) Object.defineProperty(counters, name, { get: () => value, set })
    }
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
export function countWrittenText(counter: CallCounter, shortestBytes: number): void {
  const calls = { write: (text: string, encoding: string) => Buffer.from(text, encoding as BufferEncoding) }
  counter.wrap(calls, 'text for socket.', { write: bytes => bytes.length })
  const encoded = ({ chunk, encoding }: PendingWrite): PendingWrite =>
    typeof chunk === 'string' && chunk.length >= shortestBytes
      ? { chunk: calls.write(chunk, encoding), encoding: 'buffer' }
      : { chunk, encoding }
  const prototype = Socket.prototype as unknown as SocketInternals
  const write = prototype._writeGeneric
  prototype._writeGeneric = function (isMany, data, encoding, done) {
    const isNative = `${this._handle?.writeUtf8String}`.endsWith('{ [native code] }')
    if (!isNative || (data as { allBuffers?: boolean }).allBuffers)
      return write.call(this, isMany, data, encoding, done)
    if (isMany) return write.call(this, true, (data as PendingWrite[]).map(encoded), encoding, done)
    const one = encoded({ chunk: data as string, encoding })
    return write.call(this, false, one.chunk, one.encoding, done)
  }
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
  syncBuiltinESMExports()
}
