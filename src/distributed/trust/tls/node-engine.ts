/**
 * The portable engine: Node's `tls`, over a `JSStream` whose callbacks it replaces. Node's own wrapper would wait for the
 * event loop after each write, which a simulation cannot do. This engine cannot send an alert for a refused chain.
 */

import { Duplex } from 'node:stream'
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import type { JsStream } from '../../../stack/socket/net/stream-base.ts'
import {
  CIPHERS,
  type EngineInfo,
  type EngineMaker,
  type EngineOptions,
  OPENSSL_OPTIONS,
  SUITES,
  type TlsEngine,
} from './engine.ts'
import { peerChainOf } from './peer-chain.ts'

interface Carrier extends JsStream {
  onwrite(request: object, chunks: Uint8Array[]): number
  onshutdown(request: object): number
}

/** The parts of a `TLSSocket` that Node does not document. */
interface SocketInternals {
  readonly _handle: { readonly _parent: Carrier; onerror(error: Error & { reason?: string }): void }
  _start(): void
  setServername(name: string): void
}

export const nodeEngine: EngineMaker = own => {
  const context = createSecureContext({
    ...(own === null ? {} : { key: own.key, cert: own.chain }),
    ca: [],
    ciphers: `${SUITES}:${CIPHERS}`,
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    secureOptions: OPENSSL_OPTIONS,
  })
  return options => new NodeEngine(context, options)
}

class NodeEngine implements TlsEngine {
  state: TlsEngine['state'] = 'handshake'
  consumed = 0
  private readonly options: EngineOptions
  private readonly socket: TLSSocket
  private readonly carrier: Carrier
  private readonly plain: Uint8Array[] = []
  private output: Uint8Array[] = []
  private pendingWrite: object | null = null
  private mustStart: boolean
  private isSecure = false
  /** The state that follows once {@link plain} has been read. */
  private finalState: 'ended' | 'failed' | null = null
  private reason = ''

  constructor(secureContext: SecureContext, options: EngineOptions) {
    const { isServer, protocols, serverName } = options
    this.options = options
    this.mustStart = !isServer
    const socket = new TLSSocket(new Duplex({ read() {} }), {
      secureContext,
      isServer,
      requestCert: true,
      rejectUnauthorized: false,
      ...(protocols.length === 0 ? {} : { ALPNProtocols: [...protocols] }),
    })
    const internals = socket as unknown as SocketInternals
    this.socket = socket
    this.carrier = internals._handle._parent
    this.carrier.onwrite = (request, chunks) => {
      this.output.push(...chunks)
      this.pendingWrite = request
      return 0
    }
    this.carrier.onshutdown = () => 0
    internals._handle.onerror = error => this.fail(error.reason ?? error.message)
    socket.on('error', error => this.fail(error.message))
    socket.on('secure', () => {
      this.isSecure = true
    })
    socket.push = (chunk: Uint8Array | null) => {
      if (chunk === null) this.finalState ??= 'ended'
      else this.plain.push(chunk)
      return true
    }
    if (serverName !== '') internals.setServername(serverName)
  }

  get hasMore(): boolean {
    return this.state === 'open' && (this.plain.length > 0 || this.finalState !== null)
  }

  handshake(input: Uint8Array, start: number, end: number): void {
    if (this.mustStart) (this.socket as unknown as SocketInternals)._start()
    this.mustStart = false
    this.feed(input, start, end)
    if (this.isSecure) this.state = this.acceptsPeer() ? 'open' : 'failed'
    else if (this.finalState !== null) this.state = 'failed'
  }

  private acceptsPeer(): boolean {
    const chain = peerChainOf(this.socket)
    if (chain.length === 0 ? !this.options.needsCertificate : this.options.verify(chain) === null) return true
    this.reason = chain.length === 0 ? 'peer did not return a certificate' : 'certificate verify failed'
    // A client's last flight holds its certificate, which a refused server must not get.
    if (!this.options.isServer) this.output = []
    return false
  }

  decrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number {
    const { plain } = this
    this.consumed = 0
    if (!this.hasMore) this.feed(input, start, end)
    const done = drain(plain, output, at, limit)
    if (done === 0 && this.finalState !== null) this.state = this.finalState
    return done
  }

  encrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number {
    this.socket.write(input.subarray(start, end))
    this.finishWrites()
    if (this.socket.writableLength === 0) return drain(this.output, output, at, limit)
    // Node still refers to `input`, which the caller is about to reuse.
    this.fail('the write did not complete')
    this.state = 'failed'
    return 0
  }

  shutdown(): void {
    // `end` would wait for the callbacks of earlier writes, which may be a tick away.
    this.socket._final(() => {})
    this.finishWrites()
  }

  takeOutput(): Uint8Array | null {
    return this.output.length === 0 ? null : Buffer.concat(this.output.splice(0))
  }

  info(): EngineInfo {
    const { socket, reason } = this
    const cipher = socket.getCipher()?.standardName ?? ''
    return { version: socket.getProtocol() ?? '', cipher, protocol: socket.alpnProtocol || null, reason }
  }

  free(): void {
    this.socket.destroy()
  }

  private feed(input: Uint8Array, start: number, end: number): void {
    if (end > start) this.carrier.readBuffer(input.subarray(start, end))
    this.consumed = end - start
    this.finishWrites()
  }

  private finishWrites(): void {
    for (let request = this.pendingWrite; request !== null; request = this.pendingWrite) {
      this.pendingWrite = null
      this.carrier.finishWrite(request, 0)
    }
  }

  private fail(reason: string): void {
    this.finalState ??= 'failed'
    this.reason ||= reason
  }
}

/** Moves as many bytes as fit from the front of `chunks`. @returns their number */
function drain(chunks: Uint8Array[], output: Uint8Array, start: number, limit: number): number {
  let at = start
  while (chunks.length > 0 && at < limit) {
    const chunk = chunks.shift()!
    const part = Math.min(chunk.length, limit - at)
    output.set(chunk.subarray(0, part), at)
    if (part < chunk.length) chunks.unshift(chunk.subarray(part))
    at += part
  }
  return at - start
}
