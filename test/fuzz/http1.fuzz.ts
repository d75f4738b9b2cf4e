/** The balancer's HTTP/1 against Node's parser, llhttp: whatever is passed on must be one message there, and end at the same byte. */
import { createRequire } from 'node:module'
import { HttpRequest } from '../../src/features/balancer/service/requests/http-request.ts'
import { parseResponse } from '../../src/features/balancer/service/requests/http-response.ts'
import type { HttpBody } from '../../src/node/services/http1/http-body.ts'
import { endToEnd, readAuthority, readTarget } from '../../src/node/services/socks/http-targets.ts'
import { readAddressed, readGreeting } from '../../src/node/services/socks/socks-messages.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import type { FuzzTarget } from './target.ts'

interface Parser {
  [callback: number]: () => number
  initialize(kind: number, resource: object): void
  execute(bytes: Buffer): number | Error
  close(): void
}
const { HTTPParser } = createRequire(import.meta.url)('_http_common') as {
  HTTPParser: (new () => Parser) & Record<'REQUEST' | 'RESPONSE' | 'kOnMessageComplete', number>
}

/** In seeds, `|` stands for CR and LF. */
const seed = (text: string): Uint8Array =>
  Uint8Array.from(Buffer.from(text.replaceAll('|', '\r\n'), 'latin1'))
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')

/** Cuts a message where the balancer does. */
function split(input: Uint8Array): readonly [head: string, rest: Uint8Array] | null {
  const head = /^[\s\S]*?\n\r?\n/.exec(textOf(input))?.[0]
  return head === undefined ? null : [head, input.subarray(head.length)]
}

/** @returns the bytes of a body that are passed on, when they arrive in pieces of at most `step` bytes */
function passed(body: HttpBody, bytes: Uint8Array, step: number): Buffer {
  const parts: Uint8Array[] = []
  for (let at = 0; at < bytes.length && !body.isComplete && !body.isMalformed;) {
    const end = body.pass(bytes, at, Math.min(bytes.length, at + step))
    assert(end + body.dropped > at || body.isMalformed, 'a body does not advance')
    parts.push(bytes.subarray(at, end))
    at = end + body.dropped
  }
  return Buffer.concat(parts)
}

/** @param read - makes the head that is passed on, and a new reader of the body */
function check(
  kind: number,
  read: () => { text: string; body: HttpBody },
  rest: Uint8Array,
  random: Random,
): string {
  const { text, body } = read()
  const content = passed(body, rest, rest.length)
  assert(content.equals(passed(read().body, rest, 1 + random.below(5))), 'the body depends on how it is cut')
  assert(/^(?:[^\0\r\n]+\r\n)+\r\n$/.test(text), 'a line of the head is malformed')
  const state = `${body.framing.kind} ${body.isComplete ? 'over' : body.isMalformed ? 'broken' : 'open'}`
  if (body.kind === 'decoded') return `${state}, decoded`
  const message = Buffer.concat([Buffer.from(text, 'latin1'), content])
  const parser = new HTTPParser()
  let ends = 0
  parser.initialize(kind, {})
  parser[HTTPParser.kOnMessageComplete] = () => 0 * ends++
  const first = parser.execute(message.subarray(0, -1))
  assert(ends === 0, 'llhttp sees an earlier end')
  const last = first instanceof Error ? first : parser.execute(message.subarray(-1))
  parser.close()
  if (last instanceof Error) return `${state}, ${(last as NodeJS.ErrnoException).code}`
  assert(ends === (body.isComplete ? 1 : 0), 'llhttp sees another end')
  return state
}

function request(input: Uint8Array, random: Random): string {
  const [head, rest] = split(input) ?? []
  if (head === undefined) return 'no head'
  const read = (): HttpRequest => HttpRequest.read(head, '10.0.0.1') as HttpRequest
  const made = HttpRequest.read(head, '10.0.0.1')
  if ('why' in made) return made.why
  if (made.isTunnel || made.upgrades) return 'tunnel'
  const hosts = made.text.match(/\r\nhost:/g)?.length ?? 0
  assert(hosts === 1 || (hosts === 0 && made.minor === 0), 'not one host')
  return check(HTTPParser.REQUEST, read, rest!, random)
}

