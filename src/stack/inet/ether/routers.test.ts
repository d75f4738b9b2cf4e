/** What a node makes of router advertisements, and of a carrier that returns. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  LIFETIME,
  type PlayedLan,
  type PlayedPrefix,
  PluggedNode,
  STATIC4,
} from '../../../../test/support/inet/played-lan.ts'
import { holdAddress } from '../ip/addresses/virtual-address.ts'
import { describeIp, setHopLimit } from '../ip/control.ts'
import { PREFIXES_MAX, ROUTERS_MAX } from './routers.ts'

const HOUR = 3_600
const server = { subnet: 1, host: 5, length: 24, hasRouter: true, manner: 'refuses', isTerse: false } as const

let lan: PlayedLan
let node: PluggedNode

beforeEach(() => {
  lan = { id: 1, routers: [], server }
  node = new PluggedNode(lan)
})
afterEach(() => node.finish())

/** The routers advertise once, and are silent afterwards. */
function notify(...routers: PlayedLan['routers']): void {
  lan.routers = routers
  node.advertise()
  lan.routers = []
  node.pass(0.01)
}
const tellPrefixes = (...prefixes: PlayedPrefix[]): void => notify({ id: 1, prefixes })
const addresses = (): string[] => node.view(6).addresses.filter(text => text.startsWith('2001:'))
const routes = (start: string): string[] => node.view(6).routes.filter(text => text.startsWith(start))
const own = (id: number, length = 64): string => `2001:db8:${id}::ff:fe00:2/${length}`
const count = (kind: string): number => node.sent.get(kind)?.length ?? 0

