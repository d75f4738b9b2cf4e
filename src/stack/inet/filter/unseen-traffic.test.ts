// @module-tag long
import { afterEach, describe, expect, it } from 'vitest'
import { peerSection, TunnelNetwork } from '../../../../test/support/driver/wireguard.ts'
import { IpFixture } from '../../../../test/support/inet/ip-fixture.ts'
import { icmp6, prefix, routerAdvertisement } from '../../../../test/support/inet/lan-frames.ts'
import { TestLink } from '../../../../test/support/inet/test-link.ts'
import { LINK_FRAMES } from '../../streams/link-info.ts'
import { makeEtherModule } from '../ether/module.ts'
import { IpFilter } from './ip-hooks.ts'
import { filterModule } from './module.ts'

let f: IpFixture
afterEach(() => f.finish())

const NO_ROUTERS = 'icmpv6 type nd-router-advert drop'
const chain = (rules: string, hook = 'input', family = 'inet'): string =>
  `table ${family} t {\n chain c {\n  type filter hook ${hook} priority 0\n  ${rules}\n }\n}`

function start(): IpFilter['filter'] {
  f = new IpFixture()
  const hooks = new IpFilter(f.ip)
  f.ip.filter = hooks
  return hooks.filter
}

/** @param modules - from the bottom up; a text other than "ether" holds the rules of a filter */
function addEthernet(dhcp: boolean, modules = ['ether']): TestLink {
  const link = new TestLink(f.test.runtime, { capabilities: LINK_FRAMES })
  for (const one of modules)
    if (one === 'ether')
      link.stream.push(makeEtherModule(f.ip), { mac: '02:00:00:00:00:02', dhcp, slaac: true })
    else link.stream.push(filterModule, { rules: one })
  f.control.link(link.stream, { name: 'eth0', addresses: [] })
  f.test.settle()
  return link
}

describe('a rule for traffic that "ether" handles below the filter', () => {
  it.each([
    ['router discovery', chain(NO_ROUTERS)],
    ['router discovery', chain(`iifname "eth*" ${NO_ROUTERS}`, 'prerouting', 'ip6')],
    ['router discovery', chain('icmpv6 type nd-router-solicit drop', 'output')],
    ['router discovery', chain('ip6 saddr fe80::1 icmpv6 type nd-router-advert accept')],
    ['router discovery', chain('icmpv6 type != echo-request drop')],
    ['router discovery', chain('meta l4proto ipv6-icmp drop')],
    ['router discovery', chain(`jump d\n }\n chain d {\n ${NO_ROUTERS}`)],
    ['neighbour discovery', chain('icmpv6 type vmap { nd-neighbor-advert : drop, echo-request : accept }')],
    ['neighbour discovery', chain('icmpv6 type nd-neighbor-solicit limit rate 1/second accept')],
    ['neighbour discovery', chain('icmpv6 type nd-neighbor-solicit counter accept')],
    ['MLD', chain('icmpv6 type mld-listener-query log')],
    ['MLD', chain('icmpv6 type mld2-listener-report drop', 'postrouting')],
    ['IGMP', chain('ip protocol igmp drop', 'input', 'ip')],
    ['DHCP', chain('ip saddr != 192.0.2.1 udp dport 68 drop')],
    ['DHCP', chain('udp dport 67 reject', 'output')],
  ])('is refused: %s, %#', (traffic, rules) => {
    const filter = start()
    addEthernet(true)
    expect(() => filter.change(rules, 'rules')).toThrow(`does not act on the ${traffic} of eth0`)
    expect(filter.isActive).toBe(false)
  })

  it.each([
    chain('ip6 saddr fe80::/10 icmpv6 type { nd-router-advert, mld-listener-query } accept'),
    chain('icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept'),
    chain('icmpv6 type { 130-136, 143 } accept; meta l4proto ipv6-icmp drop'),
    chain('policy drop; icmpv6 type { echo-request, nd-redirect, nd-router-solicit } drop'),
    chain(`iifname tun0 ${NO_ROUTERS}`),
    chain(NO_ROUTERS, 'forward'),
    chain('udp dport 68 drop'),
  ])('is not suspected in rules that do what they say: %#', rules => {
    const filter = start()
    addEthernet(false)
    filter.change(rules, 'rules')
    expect(filter.isActive).toBe(true)
  })

  it('refuses the link, with the place of the rule, if the link comes later', () => {
    const filter = start()
    filter.change(chain(`tcp dport 22 accept\n  ${NO_ROUTERS}`), 'my.nft')
    expect(() => addEthernet(false)).toThrow(
      `my.nft:5:3: "${NO_ROUTERS}" does not act on the router discovery of eth0`,
    )
    expect(filter.links().map(([name]) => name)).not.toContain('eth0')
    filter.change(chain('tcp dport 22 accept'), 'my.nft', true)
    addEthernet(false)
    expect(filter.links().map(([name]) => name)).toContain('eth0')
  })

  it('is refused in a module above "ether"', () => {
    start()
    const link = addEthernet(false)
    expect(() => link.stream.push(filterModule, { rules: chain(NO_ROUTERS) })).toThrow('does not act on')
  })

  it('acts in a module below "ether"', () => {
    start()
    const link = addEthernet(false, [chain(NO_ROUTERS), 'ether'])
    link.bring(icmp6(1, 'fe80::1', 'ff02::1', routerAdvertisement({}, prefix('2001:db8:1::', 'LA'))))
    f.test.settle()
    const learned = f.ip.addresses.all.filter(({ prefix }) => prefix.address.words[0] === 0x20010db8)
    expect(learned).toEqual([])
  })
})

it.each([
  [1, chain('udp dport 51820 drop')],
  [1, chain('iifname eth0 udp dport 51820 counter accept', 'input', 'ip6')],
  [1, chain('udp sport 51820 drop', 'output')],
  [1, chain('udp dport 4500 drop', 'output')],
  [0, chain('udp dport 51820 accept; udp dport 53 drop; tcp dport 51820 drop')],
  [0, chain('iifname wg0 udp dport 51820 drop')],
  [0, chain('udp dport 51820 drop', 'forward')],
])("refuses %i rules for WireGuard's outer ports: %#", (count, rules) => {
  const filter = start()
  addEthernet(false)
  const stream = new TunnelNetwork().open(f.test.runtime, 1, peerSection(2, 'Endpoint = 192.0.2.2:4500'))
  f.control.link(stream, { name: 'wg0', addresses: [] })
  f.test.settle()
  const load = (): void => filter.change(rules, 'rules')
  if (count === 0) load()
  else expect(load).toThrow('encrypted datagrams of wg0')
  expect(filter.isActive).toBe(count === 0)
})
