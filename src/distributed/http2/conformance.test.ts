/** RFC 9113 by its sections: what each kind of invalid frame or message does to its stream or its connection. */
import { describe, expect, it } from 'vitest'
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
} from '../../../test/support/http2-frames.ts'
import type { Http2Connection } from './connection.ts'
import { encodeHeaders } from './header-encoder.ts'
import type { HeaderField } from './header-table.ts'
import * as h2 from './protocol.ts'
import { settingsPayload } from './settings.ts'

const EMPTY = Buffer.alloc(0)
const WHOLE = h2.END_HEADERS | h2.END_STREAM
const open = (id = 1, block = REQUEST): FrameParts => [h2.HEADERS, h2.END_HEADERS, id, block]
const whole = (id = 1, block = REQUEST): FrameParts => [h2.HEADERS, WHOLE, id, block]
const data = (flags = 0): FrameParts => [h2.DATA, flags, 1, Buffer.from('test')]
const cancel = (id = 1): FrameParts => [h2.RST_STREAM, 0, id, uint32(8)]
const setting = (name: number, value: number): FrameParts => [
  h2.SETTINGS,
  0,
  0,
  settingsPayload([[name, value]]),
]
const dependency = (id: number): Buffer => Buffer.concat([uint32(id), Buffer.of(255)])
const PING: FrameParts = [h2.PING, 0, 0, Buffer.alloc(8)]
const withFields = (...more: HeaderField[]): Buffer => encodeHeaders([...REQUEST_FIELDS, ...more])
const without = (name: string, ...more: HeaderField[]): Buffer =>
  encodeHeaders([...REQUEST_FIELDS.filter(field => field[0] !== name), ...more])
const status = (value: string, ...more: HeaderField[]): Buffer => encodeHeaders([[':status', value], ...more])

/** The errors that an end has sent, as `stream NAME` and `connection NAME`. */
const errorsOf = (http2: Http2Connection): string =>
  framesIn(http2)
    .flatMap(({ type, payload }) => {
      if (type === h2.RST_STREAM) return `stream ${h2.errorName(payload.readUInt32BE(0))}`
      return type === h2.GOAWAY ? `connection ${h2.errorName(payload.readUInt32BE(4))}` : []
    })
    .join(', ')

type Case = [name: string, frames: FrameParts[], errors: string]
const [MALFORMED, FATAL] = ['stream PROTOCOL_ERROR', 'connection PROTOCOL_ERROR']

