/** The kernel's TCP below our connections, against programs of plain node:net. */
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { freePort } from '../../../test/support/free-port.ts'
import { Plain } from '../../../test/support/kernel/plain.ts'
import { until } from '../../../test/support/until.ts'
import type { StackError } from '../base/errors.ts'
import { missing, skipFor } from '../host/testing/requirements.ts'
import { createAgent, createServer, serve } from '../socket/net/net.ts'
import { TcpConnection } from '../socket/tcp/connection.ts'
import { TcpListener } from '../socket/tcp/listener.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import type { ModuleInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { CloseReason } from '../transport/close-reason.ts'
import { type KernelHost, kernelHost } from './host.ts'

let host: KernelHost
let plain: Plain

beforeEach(() => {
  host = kernelHost({ arenaBytes: 8 * 1024 * 1024, poison: true })
  plain = new Plain()
})

afterEach(async () => {
  await host.close()
  plain.close()
  host.runtime.arena.assertWhole()
})

/** Takes all that waits, as text. */
function textOf(connection: TcpConnection): string {
  const into = Buffer.alloc(65_536)
  return into.toString('latin1', 0, connection.fill(into, 0, into.length))
}

/** Sends back whatever comes, as it lies; ends when the peer does. */
function echo(connection: TcpConnection): void {
  let held: Mblk | null = null
  const pump = (): void => {
    for (;;) {
      held ??= connection.getmsg()
      if (held === null || !connection.putmsg(held)) return
      held = null
    }
  }
  connection.onReadable = pump
  connection.onWritable = pump
  connection.onEnd = () => connection.shutdown()
  connection.onClosed = () => connection.close()
}

function collect(socket: NodeJS.ReadableStream): { text: string; ended: boolean } {
  const got = { text: '', ended: false }
  socket.on('data', (data: Buffer) => {
    got.text += data.toString('latin1')
  })
  socket.on('end', () => {
    got.ended = true
  })
  return got
}

async function listening(address: string): Promise<TcpListener> {
  const listener = TcpListener.open(host.runtime, { address, port: 0 })
  await until(() => listener.isOpen, 'listening')
  return listener
}

describe.each(['127.0.0.1', '::1'])('at %s', address => {
  if (address === '::1') beforeEach(context => skipFor(context, missing('::1')))

  it('a client of ours talks to a server of node:net, and both ends are told in order', async () => {
    const port = await plain.listen(address, socket => socket.pipe(socket))
    const connection = TcpConnection.connect(host.runtime, { address, port })
    let connected = false
    let text = ''
    const closed: (CloseReason | StackError | null)[] = []
    connection.onConnect = () => {
      connected = true
    }
    connection.onReadable = () => {
      text += textOf(connection)
    }
    connection.onClosed = (reason, error) => closed.push(reason, error)
    expect(connection.state).toBe('SYN-SENT')
    // What is written before it is established waits.
    connection.write(Buffer.from('hello'))
    await until(() => text === 'hello', 'the echo')
    expect(connected).toBe(true)
    expect(connection.state).toBe('ESTABLISHED')
    expect(connection.local.port).toBeGreaterThan(0)
    expect(connection.remote).toEqual({ address, family: address === '::1' ? 6 : 4, port })
    connection.shutdown()
    await until(() => connection.ended && closed.length > 0, 'the end')
    expect(closed).toEqual(['done', null])
    connection.close()
  })

  it('a client of node:net talks to a server of ours', async () => {
    const listener = await listening(address)
    expect(listener.local.address).toBe(address)
    const names: unknown[] = []
    listener.onConnection = () => {
      for (let c = listener.accept(); c !== null; c = listener.accept()) {
        names.push(c.remote)
        echo(c)
      }
    }
    const socket = await plain.connect(address, listener.local.port)
    const got = collect(socket)
    const port = socket.localPort
    socket.write('one')
    socket.end(' two')
    await until(() => got.ended, 'the echo and its end')
    expect(got.text).toBe('one two')
    expect(names).toEqual([{ address, family: address === '::1' ? 6 : 4, port }])
    listener.close()
  })
})

