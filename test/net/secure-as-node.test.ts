/** What a program sees of TLS and HTTP/2 on Node's sockets and on ours: the same events, errors and settings. */
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import type net from 'node:net'
import { pipeline } from 'node:stream'
import tls from 'node:tls'
import { describe, expect, it } from 'vitest'
import { connectTls, createServer, netOn, serve } from '../../src/stack/socket/net/net.ts'
import { closedPort, Log, type Socket, thrown, watch } from '../support/socket/compare-net.ts'
import { compareWorlds, IDENTITY, listen, names, type Scenario, stack, stop, TRUST } from './worlds.ts'

/** One address is asked for; the types of TLS do not know the option. */
const ONE = { autoSelectFamily: false } as tls.ConnectionOptions

function watchSecure(log: Log, who: string, socket: tls.TLSSocket): tls.TLSSocket {
  watch(log, who, socket as Socket)
  return socket.on('secureConnect', () => log.add(who, 'secureConnect', socket.getProtocol()))
}

const scenarios: Record<string, Scenario> = {
  'a connection of TLS, by name': async ({ tlsConnect, served }, log) => {
    const server = served(
      tls.createServer(IDENTITY, socket => {
        log.add('server', { ...names(socket), remotePort: 0 })
        socket.end('hello')
      }),
    )
    const port = await listen(log, server)
    const lookup = ((_name: string, _options: object, callback: (...args: unknown[]) => void) =>
      process.nextTick(callback, null, '127.0.0.1', 4)) as unknown as net.LookupFunction
    const client = tlsConnect({ ...TRUST, port, host: 'stack.test', lookup, ...ONE })
    watchSecure(log, 'client', client)
    log.add('client', client.connecting, client.pending, client.readyState)
    client.on('connect', () => log.add('client', client.connecting, names(client)))
    client.on('data', data => log.add('client', String(data)))
    await once(client, 'close')
    await stop(server)
  },

  'allowHalfOpen, onread, and the server of a socket': async ({ tlsConnect, served }, log) => {
    const server = served(tls.createServer({ ...IDENTITY, allowHalfOpen: true }))
    server.on('connection', socket => log.add('server', (socket as { server?: unknown }).server === server))
    const port = await listen(log, server)
    const callback = (size: number, buffer: Buffer): boolean => {
      log.add('client', buffer.toString('latin1', 0, size))
      setImmediate(() => client.resume())
      return size < 4
    }
    const options = { allowHalfOpen: true, onread: { buffer: Buffer.alloc(4), callback } }
    const client = tlsConnect({ ...TRUST, port, host: '127.0.0.1', ...options })
    client.on('end', () => setImmediate(() => client.end('after the end')))
    const [peer] = await once(server, 'secureConnection')
    peer.end('0123456789')
    log.add('server', String(Buffer.concat(await peer.toArray())))
    await stop(server)
  },

  'https over a socket that is given, as a tunnel': async ({ net, served, secureAgent }, log) => {
    const server = served(https.createServer(IDENTITY, (_request, response) => response.end()))
    const socket = net.connect(await listen(log, server), '127.0.0.1')
    await once(socket, 'connect')
    const options = { ...TRUST, host: '127.0.0.1', port: 9, socket, agent: secureAgent() }
    const [response] = await once(https.get(options), 'response')
    log.add('client', response.resume().statusCode)
    await stop(server)
  },

  'nothing listens': async ({ tlsConnect }, log) => {
    const port = await closedPort(log)
    const client = watchSecure(log, 'client', tlsConnect({ port, host: '127.0.0.1' }))
    await new Promise(resolve => client.once('close', resolve))
  },

  'the peer says nothing, and the time is over': async ({ tlsConnect, net }, log) => {
    const server = net.createServer(socket => socket.on('error', () => {}).resume())
    const port = await listen(log, server)
    const client = tlsConnect({ port, host: '127.0.0.1', timeout: 50 })
    // On a busy machine the time may be over once before the connection is there. It then starts anew.
    await once(client, 'connect')
    await once(watchSecure(log, 'client', client), 'timeout')
    await new Promise(resolve => client.once('close', resolve).destroy())
    await stop(server)
  },

  'the peer ends before the handshake': async ({ tlsConnect, net }, log) => {
    const server = net.createServer(socket => socket.once('data', () => socket.end()))
    const port = await listen(log, server)
    const client = watchSecure(log, 'client', tlsConnect({ port, host: '127.0.0.1' }))
    await new Promise(resolve => client.once('close', resolve))
    await stop(server)
  },

  'a reset while the server writes more than fits': async ({ tlsConnect, served }, log) => {
    const server = served(tls.createServer(IDENTITY))
    const port = await listen(log, server)
    const accepted = once(server, 'secureConnection')
    const client = tlsConnect({ ...TRUST, port, host: '127.0.0.1' })
    const [socket] = (await accepted) as [tls.TLSSocket]
    const closed = new Promise(resolve => socket.once('close', resolve))
    let errors = 0
    socket.on('error', () => errors++)
    socket.write(Buffer.alloc(16 * 1024 * 1024))
    await once(client, 'data')
    client.destroy()
    await closed
    for (let i = 0; i < 5; i++) await new Promise(resolve => setImmediate(resolve))
    log.add('server', errors)
    await stop(server)
  },

  'a reset during the handshake, and one later': async ({ tlsConnect, net, served }, log) => {
    const server = served(
      tls.createServer(IDENTITY, socket => {
        socket.on('error', () => {}).resume()
        socket.write('x')
      }),
    )
    const port = await listen(log, server)
    const fronts: net.Socket[] = []
    // Passes on everything, or nothing.
    const front = net.createServer(socket => {
      fronts.push(socket.on('error', () => {}))
      if (fronts.length === 1) socket.once('data', () => socket.resetAndDestroy())
      else pipeline(socket, net.connect(port, '127.0.0.1'), socket, () => {})
    })
    const where = { ...TRUST, port: await listen(log, front), host: '127.0.0.1' }
    const early = watchSecure(log, 'early', tlsConnect(where))
    await new Promise(resolve => early.once('close', resolve))
    const late = watchSecure(log, 'late', tlsConnect(where))
    await once(late, 'data')
    fronts[1]!.resetAndDestroy()
    await new Promise(resolve => late.once('close', resolve))
    await stop(front)
    await stop(server)
  },

  'options that TLS refuses open nothing': async ({ tlsConnect, net }, log) => {
    let opened = 0
    const server = net.createServer(socket => {
      opened++
      socket.destroy()
    })
    const port = await listen(log, server)
    const where = { port, host: '127.0.0.1' }
    log.add(
      'client',
      thrown(() => tlsConnect({ ...where, ciphers: 'no-such-cipher' })),
    )
    log.add(
      'client',
      thrown(() => tlsConnect({ ...where, ...({ signal: 'none' } as object) })),
    )
    // One that does come: whoever had opened a connection before would have come first.
    await once(net.connect(where), 'close')
    log.add('server', opened)
    await stop(server)
  },

  'a signal ends a connection of TLS': async ({ tlsConnect, net }, log) => {
    const server = net.createServer(socket => socket.on('error', () => {}).resume())
    const port = await listen(log, server)
    const aborting = new AbortController()
    const client = tlsConnect({ port, host: '127.0.0.1', ...({ signal: aborting.signal } as object) })
    watchSecure(log, 'client', client)
    await once(client, 'connect')
    aborting.abort()
    await new Promise(resolve => client.once('close', resolve))
    await stop(server)
  },

  'TLS on a socket that connects later': async ({ net, served }, log) => {
    const server = served(tls.createServer(IDENTITY, socket => socket.end('hello')))
    const port = await listen(log, server)
    const below = new net.Socket()
    const client = watchSecure(log, 'client', tls.connect({ ...TRUST, socket: below }))
    client.on('data', data => log.add('client', String(data)))
    below.connect(port, '127.0.0.1')
    await new Promise(resolve => client.once('close', resolve))
    await stop(server)
  },

  'agent: false, where everybody uses such an agent': async ({ served, agent }, log) => {
    const server = served(http.createServer((request, response) => response.end(request.headers.connection)))
    const port = await listen(log, server)
    const before = http.globalAgent
    http.globalAgent = agent()
    try {
      const request = http.get({ port, host: '127.0.0.1', agent: false })
      const [response] = (await once(request, 'response')) as [http.IncomingMessage]
      response.on('data', data => log.add('client', response.statusCode, String(data)))
      await once(response, 'close')
    } finally {
      http.globalAgent = before
    }
    await stop(server)
  },

  'HTTP/2 in clear: the session, its names and its end': async ({ net, served }, log) => {
    const server = served(
      http2.createServer((request, response) => {
        log.add('server', request.socket.remoteAddress, request.method)
        response.write('one ')
        setImmediate(() => response.end('two'))
      }),
    )
    const ended = once(server, 'session').then(([session]) => once(session as http2.Http2Session, 'close'))
    const port = await listen(log, server)
    const session = http2.connect('http://127.0.0.1', {
      createConnection: () => net.connect(port, '127.0.0.1'),
    })
    for (let i = 0; i < 3; i++) {
      const request = session.request()
      request.on('data', data => log.add('client', String(data)))
      await once(request, 'end')
    }
    log.add('client', session.socket.remoteAddress, session.encrypted)
    session.close(() => log.add('client', 'closed'))
    await Promise.all([once(session, 'close'), ended])
    await stop(server)
  },
}

