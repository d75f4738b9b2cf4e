/**
 * The protocol between a node and an attached program: frames with a header of four int32 words in the host's order
 * (stream, kind, length, detail) and a body. Stream 0 is the port itself; streams that a client opens have odd numbers,
 * those that the node accepts even ones. All frames of a port are in order.
 */

import { parseJson } from '../base/text/json.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { messageFrom, readMessage } from '../streams/mblk/pullup.ts'
import type { TcpListenOptions } from '../transport/settings.ts'

/** Both ends must use the same version. */
export const PROTOCOL_VERSION = 3
export const HEADER_BYTES = 16
/** Maximum body size in bytes. */
export const BODY_BYTES_MAX = 512 * 1024
/** Maximum size in bytes of a non-data body. */
export const TEXT_BYTES_MAX = 64 * 1024
/** Initial credit per stream and direction, as the cost of data in flight. One message may exceed it. */
export const FIRST_CREDIT_BYTES = 64 * 1024
/** Maximum credit per stream. The receiver decides how much to grant beyond the initial credit (`credit.ts`). */
export const CREDIT_BYTES = 1024 * 1024
/** Cost of a message in addition to its bytes, so that many small ones are bounded, too. */
export const MESSAGE_COST_BYTES = 256
/** Like {@link FIRST_CREDIT_BYTES}, for a datagram endpoint. Unlike stream data, datagrams beyond it may be dropped. */
export const DATAGRAM_CREDIT_BYTES = 128 * 1024
export const DATAGRAM_CREDIT_STEP_BYTES = DATAGRAM_CREDIT_BYTES / 4
/** Maximum connections per listener that are accepted ahead of the program. */
export const ACCEPT_AHEAD = 32

/** Frames in both directions: data, and credit for data (detail: bytes). */
export const DATA = 1
export const CREDIT = 2
/**
 * In both directions: a datagram or its error, as a control block of `transport/unitdata.ts` plus data. CREDIT applies
 * to these too.
 */
export const DATAGRAM = 3

/**
 * Frames to the node. HELLO, CONNECT, LISTEN, ENDPOINT, SET and REQUEST have a JSON body. REQUEST's detail is its
 * number.
 */
export const HELLO = 16
export const CONNECT = 17
export const LISTEN = 18
/** The program accepted connections from a listener. Detail: how many. */
export const ACCEPTED = 19
export const SHUTDOWN = 20
export const URGENT_DATA = 21
/** The program closed the stream. Takes effect after its data. */
export const CLOSE = 22
/** The program aborted the stream. Takes effect immediately, with a reset. */
export const ABORT = 23
export const SET = 24
export const REQUEST = 25
/** JSON: opens a UDP endpoint. It is controlled by REQUESTs. */
export const ENDPOINT = 26
/** A `NameQuery` as JSON, on stream 0. Detail: its number. Sent only if the node's WELCOME had `findsNames`. */
export const LOOKUP = 27

/** Frames to the client. WELCOME, REFUSED, NAMES, INCOMING, OVER, ANSWER and REFUSAL have a JSON body. */
export const WELCOME = 32
export const REFUSED = 33
/** A requested stream is open. The body has its addresses. */
export const NAMES = 34
export const CONNECTED = 35
/** A new connection, sent on the listener's stream. Detail: the new stream's number. */
export const INCOMING = 36
/** The peer has finished sending. */
export const END = 37
/** The peer sent urgent data. Detail: stream offset of its end, modulo 2^32. */
export const URGENT = 38
/** Detail: see TROUBLE_IND. */
export const SOFT_ERROR = 39
/** The stream has ended. Sent after its data. */
export const STREAM_CLOSED = 40
export const REPLY = 41
export const ERROR_REPLY = 42
/** The result of the FIND with this number, as JSON on stream 0. */
export const LOOKUP_RESULT = 43
/**
 * The connection failed, so writes fail from now on. JSON body as for OVER. Earlier data and OVER follow as credit
 * allows.
 */
export const BROKEN = 44

/**
 * For a mapped port. WAKE, on the socket, wakes a sleeper; RETURN, in a ring, gives back the block whose number is in
 * the detail.
 */
export const WAKE = 48
export const RETURN = 49
/** Maximum block parts that a mapped client may have outstanding. */
export const TAGS_MAX = 4_096

/** The cost of a message against the credit. */
export const costOf = (bytes: number): number => bytes + MESSAGE_COST_BYTES

/** The body of LISTEN. */
export interface PortListenOptions extends TcpListenOptions {
  /** Share an existing listener at this address and port, if there is one. Its programs get connections round-robin. */
  readonly joins?: boolean
  /** Gets no connections, and only keeps the listener open. */
  readonly onlyHolds?: boolean
  /** Does not listen, and only keeps the port from being chosen as a free one. */
  readonly onlyBinds?: boolean
  /** With `reusePort`: tells the listeners at one address and port apart, so that `joins` finds the right one. */
  readonly listenerName?: string
}

export interface Hello {
  readonly version: number
  readonly mapped: boolean
  /** As in `AttachOptions`. */
  readonly share?: string
  readonly exclusive?: boolean
}

/** Longest name of a share, in characters. */
export const SHARE_NAME_MAX = 200

export const isShareName = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && value.length <= SHARE_NAME_MAX

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** @returns a message with the JSON text of a value; null when no block is left */
export function textMessage(arena: Arena, value: unknown): Mblk | null {
  const text = encoder.encode(JSON.stringify(value ?? null))
  return messageFrom(arena, text, 0, text.length, 'edge')
}

/** Reads what {@link textMessage} wrote. @param mp - borrowed @throws SyntaxError */
export function readText(mp: BorrowedMblk | null): unknown {
  if (mp === null) return null
  const text = new Uint8Array(messageBytes(mp))
  readMessage(mp, 0, text, 0, text.length, 'edge')
  return parseJson(decoder.decode(text))
}

/** Like `readText`, but frees the message, even if it throws. @param mp - consumed @throws SyntaxError */
export function takeText(mp: Mblk | null): unknown {
  try {
    return readText(mp)
  } finally {
    if (mp !== null) freemsg(mp)
  }
}

/** Stream numbers lie below this, and start over there. */
export const STREAM_NUMBERS = 2 ** 31

/** The next free stream number after `last`, which is odd for a client's streams and even for the node's. */
export function nextStreamNumber(last: number, inUse: ReadonlyMap<number, unknown>): number {
  let id = last
  do id = ((id + 2) % STREAM_NUMBERS) | 0
  while (id === 0 || inUse.has(id))
  return id
}