it('a listener of both families shows IPv4 peers with their IPv4 address', async () => {
  const listener = await listening('::')
  const socket = await plain.connect('127.0.0.1', listener.local.port)
  let connection: TcpConnection | null = null
  await until(() => (connection ??= listener.accept()) !== null, 'accepted')
  expect(connection!.remote).toEqual({ address: '127.0.0.1', family: 4, port: socket.localPort })
  expect(connection!.local.family).toBe(4)
  connection!.close()
})

it('half-close: after its own end a side still gets what the other sends', async () => {
  const port = await plain.listen('127.0.0.1', socket => {
    socket.on('end', () => setTimeout(() => socket.end('late'), 20)).resume()
  })
  const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
  let text = ''
  connection.onReadable = () => {
    text += textOf(connection)
  }
  connection.onConnect = () => connection.shutdown()
  await until(() => connection.state === 'FIN-WAIT-1', 'FIN-WAIT')
  expect(() => connection.write(Buffer.from('x'))).toThrow(/shut down/)
  await until(() => connection.ended, 'the end')
  expect(text).toBe('late')
  connection.close()
})

it('the peer ends first: this side goes on writing until it ends itself', async () => {
  const listener = await listening('127.0.0.1')
  let connection: TcpConnection | null = null
  listener.onConnection = () => {
    connection = listener.accept()
    connection!.onReadable = () => textOf(connection!)
  }
  const socket = await plain.connect('127.0.0.1', listener.local.port)
  const got = collect(socket)
  socket.end('x')
  await until(() => connection?.ended === true, 'their end')
  expect(connection!.state).toBe('CLOSE-WAIT')
  connection!.write(Buffer.from('still here'))
  await until(() => got.text === 'still here', 'data after it')
  expect(got.ended).toBe(false)
  connection!.shutdown()
  await until(() => got.ended, 'our end')
  connection!.close()
})

it('what is written before close still goes out, and then the end', async () => {
  let got: { text: string; ended: boolean } | null = null
  const port = await plain.listen('127.0.0.1', socket => {
    got = collect(socket)
  })
  const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
  connection.write(Buffer.from('last words'))
  connection.close()
  await until(() => got?.ended === true, 'the end')
  expect(got!.text).toBe('last words')
})

