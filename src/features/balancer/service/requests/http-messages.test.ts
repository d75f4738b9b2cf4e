/** What the other side gets of a request or a response, by RFC 9112. */
import { describe, expect, it } from 'vitest'
import { HttpBody } from '../../../../node/services/http1/http-body.ts'
import { HttpRequest } from './http-request.ts'
import { parseResponse } from './http-response.ts'

/** Here `|` stands for CR and LF. */
const head = (text: string): string => `${text}||`.replaceAll('|', '\r\n')
const shown = (text: string): string => text.trimEnd().replaceAll('\r\n', '|')
const POST = 'POST / HTTP/1.1|host: a'

describe('a request', () => {
  it.each([
    [`${POST}|Content-Length: 2|Content-Length: 2`, `${POST}|content-length: 2`],
    [`${POST}|Content-Length: 2, 00000000000000000002`, `${POST}|content-length: 2`],
    [`${POST}|Content-Length: 0`, `${POST}|content-length: 0`],
    [`${POST}|Content-Length: 2,`, '400'],
    [`${POST}|Content-Length: 9007199254740993`, '400'],
    [`${POST}|Transfer-Encoding: Chunked`, `${POST}|transfer-encoding: chunked`],
    [`${POST}|Transfer-Encoding: gzip, chunked`, '501'],
    [`${POST}|Transfer-Encoding: chunked, gzip`, '400'],
    [`${POST}|Transfer-Encoding: chunked, chunked`, '400'],
    [`${POST}|Transfer-Encoding: chunked\xa0`, '400'],
    [`${POST}|Transfer-Encoding: identity`, '400'],
    ['GET HTTP://b:81/c?d HTTP/1.1|Host: a', 'GET /c?d HTTP/1.1|host: b:81'],
    ['GET http://b?d HTTP/1.0', 'GET /?d HTTP/1.0|host: b'],
    ['OPTIONS http://b HTTP/1.1|Host: a', 'OPTIONS * HTTP/1.1|host: b'],
    ['OPTIONS * HTTP/1.1|Host: [::1]:80', 'OPTIONS * HTTP/1.1|host: [::1]:80'],
    ['GET / HTTP/1.2|Host:', 'GET / HTTP/1.1|host:'],
    ['GET / HTTP/1.0|Connection: upgrade|Upgrade: x', 'GET / HTTP/1.0'],
    ...['*', 'a/b', '/a#b', 'http://a@b/', 'http://a\\b/', 'http:///a', 'ftp://a/'].map(target => [
      `GET ${target} HTTP/1.1|Host: a`,
      '400',
    ]),
    ...['a b', 'a/b', 'a,b', 'a@b', 'a:b'].map(host => [`GET / HTTP/1.1|Host: ${host}`, '400']),
    ['GET / http/1.1|Host: a', '400'],
    ['GET / HTTP/2.0|Host: a', '505'],
  ])('%j becomes %j', (given, wanted) => {
    const request = HttpRequest.read(head(given), '10.0.0.1')
    const got =
      'why' in request ? request.status.slice(0, 3) : shown(request.text.split('x-forwarded-for')[0]!)
    expect(got).toBe(wanted)
  })

  it.each([
    ['2 ; x = y;z="a;\\"b"|hi|0|X-T: 1', true],
    ['00000000000000002|hi|0', true],
    ['2 |hi|0', false],
    ['2 2|hi|0', false],
    ['2;|hi|0', false],
    ['2;x="|hi|0', false],
    ['2;x=\0|hi|0', false],
    ['1000000000000|hi|0', false],
    ['0|GET / HTTP/1.1', false],
    ['0|Content-Length: 1', false],
    ['0|a: 1| b: 2', false],
  ])('with the chunks %j is valid: %s', (text, isValid) => {
    const bytes = Buffer.from(head(text), 'latin1')
    const body = new HttpBody({ kind: 'chunked' }, 'request')
    for (let at = 0; at < bytes.length; at++) body.pass(bytes, at, at + 1)
    expect([body.isComplete, body.isMalformed]).toEqual([isValid, !isValid])
  })
})

describe('a response', () => {
  const OK = 'HTTP/1.1 200 OK'
  const LENGTH = 'content-length: 3'

  it.each([
    [`${OK}|Server : old|Content-Length\t: 3`, `${OK}|server: old|${LENGTH}`, 'length', false],
    [`${OK}|X: a|\t b : c|${LENGTH}`, `${OK}|x: a b : c|${LENGTH}`, 'length', false],
    [`${OK}|Content-Length: 3, 3|X: \x01|${LENGTH}`, `${OK}|${LENGTH}|x: \x01`, 'length', true],
    [`HTTP/1.1 200|${LENGTH}`, `HTTP/1.1 200 |${LENGTH}`, 'length', true],
    [`HTTP/1.2  999 Denied|${LENGTH}`, `HTTP/1.1 999 Denied|${LENGTH}`, 'length', true],
    [`${OK}|Transfer-Encoding: identity`, `${OK}|connection: close`, 'rest', false],
    [`${OK}|Transfer-Encoding: gzip`, `${OK}|transfer-encoding: gzip|connection: close`, 'rest', false],
    [
      `${OK}|Transfer-Encoding: gzip|Transfer-Encoding: Chunked`,
      `${OK}|transfer-encoding: gzip, chunked`,
      'chunked',
      true,
    ],
    [`HTTP/1.1 204 No|${LENGTH}`, 'HTTP/1.1 204 No', 'length', false],
    [`HTTP/1.1 304 Same|${LENGTH}`, `HTTP/1.1 304 Same|${LENGTH}`, 'length', true],
    ['HTTP/1.1 304 Same|Content-Length: 1, 2', 'HTTP/1.1 304 Same', 'length', true],
  ])('%j becomes %j', (given, text, framing, keepsUpstream) => {
    const response = answer(given)
    if (response?.kind !== 'final') return expect.fail('it was refused')
    expect([shown(response.text), response.body.framing.kind, response.keepsUpstream]).toEqual([
      text,
      framing,
      keepsUpstream,
    ])
  })

  it.each([
    `${OK}|nonsense`,
    `${OK}| X: folded onto the status`,
    `${OK}|Content-Length: 3| 4`,
    `${OK}|Content-Length : 4|${LENGTH}`,
    `${OK}|Transfer-Encoding: identity|${LENGTH}`,
    `${OK}|Transfer-Encoding: chunked, gzip`,
    `${OK}|X: \0`,
    'HTTP/1.0 200 OK|Transfer-Encoding: chunked',
    'HTTP/1.1 2000',
  ])('%j is refused', given => expect(answer(given)).toBeNull())

  function answer(text: string): ReturnType<typeof parseResponse> {
    return parseResponse(
      HttpRequest.read(head('GET / HTTP/1.1|host: a'), '10.0.0.1') as HttpRequest,
      head(text),
    )
  }
})