describe('a server of HTTP/2', () => {
  it.each<Case>([
    ['§5.1: a reset of an idle stream', [cancel()], FATAL],
    ['§5.1: a window of an idle stream', [[h2.WINDOW_UPDATE, 0, 1, uint32(1)]], FATAL],
    ['§5.1: a priority of an idle stream', [[h2.PRIORITY, 0, 3, dependency(0)], whole()], ''],
    ['§5.1: data after the end', [whole(), data(), data()], 'stream STREAM_CLOSED'],
    ['§5.1: headers after the end', [whole(), whole()], 'stream STREAM_CLOSED'],
    ['§5.1: data after a reset', [open(), cancel(), data(), data()], 'stream STREAM_CLOSED'],
    ['§5.1: headers after a reset', [open(), cancel(), whole()], 'connection STREAM_CLOSED'],
    [
      '§5.1: a window and a reset after a reset',
      [open(), cancel(), [h2.WINDOW_UPDATE, 0, 1, uint32(1)], cancel()],
      '',
    ],
    ['§5.1: frames that cross our reset', [open(1, without(':path')), data(), whole(1, TRAILERS)], MALFORMED],
    ['§5.1.1: a lower id', [whole(5), whole(3)], FATAL],
    [
      '§5.3: headers that depend on themselves',
      [[h2.HEADERS, WHOLE | h2.WITH_PRIORITY, 1, Buffer.concat([dependency(1), REQUEST])]],
      MALFORMED,
    ],
    ['§5.3: a priority that depends on itself', [[h2.PRIORITY, 0, 1, dependency(1)]], FATAL],
    ['§5.5: an unknown frame', [[0x16, 0xff, 0, Buffer.alloc(8)]], ''],
    ['§6.1: too much padding on a closed stream', [whole(), [h2.DATA, h2.PADDED, 1, Buffer.of(1)]], FATAL],
    ['§6.2: headers of stream 0', [whole(0)], FATAL],
    ['§6.3: a priority of stream 0', [[h2.PRIORITY, 0, 0, dependency(1)]], FATAL],
    ['§6.3: a short priority', [open(), [h2.PRIORITY, 0, 1, uint32(0)]], 'stream FRAME_SIZE_ERROR'],
    ['§6.4: a reset of stream 0', [cancel(0)], FATAL],
    ['§6.5.2: ENABLE_PUSH 1', [setting(h2.SETTINGS_ENABLE_PUSH, 1)], ''],
    ['§6.5.2: ENABLE_PUSH 2', [setting(h2.SETTINGS_ENABLE_PUSH, 2)], FATAL],
    ['§6.8: GOAWAY on a stream', [[h2.GOAWAY, 0, 1, Buffer.alloc(8)]], FATAL],
    ['§6.9: a window of a stream that grows by 0', [open(), [h2.WINDOW_UPDATE, 0, 1, uint32(0)]], MALFORMED],
    ['§6.10: a continuation after the end of headers', [whole(), [h2.CONTINUATION, 4, 1, EMPTY]], FATAL],
    ['§8.1: trailers', [open(), data(), whole(1, TRAILERS)], ''],
    ['§8.1: trailers that do not end the stream', [open(), open(1, TRAILERS)], MALFORMED],
    ['§8.1: trailers with a pseudo-field', [open(), whole()], MALFORMED],
    ['§8.1.1: the promised content', [open(1, withFields(['content-length', '8'])), data(), data(1)], ''],
    ['§8.1.1: more content', [open(1, withFields(['content-length', '7'])), data(), data()], MALFORMED],
    ['§8.1.1: less content', [open(1, withFields(['content-length', '5'])), data(1)], MALFORMED],
    [
      '§8.1.1: less content and trailers',
      [open(1, withFields(['content-length', '5'])), whole(1, TRAILERS)],
      MALFORMED,
    ],
    ['§8.2.2: te: trailers', [whole(1, withFields(['te', 'trailers']))], ''],
    [
      '§8.5: CONNECT',
      [
        open(
          1,
          encodeHeaders([
            [':method', 'CONNECT'],
            [':authority', 'a:1'],
          ]),
        ),
      ],
      '',
    ],
  ])('%s', (_, frames, errors) => {
    const { say, http2 } = greeted()
    say(...frames)
    expect(errorsOf(http2)).toBe(errors)
  })

  it.each<[string, Buffer]>([
    ...(
      [
        ...[
          ['X-Capital', 'a'],
          ['a b', 'c'],
          ['a:b', 'c'],
          ['', 'c'],
          ['a', 'b\r\nc: d'],
          ['a', '\0'],
          ['a', ' b'],
        ],
        ...[
          ['connection', 'close'],
          ['transfer-encoding', 'chunked'],
          ['te', 'gzip'],
        ],
        ...[
          ['content-length', '1'],
          ['content-length', '+0'],
          [':other', 'a'],
          [':status', '200'],
        ],
        ...REQUEST_FIELDS,
      ] as HeaderField[]
    ).map((field): [string, Buffer] => [`one more field ${JSON.stringify(field)}`, withFields(field)]),
    ...REQUEST_FIELDS.map(([name]): [string, Buffer] => [`no ${name}`, without(name)]),
    ['an empty path', without(':path', [':path', ''])],
    ['a relative path', without(':path', [':path', 'a'])],
    ['a late pseudo-field', without(':path', ['a', 'b'], [':path', '/'])],
    ['CONNECT and a path', without(':method', [':method', 'CONNECT'], [':authority', 'a:1'])],
  ])('§8.2, §8.3: a request with %s does not reach the program, and the next one does', (_, block) => {
    const { say, http2, streams } = greeted()
    say(whole(1, block), whole(3))
    expect([errorsOf(http2), streams.map(({ stream }) => stream.id)]).toEqual([MALFORMED, [3]])
  })

  it.each<Case>([
    ['data', [data()], 'stream STREAM_CLOSED'],
    ['headers', [whole()], 'connection STREAM_CLOSED'],
  ])('§5.1: %s on a stream that both sides have ended', (_, frames, errors) => {
    const { say, http2 } = greeted(stream => stream.sendHeaders(ANSWER, true))
    say(whole(), ...frames)
    expect(errorsOf(http2)).toBe(errors)
  })

  it('§5.1: ignores frames that cross a reset which it no longer remembers', () => {
    const { say, http2, answers } = greeted(stream => stream.reset('CANCEL'))
    for (let id = 1; id < 5_000; id += 2) say(open(id))
    answers()
    say(data(), whole(1, TRAILERS))
    expect(errorsOf(http2)).toBe('')
  })

  it('§6.5.3: acknowledges settings first, and uses only the last window in them', () => {
    const { say, answers } = greeted(stream => stream.sendData(Buffer.alloc(200), true))
    const name = h2.SETTINGS_INITIAL_WINDOW_SIZE
    say(setting(name, 0), whole())
    answers()
    say([
      h2.SETTINGS,
      0,
      0,
      settingsPayload([
        [name, 100],
        [name, 1],
      ]),
    ])
    expect(answers().map(({ type, payload }) => [type, payload.length])).toEqual([
      [h2.SETTINGS, 0],
      [h2.DATA, 1],
    ])
  })

  it('§6.8: asks for a new connection before stream ids run out, and still serves', () => {
    const { say, answers, streams } = greeted()
    say(whole(0x7eff_ffff))
    expect(answers()).toEqual([])
    say(whole(0x7f00_0001), whole(0x7f00_0003))
    expect(answers().map(({ type, payload }) => [type, payload.toString('hex', 0, 8)])).toEqual([
      [h2.GOAWAY, '7fffffff00000000'],
    ])
    expect(streams).toHaveLength(3)
  })

  it('§10.5: a quiet stream lives through any number of pings and settings', () => {
    const { say, server, http2 } = greeted()
    say(open())
    const keepAlive = Buffer.concat([frameOf(...PING), frameOf(h2.SETTINGS, 0, 0, EMPTY)])
    for (let second = 0; second < 12_000; second++) {
      http2.receive(keepAlive, second * 1_000)
      http2.sent(http2.output.size)
    }
    expect(server.ended).toBeNull()
  })

  it('§10.5: all streams that have waited may be cancelled at once', () => {
    const { say, server, http2 } = greeted()
    const ids = Array.from({ length: 11_000 }, (_, i) => 2 * i + 1)
    for (const id of ids) say(open(id))
    for (const id of ids) http2.receive(frameOf(...cancel(id)), 60_000)
    expect([server.ended, http2.streamCount]).toEqual([null, 0])
  })

  it('§10.5: a flood of malformed requests ends the connection', () => {
    const { say, server } = greeted()
    for (let id = 1; id < 20_004; id += 2) say(whole(id, TRAILERS))
    expect(server.ended).toBe('too many frames that ask for nothing')
  })
})