describe('what goes wrong', () => {
  const fate = (connection: TcpConnection): Promise<[CloseReason, StackError | null]> =>
    new Promise(resolve => {
      connection.onClosed = (reason, error) => resolve([reason, error])
    })

  it('nothing listens: refused', async () => {
    const port = await freePort()
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    const [reason, error] = await fate(connection)
    expect(reason).toBe('refused')
    expect(error?.code).toBe('ERR_CONN_REFUSED')
    expect(connection.state).toBe('CLOSED')
    connection.close()
  })

  it('the peer resets: reset, behind the data that came before', async () => {
    const port = await plain.listen('127.0.0.1', socket => {
      socket.write('before')
      setTimeout(() => socket.resetAndDestroy(), 30)
    })
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    let text = ''
    connection.onReadable = () => {
      text += textOf(connection)
    }
    const [reason, error] = await fate(connection)
    expect(text).toBe('before')
    expect(reason).toBe('reset')
    expect(error?.code).toBe('ERR_CONN_RESET')
    expect(() => connection.write(Buffer.from('x'))).toThrow(
      expect.objectContaining({ code: 'ERR_CONN_RESET' }),
    )
    connection.close()
  })

  it('a reset that arrives together with the last data is no orderly end', async () => {
    let far: net.Socket | undefined
    const port = await plain.listen('127.0.0.1', socket => (far = socket))
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    await until(() => far !== undefined && connection.state === 'ESTABLISHED')
    let text = ''
    connection.onReadable = () => (text += textOf(connection))
    connection.onEnd = () => connection.shutdown()
    far!.write('half')
    far!.resetAndDestroy()
    const [reason] = await fate(connection)
    expect([text, connection.ended, reason]).toEqual(['half', false, 'reset'])
    connection.close()
  })

  it('abort resets the peer at once, whatever it has not taken', async () => {
    const errors: unknown[] = []
    const port = await plain.listen('127.0.0.1', socket => {
      socket.resume().on('error', error => errors.push((error as NodeJS.ErrnoException).code))
    })
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    connection.onConnect = () => connection.abort()
    await until(() => errors.length > 0, 'the reset')
    expect(errors).toEqual(['ECONNRESET'])
  })

  it('abort sends the data of the same turn first', async () => {
    let got = { text: '' }
    const port = await plain.listen('127.0.0.1', socket => void (got = collect(socket.on('error', () => {}))))
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    connection.onConnect = () => {
      connection.write(Buffer.from('last words'))
      connection.abort()
    }
    await until(() => got.text === 'last words', 'the data')
  })

  it('RFC 2525 §2.17: closing with data that was not read resets the peer', async () => {
    const errors: unknown[] = []
    const port = await plain.listen('127.0.0.1', socket => {
      socket.write('never read')
      socket.resume().on('error', error => errors.push((error as NodeJS.ErrnoException).code))
    })
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    await until(() => connection.stream.top.count > 0, 'data')
    connection.close()
    await until(() => errors.length > 0, 'the reset')
    expect(errors).toEqual(['ECONNRESET'])
  })

  it('what was written goes before that reset, whether the program ended it or not', async () => {
    for (const ends of [false, true]) {
      const seen: string[] = []
      const port = await plain.listen('127.0.0.1', socket => {
        socket.write('never read')
        socket.on('data', data => seen.push(String(data)))
        socket.on('error', error => seen.push((error as NodeJS.ErrnoException).code!))
      })
      const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
      await until(() => connection.stream.top.count > 0, 'data')
      connection.write(Buffer.from('answer'))
      if (ends) connection.shutdown()
      connection.close()
      await until(() => seen.length > 0, 'the answer')
      expect(seen[0]).toBe('answer')
    }
  })

  it('abort right after an end closes the socket: the peer hears that nobody reads', async () => {
    const errors: unknown[] = []
    const port = await plain.listen('127.0.0.1', socket => {
      const asking = setInterval(() => socket.write('is anybody there?'), 1)
      socket.resume().on('error', error => {
        clearInterval(asking)
        errors.push((error as NodeJS.ErrnoException).code)
      })
    })
    const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
    connection.onConnect = () => {
      connection.shutdown()
      queueMicrotask(() => connection.abort())
    }
    await until(() => errors.length > 0, 'the reset')
    expect(errors[0]).toMatch(/^(EPIPE|ECONNRESET)$/)
  })

  it('the port is taken: told by onOpen, since Node tells it late', async () => {
    const port = await plain.listen('127.0.0.1', () => {})
    const listener = TcpListener.open(host.runtime, { address: '127.0.0.1', port })
    const error = await new Promise<StackError | null>(resolve => {
      listener.onOpen = resolve
    })
    expect(error?.code).toBe('ERR_ADDR_IN_USE')
    expect(listener.isOpen).toBe(false)
    listener.close()
  })

  it('connections beyond the backlog are reset, and counted', async () => {
    const listener = TcpListener.open(host.runtime, { address: '127.0.0.1', port: 0, backlog: 1 })
    await until(() => listener.isOpen, 'listening')
    const first = await plain.connect('127.0.0.1', listener.local.port)
    await until(() => host.counters['in-connections'] === 1, 'one waits')
    const second = net.connect(listener.local.port, '127.0.0.1')
    const errors: unknown[] = []
    second.resume().on('error', error => errors.push((error as NodeJS.ErrnoException).code))
    await until(() => errors.length > 0, 'the other is reset')
    expect(errors).toEqual(['ECONNRESET'])
    expect(first.destroyed).toBe(false)
    expect(host.counters['backlog-overflows']).toBe(1)
    // Nobody accepted it: it is reset.
    listener.close()
    await until(() => first.resume().destroyed, 'it too')
  })

  it('addresses and settings that cannot be are refused at once', async () => {
    const refused = (code: string): unknown => expect.objectContaining({ code })
    const connect = (more: object) => () =>
      TcpConnection.connect(host.runtime, { address: '127.0.0.1', port: 9, ...more } as never)
    expect(connect({ address: 'localhost' })).toThrow(refused('ERR_BAD_ADDRESS'))
    expect(connect({ port: -1 })).toThrow(refused('ERR_BAD_ARGUMENT'))
    expect(connect({ nonsense: 1 })).toThrow(refused('ERR_BAD_ARGUMENT'))
    expect(connect({ settings: { congestion: 'newreno' } })).toThrow(refused('ERR_NOT_SUPPORTED'))
    expect(connect({ settings: { ttl: 300 } })).toThrow(refused('ERR_BAD_ARGUMENT'))
    expect(host.runtime.streams.size).toBe(0)
  })
})

