/**
 * The iperf3 wire protocol. The control connection starts with a cookie, then carries one-byte states and JSON
 * documents with a four-byte length prefix. Each data connection starts with the same cookie. There is no
 * specification: this follows iperf3 3.12, with what later versions have added.
 */
import { parseJson } from '../../../stack/base/text/json.ts'

export const COOKIE_BYTES = 37
const COOKIE_CHARACTERS = 'abcdefghijklmnopqrstuvwxyz234567'

export const TEST_START = 1
export const TEST_RUNNING = 2
export const TEST_END = 4
export const PARAM_EXCHANGE = 9
export const CREATE_STREAMS = 10
export const SERVER_TERMINATE = 11
export const CLIENT_TERMINATE = 12
export const EXCHANGE_RESULTS = 13
export const DISPLAY_RESULTS = 14
export const IPERF_DONE = 16
/** State byte (signed): the server refuses the client because a test is running. */
export const ACCESS_DENIED = 0xff
/** State byte (signed): the server failed. Two 4-byte error numbers follow: iperf's and the system's. */
export const SERVER_ERROR = 0xfe
export const SERVER_ERROR_BYTES = 8

/** The iperf error numbers that a server may send. */
export const IE_UNIMPLEMENTED = 13
export const IE_RECEIVE_PARAMETERS = 114
export const IE_SET_MSS = 123
export const IE_SET_CONGESTION = 134
export const IE_SET_BUFFER = 141
export const IE_STREAM_LISTEN = 202

/** Why a test cannot run as it was asked for. */
export interface Refusal {
  /** The error that iperf3's client shows. */
  readonly code: number
  readonly reason: string
}

/** Explanations of the errors that a user can fix. */
export const REFUSED_OPTIONS: ReadonlyMap<number, string> = new Map([
  [IE_UNIMPLEMENTED, 'it lacks one of the options'],
  [IE_SET_MSS, 'it cannot use this segment size (-M)'],
  [IE_SET_CONGESTION, 'it lacks this congestion control (-C)'],
  [IE_SET_BUFFER, 'it cannot use this size of buffers (-w)'],
])

/** Maximum size of a JSON document, in bytes. One for 128 streams has about 20 KiB. */
const JSON_BYTES_MAX = 1024 * 1024
const LENGTH_BYTES = 4

/** @param random - bytes, at least 36 */
export function makeCookie(random: Uint8Array): Uint8Array {
  const cookie = new Uint8Array(COOKIE_BYTES)
  for (let i = 0; i < COOKIE_BYTES - 1; i++)
    cookie[i] = COOKIE_CHARACTERS.charCodeAt(random[i]! % COOKIE_CHARACTERS.length)
  return cookie
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i])
}

/** Encodes a JSON document with its length prefix. */
export function jsonBytes(value: unknown): Uint8Array {
  const text = new TextEncoder().encode(JSON.stringify(value))
  const bytes = new Uint8Array(LENGTH_BYTES + text.length)
  new DataView(bytes.buffer).setUint32(0, text.length)
  bytes.set(text, LENGTH_BYTES)
  return bytes
}

/** The message of a server that cannot continue: see {@link SERVER_ERROR}. */
export function serverErrorBytes(iperfError: number): Uint8Array {
  const bytes = new Uint8Array(1 + SERVER_ERROR_BYTES)
  bytes[0] = SERVER_ERROR
  new DataView(bytes.buffer).setUint32(1, iperfError)
  return bytes
}

/** The number of a stream: iperf3 numbers them 1, 3, 4, 5 and so on. @param index - from 0, in the order of connecting */
export function streamNumber(index: number): number {
  return index === 0 ? 1 : index + 2
}

/** Buffers a control connection's input, from which the caller takes states, JSON documents or raw bytes. */
export class ControlBuffer {
  private waiting = new Uint8Array(0)

  add(bytes: Uint8Array): void {
    const joined = new Uint8Array(this.waiting.length + bytes.length)
    joined.set(this.waiting)
    joined.set(bytes, this.waiting.length)
    this.waiting = joined
  }

  /** @returns exactly `size` bytes, or null if they are not all there */
  take(size: number): Uint8Array | null {
    if (this.waiting.length < size) return null
    const taken = this.waiting.slice(0, size)
    this.waiting = this.waiting.slice(size)
    return taken
  }

  /** @returns the state, or null */
  state(): number | null {
    return this.take(1)?.[0] ?? null
  }

  /** @returns the document, null if it is not all there, or `'invalid'` */
  json(): { readonly value: unknown } | null | 'invalid' {
    if (this.waiting.length < LENGTH_BYTES) return null
    const size = new DataView(this.waiting.buffer, this.waiting.byteOffset).getUint32(0)
    if (size > JSON_BYTES_MAX) return 'invalid'
    const bytes = this.take(LENGTH_BYTES + size)
    if (bytes === null) return null
    try {
      return { value: parseJson(new TextDecoder().decode(bytes.subarray(LENGTH_BYTES))) }
    } catch {
      return 'invalid'
    }
  }

  get size(): number {
    return this.waiting.length
  }
}
