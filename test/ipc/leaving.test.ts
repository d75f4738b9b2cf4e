/** What a program wrote before it left arrives: its socket to the node may close with something unread, and its process may be gone before the receiver reads. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import * as P from '../../src/stack/ipc/protocol.ts'
import { createSocket } from '../../src/stack/socket/index.ts'
import type { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { until } from '../support/until.ts'
import { FAR, frame, hello, NEAR, Pair } from './programs.ts'

const SIZE = 300_000
const reason = missing('shim')

let pair: Pair
const closers: (() => void)[] = []
afterEach(async () => {
  for (const close of closers.splice(0)) close()
  await pair.finish()
})

/** A server at the far end that reads nothing before it is told to. */
class Receiver {
  readonly port: number
  private readonly connections: TcpConnection[] = []
  bytes = 0
  how: string | null = null

  constructor() {
    const listener = TcpListener.open(pair.far.runtime, { port: 0, address: '0.0.0.0' })
    this.port = listener.local.port
    listener.onConnection = () => {
      for (let c = listener.accept(); c !== null; c = listener.accept()) this.connections.push(c)
    }
    closers.push(() => {
      for (const each of this.connections) each.close()
      listener.close()
    })
  }

  connected(): Promise<void> {
    return until(() => this.connections.length === 1, 'the connection')
  }

  /** @returns what came, and how it ended */
  async read(): Promise<string> {
    await this.connected()
    const connection = this.connections[0]!
    connection.onReadable = () => {
      for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) freemsg(mp)
    }
    connection.onEnd = () => (this.how ??= 'end')
    connection.onClosed = reason => (this.how ??= reason)
    await until(() => this.how !== null, 'the end')
    return `${connection.bytesRead} bytes, ${this.how}`
  }
}

/** Sends datagrams to a port of the near node for as long as the test runs. */
function noiseTo(port: number): void {
  const socket = createSocket(pair.far, 'udp4')
  const timer = setInterval(() => socket.send(Buffer.alloc(1_000), port, NEAR, () => {}), 1)
  closers.push(() => {
    clearInterval(timer)
    socket.close()
  })
}

const program = (mapped: boolean, port: number, leave: string): string => `
  import { attach } from 'putnext/ipc'
  import { createSocket } from 'putnext/dgram'
  import { netOn } from 'putnext/net'
  const client = await attach(process.argv.at(-1), { mapped: ${mapped} })
  createSocket(client, 'udp4').bind(7000)
  const socket = netOn(client).connect(${port}, '${FAR}')
  socket.write(Buffer.alloc(${SIZE}))
  socket.end(async () => { ${leave} })`

describe.skipIf(reason !== '')(titleWithSkipReason('ipc: a program leaves', reason), () => {
  it('frames of a client that closed with answers unread are taken to the last', async () => {
    pair = await Pair.start()
    const receiver = new Receiver()
    const socket = connect(pair.path).on('error', () => {})
    // It never reads: the kernel tells the node of that, beside the data.
    socket.write(Buffer.concat([hello, frame(1, P.CONNECT, 0, { address: FAR, port: receiver.port })]))
    await until(() => pair.near.ipc!.counters.accepted === 1)
    const data = Array.from({ length: 10 }, () => frame(1, P.DATA, 0, Buffer.alloc(SIZE / 10)))
    await new Promise(resolve => socket.write(Buffer.concat([...data, frame(1, P.CLOSE, 0)]), resolve))
    socket.destroy()
    expect(await receiver.read()).toBe(`${SIZE} bytes, end`)
  })

  it('what a killed program wrote arrives, as from a kernel; a reset follows if it died in the middle of a message', async () => {
    pair = await Pair.start()
    const data = frame(1, P.DATA, 0, Buffer.alloc(1_000))
    for (const [last, how] of [
      [frame(1, P.SHUTDOWN, 0), '1000 bytes, end'],
      [data, '2000 bytes, end'],
      [data.subarray(0, 500), '1000 bytes, reset'],
      [data.subarray(0, 5), '1000 bytes, reset'],
    ] as const) {
      const receiver = new Receiver()
      const open = frame(1, P.CONNECT, 0, { address: FAR, port: receiver.port })
      const socket = connect(pair.path).on('error', () => {})
      socket.write(Buffer.concat([hello, open, data]))
      await receiver.connected()
      socket.end(last)
      expect(await receiver.read()).toBe(how)
    }
  })

  it('a program that sends nonsense is reset', async () => {
    pair = await Pair.start()
    const receiver = new Receiver()
    const open = frame(1, P.CONNECT, 0, { address: FAR, port: receiver.port })
    const socket = connect(pair.path).on('error', () => {})
    socket.write(Buffer.concat([hello, open, frame(1, P.DATA, 0, Buffer.alloc(1_000))]))
    await receiver.connected()
    socket.end(frame(1, 4_711, 0))
    expect(await receiver.read()).toContain('reset')
  })

  for (const mapped of [false, true])
    for (const leave of ['await client.close()', 'process.exit()'])
      it(`by ${leave}${mapped ? ', mapped' : ''}: all of it arrives, though nobody reads before`, async () => {
        pair = await Pair.start(mapped ? { mapped } : {})
        const receiver = new Receiver()
        noiseTo(7000)
        const words = ['--input-type=module', '-e', program(mapped, receiver.port, leave), pair.path]
        const [code] = await once(spawn(process.execPath, words, { stdio: 'inherit' }), 'close')
        expect(code).toBe(0)
        expect(await receiver.read()).toBe(`${SIZE} bytes, end`)
      })
})
