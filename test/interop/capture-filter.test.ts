/** Capture filters mean what they mean to tcpdump: both choose among the same packets of one file. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { addressBytes } from '../../src/stack/base/address/address.ts'
import { chainOf } from '../../src/stack/checks/testing/messages.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { parseCaptureFilter } from '../../src/stack/module/capture/capture-filter.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { pcap } from '../support/pcap.ts'
import { lacking } from './tcp/site.ts'

const ADDRESSES = {
  4: ['10.0.0.1', '10.1.2.3', '192.168.1.9', '224.0.0.5'],
  6: ['fd00::1', 'fe80::2', 'ff02::fb'],
}
const PORTS = [22, 53, 80, 443, 6_005]
const PROTOCOLS = { 4: [1, 2, 6, 17, 50, 51, 58, 103, 112, 132], 6: [1, 2, 6, 17, 50, 58, 103, 132] }
/** IPv6's hop-by-hop, routing, fragment, authentication and destination headers. */
const EXTENSIONS = [0, 43, 44, 51, 60]

const FILTERS = [
  'tcp port 80',
  'host 10.0.0.1 and port 80',
  'udp dst port 53',
  'icmp or arp',
  'not port 22',
  'src net 10.0.0.0/8',
  'tcp and not port 22 and not port 443',
  'port 80 or 443',
  'port (80 or 443)',
  'dst port 80 or 443 and host 10.0.0.1',
  'icmp or udp and ip6',
  'icmp or (udp and ip6)',
  '!tcp && (port domain || port 22)',
  'tcp port ssh',
  'src or dst host 10.1.2.3',
  'src and dst host 10.1.2.3',
  'src 10.0.0.1 or 10.1.2.3',
  'portrange 50-90',
  'src portrange 6000-6010',
  'net 10',
  'net 10.1',
  'net 192.168.1',
  'dst net 192.168.0.0 mask 255.255.0.0',
  'ip host 10.0.0.1',
  'ip6 host fd00::1',
  'dst net fe80::/10',
  'ip multicast',
  'ip6 multicast',
  'proto 17',
  'ip proto 6',
  'ip6 proto 58',
  'tcp or udp port 53',
  'sctp port 80',
  'igmp or icmp6',
  'less 28',
  'greater 48',
  'host 10.0.0.1 and not (port 22 or icmp)',
  ...['ip', 'ip6', 'tcp', 'udp', 'sctp', 'icmp', 'icmp6', 'igmp', 'esp', 'ah', 'pim', 'vrrp'],
  ...EXTENSIONS.map(type => `ip6 proto ${type}`),
  'ip6 and ah',
  'proto 1',
  'ip proto \\udp',
  'port 0x50',
  'port 0120',
  'portrange 050-090',
]

/** Filters for frames with up to two tags. A second entry is the text with which tcpdump selects the same frames. */
const ON_TRUNK: readonly (readonly [ours: string, tcpdump?: string])[] = [
  ['vlan'],
  ['not vlan'],
  ['vlan 10'],
  ['vlan 0'],
  ['vlan 0x14'],
  ['not vlan 10'],
  ['vlan and vlan'],
  ['vlan and not vlan'],
  ['vlan 20 and vlan 10'],
  ['vlan and vlan 10 and udp port 53'],
  ['vlan 10 and icmp'],
  ['vlan 10 and ip host 10.0.0.1'],
  ['vlan 10 and (ah or ip6 proto 44)'],
  ['vlan 10 and arp src host 10.0.0.1'],
  ['vlan 10 and rarp dst host 10.0.0.2'],
  ['less 46'],
  ['greater 70'],
  // Each `vlan` of tcpdump moves all later tests by one tag.
  ...['icmp', 'ip', 'ip6 multicast', 'arp', 'rarp', 'tcp port 80', 'ip6 host fd00::1'].map(
    text => [text, `${text} or (vlan and (${text} or (vlan and ${text})))`] as const,
  ),
  ['vlan and icmp', 'vlan and (icmp or (vlan and icmp))'],
  ['vlan 10 or vlan 20', 'vlan and (ether[14:2] & 0xfff = 10 or ether[14:2] & 0xfff = 20)'],
  ['not vlan 10 and not vlan 20', 'not (vlan and (ether[14:2] & 0xfff = 10 or ether[14:2] & 0xfff = 20))'],
  ['(vlan 10 or vlan 20) and vlan 10', 'vlan 20 and vlan 10'],
]

