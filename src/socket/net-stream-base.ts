/**
 * Node's `JSStream`: a stream for its C++ side whose ends are in JavaScript. TLS, HTTP/2 and the HTTP server read and
 * write `socket._handle` directly if it is one. Otherwise they would wrap the socket, and lose its settings and names.
 */
import { Duplex } from 'node:stream'
import tls from 'node:tls'

export interface JsStream {
  /** Receives the data while the stream has no consumer in C++. */
  get onread(): (data: ArrayBuffer | undefined) => unknown
  set onread(callback: (data: ArrayBuffer | undefined) => unknown)
  /** Copies data to the stream's consumer. */
  readBuffer(data: Uint8Array): void
  emitEOF(): void
  /** @param request - as the C++ side passed it */
  finishWrite(request: object, status: number): void
  finishShutdown(request: object, status: number): void
}

/** A placeholder to extend. Finding the real class starts OpenSSL, so {@link extendJsStream} does that on first use. */
export const JsStream = Object as unknown as new () => JsStream

/** Puts Node's class in the place of {@link JsStream} as the base of `Class`. */
export function extendJsStream(Class: { readonly prototype: JsStream }): void {
  if (Object.getPrototypeOf(Class) !== JsStream) return
  // Node does not export the class, but a TLS socket over any Duplex has one below.
  const secureContext = tls.createSecureContext({ ca: [] })
  const probe = new tls.TLSSocket(new Duplex({ read() {} }), { secureContext })
  const { _handle } = probe as unknown as { _handle?: { _parent?: object } }
  const found = _handle?._parent?.constructor
  probe.on('error', () => {}).destroy()
  if (found === undefined || !('readBuffer' in found.prototype))
    throw new Error(`putnext/net does not support Node ${process.version}: use 20 to 26`)
  Object.setPrototypeOf(Class, found)
  Object.setPrototypeOf(Class.prototype, found.prototype)
}
