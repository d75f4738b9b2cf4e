// @module-tag long
/** WireGuard on a network that loses packets and changes, in virtual time. */
import { beforeEach, describe, expect, it } from 'vitest'
import {
  innerPacket,
  outerEndpoint,
  peerSection,
  type TunnelMember,
  TunnelNetwork,
} from '../../../../test/support/driver/wireguard.ts'
import { Arena } from '../../streams/mblk/arena.ts'
import { LOAD_PER_SECOND } from './cookies.ts'
import { formatEndpoint } from './endpoint.ts'
import { COOKIE_REPLY, DATA, INITIATION, RESPONSE } from './messages.ts'
import { portableCipher } from './portable.ts'

const NAME = 'vpn.example'
const [FIRST, SECOND, DEAD] = ['192.0.2.2', '2001:db8::2', '2001:db8::99']
const at = (address: string): string => formatEndpoint(outerEndpoint(address))!
const arena = new Arena({ sizeBytes: 16 * 1024 * 1024 })

let net: TunnelNetwork
let client: TunnelMember
let server: TunnelMember

/** Starts a server with two addresses, and a client that knows it by its name. */
function start(addresses: string[], lookupSeconds = 0, ...more: string[]): void {
  net = new TunnelNetwork(portableCipher, arena)
  net.lookupSeconds = lookupSeconds
  if (addresses.length > 0) net.names.set(NAME, addresses)
  client = net.add(1, peerSection(2, `Endpoint = ${NAME}:51820`, ...more))
  server = net.add(2, peerSection(1))
  server.carrier.aliases.push(outerEndpoint(SECOND))
}

/** Every scene ends here: whatever has happened, neither side has initiated twice in 5 s (§6.1). */
function finish(): void {
  const gaps = [net.initiationGap(1), net.initiationGap(2)]
  net.time.finish()
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(5)
}

/** Pings for one second. @returns whether an answer came */
function ping(): boolean {
  client.send(innerPacket(1, 2))
  net.advance(1)
  if (server.take().length > 0) server.send(innerPacket(2, 1))
  return client.take().length > 0
}

/** @returns the seconds until a ping is answered, at most 100 */
function secondsToAnswer(): number {
  const from = net.seconds
  while (!ping() && net.seconds < from + 100);
  return net.seconds - from
}

const targets = (): string[] => net.from(1, INITIATION).map(({ to }) => to)
const warnings = (): string[] =>
  net.events.filter(({ level }) => level === 'warn').map(({ name }) => name.replace('wireguard.', ''))

/** Puts the client behind a stateful firewall. */
function guardClient(): void {
  const called = new Set<string>()
  net.passes = ({ from, to }) => {
    if (to === formatEndpoint(client.carrier.endpoint)) return called.has(formatEndpoint(from)!)
    called.add(to)
    return true
  }
}

describe('wireguard: any one or two of the first ten packets are lost', () => {
  const TEN = Array.from({ length: 10 }, (_, i) => i)
  const LOSSES = TEN.flatMap(first => TEN.slice(first).map(second => [first, second]))

  it.each([[[FIRST]], [[FIRST, SECOND]]])('at %j, it connects within 20 s and stays so', addresses => {
    for (const lost of LOSSES) {
      start(addresses)
      net.passes = () => !lost.includes(net.sent.length - 1)
      expect(secondsToAnswer(), `lost ${lost}`).toBeLessThanOrEqual(20)
      while (net.sent.length < 10) ping()
      expect(ping(), `lost ${lost}`).toBe(true)
      finish()
    }
  })
})

