// @module-tag long
import { describe, expect, it } from 'vitest'
import {
  ANSWER,
  end,
  frameOf,
  greeted,
  REQUEST,
  REQUEST_FIELDS,
  TRAILERS,
  uint32,
} from '../../../test/support/http2-frames.ts'
import { Prng } from '../../stack/base/prng.ts'
import type { Http2Connection } from './connection.ts'
import { encodeHeaders } from './header-encoder.ts'
import type { HeaderField } from './header-table.ts'
import * as h2 from './protocol.ts'
import { settingsPayload } from './settings.ts'

/** Carries what each says to the other, in pieces of any size, until both are silent. */
function talk(a: Http2Connection, b: Http2Connection, random = new Prng(1)): void {
  for (let i = 0; i < 1_000_000 && a.output.size + b.output.size > 0; i++)
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const size = Math.min(from.output.size, 1 + random.below(40_000))
      if (size === 0) continue
      const chunk = Buffer.from(from.output.peek().subarray(0, size))
      from.sent(size)
      to.receive(chunk)
    }
}

describe('service/http2/connection', () => {
  it('carries requests and answers, larger than any window, of many streams at once', () => {
    const server = end('server', stream => {
      const parts: Buffer[] = []
      stream.onData = (bytes, isEnd) => {
        parts.push(Buffer.from(bytes))
        if (!isEnd) return
        stream.sendHeaders(ANSWER, false)
        stream.sendData(Buffer.concat(parts), false)
        stream.sendHeaders(TRAILERS, true)
      }
    })
    const client = end('client')
    talk(client.http2, server.http2)
    const sent = Array.from({ length: 20 }, (_, i) => Buffer.alloc(i * 150_000, i + 1))
    const got = sent.map(bytes => {
      const parts: Buffer[] = []
      const answer = { parts, fields: [] as HeaderField[], isEnd: false }
      const stream = client.http2.open(REQUEST)
      stream.onData = data => parts.push(Buffer.from(data))
      stream.onHeaders = (fields, isEnd) => {
        answer.fields.push(...fields)
        answer.isEnd = isEnd
      }
      stream.sendData(bytes, true)
      return answer
    })
    talk(client.http2, server.http2)
    expect(server.streams[0]!.fields).toEqual(REQUEST_FIELDS)
    for (const [i, { parts, fields, isEnd }] of got.entries()) {
      expect(Buffer.concat(parts).equals(sent[i]!), `stream ${i}`).toBe(true)
      expect([fields, isEnd]).toEqual([
        [
          [':status', '200'],
          ['grpc-status', '0'],
        ],
        true,
      ])
    }
    expect([client.http2.streamCount, server.http2.streamCount, client.ended, server.ended]).toEqual([
      0,
      0,
      null,
      null,
    ])
  })

  it('§6.9: sends no more than the peer takes, and goes on when it takes more', () => {
    const { say, answers } = greeted(stream => {
      stream.sendHeaders(ANSWER, false)
      stream.sendData(Buffer.alloc(100_000), true)
    })
    say([h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, 1, REQUEST])
    const sizes = () =>
      answers()
        .filter(({ type }) => type === h2.DATA)
        .reduce((sum, { payload }) => sum + payload.length, 0)
    expect(sizes()).toBe(65_535)
    say([h2.WINDOW_UPDATE, 0, 0, uint32(50_000)])
    expect(sizes()).toBe(0)
    say([h2.WINDOW_UPDATE, 0, 1, uint32(10_000)])
    expect(sizes()).toBe(10_000)
    // §6.9.2: a window of the settings changes streams that are open.
    say([h2.SETTINGS, 0, 0, settingsPayload([[h2.SETTINGS_INITIAL_WINDOW_SIZE, 75_535]])])
    expect(sizes()).toBe(10_000)
    say([h2.WINDOW_UPDATE, 0, 1, uint32(50_000)])
    expect(sizes()).toBe(14_465)
  })

  it('a client opens no more streams than the server takes', () => {
    const { http2 } = end('client')
    http2.receive(frameOf(h2.SETTINGS, 0, 0, settingsPayload([[h2.SETTINGS_MAX_CONCURRENT_STREAMS, 1]])))
    expect(http2.canOpenStream).toBe(true)
    http2.open(REQUEST)
    expect(http2.canOpenStream).toBe(false)
  })

  it('§6.8: a client hears which calls the server did not look at, and ends after the others', () => {
    const client = end('client')
    client.http2.receive(frameOf(h2.SETTINGS, 0, 0, Buffer.alloc(0)))
    const resets: string[] = []
    const [first, second] = [client.http2.open(REQUEST, true), client.http2.open(REQUEST, true)]
    first.onReset = () => resets.push('first')
    second.onReset = () => resets.push('second')
    client.http2.receive(frameOf(h2.GOAWAY, 0, 0, Buffer.concat([uint32(1), uint32(0)])))
    expect([resets, client.ended, client.http2.canOpenStream]).toEqual([['second'], null, false])
    client.http2.receive(frameOf(h2.HEADERS, h2.END_HEADERS | h2.END_STREAM, 1, ANSWER))
    expect([resets, client.ended]).toEqual([['second'], 'the server says goodbye'])
  })

  const EMPTY = Buffer.alloc(0)
  const open = [h2.HEADERS, h2.END_HEADERS, 1, REQUEST] as const
  it.each([
    ['a frame that is too long', [Buffer.from('004001000000000001', 'hex')], 'FRAME_SIZE_ERROR'],
    ['data on no stream', [[h2.DATA, 0, 0, EMPTY]], 'PROTOCOL_ERROR'],
    ['data of a stream that never was', [[h2.DATA, 0, 5, EMPTY]], 'PROTOCOL_ERROR'],
    ['headers with an even number', [[h2.HEADERS, h2.END_HEADERS, 2, REQUEST]], 'PROTOCOL_ERROR'],
    [
      'something between headers',
      [
        [h2.HEADERS, 0, 1, REQUEST],
        [h2.PING, 0, 0, Buffer.alloc(8)],
      ],
      'PROTOCOL_ERROR',
    ],
    ['headers that go on and never began', [[h2.CONTINUATION, 0, 1, REQUEST]], 'PROTOCOL_ERROR'],
    [
      'headers that mean nothing',
      [[h2.HEADERS, h2.END_HEADERS, 1, Buffer.from([0xff, 0x80])]],
      'COMPRESSION_ERROR',
    ],
    ['padding longer than its frame', [open, [h2.DATA, h2.PADDED, 1, Buffer.from([9, 0])]], 'PROTOCOL_ERROR'],
    ['a push', [[h2.PUSH_PROMISE, 0, 1, EMPTY]], 'PROTOCOL_ERROR'],
    ['a short ping', [[h2.PING, 0, 0, EMPTY]], 'FRAME_SIZE_ERROR'],
    ['a window that grows by nothing', [[h2.WINDOW_UPDATE, 0, 0, uint32(0)]], 'PROTOCOL_ERROR'],
    ['a window that is too large', [[h2.WINDOW_UPDATE, 0, 0, uint32(0x7fff_ffff)]], 'FLOW_CONTROL_ERROR'],
    ['half a setting', [[h2.SETTINGS, 0, 0, Buffer.alloc(5)]], 'FRAME_SIZE_ERROR'],
    [
      'tiny frames asked for',
      [[h2.SETTINGS, 0, 0, settingsPayload([[h2.SETTINGS_MAX_FRAME_SIZE, 1]])]],
      'PROTOCOL_ERROR',
    ],
    // §10.5: what costs the peer nothing.
    [
      'headers without end',
      [[h2.HEADERS, 0, 1, REQUEST], ...Array(20).fill([h2.CONTINUATION, 0, 1, EMPTY])],
      'ENHANCE_YOUR_CALM',
    ],
    ['a flood of settings', Array(10_001).fill([h2.SETTINGS, 0, 0, EMPTY]), 'ENHANCE_YOUR_CALM'],
    ['a flood of pings', Array(10_001).fill([h2.PING, 0, 0, Buffer.alloc(8)]), 'ENHANCE_YOUR_CALM'],
    ['a flood of empty data', [open, ...Array(10_001).fill([h2.DATA, 0, 1, EMPTY])], 'ENHANCE_YOUR_CALM'],
    [
      'calls that are taken back at once',
      Array.from({ length: 10_001 }, (_, i) => [
        [h2.HEADERS, h2.END_HEADERS, 2 * i + 1, REQUEST],
        [h2.RST_STREAM, 0, 2 * i + 1, uint32(8)],
      ]).flat(),
      'ENHANCE_YOUR_CALM',
    ],
  ] as [string, Parameters<ReturnType<typeof greeted>['say']>, h2.Http2ErrorName][])(
    'ends a connection after %s',
    (_, frames, reason) => {
      const { say, answers, server } = greeted()
      say(...frames)
      const last = answers().at(-1)!
      expect([last.type, h2.errorName(last.payload.readUInt32BE(4))]).toEqual([h2.GOAWAY, reason])
      expect(server.ended).not.toBeNull()
      say([h2.PING, 0, 0, Buffer.alloc(8)])
      expect(answers()).toEqual([])
    },
  )

  it('who does not begin with the preface is no client', () => {
    const server = end('server')
    server.http2.receive(Buffer.from('GET / HTTP/1.1\r\n\r\n'))
    expect(server.ended).toBe('this is not HTTP/2')
  })

  it('too long headers end their call alone, and the next headers are still understood', () => {
    const { say, answers, server } = greeted()
    const long = encodeHeaders(Array.from({ length: 10 }, (_, i) => [`${i}`, 'a'.repeat(1_620)]))
    say([h2.HEADERS, h2.END_HEADERS, 1, long], [h2.HEADERS, h2.END_HEADERS, 3, REQUEST])
    expect(answers().map(({ type, stream }) => [type, stream])).toEqual([[h2.RST_STREAM, 1]])
    expect(server.streams.map(({ stream }) => stream.id)).toEqual([3])
  })

  it('more data than a stream takes ends that stream', () => {
    const { say, answers } = greeted(stream => stream.sendData(Buffer.alloc(1_000_000), false))
    say([h2.HEADERS, h2.END_HEADERS, 1, REQUEST])
    for (let i = 0; i < 65; i++) say([h2.DATA, 0, 1, Buffer.alloc(16_384)])
    expect(answers().at(-1)).toMatchObject({ type: h2.RST_STREAM, stream: 1, payload: uint32(3) })
  })
})