describe('settings', () => {
  it('those that Node has are taken over, the others refused; tcp.info is not to be had', async () => {
    const port = await plain.listen('127.0.0.1', () => {})
    const connection = TcpConnection.connect(host.runtime, {
      address: '127.0.0.1',
      port,
      settings: { noDelay: true, sendBytes: 65_536 },
    })
    expect(connection.settings).toMatchObject({ noDelay: true, sendBytes: 65_536 })
    connection.set({ keepAlive: true, keepIdleMs: 5_000 })
    expect(connection.settings.keepAlive).toBe(true)
    expect(() => connection.set({ cork: true })).toThrow(
      expect.objectContaining({ code: 'ERR_NOT_SUPPORTED' }),
    )
    expect(connection.settings.cork).toBe(false)
    expect(connection.info()).toBeNull()
    await expect(connection.stream.ioctl('tcp.info')).rejects.toMatchObject({ code: 'ERR_NOT_SUPPORTED' })
    await expect(connection.stream.ioctl('tcp.set', { noDelay: false })).resolves.toMatchObject({
      noDelay: false,
    })
    connection.abort()
  })
})

it('a module that is pushed on a connection sees what passes, both ways', async () => {
  const seen: string[] = []
  const note = (way: string, mp: Mblk): void => {
    if (mp.type === M_DATA) seen.push(way + Buffer.from(mp.dblk.bytes.subarray(mp.rptr, mp.wptr)).toString())
  }
  const look: ModuleInfo<null> = {
    name: 'look',
    hiwat: 65_536,
    lowat: 16_384,
    open: () => null,
    close: () => {},
    read: {
      put: (q, mp) => {
        note('up ', mp)
        putnext(q, mp)
      },
    },
    write: {
      put: (q, mp) => {
        note('down ', mp)
        putnext(q, mp)
      },
    },
  }
  const port = await plain.listen('127.0.0.1', socket => socket.pipe(socket))
  const connection = TcpConnection.connect(host.runtime, { address: '127.0.0.1', port })
  connection.stream.push(look)
  let text = ''
  connection.onReadable = () => {
    text += textOf(connection)
  }
  connection.write(Buffer.from('ping'))
  await until(() => text === 'ping', 'the echo')
  expect(seen).toEqual(['down ping', 'up ping'])
  connection.shutdown()
  await until(() => connection.ended, 'the end behind it')
  connection.close()
})

it('what comes in is answered within the callback that brought it', async () => {
  const listener = await listening('127.0.0.1')
  let writes = 0
  listener.onConnection = () => {
    const connection = listener.accept()!
    connection.onReadable = () => {
      for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
        freemsg(mp)
        connection.write(Buffer.from('a'))
        connection.write(Buffer.from('b'))
        writes = host.runtime.arena.copies.kernel.calls
        // Before the event loop comes to anything else.
        setImmediate(() => {
          writes = host.runtime.arena.copies.kernel.calls - writes
        })
      }
    }
  }
  const socket = await plain.connect('127.0.0.1', listener.local.port)
  const got = collect(socket)
  socket.write('x')
  await until(() => got.text === 'ab', 'the answer')
  await until(() => writes <= 1, 'the immediate')
  // Both messages, one write.
  expect(writes).toBe(1)
})

it('without options every call gives the same host, until it is closed', async () => {
  const one = kernelHost()
  expect(kernelHost()).toBe(one)
  expect(kernelHost({})).not.toBe(one)
  await one.close()
  expect(kernelHost()).not.toBe(one)
})

it('serves and asks HTTP, whose sockets want no delay and are kept alive', async () => {
  const server = serve(
    http.createServer((_request, response) => response.end('answer')),
    createServer(host, { keepAlive: true, keepAliveInitialDelay: 5_000 }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as net.AddressInfo
  const agent = createAgent(host, { keepAlive: true })
  const request = http.get({ host: '127.0.0.1', port, agent })
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  expect((await response.toArray()).join('')).toBe('answer')
  agent.destroy()
  await new Promise(resolve => server.close(resolve))
})
