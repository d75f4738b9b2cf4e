import { beforeEach, describe, expect, it } from 'vitest'
import { formatV4Word, parseAddress } from '../../base/address/address.ts'
import { DHCP_ACK, DHCP_NAK, DHCP_OFFER } from '../../base/dhcp.ts'
import { Prng } from '../../base/prng.ts'
import type { DhcpReply, DhcpRequest } from '../wire/dhcp.ts'
import { DhcpClient } from './dhcp-client.ts'

const SECOND = 1_000_000
const NAMES = ['', 'discover', 'offer', 'request', 'decline']
const word = (text: string): number => parseAddress(text)!.words[3]
const ADDRESS = word('10.0.0.50')
const SERVER = word('10.0.0.1')
const OTHER = { server: word('10.0.0.2') }

let now: number
let log: string[]
let sent: DhcpRequest[]
let client: DhcpClient
let held: number

beforeEach(() => {
  now = 0
  log = []
  sent = []
  held = 0
  client = new DhcpClient(
    {
      send: (request, to) => {
        sent.push(request)
        const about = request.requested || request.client
        const what = [
          NAMES[request.type]!,
          about === 0 ? '' : formatV4Word(about),
          to === 0 ? '' : 'to the server',
        ]
        log.push(what.filter(text => text !== '').join(' '))
      },
      onLeaseChange: why => {
        const address = client.activeLease?.address ?? 0
        if (address === held) return
        if (held !== 0) log.push(`unbound: ${why}`)
        if (address !== 0) log.push(`bound ${formatV4Word(address)}`)
        held = address
      },
      onNak: (server, _address, isHeeded) =>
        log.push(`${isHeeded ? 'refused' : 'disputed'} by ${formatV4Word(server)}`),
      schedule: () => {},
    },
    new Prng(1),
  )
  client.start(now)
})

function answer(type: number, more: Partial<DhcpReply> = {}): void {
  const reply: DhcpReply = {
    type,
    xid: sent.at(-1)!.xid,
    address: ADDRESS,
    prefixLength: 24,
    server: SERVER,
    leaseSeconds: 3_600,
    renewalSeconds: 0,
    rebindingSeconds: 0,
    routes: [{ destination: 0, length: 0, gateway: SERVER }],
    dns: [],
    search: [],
    ...more,
  }
  client.onReply(reply, now)
}

function pass(seconds: number): void {
  const end = now + seconds * SECOND
  for (let at = client.expire(now); at >= 0 && at <= end; at = client.expire(now)) now = Math.max(now, at)
  now = end
}

/** With a lease of an hour. */
function bind(): void {
  answer(DHCP_OFFER)
  answer(DHCP_ACK)
  log = []
}

describe('ether/dhcp-client', () => {
  it('RFC 2131 §3.1: discover, offer, request, acknowledgment', () => {
    answer(DHCP_OFFER)
    expect(sent.at(-1)).toMatchObject({ requested: ADDRESS, server: SERVER, client: 0 })
    answer(DHCP_ACK)
    expect(log).toEqual(['discover', 'request 10.0.0.50', 'bound 10.0.0.50'])
    expect(client.state).toBe('bound')
  })

  it('RFC 2131 §4.1: asks again ever more slowly, for as long as nobody answers', () => {
    pass(60)
    // After 0, 4, 12, 28 and 60 seconds, each pause a second longer or shorter.
    const before = log.length
    expect(new Set(log)).toEqual(new Set(['discover']))
    expect(before === 4 || before === 5).toBe(true)
    pass(640)
    expect(log.length - before).toBeGreaterThanOrEqual(9)
    expect(log.length - before).toBeLessThanOrEqual(12)
  })

  it('an offer that nobody confirms is given up after four requests', () => {
    answer(DHCP_OFFER)
    pass(64)
    expect(log.filter(line => line === 'request 10.0.0.50')).toHaveLength(4)
    expect(log.at(-1)).toBe('discover')
  })

  it.each([
    ['of another exchange', { xid: 7 }],
    ['without a server', { server: 0 }],
    ['without a time', { leaseSeconds: 0 }],
    ['of a group', { address: word('224.0.0.1') }],
    ['without a subnet', { prefixLength: 0 }],
  ])('an offer %s is none', (_what, more) => {
    answer(DHCP_OFFER, more)
    expect([client.state, log]).toEqual(['selecting', ['discover']])
  })

  it('RFC 2131 §4.4.5: renews at half of the time with its server, and says nothing if all stays', () => {
    bind()
    pass(1_799)
    expect(log).toEqual([])
    pass(1)
    expect(log).toEqual(['request 10.0.0.50 to the server'])
    answer(DHCP_ACK)
    pass(1_799)
    expect(log).toHaveLength(1)
  })

  it('RFC 2131 §4.4.5: asks any server at seven eighths, and gives the address up at the end', () => {
    bind()
    pass(3_150)
    expect(new Set(log)).toEqual(new Set(['request 10.0.0.50 to the server', 'request 10.0.0.50']))
    expect(log.at(-1)).toBe('request 10.0.0.50')
    pass(450)
    expect(log.slice(-2)).toEqual(['unbound: the lease has ended, and no server answers', 'discover'])
  })

  it('a server may refuse, and may give something else', () => {
    bind()
    pass(1_800)
    answer(DHCP_ACK, { address: word('10.0.0.51') })
    expect(log.slice(1)).toEqual(['unbound: the server changed the lease', 'bound 10.0.0.51'])
    pass(1_800)
    answer(DHCP_NAK)
    pass(5)
    expect(log.slice(-2)).toEqual(['unbound: the server refused to renew the lease', 'discover'])
  })

  it('RFC 2131 §3.1.5: an address that somebody has is declined, and another one asked for ten seconds later', () => {
    bind()
    client.decline(now)
    expect(log).toEqual(['unbound: another host has it', 'decline 10.0.0.50'])
    client.linkUp(now)
    pass(9)
    expect(log).toHaveLength(2)
    pass(1)
    expect(log.at(-1)).toBe('discover')
  })

  it('a lease for ever is never renewed', () => {
    answer(DHCP_OFFER)
    answer(DHCP_ACK, { leaseSeconds: 0xffffffff })
    expect(client.expire(now + 1e12)).toBe(-1)
  })
})