describe('wireguard: changes', () => {
  beforeEach(() => finish)

  it.each([
    [[DEAD, FIRST], 2],
    [[FIRST, DEAD], 1],
    [[DEAD, DEAD, FIRST], 2],
  ])('finds the living address of %j, although the name server rotates them', (addresses, tries) => {
    start(addresses)
    net.passes = () => {
      net.names.set(NAME, [...net.names.get(NAME)!.slice(1), net.names.get(NAME)![0]!])
      return true
    }
    expect([secondsToAnswer() <= 6, targets().length]).toEqual([true, tries])
  })

  it.each([INITIATION, RESPONSE])(
    'loses no data if a rekey loses message %i and tries a dead address',
    type => {
      start([FIRST, DEAD])
      secondsToAnswer()
      net.passes = ({ bytes }) => bytes[0] !== type || targets().length !== 2
      expect(Array.from({ length: 190 }, ping)).not.toContain(false)
      expect(targets()).toEqual([FIRST, FIRST, DEAD, FIRST].map(at))
      expect(client.counters).toMatchObject({ handshakes: 2, 'endpoint-changes': 0 })
    },
  )

  it('asks for the name only once while all is well, and stays with the address that works', () => {
    start([FIRST, SECOND], 0, 'PersistentKeepalive = 25')
    net.advance(400)
    expect([net.lookups, targets()]).toEqual([1, new Array(4).fill(at(FIRST))])
  })

  it('follows a changed answer with the first repetition, and leaves the old address alone', () => {
    start([FIRST])
    secondsToAnswer()
    net.advance(30)
    server.carrier.endpoint = outerEndpoint('198.51.100.2')
    net.names.set(NAME, ['198.51.100.2'])
    net.passes = () => targets().length !== 3
    expect(secondsToAnswer()).toBeLessThanOrEqual(27)
    expect(targets()).toEqual([FIRST, FIRST, '198.51.100.2', '198.51.100.2'].map(at))
  })

  it('keeps trying the place to which the peer has roamed, which the name does not have', () => {
    start([FIRST])
    secondsToAnswer()
    server.carrier.endpoint = outerEndpoint('198.51.100.2')
    server.send(innerPacket(2, 1))
    net.advance(200)
    client.take()
    net.passes = () => targets().length !== 2
    expect(secondsToAnswer()).toBeLessThanOrEqual(11)
    expect(targets()).toEqual([FIRST, '198.51.100.2', FIRST, '198.51.100.2'].map(at))
  })

  it.each([1, 4, 5, 7, 12])('initiates as soon as a lookup of %i s ends, and repeats by the timer', delay => {
    start([FIRST, SECOND], delay)
    net.passes = () => targets().length > 3
    secondsToAnswer()
    const times = net.from(1, INITIATION).map(({ atSeconds }) => atSeconds)
    expect([times[0], times.length, warnings()]).toEqual([delay, 4, ['no-answer']])
  })

  it('keeps the last answer while lookups fail, and warns once for each outage', () => {
    start([])
    client.send(innerPacket(1, 2))
    net.advance(12)
    net.names.set(NAME, [DEAD, FIRST])
    while (targets().length === 0) net.advance(1)
    net.names.clear()
    expect(secondsToAnswer()).toBeLessThanOrEqual(6)
    expect(warnings()).toEqual(['no-address', 'no-address', 'no-answer'])
  })

  it.each([3, 7])(
    'connects over a path of %i s each way, where each response is for an earlier attempt',
    delay => {
      start([FIRST, SECOND])
      net.delaySeconds = delay
      expect(secondsToAnswer()).toBeLessThan(60)
      expect(client.counters['handshake-unexpected']).toBe(0)
    },
  )

  it('takes no response twice, none that a later one has overtaken, and none after 20 s', () => {
    start([FIRST])
    net.passes = ({ bytes }) => bytes[0] !== RESPONSE
    client.send(innerPacket(1, 2))
    net.advance(17)
    const [first, second, , fourth] = net.from(2, RESPONSE)
    net.inject(second!, second!, first!)
    net.advance(20)
    const before = client.counters['handshake-unexpected']
    net.inject(fourth!)
    expect([before, client.counters['handshake-unexpected'], client.counters.handshakes]).toEqual([2, 3, 1])
    expect(warnings()).toContain('unconfirmed')
  })

  it.each([0, 6])(
    '§5.3: takes a cookie that is %i s late to the address that gave it, by the timer',
    late => {
      start([SECOND, FIRST])
      net.add(3, peerSection(2, `Endpoint = ${at(FIRST)}`)).send(innerPacket(3, 2))
      net.inject(...new Array(LOAD_PER_SECOND + 1).fill(net.sent[0]!))
      net.passes = ({ bytes }) => bytes[0] === INITIATION && targets().length === 1
      client.send(innerPacket(1, 2))
      net.advance(1 + late)
      const reply = net.from(2, COOKIE_REPLY).find(({ to }) => to === at('192.0.2.1'))!
      const count = targets().length
      net.inject(reply)
      expect([formatEndpoint(reply.from), client.counters['cookies-received']]).toEqual([at(SECOND), 1])
      expect(targets()).toHaveLength(count)
      net.advance(5)
      expect(targets().slice(count)).toEqual([at(SECOND)])
    },
  )

  it('RFC 1122 §4.1.3.5: a server sends everything from the address that was called', () => {
    start([SECOND])
    guardClient()
    expect(secondsToAnswer()).toBe(1)
    client.send(innerPacket(1, 2))
    net.advance(200)
    server.send(innerPacket(2, 1))
    expect(client.take()).toHaveLength(1)
    for (const type of [0, INITIATION, RESPONSE, DATA])
      expect(new Set(net.from(2, type).map(({ from }) => formatEndpoint(from)))).toEqual(
        new Set([at(SECOND)]),
      )
  })

  it('only an authentic message proves an address to the carrier, on either side', () => {
    start([FIRST])
    secondsToAnswer()
    const isProven = ({ carrier }: TunnelMember, to: string): boolean =>
      carrier.outlets.get(at(to))?.isProven === true
    net.inject(...net.sent.map(datagram => ({ ...datagram, to: at(SECOND) })))
    expect([isProven(client, '192.0.2.1'), isProven(server, FIRST), isProven(server, SECOND)]).toEqual([
      true,
      true,
      false,
    ])
  })

  it('warns if it cannot answer from that address, and the peer gets no response', () => {
    start([SECOND])
    const host = net.host.bind(net)
    net.host = address => ({ ...host(address), kind: 'portable' })
    server = net.add(2, peerSection(1))
    server.carrier.aliases.push(outerEndpoint(SECOND))
    Object.defineProperty(server.carrier, 'localOutlet', { get: () => null, set: () => {} })
    guardClient()
    client.send(innerPacket(1, 2))
    net.advance(30)
    expect(warnings()).toEqual(['no-answer', 'unconfirmed'])
    expect(net.events.at(-1)!.text).toContain('cannot answer from the address that was called')
  })

  it("a server's unanswered initiations take turns between that address and the one of its routes", () => {
    start([SECOND])
    secondsToAnswer()
    net.advance(200)
    net.passes = () => false
    server.send(innerPacket(2, 1))
    net.advance(12)
    expect(net.from(2, INITIATION).map(({ from }) => formatEndpoint(from))).toEqual(
      [SECOND, FIRST, SECOND].map(at),
    )
  })

  it('keeps the sources of two peers apart in one batch', () => {
    start([SECOND])
    server = net.add(2, peerSection(1), peerSection(3))
    server.carrier.aliases.push(outerEndpoint(SECOND))
    secondsToAnswer()
    net.add(3, peerSection(2, `Endpoint = ${at(FIRST)}`)).send(innerPacket(3, 2))
    server.send(...[1, 3, 3, 1].map(to => innerPacket(2, to)))
    expect(net.sent.slice(-4).map(({ from }) => formatEndpoint(from))).toEqual(
      [SECOND, FIRST, FIRST, SECOND].map(at),
    )
  })

  /** Lets the session expire, and the server begin the next. @returns whether its packet came within `wait` s */
  function callClient(wait: number): boolean {
    net.advance(200)
    server.send(innerPacket(2, 1))
    net.advance(wait)
    return client.take().length > 0
  }

  function changeRoutes(): void {
    client.carrier.aliases.push(client.carrier.endpoint)
    client.carrier.endpoint = outerEndpoint('198.51.100.1')
  }

  it.each(['client', 'server'])(
    "a client follows its host's routes at once, although its old address remains, in a session of the %s",
    initiator => {
      start([FIRST])
      secondsToAnswer()
      if (initiator === 'server') expect(callClient(1)).toBe(true)
      changeRoutes()
      expect([ping(), net.sent.at(-1)!.to]).toEqual([true, at('198.51.100.1')])
    },
  )

  it('a client answers from its old address if the peer hears no other', () => {
    start([FIRST])
    secondsToAnswer()
    net.advance(20)
    changeRoutes()
    net.passes = ({ from }) => formatEndpoint(from) !== at('198.51.100.1')
    expect([callClient(6), ping()]).toEqual([true, true])
  })

  it('a client answers at once from an address that its routes have never chosen', () => {
    start([FIRST])
    secondsToAnswer()
    net.advance(20)
    client.carrier.aliases.push(outerEndpoint('198.51.100.1'))
    server = net.add(2, peerSection(1, `Endpoint = ${at('198.51.100.1')}`))
    expect(callClient(1)).toBe(true)
    expect(net.from(1, RESPONSE).map(({ from }) => formatEndpoint(from))).toEqual([at('198.51.100.1')])
  })
})