function response(input: Uint8Array, random: Random): string {
  const [head, rest] = split(input) ?? []
  if (head === undefined) return 'no head'
  const asked = HttpRequest.read(
    `GET / HTTP/1.${random.below(2)}\r\nhost: a\r\n\r\n`,
    '10.0.0.1',
  ) as HttpRequest
  const made = parseResponse(asked, head)
  if (made?.kind !== 'final') return made?.kind ?? 'refused'
  assert(!made.keepsClient || made.body.framing.kind !== 'rest', 'a body without an end keeps its connection')
  return check(HTTPParser.RESPONSE, () => parseResponse(asked, head) as typeof made, rest!, random)
}

/** A greeting and a request of SOCKS5; or the target and the fields of a request to the HTTP proxy, a line each. */
function proxy(input: Uint8Array): string {
  const bytes = Buffer.from(input)
  const greeting = readGreeting(bytes)
  if (greeting === null) return 'short'
  if (greeting.kind !== 'other') {
    const rest = bytes.subarray(greeting.size)
    const asked = readAddressed(rest)
    assert(asked !== null || rest.length < 262, 'a request of SOCKS has no end')
    assert(greeting.size + (asked?.size ?? 0) <= bytes.length, 'more is read than came')
    assert(
      asked?.to == null || readAddressed(rest.subarray(0, asked.size - 1)) === null,
      'a part counts as whole',
    )
    return `socks ${greeting.kind} ${asked?.to === null ? 'unknown' : Math.min(asked?.size ?? 0, 30)}`
  }
  const [url = '', ...fields] = textOf(input).split('\n')
  const target = readTarget(url)
  const to = target?.to ?? readAuthority(url)
  assert(to === null || (/^[^\s/@]+$/.test(to.host) && to.port > 0 && to.port < 65_536), 'no destination')
  assert(target === null || /^\/[\x21-\xff]*$/.test(target.path), 'a path that would break its line')
  const kept = endToEnd(fields.slice(fields.length % 2))
  assert(kept.length % 2 === 0, 'a name lost its value')
  assert(
    kept.every((name, i) => i % 2 === 1 || !/^(connection|proxy-authorization)$/i.test(name)),
    'a field of this hop passes',
  )
  return `http ${target !== null} ${to !== null} ${Math.min(kept.length, 10)}`
}

const CHUNKS = '2 ; a="b;\\"";c|hi|0000a|0123456789|0|X-Sum: 1||'

export const targets: readonly FuzzTarget[] = [
  {
    name: 'balancer-request',
    seeds: [
      `POST /a?b HTTP/1.1|Host: a:80|Transfer-Encoding: chunked||${CHUNKS}GET / HTTP/1.1||`,
      'PUT http://[::1]/a HTTP/1.1|Host: a|Content-Length: 2, 2|Connection: close, content-length||hi|',
      'POST / HTTP/1.1|Host: a|Content-Length: 5|Xransfer-Encoding: chunked||0||',
      'OPTIONS * HTTP/1.0\nConnection: keep-alive\nContent-Length: 1\nContent-Length: 1\n\nx',
      'GET / HTTP/1.1|Host:|Connection: upgrade|Upgrade: chat|Via: 1.1 a||',
    ].map(seed),
    run: request,
  },
  {
    name: 'balancer-response',
    seeds: [
      `HTTP/1.1 200 OK|Transfer-Encoding: gzip, chunked||${CHUNKS}`,
      'HTTP/1.1 200|Transfer-Encoding : identity|Transfer-Encoding:| chunked||2  |hi|0||',
      'HTTP/1.0 200 OK\nServer : a|\tb|Content-Length: 2, 2|Connection: keep-alive||hi',
      'HTTP/1.1 204 No Content|Content-Length: 2||hi',
      'HTTP/1.1 304 Same|Transfer-Encoding: chunked||',
      'HTTP/1.1 103 Early|Link: </a>||',
    ].map(seed),
    run: response,
  },
  {
    name: 'proxy',
    seeds: [
      '\x05\x01\0\x05\x01\0\x01\x0a\0\0\x07\0\x50hi',
      '\x05\x02\x02\0\x05\x01\0\x03\x05[::1]\x01\xbb',
      `\x05\x01\0\x05\x01\0\x04${'\x01'.repeat(18)}`,
      'http://u:p@a.test:81/b?c#d\nConnection\nx, host\nX\n1\nHost\na\nProxy-Authorization\nb',
      '[fe80::1%25eth0]:443',
    ].map(seed),
    run: proxy,
  },
]
