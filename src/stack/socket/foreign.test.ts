/** A gateway's stack, as the sockets of a guest see it. In virtual time. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { icmpMessage, ipv4Packet, ipv6Packet, pattern } from '../../../test/support/inet/packets.ts'
import { TestLink } from '../../../test/support/inet/test-link.ts'
import { parseAddress } from '../base/address/address.ts'
import { milliseconds } from '../base/time.ts'
import { flat } from '../checks/testing/messages.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { enableForeignAddresses, type HeldSyn, windowRoom } from '../inet/foreign.ts'
import { InetStack } from '../inet/stack.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import { putnext } from '../streams/putnext.ts'
import { localOf, remoteOf, UdpEndpoint } from './endpoint.ts'
import { TcpConnection } from './tcp/connection.ts'
import { TcpListener } from './tcp/listener.ts'

function makeSide(host: number) {
  const t = makeTestRuntime({ seed: host })
  const stack = new InetStack(t.runtime)
  const link = new TestLink(t.runtime)
  stack.attachLink(link.stream, { name: 'tun0', addresses: [`10.0.2.${host}/24`, `fd00:2::${host}/64`] })
  const bring = (bytes: Uint8Array): void =>
    putnext(link.stream.bottom, messageFrom(t.arena, bytes, 0, bytes.length, 'edge')!)
  return { ...t, stack, sent: link.sent, bring }
}

let guest: ReturnType<typeof makeSide>
let gateway: typeof guest
let syns: HeldSyn[]
const listen = () =>
  enableForeignAddresses(gateway.stack).listen(syn => syns.push(Object.assign(syn, { onAbort: vi.fn() })), {
    heldMax: 2,
    holdMs: 20_000,
  })
let held: ReturnType<typeof listen>

function run(ms = 0): void {
  for (let passed = 0; passed <= ms; passed += 100) {
    for (const side of [guest, gateway]) side.advance(milliseconds(passed === 0 ? 1 : 100))
    while (guest.sent.length + gateway.sent.length > 0) {
      for (const { bytes } of guest.sent.splice(0)) gateway.bring(bytes)
      for (const { bytes } of gateway.sent.splice(0)) guest.bring(bytes)
      for (const side of [guest, gateway]) side.settle()
    }
  }
}

function accept(syn: HeldSyn): TcpConnection {
  let connection!: TcpConnection
  syn.accept(stream => {
    connection = TcpConnection.accepted(stream, null)
  })
  run()
  return connection
}

beforeEach(() => {
  guest = makeSide(100)
  gateway = makeSide(2)
  guest.stack.addRoute({ prefix: 'default', interface: 'tun0' })
  syns = []
  held = listen()
})

afterEach(() => {
  held.close()
  for (const side of [guest, gateway]) {
    side.stack.close()
    side.finish()
  }
})

describe.each([
  { family: 4, far: '192.0.2.7', own: '10.0.2.2', near: '10.0.2.100' },
  { family: 6, far: '2001:db8::7', own: 'fd00:2::2', near: 'fd00:2::100' },
] as const)('foreign addresses of IPv$family', ({ family, far, own, near }) => {
  function connect(options = {}): TcpConnection {
    const connection = TcpConnection.connect(guest.runtime, { address: far, port: 80, ...options })
    run()
    return connection
  }

  it('holds a repeated SYN, asks once, and sends no cookie', () => {
    gateway.stack.setTcp({ synCookies: 2 })
    const client = connect()
    run(8_000)
    expect(client.state).toBe('SYN-SENT')
    expect(syns).toMatchObject([{ local: client.remote, remote: client.local }])
    expect(accept(syns[0]!).local).toEqual(client.remote)
    syns[0]!.refuse()
    run(30_000)
    expect(client.state).toBe('ESTABLISHED')
    expect(syns[0]!.onAbort).not.toHaveBeenCalled()
  })

  it('accepts no valid cookie of another listener', () => {
    gateway.stack.setTcp({ synCookies: 2 })
    const listener = TcpListener.open(gateway.runtime, { port: 80 })
    TcpConnection.connect(guest.runtime, { address: own, port: 80 })
    guest.settle()
    gateway.bring(guest.sent.pop()!.bytes)
    listener.close()
    run()
    expect(gateway.stack.counters().tcp).toMatchObject({ 'passive-opens': 0, 'resets-out': 1 })
  })

  it('leaves ordinary listeners their own addresses only', () => {
    TcpListener.open(gateway.runtime, { port: 80 })
    const clients = [connect({ address: own }), connect(), connect({ address: own, port: 81 })]
    expect(clients.map(each => each.state)).toEqual(['ESTABLISHED', 'SYN-SENT', 'SYN-SENT'])
    expect(syns).toHaveLength(2)
  })

  it.each([
    [null, 'ERR_CONN_REFUSED'],
    ['net', 'ERR_NETWORK_UNREACHABLE'],
    ['host', 'ERR_HOST_UNREACHABLE'],
  ] as const)('answers many with %s: %s', (kind, code) => {
    for (let i = 0; i < 20; i++) {
      const client = connect()
      let seen: unknown
      client.onTrouble = error => (seen = error)
      client.onClosed = (_, error) => (seen = error)
      if (kind === null) syns[i]!.refuse()
      else syns[i]!.unreachable(kind)
      run()
      expect(seen).toMatchObject({ code })
    }
  })

  it('refuses beyond the bound, where dropped SYNs give way', () => {
    expect([connect(), connect(), connect()].map(each => each.closeReason)).toEqual([null, null, 'refused'])
    syns[0]!.drop()
    run(4_000)
    expect(connect().state).toBe('SYN-SENT')
    expect(held.counters).toMatchObject({ 'syn-held': 3, 'syn-held-full': 1 })
  })

  it('lets an abandoned attempt give way, and keeps one that is repeated', () => {
    const [waiting, abandoned] = [connect(), connect()]
    abandoned.abort()
    guest.settle()
    guest.sent.length = 0
    run(10_000)
    expect([waiting.state, connect().state]).toEqual(['SYN-SENT', 'SYN-SENT'])
    expect(syns.map(({ onAbort }) => vi.mocked(onAbort!).mock.calls.length)).toEqual([0, 1, 0])
  })

  it.each<[string, (syn: HeldSyn) => unknown]>([
    ['expires', () => run(21_000)],
    ['is accepted too late', accept],
    ['has its port used again', () => connect({ localPort: 5_000 })],
    ['loses its listener', () => held.close()],
    [
      'never completes',
      syn => {
        syn.accept(() => {})
        gateway.advance(milliseconds(70_000))
      },
    ],
  ])('reports an abandoned attempt that %s', (_, happen) => {
    connect({ localPort: 5_000 }).close()
    happen(syns[0]!)
    expect(syns[0]!.onAbort).toHaveBeenCalledOnce()
    expect(accept(syns[0]!)).toBeUndefined()
  })

  it('asks again for a port in TIME-WAIT', () => {
    for (const round of [0, 1]) {
      const client = connect({ localPort: 5_000 })
      expect(client.state).toBe('SYN-SENT')
      accept(syns[round]!).close()
      run()
      client.close()
      run(500)
    }
    expect(gateway.stack.counters().tcp!['time-wait-recycled']).toBe(1)
  })

  it('connects from a foreign address and port', () => {
    const listener = TcpListener.open(guest.runtime, { port: 80 })
    TcpListener.open(gateway.runtime, { port: 53 })
    TcpConnection.connect(gateway.runtime, { address: near, port: 80, localAddress: far, localPort: 53 })
    run()
    expect(listener.accept()!.remote).toEqual({ address: far, family, port: 53 })
  })

  it('follows the window, also if its update is lost', () => {
    const client = connect({ settings: { receiveBytes: 16_384 } })
    const server = accept(syns[0]!)
    server.onWritable = () => {
      for (let room = windowRoom(server.stream); room > 0; room = windowRoom(server.stream))
        server.write(new Uint8Array(room))
    }
    server.onWritable()
    for (let i = 0; i < 3; i++) {
      run(10_000)
      expect(client.fill(new Uint8Array(65_536), 0, 65_536)).toBeGreaterThan(8_000)
      expect(server.bytesWritten - client.bytesRead).toBeLessThanOrEqual(2_048)
      guest.settle()
      guest.sent.length = 0
    }
  })

  it('delivers fragmented datagrams of every port', () => {
    const ordinary = UdpEndpoint.open(gateway.runtime, { family: 6, bind: { port: 53 } })
    const every = UdpEndpoint.open(gateway.runtime, { family: 6, bind: { port: 0 } })
    enableForeignAddresses(gateway.stack).bindAllPorts(every.stream)
    const client = UdpEndpoint.open(guest.runtime, {
      family,
      bind: { port: 5_000 },
      connect: { address: far, port: 53 },
    })
    const seen: unknown[] = []
    every.onMessage = mp => {
      seen.push(flat(mp.cont!))
      freemsg(mp)
    }
    client.sendOwned(pattern(4_000), null, () => {})
    run()
    expect(seen).toEqual([pattern(4_000)])
    expect(ordinary.getmsg()).toBeNull()
  })

  it('hands an echo request over, and does not answer it', () => {
    const [source, destination] = [near, far].map(text =>
      parseAddress(text)!
        .words.flatMap(word => [24, 16, 8, 0].map(shift => (word >>> shift) & 0xff))
        .slice(family === 4 ? 12 : 0),
    ) as [number[], number[]]
    const message = icmpMessage(family, family === 4 ? 8 : 128, 0, pattern(20), source, destination)
    const fields = { source, destination, protocol: 1, nextHeader: 58 }
    const every = UdpEndpoint.open(gateway.runtime, { family: 6, bind: { port: 0 } })
    enableForeignAddresses(gateway.stack).bindAllPorts(every.stream)
    gateway.bring((family === 4 ? ipv4Packet : ipv6Packet)(message, fields))
    gateway.settle()
    expect(gateway.sent).toEqual([])
    const echo = every.getmsg()!
    expect([localOf(echo), remoteOf(echo), flat(echo.cont!)]).toEqual([
      parseAddress(far),
      parseAddress(near),
      message,
    ])
    freemsg(echo)
  })
})
