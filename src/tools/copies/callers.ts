/**
 * Finds the program's line for copies that Node makes later, when that line is no longer on the stack: those of fetch,
 * of readFile with a callback, and of received messages.
 */
import channels from 'node:diagnostics_channel'
import fs from 'node:fs'
import { isArrayBuffer, isMap, isProxy, isSet } from 'node:util/types'
import { MessagePort } from 'node:worker_threads'
import type { CallCounter, Caller } from './call-counter.ts'
import { RECEIVED_MESSAGE } from './library.ts'
import { replace, watchGetter } from './replace.ts'

const BODY_METHODS = ['arrayBuffer', 'blob', 'bytes', 'formData', 'json', 'text']
/** Node calls this method of a port with each message that it has just decoded. */
const DISPATCH = Symbol.for('nodejs.internal.kHybridDispatch')
const ADDS_LISTENER = /\b(_addListener|addEventListener) \(node:/
/** Number of values of one message that are looked at. */
const VALUES_MAX = 4_096

/** A connection outlives the call that opened it, so its events belong to the request that it sent last. */
function traceConnections(counter: CallCounter): void {
  const callers = new WeakMap<object, Caller | undefined>()
  channels.subscribe('undici:request:create', message => {
    callers.set((message as { request: object }).request, counter.callers.getStore())
  })
  channels.subscribe('undici:client:sendHeaders', message => {
    const { request, socket } = message as { request: object; socket: object }
    if (!callers.has(socket)) {
      replace(socket, 'emit', (emit, self, args) =>
        counter.callers.run(callers.get(socket), () => Reflect.apply(emit, self, args)),
      )
      // Node clones a request, and has copied each chunk of its body for that clone just before.
      replace(socket, 'write', (write, self, args) => {
        const caller = callers.get(socket)
        if (caller !== undefined && ArrayBuffer.isView(args[0]))
          counter.claim(caller, 'clone of a request', args[0].byteLength)
        return Reflect.apply(write, self, args)
      })
    }
    callers.set(socket, callers.get(request))
  })
}

/** The program may have removed a global class, or replaced it. */
const prototypeOf = (name: string): object => Reflect.get(globalThis, name)?.prototype ?? {}

function streamOf(controller: object): object | undefined {
  const state = Object.getOwnPropertySymbols(controller).find(({ description }) => description === 'kState')
  return state && Reflect.get(controller, state)?.stream
}

/** Node copies each chunk of a body, and the result of two methods, in calls that cannot be replaced. */
function traceBodies(counter: CallCounter): void {
  /** The request or response of each stream that the program took, and the line that last asked for its body. */
  const [messages, readers] = [new WeakMap<object, object>(), new WeakMap<object, Caller>()]
  replace(prototypeOf('ReadableByteStreamController'), 'enqueue', (enqueue, self, args) => {
    const [chunk] = args
    const reader = readers.get(messages.get(streamOf(Object(self))!)!) ?? counter.callers.getStore()
    if (ArrayBuffer.isView(chunk) && reader !== undefined)
      counter.callers.run(reader, () => counter.claim(counter.caller(), 'chunk of a body', chunk.byteLength))
    return Reflect.apply(enqueue, self, args)
  })
  for (const prototype of ['Request', 'Response'].map(prototypeOf)) {
    for (const name of BODY_METHODS)
      replace(prototype, name, (method, self, args) => {
        const caller = counter.caller()
        if (readers.has(self)) readers.set(self, caller)
        const result = counter.callers.run(caller, () => Reflect.apply(method, self, args))
        if ((name !== 'arrayBuffer' && name !== 'bytes') || !(result instanceof Promise)) return result
        // This settles one microtask later. A handler beside the program's would hide an unhandled rejection.
        return result.then(body => {
          counter.claim(caller, `body.${name}`, body?.byteLength)
          return body
        })
      })
    watchGetter(prototype, 'body', (message, stream) => {
      if (typeof stream !== 'object' || stream === null) return
      const caller = counter.caller()
      messages.set(stream, message)
      readers.set(message, caller)
      // A cloned body comes from another stream. That works in the context of the code that reads.
      counter.callers.enterWith(caller)
    })
  }
}

/** The hooks wait for the first call, since loading fetch would change the start of every program. */
export function traceFetch(counter: CallCounter): void {
  let isFollowing = false
  replace(globalThis, 'fetch', (fetch, self, args) => {
    if (!isFollowing) {
      isFollowing = true
      traceConnections(counter)
      traceBodies(counter)
    }
    return counter.callers.run(counter.caller(), () => Reflect.apply(fetch, self, args))
  })
}

export function traceReadFile(counter: CallCounter): void {
  replace(fs, 'readFile', (readFile, self, args) =>
    counter.callers.run(counter.caller(), () => Reflect.apply(readFile, self, args)),
  )
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || isMap(value) || isSet(value)) return value.values()
  return Object.getPrototypeOf(value) === Object.prototype ? Object.values(value) : []
}

/** The sizes that the buffers and strings of a decoded message may have in memory. Runs no code of the program. */
function* sizesIn(message: unknown): Generator<readonly number[]> {
  const values = [message]
  const known = new Set<unknown>()
  for (const found of values) {
    const value = ArrayBuffer.isView(found) ? found.buffer : found
    if (typeof value === 'string') yield [value.length, 2 * value.length]
    if (typeof value !== 'object' || value === null || isProxy(value) || known.has(value)) continue
    known.add(value)
    if (isArrayBuffer(value)) yield [value.byteLength]
    for (const part of partsOf(value)) {
      if (values.length === VALUES_MAX) break
      values.push(part)
    }
  }
}

/** A received message belongs to the line that began to listen. Node refs the port at that moment, also a worker's. */
export function traceMessages(counter: CallCounter): void {
  const listeners = new WeakMap<object, Caller>()
  replace(MessagePort.prototype, 'ref', (ref, port, args) => {
    const result = Reflect.apply(ref, port, args)
    const caller = counter.caller()
    if (!listeners.has(port) || ADDS_LISTENER.test(caller.trace)) listeners.set(port, caller)
    return result
  })
  replace(MessagePort.prototype, DISPATCH, (dispatch, port, args) => {
    const caller = listeners.get(port)
    if (caller !== undefined && args[1] === 'message' && args[2] === undefined)
      for (const sizes of sizesIn(args[0]))
        sizes.some(bytes => counter.claim(caller, RECEIVED_MESSAGE, bytes))
    try {
      return Reflect.apply(dispatch, port, args)
    } finally {
      counter.forgetRecent()
    }
  })
}
