/** Our HTTP/2 and gRPC with those of others at the other end: node:http2 and @grpc/grpc-js. */
import { once } from 'node:events'
import http2 from 'node:http2'
import type { AddressInfo } from 'node:net'
import grpc from '@grpc/grpc-js'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { GrpcClient } from '../../../src/distributed/grpc/client.ts'
import { streamingHandler, unaryHandler } from '../../../src/distributed/grpc/exchange.ts'
import { GrpcServer } from '../../../src/distributed/grpc/server.ts'
import { GrpcError } from '../../../src/distributed/grpc/status.ts'
import { decode } from '../../../src/distributed/protobuf/decode.ts'
import { Encoder } from '../../../src/distributed/protobuf/encode.ts'
import { bytes, int64, make, messageType, string } from '../../../src/distributed/protobuf/fields.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { TcpListener } from '../../../src/stack/socket/index.ts'
import { freePort } from '../../support/free-port.ts'

const note = messageType('test.Note', { text: string(1), body: bytes(2), count: int64(3) })
type Note = typeof note.none
const echo = { path: '/test.Notes/Echo', request: note, response: note }
const refuse = { path: '/test.Notes/Refuse', request: note, response: note }
const count = { path: '/test.Notes/Count', request: note, response: note }

const host = kernelHost({})
afterAll(() => host.close())

function listen(): Promise<TcpListener> {
  const listener = TcpListener.open(host.runtime, { address: '127.0.0.1', port: 0 })
  return new Promise((resolve, reject) => {
    listener.onOpen = error => (error === null ? resolve(listener) : reject(error))
  })
}

/** As grpc-js writes and reads messages. */
const encoder = new Encoder()
const write = (value: Partial<Note>): Buffer => encoder.encode(note, value)
const read = (from: Buffer): Note => decode(note, Buffer.from(from)) as Note
const theirs = (path: string, requestStream: boolean, responseStream: boolean) => ({
  ...{ path, requestStream, responseStream },
  ...{
    requestSerialize: write,
    responseSerialize: write,
    requestDeserialize: read,
    responseDeserialize: read,
  },
})

const large = Buffer.alloc(3_000_000, 'large')

describe('interop/etcd/grpc: our server', () => {
  const server = new GrpcServer(
    [
      unaryHandler(echo, request => request),
      unaryHandler(refuse, ({ text }) =>
        Promise.reject(new GrpcError('NOT_FOUND', text || 'nothing – 100 %')),
      ),
      streamingHandler(count, exchange => {
        let total = 0n
        exchange.onRequest = ({ count }) => {
          total += count
          exchange.send({ count: total })
        }
        exchange.onRequestsEnd = () => exchange.end(null)
      }),
    ],
    { maxBytes: 4_000_000 },
  )
  let listener: TcpListener
  let place: string
  let client: grpc.Client
  beforeAll(async () => {
    listener = await listen()
    listener.onConnection = () => {
      for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept()) server.serve(tcp)
    }
    place = `127.0.0.1:${listener.local.port}`
    client = new grpc.Client(place, grpc.credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
    })
  })
  afterAll(() => {
    client.close()
    server.close()
    listener.close()
  })

  const ask = (path: string, request: Partial<Note>): Promise<Note> =>
    new Promise((resolve, reject) =>
      client.makeUnaryRequest(path, write, read, request, (error, answer) =>
        error === null ? resolve(answer!) : reject(error),
      ),
    )

  it('answers grpc-js, many calls at once and long ones', async () => {
    const calls = Array.from({ length: 200 }, (_, i) => ask(echo.path, { text: `note ${i}` }))
    expect((await Promise.all(calls)).map(({ text }) => text)).toEqual(calls.map((_, i) => `note ${i}`))
    expect((await ask(echo.path, { body: large })).body.length).toBe(large.length)
  })

  it('tells why it refuses', async () => {
    await expect(ask(refuse.path, {})).rejects.toMatchObject({ code: 5, details: 'nothing – 100 %' })
    await expect(ask('/test.Notes/Other', {})).rejects.toMatchObject({
      code: 12,
      details: 'unknown method Other for service test.Notes',
    })
    await expect(ask('/test.Other/Echo', {})).rejects.toMatchObject({
      code: 12,
      details: 'unknown service test.Other',
    })
    await expect(ask(echo.path, { body: Buffer.alloc(5_000_000) })).rejects.toMatchObject({ code: 8 })
    expect((await ask(echo.path, { text: 'it goes on' })).text).toBe('it goes on')
  })

  it('talks both ways in one call', async () => {
    const call = client.makeBidiStreamRequest(count.path, write, read)
    const totals: bigint[] = []
    call.on('data', (answer: Note) => totals.push(answer.count))
    for (const count of [1n, 2n, 3n]) call.write(make(note, { count }))
    call.end()
    const [status] = (await once(call, 'status')) as [grpc.StatusObject]
    expect([totals, status.code]).toEqual([[1n, 3n, 6n], 0])
  })

  /** @returns the headers of the response */
  async function post(session: http2.ClientHttp2Session, path: string): Promise<http2.IncomingHttpHeaders> {
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
    stream.resume().end(Buffer.alloc(5))
    return (await once(stream, 'response'))[0]
  }

  it.each([1_024, 0])('answers a client whose table of headers has %d bytes', async headerTableSize => {
    const session = http2.connect(`http://${place}`, { settings: { headerTableSize } })
    await once(session, 'localSettings')
    for (let i = 0; i < 2; i++) expect((await post(session, echo.path))[':status']).toBe(200)
    session.close()
  })

  it('sends an error message that needs several frames and ends with a space', async () => {
    const text = `${'%'.repeat(7_000)} `
    await expect(ask(refuse.path, { text })).rejects.toMatchObject({ code: 5, details: text })
  })

  it('answers node:http2, which compresses its headers', async () => {
    const session = http2.connect(`http://${place}`)
    for (const [type, status] of [
      ['application/grpc', 200],
      ['text/plain', 415],
      ['application/grpc', 200],
    ] as const) {
      const stream = session.request({
        ':method': 'POST',
        ':path': echo.path,
        'content-type': type,
        te: 'trailers',
      })
      stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, 3]), write({ text: 'a' })]))
      const [headers] = (await once(stream, 'response')) as [
        http2.IncomingHttpHeaders & { ':status': number },
      ]
      expect(headers[':status']).toBe(status)
      stream.resume()
      await once(stream, 'close')
    }
    session.close()
    await once(session, 'close')
  })
})

