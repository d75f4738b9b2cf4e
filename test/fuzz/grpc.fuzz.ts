/** The layers of the etcd port: HTTP/2 with calls of gRPC in both roles, HPACK, and protocol buffers with their JSON form. */
import { isDeepStrictEqual } from 'node:util'
import { GrpcClientCall } from '../../src/distributed/grpc/client-call.ts'
import { streamingHandler } from '../../src/distributed/grpc/exchange.ts'
import { framed } from '../../src/distributed/grpc/message-reader.ts'
import { GrpcServerCall } from '../../src/distributed/grpc/server-call.ts'
import type { Http2Connection } from '../../src/distributed/http2/connection.ts'
import { HeaderDecoder } from '../../src/distributed/http2/header-decoder.ts'
import { encodeHeaders } from '../../src/distributed/http2/header-encoder.ts'
import * as h2 from '../../src/distributed/http2/protocol.ts'
import { settingsPayload } from '../../src/distributed/http2/settings.ts'
import { decode } from '../../src/distributed/protobuf/decode.ts'
import { Encoder } from '../../src/distributed/protobuf/encode.ts'
import type { MessageType } from '../../src/distributed/protobuf/fields.ts'
import { fromJson, JsonFault, toJson } from '../../src/distributed/protobuf/json.ts'
import { txnRequest } from '../../src/features/store/service/etcd/messages/kv.ts'
import { watchRequest, watchResponse } from '../../src/features/store/service/etcd/messages/watch.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { Pacer } from '../../src/stack/base/steps.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import {
  ANSWER,
  end,
  type FrameParts,
  frameOf,
  framesIn,
  greeted,
  REQUEST,
  REQUEST_FIELDS,
  TRAILERS,
  uint32,
} from '../support/http2-frames.ts'
import type { FuzzTarget } from './target.ts'

const PUT = { request_put: { key: 'YQ==', value: 'Yg==', lease: '-5', prev_kv: true } }
const TXN_JSON = {
  compare: [{ key: 'YQ==', target: 'MOD', result: 1, mod_revision: 7 }],
  success: [PUT, { request_txn: { failure: [PUT, { request_range: { key: 'YQ==', limit: '3' } }] } }],
}
const TXN = fromJson(txnRequest, TXN_JSON)
const METHOD = { path: '/a', request: txnRequest, response: txnRequest }
const ECHO = streamingHandler(METHOD, exchange => {
  exchange.onRequest = request => exchange.send(request)
  exchange.onRequestsEnd = () => exchange.end(null)
})
const pacer = Pacer.forNode(makeTestRuntime().runtime)
const MESSAGE = framed(txnRequest, TXN)
const EMPTY = Buffer.alloc(0)
const WHOLE = h2.END_HEADERS | h2.END_STREAM

/** Sends the input in pieces, and checks the frames that come back. */
function talk(http2: Http2Connection, input: Uint8Array, random: Random): string {
  const step = random.below(2) === 0 ? input.length : 1 + random.below(40)
  for (let at = 0; at < input.length; at += step) http2.receive(Buffer.from(input.subarray(at, at + step)))
  const headers = new HeaderDecoder(1e6)
  const ended = new Set<number>()
  const errors = new Set<string>()
  for (const { type, flags, stream, payload } of framesIn(http2)) {
    if (type === h2.DATA || type === h2.HEADERS) {
      assert(!ended.has(stream), 'a message goes on after its end')
      if ((flags & h2.END_STREAM) !== 0) ended.add(stream)
    }
    if (type === h2.HEADERS) headers.decode(payload)
    if (type === h2.GOAWAY) errors.add(payload.toString('latin1', 8).replace(/\d+/g, 'N'))
    if (type !== h2.RST_STREAM) continue
    assert(stream % 2 === 1, 'a stream that cannot exist is reset')
    ended.add(stream)
    errors.add(h2.errorName(payload.readUInt32BE(0)))
  }
  http2.closed('over')
  assert(http2.streamCount === 0, 'a stream outlives its connection')
  return `${Math.min(ended.size, 3)} ${[...errors]}`
}

function server(input: Uint8Array, random: Random): string {
  const calls: GrpcServerCall[] = []
  const { http2 } = greeted(stream => {
    calls.push(new GrpcServerCall(stream, ECHO, [], 2_000, pacer))
    if (stream.peerEnded) calls.at(-1)!.requestsEnd()
  })
  const outcome = talk(http2, input, random)
  assert(
    calls.every(call => call.isClosed),
    'a call outlives its connection',
  )
  return outcome
}

function client(input: Uint8Array, random: Random): string {
  const { http2 } = end('client')
  http2.receive(frameOf(h2.SETTINGS, 0, 0, EMPTY))
  http2.sent(http2.output.size)
  const ends: string[] = []
  const program = {
    onAnswer: () => {},
    onEnd: (error: { status: string } | null) => void ends.push(error?.status ?? 'OK'),
  }
  for (const isEnd of [true, false])
    new GrpcClientCall(http2.open(REQUEST), METHOD, program, 10_000).send(TXN, isEnd)
  const outcome = talk(http2, input, random)
  assert(ends.length === 2, 'a call does not end exactly once')
  return `${ends} ${outcome}`
}