describe('ether/routers', () => {
  it('RFC 4861 §6.3.7: asks ever more slowly (RFC 7559), and no more once a router has answered', () => {
    node.pass(100)
    expect(count('solicit')).toBe(5)
    node.pass(5 * HOUR)
    const [before, last] = node.sent.get('solicit')!.slice(-2)
    expect(Math.round((last! - before!) / HOUR)).toBe(1)
    node.sent.clear()
    node.plug({ id: 2, routers: [{ id: 1, prefixes: [] }] })
    node.pass(60)
    expect([count('solicit'), routes('::/0').length]).toEqual([1, 1])
  })

  it('finds the router behind a switch whose port forwards only after 30 s', () => {
    node.pass(30)
    lan.routers = [{ id: 1, prefixes: [{ id: 1 }] }]
    node.pass(45)
    expect(addresses()).toEqual([own(1)])
  })

  it('RFC 4861 §6.3.4: a default router lasts as long as it says', () => {
    notify({ id: 1, prefixes: [], lifetime: 30 })
    node.pass(20)
    notify({ id: 1, prefixes: [], lifetime: 30 })
    node.pass(28)
    expect(routes('::/0')).toHaveLength(1)
    expect(routes('::/0')).toHaveLength(0)
    tellPrefixes()
    notify({ id: 1, prefixes: [], lifetime: 0 })
    expect(routes('::/0')).toHaveLength(0)
    expect(node.test.events.filter(({ name }) => name === 'ether.router')).toHaveLength(2)
  })

  it('RFC 4862 §5.5.3: an address of each autonomous prefix, for as long as that is valid', () => {
    tellPrefixes(
      { id: 1, valid: 60 },
      { id: 2, valid: 60, autonomous: false },
      { id: 3, valid: 60, onLink: false },
      { id: 4, onLink: false, autonomous: false },
      { id: 5, valid: 0 },
      { id: 6, valid: 0xffffffff },
      { id: 7, valid: 60, preferred: 61, onLink: false },
    )
    expect(addresses()).toEqual([own(1), own(3, 128), own(6)])
    expect(routes('2001:db8:2::/64')).toHaveLength(1)
    node.pass(60)
    expect([addresses(), routes('2001:').length]).toEqual([[own(6)], 1])
  })

  it('RFC 4862 §5.5.3: a prefix that is not 64 bits long, or is link-local, gives no address', () => {
    const prefix = { onLink: true, autonomous: true, validSeconds: 60, preferredSeconds: 60 }
    const prefixes = [
      { ...prefix, words: [0x20010db8, 0x3000f, 0, 0] as const, length: 60 },
      { ...prefix, words: [0xfe800000 | 0, 1, 0, 0] as const, length: 64 },
    ]
    const nothing = {
      lifetimeSeconds: 0,
      mtu: 0,
      hopLimit: 0,
      mac: null,
      routes: [],
      servers: [],
      search: [],
    }
    const before = node.view(6).addresses
    node.ether.slaac!.onAdvertisement(
      [0xfe800000 | 0, 0, 0, 1],
      { ...nothing, preference: 0, prefixes },
      node.ip.now(),
    )
    expect([node.view(6).addresses, routes('2001:db8:3::/60').length]).toEqual([before, 1])
  })

  it('a flag that is set later takes effect, and the address is not probed again', () => {
    tellPrefixes({ id: 1, autonomous: false }, { id: 2, onLink: false })
    node.pass(10)
    tellPrefixes({ id: 1 }, { id: 2 })
    node.pass(10)
    expect([addresses(), routes('2001:').length]).toEqual([[own(1), own(2)], 2])
    expect(count('probe 20010db800020000000000fffe000002')).toBe(1)
  })

  it('RFC 4862 §5.5.3 e: no advertisement ends an address at once', () => {
    tellPrefixes({ id: 1, valid: 24 * HOUR }, { id: 2, valid: 24 * HOUR, autonomous: false })
    tellPrefixes({ id: 1, valid: 0 }, { id: 2, valid: 0, autonomous: false })
    expect(routes('2001:db8:2:')).toEqual([])
    node.pass(2 * HOUR - 3)
    tellPrefixes({ id: 1, valid: 0 })
    expect(addresses()).toEqual([own(1, 128)])
    node.pass(1)
    expect(addresses()).toEqual([])
  })

  it('RFC 6724 rule 3: a deprecated address stays, but new connections avoid it', () => {
    tellPrefixes({ id: 1, preferred: 30 }, { id: 2 })
    expect(`${node.view(6).source}/64`).toBe(own(1))
    node.pass(30)
    expect([`${node.view(6).source}/64`, addresses()]).toEqual([own(2), [own(1), own(2)]])
    tellPrefixes({ id: 1 })
    expect(`${node.view(6).source}/64`).toBe(own(1))
  })

  it("RFC 4861 §6.3.4: the MTU is IPv6's alone, and rises again up to the link's", () => {
    const after = (mtu: number): number[] => {
      lan.mtu = mtu
      tellPrefixes({ id: 1 })
      return [node.view(4).mtu, node.view(6).mtu]
    }
    expect([1_300, 1_400, 1_000, 9_000].map(after)).toEqual([
      [1_500, 1_300],
      [1_500, 1_400],
      [1_500, 1_400],
      [1_500, 1_500],
    ])
  })

  it("RFC 4861 §6.3.4: packets go to the router's advertised MAC address, with its hop limit unless one is set", () => {
    lan.hopLimit = 33
    tellPrefixes({ id: 1 })
    expect([node.view(6).nextHop, node.view(6).hopLimit, node.view(4).hopLimit]).toEqual([
      '020000010101',
      33,
      64,
    ])
    setHopLimit(node.ip, 64)
    expect(node.view(6).hopLimit).toBe(64)
  })

  it('RFC 8106 §5: names last for their lifetime, and of too many those that last longest stay', () => {
    for (let names = 10; names < 30; names++) notify({ id: 1, prefixes: [], names })
    expect(node.view(6).servers).toEqual(Array.from({ length: 8 }, (_, i) => `fd02::${22 + i}`))
    expect(node.view(6).search).toHaveLength(8)
    node.pass(LIFETIME)
    expect(node.view(6)).toMatchObject({ servers: [], search: [] })
  })

  it('remembers a bounded number of routers and prefixes, and finds room for those of a new network', () => {
    for (let id = 1; id < 3 * PREFIXES_MAX; id++) notify({ id, prefixes: [{ id }] })
    expect([routes('::/0').length, addresses().length]).toEqual([ROUTERS_MAX, PREFIXES_MAX])
    node.plug({ id: 2, routers: [{ id: 99, prefixes: [{ id: 99 }] }] })
    node.pass(2)
    expect(node.view(6)).toMatchObject({ source: '2001:db8:99::ff:fe00:2', nextHop: '020000010263' })
  })
})

