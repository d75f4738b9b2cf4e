/** The HTTP proxy between real sockets: what the server gets, and what the client gets back. */
import { once } from 'node:events'
import http from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { serveProxy } from './proxy.ts'

const origin = http.createServer(async (request, response) => {
  if (request.url === '/events') return response.flushHeaders()
  if (request.url === '/nothing') return void request.socket.destroy()
  if (request.url === '/cut') return void response.write('half', () => request.socket.destroy())
  if (request.url === '/open') {
    served = request.socket
    return void served.write('HTTP/1.0 200 OK\r\n\r\nhalf')
  }
  const { method, url, rawHeaders } = request
  response.setHeader('set-cookie', ['a=1', 'b=2'])
  response.end(`<${method} ${url} ${rawHeaders.join(' ')} ${await text(request)}>`)
})
const dialled: string[] = []
let upstream: Socket
let served: Socket
const proxy = createServer({ allowHalfOpen: true }, client => {
  void serveProxy(
    client.on('error', () => {}),
    async ({ host, port }) => {
      dialled.push(`${host} ${port}`)
      if (host === 'refusing') throw new StackError('ERR_CONN_REFUSED', 'nothing listens')
      upstream = connect({
        host: '127.0.0.1',
        port: (origin.address() as AddressInfo).port,
        allowHalfOpen: true,
      })
      return upstream
    },
  )
})

beforeAll(() => Promise.all([origin, proxy].map(server => once(server.listen(0, '127.0.0.1'), 'listening'))))
afterAll(() => {
  origin.closeAllConnections()
  for (const server of [origin, proxy]) server.close()
})

/** Here `|` stands for CR and LF. */
function report(words: string): Socket {
  dialled.length = 0
  const client = connect((proxy.address() as AddressInfo).port, '127.0.0.1')
  client.write(words.replaceAll('|', '\r\n'))
  return client
}

describe('service/socks: the HTTP proxy', () => {
  it('sends requests of one connection to their own hosts, and answers in order', async () => {
    const got = await text(
      report(
        'GET http://a/x/../%7e?q HTTP/1.1|Host: a|Proxy-Connection: keep-alive|Connection: x|X: 1|Y: 2||' +
          'POST http://u:p@[::1]:81 HTTP/1.1|Transfer-Encoding: chunked||2|hi|0||' +
          'POST http://b/ HTTP/1.0||',
      ),
    )
    expect(dialled).toEqual(['a 80', '::1 81', 'b 80'])
    expect(got.replace(/ Connection [\w-]+/g, '').match(/<.*?>/g)).toEqual([
      '<GET /x/../%7e?q Host a Y 2 >',
      '<POST / Host [::1]:81 Transfer-Encoding chunked hi>',
      '<POST / Host b Content-Length 0 >',
    ])
    expect(got).toContain('set-cookie: a=1\r\nset-cookie: b=2\r\n')
  })

  it('opens a tunnel, also for bytes that were sent early', async () => {
    const got = await text(report('CONNECT a:443 HTTP/1.1||GET /in HTTP/1.0||'))
    expect(dialled).toEqual(['a 443'])
    expect(got).toMatch(/^HTTP\/1.1 200 Connection established\r\n\r\nHTTP\/1.1 200 OK[\s\S]*<GET \/in {2}>$/)
  })

  it.each([
    ['GET /path HTTP/1.1||', /^HTTP\/1.1 400 [\s\S]*this is a proxy/],
    ['GET http://a:65536/ HTTP/1.1||', /^HTTP\/1.1 400 /],
    ['CONNECT a HTTP/1.1||', /^HTTP\/1.1 400 /],
    ['GET http://refusing/ HTTP/1.1||', /^HTTP\/1.1 502 [\s\S]*nothing listens/],
    ['CONNECT refusing:1 HTTP/1.1||', /^HTTP\/1.1 502 [\s\S]*nothing listens/],
    ['GET http://a/nothing HTTP/1.1||', /^HTTP\/1.1 502 /],
    // Without the last chunk, the client knows that something is missing.
    ['GET http://a/cut HTTP/1.1||', /^HTTP\/1.1 200 [\s\S]*\r\n\r\n(4\r\nhalf\r\n)?$/],
  ])('answers %j and ends', async (words, wanted) => {
    expect(await text(report(words))).toMatch(wanted)
  })

  const OPEN = ['GET http://a/open HTTP/1.0||', 'CONNECT a:80 HTTP/1.1||GET /open HTTP/1.0||']

  it.each(OPEN.flatMap(words => ['server', 'client'].map(side => [side, words])))(
    'passes a reset of the %s on, in the middle of %j',
    async (side, words) => {
      const client = report(words)
      let got = ''
      client.on('data', bytes => (got += bytes))
      await until(() => got.endsWith('half'))
      const [from, to] = side === 'server' ? [served, client] : [client, served]
      from.resetAndDestroy()
      await expect(once(to, 'end')).rejects.toMatchObject({ code: 'ECONNRESET' })
    },
  )

  it('answers a client that has ended its side, and passes that end on', async () => {
    const client = report('GET http://a/ HTTP/1.1|Host: a||').end()
    expect(await text(client)).toMatch(/^HTTP\/1.1 200 [\s\S]*<GET \/ Host a/)
    expect(upstream.writableEnded).toBe(true)
  })

  it('resets a client that could not see otherwise that chunks are missing', async () => {
    const client = report('GET http://a/events HTTP/1.0||')
    await once(client, 'data')
    upstream.destroy()
    await expect(once(client, 'end')).rejects.toMatchObject({ code: 'ECONNRESET' })
  })

  it('passes a head on at once, and leaves the server when the client has gone', async () => {
    const client = report('GET http://a/events HTTP/1.1||')
    expect(String(await once(client, 'data'))).toMatch(/^HTTP\/1.1 200 /)
    client.destroy()
    await once(upstream, 'close')
  })
})