compareWorlds(scenarios)

const isConnection = (state: unknown): boolean =>
  typeof state === 'object' && state !== null && 'urgentAhead' in state

/** Settings of all connections that are open, as the stack has them. */
async function settings(): Promise<unknown[]> {
  const open = [...stack().runtime.streams].filter(({ bottom }) => isConnection(bottom.state))
  return Promise.all(open.map(stream => stream.ioctl('tcp.set', {})))
}

describe('settings reach the connection below', () => {
  it('HTTP/2 does without Nagle’s algorithm at both ends', async () => {
    const server = serve(http2.createServer(), createServer(stack()))
    const sessions = once(server, 'session')
    const port = await listen(new Log(), server)
    const session = http2.connect('http://127.0.0.1', {
      createConnection: () => netOn(stack()).connect(port, '127.0.0.1'),
    })
    await Promise.all([once(session, 'connect'), sessions])
    expect(await settings()).toMatchObject([{ noDelay: true }, { noDelay: true }])
    session.close()
    await once(session, 'close')
    await stop(server)
  })

  it('noDelay, keepAlive, ref and unref of a socket of TLS', async () => {
    const server = serve(tls.createServer(IDENTITY), createServer(stack(), { noDelay: true }).unref())
    const port = await listen(new Log(), server)
    const accepted = once(server, 'secureConnection')
    const client = connectTls(stack(), { ...TRUST, port, host: '127.0.0.1' })
    await once(client.resume(), 'secureConnect')
    const [peer] = (await accepted) as [tls.TLSSocket]
    expect(await settings()).toMatchObject([{ noDelay: false }, { noDelay: true }])
    client.setNoDelay(true).setKeepAlive(true, 30_000)
    expect(await settings()).toMatchObject([
      { noDelay: true, keepAlive: true, keepIdleMs: 30_000 },
      { noDelay: true, keepAlive: false },
    ])
    expect(stack().refs()).toBe(2)
    client.unref()
    expect(stack().refs()).toBe(1)
    client.ref()
    expect(stack().refs()).toBe(2)
    client.end()
    peer.resume().end()
    await Promise.all([once(client, 'close'), once(peer, 'close')])
    await stop(server)
  })
})
