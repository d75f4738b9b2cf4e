/** HTTP/2 constants (RFC 9113). */

/** The client's connection preface (§3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')

export const FRAME_HEAD_BYTES = 9
/** Frame size that every peer accepts, in bytes (§4.2); we ask for no more. */
export const FRAME_BYTES = 16_384

export const DATA = 0
export const HEADERS = 1
export const PRIORITY = 2
export const RST_STREAM = 3
export const SETTINGS = 4
export const PUSH_PROMISE = 5
export const PING = 6
export const GOAWAY = 7
export const WINDOW_UPDATE = 8
export const CONTINUATION = 9

/** Frame flags. ACK uses the same bit as END_STREAM. */
export const END_STREAM = 0x1
export const ACK = 0x1
export const END_HEADERS = 0x4
export const PADDED = 0x8
export const WITH_PRIORITY = 0x20

export const SETTINGS_HEADER_TABLE_SIZE = 1
export const SETTINGS_ENABLE_PUSH = 2
export const SETTINGS_MAX_CONCURRENT_STREAMS = 3
export const SETTINGS_INITIAL_WINDOW_SIZE = 4
export const SETTINGS_MAX_FRAME_SIZE = 5
export const SETTINGS_MAX_HEADER_LIST_SIZE = 6

/** Initial window of a connection, and of each stream until settings change it (§6.9.2). */
export const INITIAL_WINDOW_BYTES = 65_535
export const WINDOW_BYTES_MAX = 0x7fff_ffff
export const STREAM_ID_MAX = 0x7fff_ffff

/** Why a stream or a connection ends (§7). */
export const ERROR_NUMBERS = {
  NO_ERROR: 0,
  PROTOCOL_ERROR: 1,
  INTERNAL_ERROR: 2,
  FLOW_CONTROL_ERROR: 3,
  SETTINGS_TIMEOUT: 4,
  STREAM_CLOSED: 5,
  FRAME_SIZE_ERROR: 6,
  REFUSED_STREAM: 7,
  CANCEL: 8,
  COMPRESSION_ERROR: 9,
  CONNECT_ERROR: 10,
  ENHANCE_YOUR_CALM: 11,
  INADEQUATE_SECURITY: 12,
  HTTP_1_1_REQUIRED: 13,
} as const
export type Http2ErrorName = keyof typeof ERROR_NUMBERS

export const errorName = (number: number): string =>
  Object.entries(ERROR_NUMBERS).find(([, one]) => one === number)?.[0] ?? `error ${number}`

/** A connection error. It closes the connection that caused it, and is never thrown beyond that connection. */
export class Http2Fault extends Error {
  readonly errorName: Http2ErrorName
  constructor(errorName: Http2ErrorName, text: string) {
    super(text)
    this.errorName = errorName
  }
}

export function faultIf(condition: boolean, errorName: Http2ErrorName, text: string): void {
  if (condition) throw new Http2Fault(errorName, text)
}
