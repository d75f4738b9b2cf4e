/**
 * The two things that a WireGuard link needs from its host, both in batches: a cipher and a UDP socket. `native.ts`
 * has them from the shim, `portable.ts` from Node alone.
 */
import { ENDPOINT_WORDS } from './endpoint.ts'

/** Words of a cipher's job; native-shims/aead.c has the same. Offsets of the input and of the output: */
export const JOB_FROM = 0
export const JOB_TO = 1
/** Bytes of plain text. The cipher text has a tag behind them. `open` sets this word to -1 if the tag is wrong. */
export const JOB_LENGTH = 2
/** The lower and upper half of the counter that is the nonce. */
export const JOB_COUNTER = 3
export const JOB_WORDS = 5

/** ChaCha20-Poly1305 for `count` jobs with one key. */
export interface BatchCipher {
  seal(key: Uint8Array, from: Uint8Array, to: Uint8Array, jobs: Int32Array, count: number): void
  open(key: Uint8Array, from: Uint8Array, to: Uint8Array, jobs: Int32Array, count: number): void
}

/**
 * A train is a run of datagrams from or to one endpoint that lie back to back. All have the same size, except that the
 * last may be shorter. Its words begin with the endpoint; native-shims/udp.c has the same.
 */
export const TRAIN_OFFSET = ENDPOINT_WORDS
export const TRAIN_SIZE_FIELD = TRAIN_OFFSET + 1
export const TRAIN_SEGMENT_FIELD = TRAIN_OFFSET + 2
export const TRAIN_WORDS = TRAIN_OFFSET + 3

/** The kernel's limits for one train. */
export const TRAIN_DATAGRAMS_MAX = 64
export const TRAIN_BYTES_MAX = 65_507
/** Size asked for each of the socket's buffers. The kernel may grant less. */
export const SOCKET_BUFFER_BYTES = 4 * 1024 * 1024

/** A way out with one source address. If the host loses that address, its routes choose another. */
export interface TunnelOutlet {
  /** The core sets this when an authentic message arrives at the address. Until then, the carrier may give it up. */
  isProven?: boolean
  /**
   * Sends trains `first` to `end`, without `end`. A train that the host refuses is dropped and reported.
   * @returns the first train that is still to be sent; if that is not `end`, `ready` follows when there is room
   */
  send(bytes: Uint8Array, trains: Int32Array, first: number, end: number): number
}

/** A UDP port of the host. For its own `send`, the host's routes choose the source address. */
export interface Carrier extends TunnelOutlet {
  readonly port: number
  /** The trains of the last `receive`, and their bytes. */
  readonly trains: Int32Array
  readonly bytes: Uint8Array
  /** The outlet with the address to which those trains were sent; null if there is none. */
  readonly localOutlet: TunnelOutlet | null
  /** @returns the number of trains that have arrived; 0 if none */
  receive(): number
  close(): void
}

export interface CarrierEvents {
  /** There is input, or room for output. Called from the event loop. */
  ready(): void
  /** @param code - such as `ENETUNREACH` */
  failed(direction: 'rx' | 'tx', code: string): void
  /** An address that was called has got no outlet. */
  unbound?(address: string, reason: string): void
}

export interface TunnelHost {
  /** For display: `native` or `portable`. */
  readonly kind: string
  readonly cipher: BatchCipher
  /** @param port - 0 for any @throws StackError if the port cannot be bound */
  listen(port: number, events: CarrierEvents): Carrier
  /** Finds the addresses of a name, with the host's resolver. */
  lookup(name: string, done: (result: readonly string[] | Error) => void): void
  /** Returns unpredictable bytes. */
  random(bytes: number): Uint8Array
  /** Runs the stack, after an event of the host has given it work. */
  run(): void
}
