/** Capture filters mean what they mean to tcpdump: both choose among the same packets of one file. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { addressBytes } from '../../src/stack/base/address/address-bytes.ts'
import { chainOf } from '../../src/stack/checks/testing/messages.ts'
import { titled } from '../../src/stack/host/testing/requirements.ts'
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
const PROTOCOLS = { 4: [1, 2, 6, 17, 132], 6: [6, 17, 58] }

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
  return all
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

describe.skipIf(reason !== '')(titled('capture filters and tcpdump', reason), () => {
  const arena = new Arena({ sizeBytes: 1024 * 1024 })
  const all = packets()
  let directory: string
  let file: string

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-filter-'))
    file = join(directory, 'all.pcap')
    writeFileSync(file, pcap(all))
  })

  afterAll(() => rmSync(directory, { recursive: true }))

  it.each(FILTERS)('%s', text => {
    const { stdout } = spawnSync('tcpdump', ['-r', file, '-n', '-tt', text], { encoding: 'utf8' })
    const lines = stdout.match(/^\d+(?=\.000000 )/gm)
    const filter = parseCaptureFilter(text)
    const chosen = all.flatMap((bytes, number) => {
      const mp = chainOf(arena, bytes)
      const isWanted = filter(mp)
      freemsg(mp)
      return isWanted ? [number] : []
    })
    expect(chosen).toEqual((lines ?? []).map(Number))
    expect(chosen.length).toBeGreaterThan(0)
    expect(chosen.length).toBeLessThan(all.length)
  })
})