describe('a client of HTTP/2', () => {
  function asking(): Http2Connection {
    const { http2 } = end('client')
    http2.receive(frameOf(h2.SETTINGS, 0, 0, EMPTY))
    http2.open(REQUEST, true)
    http2.sent(http2.output.size)
    return http2
  }

  it.each<Case>([
    ['§5.1: data after the response', [whole(1, ANSWER), data()], 'stream STREAM_CLOSED'],
    ['§5.1.1: a response without a request', [whole(3, ANSWER)], FATAL],
    ['§6.4: a reset of stream 0', [cancel(0)], FATAL],
    ['§6.5.2: ENABLE_PUSH 1', [setting(h2.SETTINGS_ENABLE_PUSH, 1)], FATAL],
    ['§8.1: data before the response', [data()], MALFORMED],
    ['§8.1: interim responses', [open(1, status('103')), open(1, ANSWER), data(), whole(1, TRAILERS)], ''],
    ['§8.1: an interim response at the end', [whole(1, status('100'))], MALFORMED],
    ['§8.1.1: less content', [open(1, status('200', ['content-length', '5'])), data(1)], MALFORMED],
    [
      '§8.1.1: the length of content that is not sent',
      [whole(1, status('304', ['content-length', '5']))],
      '',
    ],
    ['§8.2.1: a message that ends with a space', [whole(1, status('200', ['grpc-message', 'a ']))], ''],
    ['§8.3.2: no status', [whole(1, TRAILERS)], MALFORMED],
    ['§8.3.2: a path', [whole(1, status('200', [':path', '/']))], MALFORMED],
  ])('%s', (_, frames, errors) => {
    const http2 = asking()
    for (const frame of frames) http2.receive(frameOf(...frame))
    expect(errorsOf(http2)).toBe(errors)
  })

  it('RFC 7541 §4.2: confirms a smaller table once, in its next headers', () => {
    const http2 = asking()
    http2.receive(frameOf(...setting(h2.SETTINGS_HEADER_TABLE_SIZE, 100)))
    framesIn(http2)
    for (let i = 0; i < 2; i++) http2.open(REQUEST)
    expect(framesIn(http2).map(({ payload }) => payload)).toEqual([Buffer.of(0x20, ...REQUEST), REQUEST])
  })

  it('§5.1.1: has no room after the last id', () => {
    const http2 = asking()
    http2['nextId'] = h2.STREAM_ID_MAX
    expect([http2.canOpenStream, http2.open(REQUEST).id, http2.canOpenStream]).toEqual([
      true,
      h2.STREAM_ID_MAX,
      false,
    ])
  })
})
