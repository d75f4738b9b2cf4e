/**
 * A socket's connection in the shape that the C++ side of Node reads and writes by itself: TLS, HTTP/2 and the server of HTTP
 * take it from `socket._handle`. Without it they would wrap the socket in one of their own, which passes on neither settings nor names.
 */
import { constants } from 'node:os'
import { Duplex } from 'node:stream'
import tls from 'node:tls'
import type { TcpConnection } from './tcp-endpoint.ts'

/** A request of Node's C++ side; it goes back as it came. */
type Request = object

/** The interface of Node's own `JSStream`: a stream for its C++ side whose ends are in JavaScript. */
interface JsStream {
  onread: (data: ArrayBuffer | undefined) => void
  /** Copies data to the stream's consumer. */
  readBuffer(data: Uint8Array): void
  emitEOF(): void
  finishWrite(request: Request, status: number): void
  finishShutdown(request: Request, status: number): void
}

/** The socket below, as its stream sees it. */
export interface StreamBaseOwner {
  readonly isReading: boolean
  readStart(): void
  readStop(): void
  /**
   * Takes a write.
   * @param done - called in a turn of its own, unless the answer is a code
   * @returns an errno name if it cannot be done
   */
  write(chunks: readonly Uint8Array[], done: (code: string | null) => void): string | null
  /** Ends this side's data. @param done - called in a turn of its own */
  shutdown(done: () => void): void
  /** The stream has no consumer: this data is for the socket itself. */
  data(data: Buffer): void
  ended(): void
  destroy(done: () => void): void
  setNoDelay(on: boolean): void
  setKeepAlive(on: boolean, delaySeconds?: number, intervalSeconds?: number, count?: number): void
  typeOfService: number
  setRef(on: boolean): void
  localName(): object
  remoteName(): object
}

/** The stream of one socket, from `connect` or `accept` to its end. */
export interface StreamBase {
  /** The stream may have a consumer: incoming data goes here first. */
  readonly isConsumed: boolean
  /** Copies the waiting data to the consumer. @returns bytes; 0 if none wait */
  take(connection: TcpConnection): number
  /** The peer's data ended. */
  end(): void
}

/** As much as Node's C++ side asks for at once. */
const PIECE_BYTES = 64 * 1024
/** For all streams: it is empty again when a call of `readBuffer` returns. */
const piece = new Uint8Array(PIECE_BYTES)

const ERRNO: Readonly<Record<string, number>> = constants.errno
const statusOf = (code: string | null): number => (code === null ? 0 : -(ERRNO[code] ?? ERRNO['EIO']!))

type StreamBaseClass = new (owner: StreamBaseOwner) => StreamBase
let Known: StreamBaseClass | null | undefined

/** @returns null if this version of Node has no such thing; its libraries wrap a socket then */
export function makeStreamBase(owner: StreamBaseOwner): StreamBase | null {
  if (Known === undefined) {
    const JsStream = findJsStream()
    Known = JsStream === null ? null : defineStreamBase(JsStream)
  }
  return Known === null ? null : new Known(owner)
}

/** Node does not export the class; a TLS socket over any Duplex has one below. */
function findJsStream(): (new () => JsStream) | null {
  const secureContext = tls.createSecureContext({ ca: [] })
  const probe = new tls.TLSSocket(new Duplex({ read() {} }), { secureContext })
  const { _handle } = probe as unknown as { _handle?: { _parent?: object } }
  const found = _handle?._parent?.constructor as (new () => JsStream) | undefined
  probe.on('error', () => {}).destroy()
  return found !== undefined && 'readBuffer' in found.prototype ? found : null
}

function defineStreamBase(Base: new () => JsStream): StreamBaseClass {
  return class StackStream extends Base implements StreamBase {
    readonly #owner: StreamBaseOwner
    #consumed = false
    /** Bytes given to `readBuffer` that have not been delivered yet. */
    #left = 0
    /** Set by the server of HTTP. */
    _consumed = false

    constructor(owner: StreamBaseOwner) {
      super()
      this.#owner = owner
      this.onread = data => this.#back(data)
    }

    /** A consumer reads this property just before it starts consuming the stream. */
    get isStreamBase(): boolean {
      this.#consumed = true
      return true
    }

    get isConsumed(): boolean {
      return this.#consumed
    }

    take(connection: TcpConnection): number {
      const size = connection.fill(piece, 0, PIECE_BYTES)
      if (size === 0) return 0
      this.#left = size
      this.readBuffer(size === PIECE_BYTES ? piece : piece.subarray(0, size))
      return size
    }

    end(): void {
      this.emitEOF()
    }

    /** Called when the stream has no consumer, or no longer has one. */
    #back(data: ArrayBuffer | undefined): void {
      this.#consumed = false
      if (data === undefined) return this.#owner.ended()
      // Some versions of Node hand out more memory than there is data.
      const size = Math.min(this.#left, data.byteLength)
      this.#left -= size
      return this.#owner.data(Buffer.from(data, 0, size))
    }

    // ---- called by Node's C++ side. Results are reported in a later turn: it expects no answer within the call.

    isClosing(): boolean {
      return false
    }

    onreadstart(): number {
      this.#owner.readStart()
      return 0
    }

    onreadstop(): number {
      this.#owner.readStop()
      return 0
    }

    onwrite(request: Request, chunks: readonly Uint8Array[]): number {
      return statusOf(this.#owner.write(chunks, code => this.finishWrite(request, statusOf(code))))
    }

    onshutdown(request: Request): number {
      this.#owner.shutdown(() => this.finishShutdown(request, 0))
      return 0
    }

    // ---- what Node's sockets call on a handle

    get reading(): boolean {
      return this.#owner.isReading
    }

    /** Node says so before it calls `readStart` or `readStop`. */
    set reading(_on: boolean) {}

    close(done?: () => void): void {
      this.#owner.destroy(() => done?.())
    }

    ref(): void {
      this.#owner.setRef(true)
    }

    unref(): void {
      this.#owner.setRef(false)
    }

    setNoDelay(on: boolean): number {
      this.#owner.setNoDelay(on)
      return 0
    }

    setKeepAlive(
      on: boolean,
      ...more: [delaySeconds?: number, intervalSeconds?: number, count?: number]
    ): number {
      this.#owner.setKeepAlive(on, ...more)
      return 0
    }

    setTypeOfService(value: number): number {
      this.#owner.typeOfService = value
      return 0
    }

    getTypeOfService(): number {
      return this.#owner.typeOfService
    }

    getsockname(into: object): number {
      Object.assign(into, this.#owner.localName())
      return 0
    }

    getpeername(into: object): number {
      Object.assign(into, this.#owner.remoteName())
      return 0
    }
  }
}
