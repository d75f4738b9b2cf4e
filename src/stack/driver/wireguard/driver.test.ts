// @module-tag long
import { beforeEach, describe, expect, it } from 'vitest'
import {
  innerPacket,
  type OuterDatagram,
  outerEndpoint,
  peerSection,
  privateKeyOf,
  type TunnelMember,
  TunnelNetwork,
} from '../../../../test/support/driver/wireguard.ts'
import { putU16 } from '../../base/bytes.ts'
import { sumBytes } from '../../base/checksum.ts'
import { tryShim } from '../../host/shim.ts'
import { InetStack } from '../../inet/stack.ts'
import { TcpConnection } from '../../socket/tcp/connection.ts'
import { TcpListener } from '../../socket/tcp/listener.ts'
import { LOAD_PER_SECOND, SOURCE_PER_SECOND } from './cookies.ts'
import { COOKIE_REPLY, DATA, INITIATION, RESPONSE } from './messages.ts'
import { hasNativePath, nativeCipher } from './native.ts'
import type { TunnelPeer } from './peer.ts'
import { portableCipher } from './portable.ts'
import { decrypt, NOTHING } from './primitives.ts'
import { REJECT_AFTER_MESSAGES, REKEY_AFTER_MESSAGES, STAGED_PER_PEER } from './tunnel.ts'

const KEEPALIVE = 0
const AT_B = 'Endpoint = 192.0.2.2:51820'
const shim = tryShim()
const CIPHERS = [
  { way: 'portable', cipher: portableCipher },
  { way: 'native', cipher: hasNativePath(shim) ? nativeCipher(shim) : null },
]

const timesOf = (datagrams: OuterDatagram[]): number[] =>
  datagrams.map(({ atSeconds }) => Math.floor(atSeconds))
const peerOf = ({ link }: TunnelMember): TunnelPeer => [...link.tunnel.peers.values()][0]!
const flipped = (datagram: OuterDatagram, at: number): OuterDatagram => ({
  ...datagram,
  bytes: datagram.bytes.map((byte, i) => (i === at ? byte ^ 1 : byte)),
})