describe('ether: the carrier is back', () => {
  beforeEach(() => {
    notify({ id: 1, prefixes: [{ id: 1 }] }, { id: 2, prefixes: [{ id: 2 }], preference: 1 })
    node.pass(30)
    node.sent.clear()
  })

  it('RFC 5227 §2.1, RFC 4862 §5.4: every address is probed and announced, and the groups are reported', () => {
    holdAddress(node.ip, '192.0.2.100')
    node.pass(10)
    node.sent.clear()
    node.plug(lan)
    node.pass(20)
    const kinds = ['c0000202', '0a000105', 'fd000005000000000000000000000002', 'c0000264']
    expect(kinds.map(address => [count(`probe ${address}`), count(`announce ${address}`)])).toEqual([
      [3, 2],
      [3, 2],
      [1, 2],
      // A held address is announced twice, and then every 3 s.
      [0, 8],
    ])
    expect(count('report')).toBeGreaterThanOrEqual(2)
  })

  it.each([
    ['nothing answers', []],
    ['only one of its routers answers', [{ id: 1, prefixes: [{ id: 1 }] }]],
  ])('on the same network all stays, even if %s', (_what, routers) => {
    const before = describeIp(node.ip)['routes']
    node.plug({ id: 1, routers })
    node.pass(120)
    expect([addresses(), describeIp(node.ip)['routes']]).toEqual([[own(1), own(2)], before])
  })

  it('an address that was given up as a duplicate returns on a network where it is free', () => {
    const has = (): boolean => node.view(4).addresses.includes(`${STATIC4}/24`)
    node.plug({ ...lan, hasSquatter: true })
    node.pass(10)
    expect(has()).toBe(false)
    node.plug(lan)
    node.pass(10)
    expect(has()).toBe(true)
  })

  it('a duplicate is remembered only as long as its prefix', () => {
    const { ether, ip } = node
    ether.onAddressLost(
      ip.addresses.all.find(({ prefix }) => prefix.address.words[1] === 0x10000)!.prefix.address,
      2,
      9,
    )
    expect([addresses(), ether.lostAddresses['lost'].size]).toEqual([[own(2)], 1])
    lan.routers = []
    node.pass(LIFETIME)
    expect(ether.lostAddresses['lost'].size).toBe(0)
  })

  it('RFC 4861 §6.3.4: the prefix of a duplicate stays on the link', () => {
    const { ether, ip } = node
    const before = routes('2001:db8:1::/64')
    const { prefix } = ip.addresses.all.find(({ prefix }) => prefix.address.words[1] === 0x10000)!
    ether.onAddressLost(prefix.address, 2, 9)
    expect([addresses(), routes('2001:db8:1::/64').length]).toEqual([[own(2)], 1])
    node.plug(lan)
    node.pass(10)
    expect([addresses(), routes('2001:db8:1::/64')]).toEqual([[own(1), own(2)], before])
  })

  it('path MTUs are forgotten', () => {
    node.ip.pathMtu.set(0, 0, 0xffff, 0xc6336401 | 0, 1_000, node.ip.nowSeconds())
    expect(node.view(4).mtu).toBe(1_000)
    node.plug(lan)
    expect(node.view(4).mtu).toBe(1_500)
  })
})
