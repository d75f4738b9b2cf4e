import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import type { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'
import { ok, textOf, WEB, WebClient, WebServer, writeAll } from './http-servers.ts'

let farm: FarmWorld
let client: Node
let front: Node

beforeEach(async () => {
  farm = new FarmWorld()
  await farm.begin()
})
afterEach(async () => {
  await farm.world.end()
})

type Answer = ConstructorParameters<typeof WebServer>[1]

/** Servers, a balancer and a client. @param answer - what each server does */
async function begin(count: number, answer: (name: string) => Answer, more = {}): Promise<WebServer[]> {
  const servers: WebServer[] = []
  const backends: string[] = []
  for (let i = 1; i <= count; i++) {
    const node = await farm.add(`s${i}`, serverAddress(i))
    servers.push(new WebServer(node, answer(`s${i}`)))
    backends.push(serverAddress(i))
  }
  const balancer = { address: VIRTUAL, port: WEB, protocol: 'http', backends, ...more }
  front = await farm.add('front', '10.0.0.201', { services: { balancer } } as object)
  client = await farm.add('client', '10.0.0.202')
  await farm.world.run(1_000)
  return servers
}

const bodies = (text: string): string[] => text.split(/HTTP\/1\.1 [\s\S]*?\r\n\r\n/).slice(1)

describe('requests of HTTP/1', () => {
  it('of one connection go to one backend after the other', async () => {
    const servers = await begin(3, name => () => ok(name))
    const one = new WebClient(client)
    for (let i = 0; i < 6; i++) {
      one.get('/')
      await farm.world.run(20)
    }
    const names = bodies(one.take())
    expect(names).toHaveLength(6)
    expect(new Set(names.slice(0, 3))).toEqual(new Set(['s1', 's2', 's3']))
    expect(names.slice(3)).toEqual(names.slice(0, 3))
    expect(servers[0]!.heads[0]).toBe(
      'GET / HTTP/1.1\r\nhost: farm\r\nx-forwarded-for: 10.0.0.202\r\nforwarded: for=10.0.0.202\r\nvia: 1.1 putnext\r\n',
    )
    const [view] = front.balancer!.status().farms
    expect(view!.backends.map(({ connections, requests }) => [connections, requests])).toEqual([
      [0, 2],
      [0, 2],
      [0, 2],
    ])
    one.connection.close()
  })

  it('that come all at once are answered in order', async () => {
    await begin(3, () => head => ok(/GET (\S+)/.exec(head)![1]!))
    const one = new WebClient(client)
    one.say(Array.from({ length: 50 }, (_, i) => `GET /${i} HTTP/1.1\r\nhost: farm\r\n\r\n`).join(''))
    await farm.world.run(1_000)
    expect(bodies(one.take())).toEqual(Array.from({ length: 50 }, (_, i) => `/${i}`))
    one.connection.close()
  })

  it('whose backend dies are answered by another one, if they may run twice', async () => {
    const waiting: string[] = []
    const answer =
      (name: string): Answer =>
      (_, body) => {
        if (waiting.length === 2) return ok(`${name} ${body}`)
        waiting.push(name)
        return null
      }
    await begin(3, answer, { checkMs: 100 })
    const [put, post] = [new WebClient(client), new WebClient(client)]
    put.say('PUT /a HTTP/1.1\r\nhost: farm\r\ncontent-length: 5\r\n\r\nhello')
    await farm.world.run(10)
    post.say('POST /a HTTP/1.1\r\nhost: farm\r\ncontent-length: 5\r\n\r\nhello')
    await farm.world.run(10)
    for (const name of waiting) await farm.world.kill(name)
    await farm.world.run(1_000)
    expect(bodies(put.take())[0]).toMatch(/^s\d hello$/)
    expect(post.take()).toMatch(
      /^HTTP\/1.1 502 Bad Gateway[\s\S]*the server went away, and may have done this POST\n$/,
    )
    expect(front.balancer!.counters).toMatchObject({ 'requests-answered': 1, 'requests-failed': 1 })
    put.connection.close()
  })

  it('find nobody, and are told so', async () => {
    await begin(1, () => () => ok('x'), { checkMs: 100 })
    await farm.world.kill('s1')
    await farm.world.run(500)
    const one = new WebClient(client)
    one.get('/')
    await farm.world.run(100)
    expect(one.text).toMatch(/^HTTP\/1.1 503 Service Unavailable\r\n[\s\S]*no server is healthy\n$/)
    expect(one.end).toBe('end')
  })

  it('carry large bodies both ways, in chunks too', async () => {
    const large = 'x'.repeat(3_000_000)
    const chunked = `2dc6c0\r\n${large}\r\n0\r\n\r\n`
    await begin(2, () => (_, body) => `HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${body}`)
    const one = new WebClient(client)
    const head = 'POST /a HTTP/1.1\r\nhost: farm\r\ntransfer-encoding: chunked\r\n\r\n'
    one.say(head + chunked)
    await farm.world.run(3_000)
    expect(bodies(one.take())[0] === chunked).toBe(true)
    one.get('/')
    await farm.world.run(100)
    expect(one.text).toMatch(/^HTTP\/1.1 200 OK/)
    one.connection.close()
  })

  it('that upgrade keep their backend for good', async () => {
    const answer: Answer = (head, _, connection) => {
      if (!/^connection: upgrade\r\nupgrade: chat/m.test(head)) return ok('no')
      connection.onReadable = () => {
        const bytes = Buffer.alloc(100)
        connection.write(bytes.subarray(0, connection.fill(bytes, 0, 100)))
      }
      return 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n'
    }
    await begin(2, () => answer)
    const one = new WebClient(client)
    one.get('/', 'connection: keep-alive, Upgrade\r\nupgrade: chat\r\n')
    await farm.world.run(20)
    expect(one.take()).toMatch(/^HTTP\/1.1 101 /)
    one.say('GET / HTTP/1.1\r\n\r\n')
    await farm.world.run(20)
    expect(one.take()).toBe('GET / HTTP/1.1\r\n\r\n')
    one.connection.close()
    await farm.world.run(20)
    expect(front.balancer!.status().farms[0]!.backends.map(each => each.connections)).toEqual([0, 0])
  })

  it('of HTTP/1.0 stay such, and have a connection each unless they ask to keep it', async () => {
    const [server] = await begin(1, () => () => ok('x'))
    for (const [more, end] of [
      ['', 'end'],
      ['connection: keep-alive\r\n', null],
    ] as const) {
      const one = new WebClient(client)
      one.say(`GET / HTTP/1.0\r\n${more}\r\n`)
      await farm.world.run(100)
      expect(one.text).toMatch(/^HTTP\/1.1 200 OK\r\n[\s\S]*\r\n\r\nx$/)
      expect(one.text).toContain(`connection: ${end === null ? 'keep-alive' : 'close'}`)
      expect(one.end).toBe(end)
      expect(server!.heads.at(-1)).toMatch(/^GET \/ HTTP\/1.0\r\n[\s\S]*via: 1.0 putnext\r\n$/)
      one.connection.close()
    }
    expect(server!.connections).toBeGreaterThanOrEqual(2)
  })

  it('may have lines that end with LF alone, as typed by hand; the backend gets them as they should be', async () => {
    const [server] = await begin(1, () => (_, body) => ok(`got ${body}`))
    const one = new WebClient(client)
    one.say(
      '\nPOST /a HTTP/1.1\nHost: farm\nX: 1\nContent-Length: 5\n\nhelloGET /b HTTP/1.1\r\nhost: farm\r\n\r\n',
    )
    await farm.world.run(100)
    expect(bodies(one.take())).toEqual(['got hello', 'got '])
    expect(server!.heads.map(head => head.split('\r\n').slice(0, 3))).toEqual([
      ['POST /a HTTP/1.1', 'host: farm', 'x: 1'],
      ['GET /b HTTP/1.1', 'host: farm', 'x-forwarded-for: 10.0.0.202'],
    ])
    one.connection.close()
  })

  const NEXT = 'GET /next HTTP/1.1\r\nhost: a\r\n\r\n'
  const post = (fields: string, body = ''): string => `POST / HTTP/1.1\r\nhost: a\r\n${fields}\r\n${body}`
  const CHUNKED = 'transfer-encoding: chunked\r\n'

  it.each([
    ['no host', 'GET / HTTP/1.1\r\n\r\n', '400', 'a request needs one Host field'],
    ['two hosts', 'GET / HTTP/1.0\r\nhost: a\r\nhost: b\r\n\r\n', '400', 'a request needs one Host field'],
    ['nonsense', 'nonsense\r\n\r\n', '400', 'this is not an HTTP/1 request'],
    ['a length, and chunks', post(`content-length: 1\r\n${CHUNKED}`), '400', 'body ends'],
    ['chunks, and a length', post(`${CHUNKED}content-length: 1\r\n`), '400', 'body ends'],
    ['two lengths', post('content-length: 1\r\ncontent-length: 2\r\n'), '400', 'body ends'],
    ['two lengths in one', post('content-length: 1, 2\r\n'), '400', 'body ends'],
    ['a length with a sign', post('content-length: +1\r\n'), '400', 'body ends'],
    [
      'a length behind a byte that only some take for a space',
      post('content-length: \xa01\r\n'),
      '400',
      'ends',
    ],
    ['an encoding without a name', post('transfer-encoding:\r\ncontent-length: 1\r\n'), '400', 'body ends'],
    ['two encodings, one without a name', post(`transfer-encoding:\r\n${CHUNKED}`), '400', 'body ends'],
    ['chunks in HTTP/1.0', `POST / HTTP/1.0\r\n${CHUNKED}\r\n`, '400', 'body ends'],
    ['a chunk that is none', post(CHUNKED, 'xyz\r\n'), '400', 'does not match its headers'],
    ['a last chunk with LF alone', post(CHUNKED, '0\r\n\n'), '400', 'does not match its headers'],
    ['a chunk with LF alone', post(CHUNKED, '1\nx\r\n0\r\n\r\n'), '400', 'does not match its headers'],
    [
      'a chunk with LF in its extension',
      post(CHUNKED, '1;\nx\r\n0\r\n\r\n'),
      '400',
      'does not match its headers',
    ],
    ['a line that goes on', 'GET / HTTP/1.1\r\nhost: a\r\n b: c\r\n\r\n', '400', 'not an HTTP/1 request'],
    ['a space before the colon', post('content-length : 1\r\n'), '400', 'not an HTTP/1 request'],
    ['a tab before the colon', post('transfer-encoding\t: chunked\r\n'), '400', 'not an HTTP/1 request'],
    ['one LF alone', post('x: 1\ncontent-length: 1\r\n'), '400', 'not an HTTP/1 request'],
    ['two LF alone', post('x: 1\n\nGET /within HTTP/1.1\r\n'), '400', 'not an HTTP/1 request'],
    ['one CR and LF', 'GET / HTTP/1.1\nhost: a\r\nx: 1\n\n', '400', 'not an HTTP/1 request'],
    ['CR and LF at the end alone', 'GET / HTTP/1.1\nhost: a\n\r\n', '400', 'not an HTTP/1 request'],
    ['a CR alone', post('x: 1\rcontent-length: 1\r\n'), '400', 'not an HTTP/1 request'],
    ['a CR alone among LF', 'GET / HTTP/1.1\nhost: a\rx: 1\n\n', '400', 'not an HTTP/1 request'],
    ['two CR', 'GET / HTTP/1.1\r\r\nhost: a\r\n\r\n', '400', 'not an HTTP/1 request'],
    ['a head without end', `GET /${'x'.repeat(40_000)} HTTP/1.1\r\n\r\n`, '431', 'too long'],
  ])('with %s are refused with the reason, and what follows is not read', async (_, text, status, why) => {
    // It takes all that could be a request, also with other ends of lines.
    let passed = ''
    const node = await farm.add('s9', serverAddress(9))
    const listener = TcpListener.open(node.runtime, { port: WEB })
    listener.onConnection = () => {
      for (let one = listener.accept(); one !== null; one = listener.accept()) {
        const connection = one
        connection.onReadable = () => {
          passed += textOf(connection)
        }
        connection.onClosed = () => connection.close()
      }
    }
    await begin(0, () => () => null, { backends: [serverAddress(9)] })
    const one = new WebClient(client)
    one.say(text + NEXT)
    await farm.world.run(100)
    expect(one.text).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*${why}`))
    expect(one.text.match(/HTTP\/1.1 /g)).toHaveLength(1)
    expect(one.end).toBe('end')
    // Of a body, what came before the fault; nobody takes that for the whole.
    expect(passed.replace(/^POST [\s\S]*?\r\n\r\n/, '')).toMatch(/^(?:0\r\n|1;?)?$/)
  })
})

describe('answers of HTTP/1', () => {
  it.each([
    ['LF alone', 'HTTP/1.1 200 OK\nX: 1\nContent-Length: 2\n\nhi'],
    // As from a small server whose script writes the rest.
    ['both', 'HTTP/1.1 200 OK\r\nx: 1\ncontent-length: 2\n\nhi'],
  ])('may have lines that end with %s: clients get them as they should be', async (_, answer) => {
    const [server] = await begin(1, () => () => answer)
    const one = new WebClient(client)
    for (const times of [1, 2]) {
      one.get('/')
      await farm.world.run(100)
      expect(one.take()).toBe('HTTP/1.1 200 OK\r\nx: 1\r\ncontent-length: 2\r\n\r\nhi')
      expect(server!.heads).toHaveLength(times)
    }
    one.connection.close()
  })

  it.each([
    ['a CR alone', 'HTTP/1.1 200 OK\r\nx: 1\rcontent-length: 2\r\n\r\nhi'],
    ['two lengths', 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\ncontent-length: 1\r\n\r\nhi'],
    ['a length and chunks', 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\ntransfer-encoding: chunked\r\n\r\nhi'],
    ['another protocol that nobody asked for', 'HTTP/1.1 101 Switching Protocols\r\nupgrade: x\r\n\r\n'],
  ])('with %s are not passed on', async (_, answer) => {
    await begin(1, () => () => answer)
    const one = new WebClient(client)
    one.get('/')
    await farm.world.run(100)
    expect(one.text).toMatch(
      /^HTTP\/1.1 502 Bad Gateway\r\n[\s\S]*the answer of the server is not HTTP\/1\n$/,
    )
    expect(one.end).toBe('end')
  })

  it('lose the padding of their chunks, and for a client of HTTP/1.0 the chunks', async () => {
    const head = 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n'
    await begin(1, () => () => `${head}2  \r\nhi\r\n1\t;a\r\n!\r\n0 \r\nx: 1\r\n\r\n`)
    const [one, old] = [new WebClient(client), new WebClient(client)]
    one.get('/')
    old.say('GET / HTTP/1.0\r\nconnection: keep-alive\r\n\r\n')
    await farm.world.run(100)
    expect([one.text, one.end]).toEqual([`${head}2\r\nhi\r\n1;a\r\n!\r\n0\r\nx: 1\r\n\r\n`, null])
    expect([old.text, old.end]).toEqual(['HTTP/1.1 200 OK\r\nconnection: close\r\n\r\nhi!', 'end'])
    one.connection.close()
  })

  it('and requests may be idle for idleMs, and no longer', async () => {
    const sizes = [300_000, 3_000_000]
    const streams: TcpConnection[] = []
    const answer: Answer = (head, body, connection) => {
      const size = Number(/^GET \/(\d+)/.exec(head)?.[1])
      if (size > 0) return ok('x'.repeat(size))
      if (body !== '') return ok(body)
      streams.push(connection)
      return 'HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n1'
    }
    await begin(1, () => answer, { idleMs: 200_000, check: 'none' })
    const [events, upload] = [new WebClient(client), new WebClient(client)]
    events.get('/events')
    upload.say('POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\na')
    const paused = sizes.flatMap(size =>
      ['', 'connection: close\r\n'].map(more => {
        const one = new WebClient(client)
        one.connection.onReadable = null
        one.get(`/${size}`, more)
        return one
      }),
    )
    await farm.world.run(190_000)
    writeAll(streams[0]!, '2')
    upload.say('b')
    for (const one of paused)
      one.connection.onReadable = () => {
        one.text += textOf(one.connection)
      }
    await farm.world.run(190_000)
    expect(paused.map(one => bodies(one.text)[0]?.length)).toEqual(sizes.flatMap(size => [size, size]))
    expect([bodies(events.text), events.end, bodies(upload.text)]).toEqual([['12'], null, ['ab']])
    await farm.world.run(11_000)
    expect(events.end).toBe('ERR_CONN_RESET')
  })

  it('that come unasked answer nobody', async () => {
    await begin(1, () => head => (head.startsWith('GET /a') ? ok('a') + ok('more') : ok('b')))
    const one = new WebClient(client)
    one.say(`GET /a HTTP/1.1\r\nhost: a\r\n\r\nGET /b HTTP/1.1\r\nhost: a\r\n\r\n`)
    await farm.world.run(100)
    expect(bodies(one.take())).toEqual(['a', 'b'])
    one.connection.close()
  })
})