describe('ether/dhcp-client and refusals', () => {
  it('backs off from a server that refuses its own offers, and reports each refusal', () => {
    for (let second = 0, answered = 0; second < 600; second++) {
      while (answered < sent.length) answer(sent[answered++]!.server === 0 ? DHCP_OFFER : DHCP_NAK)
      pass(1)
    }
    const count = (line: string): number => log.filter(each => each === line).length
    expect(count('discover')).toBeGreaterThanOrEqual(11)
    expect(count('discover')).toBeLessThanOrEqual(13)
    expect(count('refused by 10.0.0.1')).toBe(count('request 10.0.0.50'))
  })

  it('RFC 2131 §4.4.1: heeds only the server that it chose, and reports another one once', () => {
    answer(DHCP_OFFER)
    for (const type of [DHCP_NAK, DHCP_NAK, DHCP_ACK]) answer(type, { ...OTHER, address: word('10.0.0.9') })
    answer(DHCP_ACK)
    expect(log.slice(2)).toEqual(['disputed by 10.0.0.2', 'bound 10.0.0.50'])
  })

  it.each([
    ['refuses', () => answer(DHCP_NAK), 5],
    ['ignores', () => {}, 64],
  ])('a quick server that %s each request does not hide a slower one', (_how, react, seconds) => {
    answer(DHCP_OFFER)
    react()
    for (let i = 0; i < seconds && log.at(-1) !== 'discover'; i++) pass(1)
    answer(DHCP_OFFER)
    answer(DHCP_OFFER, OTHER)
    expect(sent.at(-1)).toMatchObject(OTHER)
  })

  it('takes a grant that comes after it has begun to look for another server', () => {
    const { xid } = sent[0]!
    answer(DHCP_OFFER)
    pass(64)
    answer(DHCP_ACK, { xid })
    expect(log.slice(-2)).toEqual(['discover', 'bound 10.0.0.50'])
  })

  it('RFC 5227 §2.1.1: after ten conflicts, it tries one address a minute', () => {
    for (let i = 0; i < 10; i++) {
      bind()
      client.decline(now)
      pass(10)
    }
    pass(49)
    expect(log.at(-1)).toBe('decline 10.0.0.50')
  })
})

describe('ether/dhcp-client when the carrier is back', () => {
  beforeEach(() => {
    bind()
    pass(60)
    client.linkUp(now)
    pass(0)
  })

  it('RFC 2131 §3.7: keeps a lease that its server confirms, even if another server refuses first', () => {
    expect(sent.at(-1)).toMatchObject({ requested: ADDRESS, server: 0, client: 0 })
    answer(DHCP_NAK, OTHER)
    pass(2)
    answer(DHCP_ACK)
    pass(600)
    expect(log).toEqual(['request 10.0.0.50', 'disputed by 10.0.0.2'])
  })

  it('gives it up if only the server of another network answers', () => {
    answer(DHCP_NAK, OTHER)
    pass(5)
    expect(log.slice(2)).toEqual(['unbound: a server of this network refused it', 'discover'])
  })

  it('looks for any server within ten seconds if none answers, and keeps the address meanwhile', () => {
    pass(10)
    expect(log).toEqual(['request 10.0.0.50', 'request 10.0.0.50', 'discover 10.0.0.50'])
  })
})

describe('ether/dhcp-client with the lease of an earlier life', () => {
  beforeEach(() => {
    bind()
    const lease = client.lease!
    client.clear()
    held = 0
    client.resume(lease, now + 100 * SECOND, now)
  })

  it('RFC 2131 §3.2: uses the address at once, and asks any server to confirm it', () => {
    expect(sent.at(-1)).toMatchObject({ requested: ADDRESS, server: 0, client: 0 })
    answer(DHCP_ACK)
    pass(1_000)
    expect(log).toEqual(['bound 10.0.0.50', 'request 10.0.0.50'])
  })

  it('RFC 2131 §3.7: keeps it without a server, but only until it ends', () => {
    pass(99)
    expect(new Set(log)).toEqual(new Set(['bound 10.0.0.50', 'request 10.0.0.50', 'discover 10.0.0.50']))
    pass(1)
    expect(log.slice(-2)).toEqual(['unbound: the lease has ended, and no server answers', 'discover'])
  })

  it('gives it up when a server refuses it', () => {
    answer(DHCP_NAK)
    pass(5)
    expect(log.slice(2)).toEqual([
      'refused by 10.0.0.1',
      'unbound: the server refused to renew the lease',
      'discover',
    ])
  })

  it('changes to the address of another network', () => {
    pass(20)
    log = []
    answer(DHCP_OFFER, { address: word('10.9.0.7') })
    answer(DHCP_ACK, { address: word('10.9.0.7') })
    expect(log).toEqual(['request 10.9.0.7', 'unbound: the server changed the lease', 'bound 10.9.0.7'])
  })
})