/** Blocks of one connection, each with its length in front. */
function hpack(input: Uint8Array): string {
  const decoder = new HeaderDecoder(1_000)
  let count = 0
  for (let at = 0; at < input.length; at += 1 + input[at]!)
    try {
      const fields = decoder.decode(Buffer.from(input.subarray(at + 1, at + 1 + input[at]!)))
      if (fields === null) return 'too long'
      const again = new HeaderDecoder(1_000).decode(encodeHeaders(fields))
      assert(isDeepStrictEqual(again, fields), 'fields change when they are written and read')
      count += fields.length
    } catch (error) {
      if (!(error instanceof h2.Http2Fault)) throw error
      return error.message.replace(/\d+/g, 'N')
    }
  return `${Math.min(count, 20)} fields`
}

const TYPES = [txnRequest, watchRequest, watchResponse] as readonly MessageType<object>[]
const encoder = new Encoder()

function read(type: MessageType<object>, bytes: Buffer): object | string {
  if (bytes[0] !== 0x7b) return decode(type, bytes)
  try {
    return fromJson(type, JSON.parse(bytes.toString()))
  } catch (error) {
    if (error instanceof SyntaxError) return 'no JSON'
    if (error instanceof JsonFault) return error.message.slice(0, 25)
    throw error
  }
}

/** The first byte chooses the type. What is read must survive both forms. */
function protobuf(input: Uint8Array): string {
  const type = TYPES[(input[0] ?? 0) % TYPES.length]!
  const message = read(type, Buffer.from(input.subarray(1)))
  if (typeof message === 'string') return message
  const bytes = Buffer.from(encoder.encode(type, message))
  const again = decode(type, bytes)
  assert(typeof again !== 'string', 'what was written cannot be read')
  assert(bytes.equals(encoder.encode(type, again)), 'a message changes when it is written and read')
  assert(
    bytes.equals(encoder.encode(type, fromJson(type, toJson(type, message)))),
    'a message changes in JSON',
  )
  return `${input[0]! % TYPES.length} ${Object.keys(toJson(type, message))}`
}

const frames = (...parts: FrameParts[]): Uint8Array =>
  Uint8Array.from(Buffer.concat(parts.map(part => frameOf(...part))))
const typed = (index: number, json: object): Uint8Array =>
  Uint8Array.of(index, ...encoder.encode(TYPES[index]!, fromJson(TYPES[index]!, json)))
const blocks = (...hex: string[]): Uint8Array =>
  Uint8Array.from(hex.flatMap(one => [one.length / 2, ...Buffer.from(one, 'hex')]))
const SMALL: FrameParts = [
  h2.SETTINGS,
  0,
  0,
  settingsPayload([
    [h2.SETTINGS_HEADER_TABLE_SIZE, 0],
    [h2.SETTINGS_INITIAL_WINDOW_SIZE, 10],
  ]),
]
const MORE: FrameParts = [h2.WINDOW_UPDATE, 0, 1, uint32(1_000)]
const GOODBYE: FrameParts = [h2.GOAWAY, 0, 0, Buffer.concat([uint32(1), uint32(0)])]

export const targets: readonly FuzzTarget[] = [
  {
    name: 'http2-server',
    seeds: [
      frames(SMALL, [h2.HEADERS, h2.END_HEADERS, 1, REQUEST], [h2.DATA, h2.END_STREAM, 1, MESSAGE], MORE),
      frames(
        [h2.HEADERS, h2.PADDED | h2.WITH_PRIORITY, 3, Buffer.of(1, 0, 0, 0, 1, 9, 0)],
        [h2.CONTINUATION, h2.END_HEADERS, 3, encodeHeaders([...REQUEST_FIELDS, ['content-length', '5']])],
        [h2.DATA, h2.PADDED, 3, Buffer.of(1, 0, 0, 0, 0, 0, 0)],
        [h2.HEADERS, WHOLE, 3, TRAILERS],
      ),
      frames(
        [h2.HEADERS, h2.END_HEADERS, 1, REQUEST],
        [h2.PRIORITY, 0, 1, Buffer.alloc(5)],
        [h2.PING, 0, 0, Buffer.alloc(8)],
        GOODBYE,
        [h2.RST_STREAM, 0, 1, uint32(8)],
      ),
    ],
    run: server,
  },
  {
    name: 'http2-client',
    seeds: [
      frames(SMALL, [h2.HEADERS, h2.END_HEADERS, 1, ANSWER], [h2.DATA, 0, 1, MESSAGE], MORE, [
        h2.HEADERS,
        WHOLE,
        1,
        TRAILERS,
      ]),
      frames(
        [h2.HEADERS, WHOLE, 3, Buffer.concat([ANSWER, TRAILERS])],
        [h2.RST_STREAM, 0, 3, uint32(0)],
        GOODBYE,
      ),
    ],
    run: client,
  },
  {
    name: 'hpack',
    // RFC 7541 C.3 and C.4, and a table that shrinks.
    seeds: [
      blocks('828684410f7777772e6578616d706c652e636f6d', '828684be58086e6f2d6361636865', '3f21bebf'),
      blocks(
        '828684418cf1e3c2e5f23a6ba0ab90f4ff',
        '828684be5886a8eb10649cbf',
        '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
      ),
    ],
    run: hpack,
  },
  {
    name: 'protobuf',
    seeds: [
      typed(0, TXN_JSON),
      typed(1, { create_request: { key: 'YQ==', start_revision: '9', filters: [0, 1], watch_id: '-1' } }),
      typed(2, {
        header: { cluster_id: '18446744073709551615' },
        cancel_reason: 'ü',
        events: [{ type: 1, kv: { key: 'YQ==' } }],
      }),
      Uint8Array.of(0, ...Buffer.from(JSON.stringify(TXN_JSON))),
    ],
    run: protobuf,
  },
]