describe.each(CIPHERS)('wireguard/driver, with the $way cipher', ({ cipher }) => {
  let net: TunnelNetwork
  beforeEach(({ skip }) => {
    if (cipher === null) return skip('the native addon has no cipher')
    net = new TunnelNetwork(cipher)
    return () => net.time.finish()
  })

  /** Member 1 knows where member 2 is, but not the other way round. */
  const pair = (...more: string[]): [TunnelMember, TunnelMember] => [
    net.add(1, peerSection(2, AT_B, ...more)),
    net.add(2, peerSection(1)),
  ]

  function connected(): [TunnelMember, TunnelMember] {
    const [a, b] = pair()
    a.send(innerPacket(1, 2))
    b.send(innerPacket(2, 1))
    expect([a.take().length, b.take().length]).toEqual([1, 1])
    return [a, b]
  }

  it('passes up 64 packets at a time, however many one read of the socket brings', () => {
    const [a, b] = connected()
    const runs: number[] = []
    b.stream.onReadable = () => void runs.push(b.take().length)
    a.send(...Array.from({ length: 200 }, () => innerPacket(1, 2)))
    expect(runs).toEqual([64, 64, 64, 8])
  })

  it('reads a datagram that was reported while earlier ones waited', () => {
    const [a, b] = connected()
    let count = 0
    b.stream.onReadable = () => {
      if (count === 0) {
        b.carrier.arrived.push(net.from(1, DATA)[0]!)
        b.carrier.events.ready()
      }
      count += b.take().length
    }
    a.send(...Array.from({ length: 200 }, () => innerPacket(1, 2)))
    expect([count, b.carrier.arrived.length]).toEqual([200, 0])
  })

  it('§5.4.6: carries packets of all sizes in order, padded with zeros to 16 bytes but not beyond the MTU', () => {
    const [a, b] = pair()
    const packets = [20, 33, 48, 1_409, 1_420, 21].map(size => innerPacket(1, 2, size, 0xab))
    a.send(...packets, innerPacket(1, 2, 1_421), new Uint8Array(30), innerPacket(1, 3))
    expect(b.take()).toEqual(packets)
    expect(net.from(1, DATA).map(({ bytes }) => bytes.length - 32)).toEqual([32, 48, 48, 1_420, 1_420, 32])
    const plain = decrypt(
      peerOf(b).current!.keys.receive,
      new Uint8Array(12),
      net.from(1, DATA)[0]!.bytes.subarray(16),
      NOTHING,
    )
    expect([...plain!.subarray(20)]).toEqual(new Array(12).fill(0))
    expect(Buffer.concat(net.sent.map(({ bytes }) => bytes)).includes(Buffer.alloc(8, 0xab))).toBe(false)
    expect(a.counters).toMatchObject({ 'tx-bad-packet': 2, 'tx-no-peer': 1, handshakes: 1 })
  })

  it('drops its own datagram that is routed back into it, but not that of another host', () => {
    const a = net.add(1, peerSection(2, AT_B, 'AllowedIPs = 192.0.2.2'))
    net.add(2, peerSection(1))
    a.send(innerPacket(1, 2))
    const own = net.from(1, DATA)[0]!
    for (const { bytes } of [own, own, flipped(own, 4)]) {
      const packet = innerPacket(1, 2, 28 + bytes.length)
      packet.set([17, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2, 0xca, 0x6c, 0xca, 0x6c, 0, 0, 0, 0, ...bytes], 9)
      a.send(packet)
    }
    expect(a.counters).toMatchObject({ 'tx-loop': 2, 'tx-packets': 2 })
    expect(net.events.filter(({ name }) => name === 'tunnel.loop')).toMatchObject([
      { text: expect.stringContaining('the machine routes the endpoint 192.0.2.2 to this node') },
    ])
  })

  it('§5.2: needs the same preshared key at both ends, and names the peer that does not answer', () => {
    const a = net.add(1, peerSection(2, AT_B, `PresharedKey = ${privateKeyOf(7)}`))
    const b = net.add(2, peerSection(1, `PresharedKey = ${privateKeyOf(8)}`))
    a.send(innerPacket(1, 2))
    net.advance(6)
    expect([b.take(), a.counters['handshake-invalid']]).toEqual([[], 2])
    expect(net.events).toMatchObject([
      { name: 'wireguard.no-answer', text: expect.stringContaining('wg1.conf:4') },
    ])
    const right = net.add(2, peerSection(1, `PresharedKey = ${privateKeyOf(7)}`))
    net.advance(6)
    expect(right.take()).toHaveLength(1)
  })

  it("blames the host's network, not the keys, if the host could not send the handshake", () => {
    const a = net.add(1, peerSection(2, AT_B))
    const described = () => a.stream.bottom.info.describe!(a.link)
    a.send(innerPacket(1, 2))
    a.link.failed('tx', 'ENETUNREACH')
    net.advance(6)
    const { text } = net.events.find(({ name }) => name === 'wireguard.no-answer')!
    expect([text.includes('ENETUNREACH'), text.includes('keys')]).toEqual([true, false])
    expect(described()).toMatchObject({ hasHandshake: false })
    const b = net.add(2, peerSection(1))
    net.advance(6)
    expect([b.take().length, described()]).toMatchObject([1, { hasHandshake: true }])
  })

  it('§5.1: stays silent for strangers, replays and damaged initiations', () => {
    const [, b] = connected()
    const initiation = net.from(1, INITIATION)[0]!
    net.advance(1)
    const before = net.sent.length
    net.inject(
      { ...initiation, from: outerEndpoint('192.0.2.66') },
      flipped(initiation, 50),
      flipped(initiation, 1),
    )
    net.inject({ ...initiation, bytes: new Uint8Array(0) })
    net.add(3, peerSection(2, AT_B)).send(innerPacket(3, 2))
    expect(net.sent.length).toBe(before + 1)
    expect(b.counters).toMatchObject({ 'handshake-replayed': 1, 'handshake-bad-mac': 1, 'rx-malformed': 2 })
    expect(b.counters).toMatchObject({ 'handshake-unknown-peer': 1, 'endpoint-changes': 0 })
  })

  it('§5.4.5: a responder sends nothing with a session before the initiator has used it', () => {
    const [a, b] = pair()
    net.passes = ({ bytes }) => bytes[0] !== DATA
    a.send(innerPacket(1, 2))
    b.send(innerPacket(2, 1))
    expect(net.from(2, DATA)).toEqual([])
    net.passes = () => true
    a.send(innerPacket(1, 2))
    expect([a.take().length, net.from(2, INITIATION)]).toEqual([1, []])
  })

  it('connects when both initiate at once', () => {
    const a = net.add(1, peerSection(2, AT_B))
    const b = net.add(2, peerSection(1, 'Endpoint = 192.0.2.1:51820'))
    net.passes = () => false
    a.send(innerPacket(1, 2))
    b.send(innerPacket(2, 1))
    net.passes = () => true
    net.inject(...net.sent)
    expect([a.take().length, b.take().length]).toEqual([1, 1])
  })

  it('§5.4.6: takes data out of order, but neither twice nor changed, and moves for neither', () => {
    const [a, b] = connected()
    net.passes = () => false
    a.send(innerPacket(1, 2, 40, 1), innerPacket(1, 2, 40, 2))
    const [first, second] = net.sent.slice(-2) as [OuterDatagram, OuterDatagram]
    const elsewhere = outerEndpoint('192.0.2.66')
    const changed = [4, 8, 20, first.bytes.length - 1].map(at => ({ ...flipped(first, at), from: elsewhere }))
    net.inject(...changed, second, first, { ...second, from: elsewhere })
    expect(b.take().map(packet => packet[30])).toEqual([2, 1])
    expect(b.counters).toMatchObject({
      'rx-no-session': 1,
      'rx-bad-tag': 3,
      'rx-replayed': 1,
      'endpoint-changes': 0,
    })
  })

  it('§2.1: follows a peer that roams, also to the other family', () => {
    const [a, b] = connected()
    a.carrier.endpoint = outerEndpoint('2001:db8::1', 4_000)
    a.send(innerPacket(1, 2))
    b.send(innerPacket(2, 1))
    expect([net.sent.at(-1)!.to, a.take().length]).toEqual(['[2001:db8::1]:4000', 1])
  })

  it('§2: routes by the longest prefix, and takes from a peer only its own addresses', () => {
    const hub = net.add(
      1,
      peerSection(2, AT_B, 'AllowedIPs = 0.0.0.0/0'),
      peerSection(3, 'Endpoint = 192.0.2.3:51820'),
      peerSection(4),
    )
    const [b, c] = [net.add(2, peerSection(1)), net.add(3, peerSection(1))]
    hub.send(...[3, 77, 2, 3, 4].map(to => innerPacket(1, to)))
    expect([b, c].map(member => member.take().map(packet => packet[19]))).toEqual([
      [77, 2],
      [3, 3],
    ])
    b.send(innerPacket(77, 1), innerPacket(3, 1))
    c.send(innerPacket(3, 1), innerPacket(77, 1), innerPacket(3, 1).fill(9, 2, 3))
    expect(hub.take().map(packet => packet[15])).toEqual([77, 3])
    expect(hub.counters).toMatchObject({
      'rx-source-not-allowed': 2,
      'rx-bad-packet': 1,
      'tx-no-endpoint': 1,
    })
  })

  it('§6.4: repeats an initiation every 5 s, keeps the newest packets, and gives up after 90 s', () => {
    const [a, b] = pair()
    net.passes = () => false
    a.send(innerPacket(1, 2))
    net.advance(200)
    const times = net.from(1, INITIATION).map(({ atSeconds }) => atSeconds)
    expect(times).toHaveLength(19)
    expect(times.slice(1).every((at, i) => at - times[i]! >= 5 && at - times[i]! < 5.334)).toBe(true)
    expect(a.counters).toMatchObject({ 'handshakes-given-up': 1, 'tx-staged-dropped': 1 })
    a.send(...Array.from({ length: STAGED_PER_PEER + 2 }, (_, i) => innerPacket(1, 2, 40, i)))
    net.passes = () => true
    net.advance(6)
    expect(b.take().map(packet => packet[30])).toEqual(
      Array.from({ length: STAGED_PER_PEER }, (_, i) => i + 2),
    )
  })

  it('§6.5: confirms unanswered data after 10 s, then falls silent and erases its keys after 540 s', () => {
    const [a] = connected()
    const { keys } = peerOf(a).current!
    net.advance(539)
    expect([timesOf(net.from(1, KEEPALIVE)), net.sent.length, keys.send.some(Boolean)]).toEqual([
      [10],
      5,
      true,
    ])
    net.advance(2)
    expect([peerOf(a).current, keys.send.some(Boolean), keys.receive.some(Boolean)]).toEqual([
      null,
      false,
      false,
    ])
  })

  it('§6.5: starts a handshake 15 s after data that a restarted peer could not answer', () => {
    const [a] = connected()
    net.advance(20)
    const restarted = net.add(2, peerSection(1))
    a.send(innerPacket(1, 2))
    net.advance(20)
    a.send(innerPacket(1, 2))
    expect([timesOf(net.from(1, INITIATION)), restarted.take().length]).toEqual([[0, 35], 1])
  })

  it('with PersistentKeepalive connects by itself, and is never silent for longer', () => {
    pair('PersistentKeepalive = 25')
    net.advance(130)
    expect(timesOf(net.from(1, KEEPALIVE))).toEqual([0, 25, 50, 75, 100, 125, 125])
    expect(timesOf(net.from(1, INITIATION))).toEqual([0, 125])
  })

  it('§6.2: the initiator alone renews a session after 120 s, and no packet is lost', () => {
    const [a, b] = connected()
    for (let i = 0; i < 100; i++) {
      net.advance(4)
      a.send(innerPacket(1, 2))
      b.send(innerPacket(2, 1))
    }
    expect([a.take().length, b.take().length]).toEqual([100, 100])
    expect([timesOf(net.from(1, INITIATION)), net.from(2, INITIATION)]).toEqual([[0, 120, 240, 360], []])
  })

  it('§6.2: an initiator that only receives renews after 165 s; after 180 s the old session takes nothing', () => {
    const [a, b] = connected()
    net.advance(166)
    b.send(innerPacket(2, 1))
    expect(timesOf(net.from(1, INITIATION))).toEqual([0, 166])
    const old = net.from(2, DATA).at(-1)!
    net.inject(old)
    net.advance(15)
    net.inject(old)
    expect(a.counters).toMatchObject({ 'rx-replayed': 1, 'rx-no-session': 1 })
  })

  it('§6.2: either side renews by the count of messages, and never sends beyond the last counter', () => {
    const [a, b] = connected()
    net.advance(6)
    peerOf(b).current!.counter = REKEY_AFTER_MESSAGES - 2
    b.send(innerPacket(2, 1))
    expect(net.from(2, INITIATION)).toHaveLength(0)
    b.send(innerPacket(2, 1))
    expect([net.from(2, INITIATION).length, a.take().length]).toEqual([1, 2])
    peerOf(b).current!.counter = REJECT_AFTER_MESSAGES
    b.send(innerPacket(2, 1))
    expect(net.from(2, DATA)).toHaveLength(3)
    net.advance(6)
    expect(a.take()).toHaveLength(1)
  })

  it('§5.3: under load asks for a cookie that is bound to the address, and limits each address', () => {
    const [a, b] = pair()
    const stranger = net.add(3, peerSection(2, AT_B))
    stranger.send(innerPacket(3, 2))
    const flood = (): void =>
      net.inject(
        ...new Array(LOAD_PER_SECOND + 1).fill({ ...net.sent[0]!, from: outerEndpoint('192.0.2.66') }),
      )
    flood()
    a.send(innerPacket(1, 2))
    expect([a.counters['cookies-received'], net.from(2, RESPONSE), net.from(1, INITIATION).length]).toEqual([
      1,
      [],
      1,
    ])
    net.advance(4.9)
    flood()
    net.advance(0.5)
    expect(b.take()).toHaveLength(1)
    const withCookie = net.from(1, INITIATION)[1]!
    const cookies = net.from(2, COOKIE_REPLY).length
    net.inject(
      { ...withCookie, from: outerEndpoint('192.0.2.1', 9) },
      ...new Array(SOURCE_PER_SECOND + 2).fill(withCookie),
    )
    expect([net.from(2, COOKIE_REPLY).length - cookies, b.counters['handshake-limited']]).toEqual([1, 3])
  })

  it('§5.3: an initiator under load asks the responder for a cookie, and refuses a damaged one', () => {
    const [a, b] = pair()
    net.add(3, peerSection(1, 'Endpoint = 192.0.2.1:51820')).send(innerPacket(3, 1))
    const flood = (): void => net.inject(...new Array(LOAD_PER_SECOND + 1).fill(net.sent[0]!))
    flood()
    net.passes = ({ bytes }) => bytes[0] !== COOKIE_REPLY
    a.send(innerPacket(1, 2))
    net.inject(flipped(net.sent.at(-1)!, 40), net.sent.at(-1)!)
    expect(b.counters).toMatchObject({ 'handshake-invalid': 1, 'cookies-received': 1, handshakes: 0 })
    net.advance(4.9)
    flood()
    net.advance(0.5)
    expect(b.take()).toHaveLength(1)
  })

  it('finds an endpoint by its name: late, among dead addresses, and after it has moved', () => {
    const a = net.add(1, peerSection(2, 'Endpoint = vpn.example:51820'))
    const b = net.add(2, peerSection(1))
    a.send(innerPacket(1, 2))
    net.advance(7)
    expect(net.events.map(({ name }) => name)).toEqual(['wireguard.no-address'])
    net.names.set('vpn.example', ['2001:db8::99', '192.0.2.2'])
    net.advance(15)
    expect(b.take()).toHaveLength(1)
    net.advance(20)
    b.carrier.endpoint = outerEndpoint('192.0.2.22')
    net.names.set('vpn.example', ['192.0.2.22'])
    a.send(innerPacket(1, 2))
    net.advance(25)
    a.send(innerPacket(1, 2))
    expect(b.take()).toHaveLength(1)
  })

  it('a hub that forwards passes packets from one peer to another', () => {
    const hub = net.add(2, peerSection(1), peerSection(3))
    const stack = new InetStack(hub.stream.runtime)
    stack.attachLink(hub.stream, { name: 'wg0', addresses: ['10.9.0.2/24'] })
    stack.setForwarding(true)
    const spoke = (n: number) =>
      net.add(n, peerSection(2, AT_B, 'AllowedIPs = 10.9.0.0/24', 'PersistentKeepalive = 25'))
    const [a, c] = [spoke(1), spoke(3)]
    net.advance(1)
    const packet = innerPacket(1, 3)
    putU16(packet, 10, ~sumBytes(packet, 0, 20))
    a.send(packet)
    expect([c.take().map(({ 8: ttl }) => ttl), a.take()]).toEqual([[63], []])
    stack.close()
  })

  it('does not vouch for checksums, because a packet may have been damaged before it entered the tunnel', () => {
    const [a, b] = pair()
    const stack = new InetStack(b.stream.runtime)
    stack.attachLink(b.stream, { name: 'wg0', addresses: ['10.9.0.2/24'] })
    const answersTo = (flip: number): number => {
      const ping = innerPacket(1, 2)
      ping[9] = 1
      ping[20] = 8
      putU16(ping, 10, ~sumBytes(ping, 0, 20))
      putU16(ping, 22, ~sumBytes(ping, 20, 40))
      ping[39] = flip
      a.send(ping)
      net.advance(1)
      return a.take().length
    }
    expect([answersTo(0), answersTo(1)]).toEqual([1, 0])
    stack.close()
  })

  it.each([
    ['10.9.0.1', '10.9.0.2', 24],
    ['fd09::1', 'fd09::2', 64],
  ])('cuts the super-packets of TCP from %s correctly, also when the socket is full', (from, to, bits) => {
    const [a, b] = pair()
    const stacks = [a, b].map(({ stream }, i) => {
      const stack = new InetStack(stream.runtime)
      stack.attachLink(stream, { name: 'wg0', addresses: [`${[from, to][i]}/${bits}`] })
      return stack
    })
    const listener = TcpListener.open(b.stream.runtime, { port: 9 })
    net.time.settle()
    const client = TcpConnection.connect(a.stream.runtime, { address: to, port: 9 })
    net.advance(1)
    const server = listener.accept()!
    const data = Buffer.from(Array.from({ length: 300_001 }, (_, i) => i % 251))
    const got = Buffer.alloc(data.length)
    for (let [written, read, round] = [0, 0, 0]; read < data.length && round < 1_000; round++) {
      if (written < data.length) written += client.write(data.subarray(written))
      a.carrier.room = round % 2
      a.carrier.events.ready()
      net.advance(0.001)
      read += Math.max(0, server.fill(got, read, data.length - read))
    }
    expect(got.equals(data)).toBe(true)
    expect([a.counters['tx-super'] > 0, a.counters['tx-waits'] > 0]).toEqual([true, true])
    expect(stacks[1]!.counters()['tcp']!['bytes-in']).toBe(data.length)
    for (const end of [client, server, listener, ...stacks]) end.close()
  })
})