describe('interop/etcd/grpc: our client', () => {
  const server = new grpc.Server({ 'grpc.max_receive_message_length': -1 })
  let client: GrpcClient
  beforeAll(async () => {
    const service = {
      Echo: theirs(echo.path, false, false),
      Refuse: theirs(refuse.path, false, false),
      Count: theirs(count.path, true, true),
    }
    server.addService(service, {
      Echo: (call: { request: Note }, done: grpc.sendUnaryData<Note>) => done(null, call.request),
      Refuse: (_: unknown, done: grpc.sendUnaryData<Note>) =>
        done({ code: 9, details: 'not now: 50 % – later' }),
      Count: (call: grpc.ServerDuplexStream<Note, Note>) => {
        call.on('data', (request: Note) => call.write(request))
        call.on('end', () => call.end())
      },
    })
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      ),
    )
    client = await GrpcClient.connect(host, { address: '127.0.0.1', port })
  })
  afterAll(() => {
    client.close()
    server.forceShutdown()
  })

  it('asks grpc-js, many calls at once and long ones', async () => {
    const calls = Array.from({ length: 200 }, (_, i) => client.call(echo, { text: `note ${i}` }))
    expect((await Promise.all(calls)).map(({ text }) => text)).toEqual(calls.map((_, i) => `note ${i}`))
    expect((await client.call(echo, { body: large })).body.length).toBe(large.length)
  })

  it('hears why it is refused', async () => {
    await expect(client.call(refuse, {})).rejects.toMatchObject({
      status: 'FAILED_PRECONDITION',
      message: 'not now: 50 % – later',
    })
    await expect(client.call({ ...echo, path: '/test.Notes/Other' }, {})).rejects.toMatchObject({
      status: 'UNIMPLEMENTED',
    })
  })

  it('talks both ways in one call', async () => {
    const texts: string[] = []
    const end = await new Promise(resolve => {
      const call = client.open(count, { onAnswer: ({ text }) => void texts.push(text), onEnd: resolve })
      for (const text of ['a', 'b']) call.send({ text })
      call.sendEnd()
    })
    expect([texts, end]).toEqual([['a', 'b'], null])
  })

  it('moves to a new connection before its stream ids run out, while open calls go on', async () => {
    const texts: string[] = []
    let call!: ReturnType<typeof client.open<Note, Note>>
    const ended = new Promise(resolve => {
      call = client.open(count, { onAnswer: ({ text }) => void texts.push(text), onEnd: resolve })
    })
    const old = client['connection'].http2
    old['nextId'] = 0x7000_0000 - 5
    const calls = Array.from({ length: 10 }, (_, i) => client.call(echo, { text: `${i}` }))
    expect((await Promise.all(calls)).map(({ text }) => text).join('')).toBe('0123456789')
    expect([client['connection'].http2 === old, old.isClosed]).toEqual([false, false])
    call.send({ text: 'still open' }, true)
    expect([await ended, texts, old.isClosed, client.ended]).toEqual([null, ['still open'], true, null])
  })

  it('hears that the server is gone', async () => {
    const lonely = http2.createServer()
    lonely.listen(0, '127.0.0.1')
    await once(lonely, 'listening')
    lonely.on('session', session => setImmediate(() => session.destroy()))
    const other = await GrpcClient.connect(host, {
      address: '127.0.0.1',
      port: (lonely.address() as AddressInfo).port,
    })
    await expect(other.call(echo, {})).rejects.toMatchObject({ status: 'UNAVAILABLE' })
    lonely.close()
    const port = await freePort()
    await expect(GrpcClient.connect(host, { address: '127.0.0.1', port })).rejects.toMatchObject({
      code: 'ERR_CONN_REFUSED',
    })
  })
})