/** Every protocol between every two addresses and ports of the lists; and a later fragment, which has no ports. */
function packets(): Uint8Array[] {
  const all: Uint8Array[] = []
  for (const version of [4, 6] as const)
    for (const protocol of PROTOCOLS[version])
      for (const from of ADDRESSES[version])
        for (const to of ADDRESSES[version])
          for (const [i, port] of PORTS.entries())
            all.push(packet(version, protocol, from, to, [port, PORTS[(i + 2) % PORTS.length]!], 0))
  all.push(packet(4, 17, '10.0.0.1', '10.1.2.3', [80, 80], 4))
  // Behind each extension header is "no next header".
  for (const type of EXTENSIONS) all.push(packet(6, type, 'fd00::1', 'fe80::2', [59 << 8, 0], 0))
  return all
}

/** Some of the packets, ARP, RARP, and another protocol that looks like IP: without a tag, with one, and with two. */
function frames(): Uint8Array[] {
  const arp = (operation: number): string =>
    `000108000604000${operation}0200000000010a0000010000000000000a000002`
  const ip = packets().filter((_, at, all) => at % 7 === 0 || at >= all.length - EXTENSIONS.length)
  const bodies = [
    ...ip.map(bytes => `${bytes[0] === 0x45 ? '0800' : '86dd'}${bytes.toHex()}`),
    `0806${arp(1)}`,
    `8035${arp(3)}`,
    `88b5${ip[0]!.toHex()}`,
  ]
  return ['', '8100a00a', '81000014', '81002000', '88a800148100000a'].flatMap(tags =>
    bodies.map(body => Uint8Array.fromHex(`020000000002020000000001${tags}${body}`)),
  )
}

function packet(
  version: 4 | 6,
  protocol: number,
  from: string,
  to: string,
  [source, destination]: readonly [number, number],
  fragment: number,
): Uint8Array {
  const header = version === 4 ? 20 : 40
  const bytes = new Uint8Array(header + (protocol === 6 ? 20 : 8))
  const view = new DataView(bytes.buffer)
  if (version === 4) {
    bytes.set([0x45, 0, 0, bytes.length])
    view.setUint16(6, fragment)
    bytes[9] = protocol
  } else {
    bytes[0] = 0x60
    view.setUint16(4, bytes.length - header)
    bytes[6] = protocol
  }
  bytes.set(addressBytes(from), version === 4 ? 12 : 8)
  bytes.set(addressBytes(to), version === 4 ? 16 : 24)
  view.setUint16(header, source)
  view.setUint16(header + 2, destination)
  return bytes
}

const reason = lacking('tcpdump')

describe.skipIf(reason !== '')(titleWithSkipReason('capture filters and tcpdump', reason), () => {
  const arena = new Arena({ sizeBytes: 1024 * 1024 })
  const files = { packets: packets(), frames: frames() }
  let directory: string

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-filter-'))
    for (const [name, all] of Object.entries(files))
      writeFileSync(join(directory, name), pcap(all, name === 'frames'))
  })

  afterAll(() => rmSync(directory, { recursive: true }))

  function compare(name: keyof typeof files, ours: string, theirs = ours): void {
    const all = files[name]
    const words = ['-r', join(directory, name), '-n', '-q', '-tt', theirs]
    const { stdout, stderr, status } = spawnSync('tcpdump', words, { encoding: 'utf8' })
    expect(status, stderr).toBe(0)
    const lines = stdout.match(/^\d+(?=\.000000 )/gm)
    const filter = parseCaptureFilter(ours, { frames: name === 'frames' })
    const chosen = all.flatMap((bytes, number) => {
      // The blocks end within a tag, or within the source address.
      const mp = chainOf(arena, bytes, number % 2 === 0 ? [] : [13, 15])
      const isWanted = filter(mp)
      freemsg(mp)
      return isWanted ? [number] : []
    })
    expect(chosen).toEqual((lines ?? []).map(Number))
    expect(chosen.length).toBeGreaterThan(0)
    expect(chosen.length).toBeLessThan(all.length)
  }

  it.each(FILTERS)('%s', text => compare('packets', text))

  it.for(ON_TRUNK)('on a trunk: %s', ([ours, theirs]) => compare('frames', ours, theirs))
})
