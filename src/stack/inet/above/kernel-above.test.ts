/** A stack with a link whose packets the test plays as those of a kernel. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { icmpMessage, ipv4Packet, udpDatagram } from '../../../../test/support/inet/packets.ts'
import { TestLink } from '../../../../test/support/inet/test-link.ts'
import { formatV4Word } from '../../base/address/address.ts'
import { makeTestRuntime, type TestRuntime } from '../../checks/testing/runtime.ts'
import { mergedSources } from '../ip/addresses/groups.ts'
import { InetStack } from '../stack.ts'
import { KernelAbove } from './kernel-above.ts'
import { buildKernelView } from './kernel-view.ts'

const [OWN, PEER, GROUP] = [
  [10, 9, 0, 1],
  [10, 8, 0, 2],
  [232, 1, 1, 1],
]

let test: TestRuntime
let stack: InetStack
let above: KernelAbove
let kernel: TestLink
let eth0: TestLink

function attach(name: string, addresses: string[], mtu = 1_500): TestLink {
  const link = new TestLink(test.runtime, { mtu })
  stack.attachLink(link.stream, { name, addresses })
  test.settle()
  return link
}

beforeEach(() => {
  test = makeTestRuntime()
  stack = new InetStack(test.runtime)
  kernel = attach('self', ['10.9.0.1/32'])
  eth0 = attach('eth0', ['10.8.0.1/24'])
  const ports = {
    range: { first: 16_384, last: 32_767 },
    take: () => true,
    release() {},
    handOver: () => {},
    wasTaken: () => false,
  }
  above = new KernelAbove(stack, { link: 'self', ports, hasIpv6: true })
})

afterEach(() => {
  above.close()
  stack.close()
  test.finish()
})

/** @returns what goes up to the kernel, and what leaves the node */
function bring(link: TestLink, packet: Uint8Array): { up: Uint8Array[]; out: Uint8Array[] } {
  link.bring(packet)
  test.settle()
  return { up: kernel.take(), out: eth0.take() }
}

const udp = (source: number[], destination: number[], hopLimit = 64): Uint8Array =>
  ipv4Packet(udpDatagram(new Uint8Array(4), source, destination, [9, 9]), {
    source,
    destination,
    hopLimit,
    protocol: 17,
  })

describe('a kernel above the stack', () => {
  it("with equal routes, sends from a link's address only on that link", () => {
    const eth1 = attach('eth1', ['10.7.0.1/24'])
    stack.useMultipath(1)
    for (const gateway of ['10.8.0.2', '10.7.0.2']) stack.addRoute({ prefix: 'default', gateway })
    function linksUsed(source: number[]): boolean[] {
      for (let host = 1; host <= 32; host++) kernel.bring(udp(source, [192, 0, 2, host]))
      test.settle()
      return [eth0, eth1].map(link => link.take().length > 0)
    }
    expect(linksUsed(OWN)).toEqual([true, true])
    expect(linksUsed([10, 8, 0, 1])).toEqual([true, false])
    expect(linksUsed([10, 7, 0, 1])).toEqual([false, true])
  })

  it("sends as the node, with the packet's own hop limit, and gets what no socket wants", () => {
    expect(bring(kernel, udp(OWN, PEER, 1))).toEqual({ up: [], out: [udp(OWN, PEER, 1)] })
    expect(bring(eth0, udp(PEER, OWN))).toEqual({ up: [udp(PEER, OWN)], out: [] })
    expect(bring(kernel, udp(OWN, OWN))).toEqual({ up: [udp(OWN, OWN)], out: [] })
  })

  it("does not reach the stack's loopback", () => {
    expect(bring(kernel, udp(OWN, [127, 0, 0, 1]))).toEqual({ up: [], out: [] })
    expect(stack.counters()['ip']!['martian-destination']).toBe(1)
  })

  it.each([
    ['an echo request', 8, 0, 1],
    ['an echo reply', 0, 1, 0],
    ['an error', 3, 1, 0],
    ['a redirect', 5, 0, 0],
    ['a router advertisement', 9, 0, 0],
  ])('shares only the ICMP of its sockets: %s', (_, type, ups, outs) => {
    const message = icmpMessage(4, type, 0, Uint8Array.of(0, 0, 0, 0, ...udp(OWN, PEER)), PEER, OWN)
    const { up, out } = bring(eth0, ipv4Packet(message, { source: PEER, destination: OWN, protocol: 1 }))
    expect([up.length, out.length]).toEqual([ups, outs])
  })

  it("sends the kernel's ICMP errors at the stack's rate", () => {
    const message = icmpMessage(4, 3, 3, Uint8Array.of(0, 0, 0, 0, ...udp(PEER, OWN)), OWN, PEER)
    const error = ipv4Packet(message, { source: OWN, destination: PEER, protocol: 1 })
    for (let count = 0; count < 12; count++) kernel.bring(error)
    test.settle()
    expect(eth0.take()).toHaveLength(10)
    expect(stack.counters()['ip']!['icmp-error-rate-limited']).toBe(2)
  })

  it('follows the sources in its reports, and ignores a report that is cut off', () => {
    const report = (type: number, hosts: number[], count = hosts.length): unknown => {
      const message = Uint8Array.of(
        0x22,
        0,
        0,
        0,
        0,
        0,
        0,
        1,
        type,
        0,
        0,
        count,
        ...GROUP,
        ...hosts.flatMap(n => [10, 8, 0, n]),
      )
      const sent = bring(
        kernel,
        ipv4Packet(message, { source: OWN, destination: [224, 0, 0, 22], protocol: 2 }),
      )
      expect(sent).toEqual({ up: [], out: [] })
      return above.ip.groups.all.map(
        joined => mergedSources(joined)?.map(words => formatV4Word(words[3])) ?? 'all',
      )
    }
    const [TO_INCLUDE, TO_EXCLUDE, ALLOW, BLOCK] = [3, 4, 5, 6]
    expect(report(ALLOW, [2], 2)).toEqual([])
    expect(report(ALLOW, [2])).toEqual([['10.8.0.2']])
    expect(report(ALLOW, [2, 3])).toEqual([['10.8.0.2', '10.8.0.3']])
    expect(bring(eth0, udp(PEER, GROUP)).up).toEqual([udp(PEER, GROUP)])
    expect(report(BLOCK, [2])).toEqual([['10.8.0.3']])
    expect(report(TO_EXCLUDE, [])).toEqual(['all'])
    expect(report(BLOCK, [2])).toEqual(['all'])
    expect(report(TO_INCLUDE, [])).toEqual([])
    expect(bring(eth0, udp(PEER, GROUP)).up).toEqual([])
  })

  const routes = () => Object.fromEntries(buildKernelView(above.ip, above.link, [4, 6]).routes)
  const from = (source: string, mtu: number | null = null) => ({ source, mtu })

  it('sends from the address of the link, and needs further routes only for links that differ', () => {
    expect(routes()).toEqual({ '0.0.0.0/0': from('10.8.0.1'), '10.9.0.1/32': from('10.9.0.1') })
    stack.removeAddress('self', '10.9.0.1/32')
    stack.addAddress('self', '10.5.0.1/32', 'silent')
    attach('eth1', ['10.7.0.1/24'])
    attach('eth2', ['10.6.0.1/24'], 1_300)
    stack.addRoute({ prefix: 'default', gateway: '10.6.0.2' })
    stack.addRoute({ prefix: 'default', gateway: '10.7.0.2', metric: 5 })
    expect(routes()).toEqual({
      '0.0.0.0/0': from('10.6.0.1', 1_300),
      '10.5.0.1/32': from('10.8.0.1'),
      '10.7.0.0/24': from('10.7.0.1'),
      '10.8.0.0/24': from('10.8.0.1'),
    })
  })

  it("borrows another link's address where the stack does", () => {
    const source = { link: 'self', except: ['10.76.0.0/16'] }
    const { stream } = new TestLink(test.runtime, { mtu: 1_500 })
    const options = { name: 'eth1', addresses: ['10.7.0.1/24'], source }
    stack.attachLink(stream, options)
    test.settle()
    stack.addRoute({ prefix: 'default', gateway: '10.7.0.2' })
    stack.addRoute({ prefix: '10.76.0.8/30', gateway: '10.7.0.3' })
    expect(routes()).toEqual({
      '0.0.0.0/0': from('10.9.0.1'),
      '10.7.0.0/24': from('10.7.0.1'),
      '10.76.0.0/16': from('10.7.0.1'),
      '10.8.0.0/24': from('10.8.0.1'),
    })
  })
})
