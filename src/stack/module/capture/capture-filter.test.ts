import { describe, expect, it } from 'vitest'
import { chainOf } from '../../checks/testing/messages.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { Arena } from '../../streams/mblk/arena.ts'
import { parseCaptureFilter, replaceFilterHosts } from './capture-filter.ts'

const arena = new Arena({ sizeBytes: 1024 * 1024 })

function v4(
  protocol: number,
  source: string,
  destination: string,
  ports: [number, number],
  fragment = 0,
): Uint8Array {
  const bytes = new Uint8Array(28)
  const view = new DataView(bytes.buffer)
  bytes[0] = 0x45
  view.setUint16(6, fragment)
  bytes[9] = protocol
  bytes.set(source.split('.').map(Number), 12)
  bytes.set(destination.split('.').map(Number), 16)
  view.setUint16(20, ports[0])
  view.setUint16(22, ports[1])
  return bytes
}

/** From fd77::1 to fd77::2, UDP behind a hop-by-hop header. */
function v6(ports: [number, number]): Uint8Array {
  const bytes = new Uint8Array(56)
  const view = new DataView(bytes.buffer)
  bytes[0] = 0x60
  bytes[6] = 0
  bytes.set([0xfd, 0x77], 8)
  bytes[23] = 1
  bytes.set([0xfd, 0x77], 24)
  bytes[39] = 2
  bytes[40] = 17
  view.setUint16(48, ports[0])
  view.setUint16(50, ports[1])
  return bytes
}

const UDP = v4(17, '10.77.1.1', '10.77.1.2', [7_000, 7])
const ICMP = v4(1, '10.77.1.2', '192.0.2.9', [0, 0])
const LATER = v4(17, '10.77.1.1', '10.77.1.2', [7_000, 7], 0x20)
const V6 = v6([7, 7_001])

/** Which of the four packets pass, as letters; every way to cut them into blocks must agree. */
function passing(text: string): string {
  const filter = parseCaptureFilter(text)
  return Object.entries({ u: UDP, i: ICMP, l: LATER, s: V6 })
    .filter(([, bytes]) => {
      const answers = [[], [1], [9, 10], [13, 21], [20, 23], [41, 49]].map(places => {
        const mp = chainOf(
          arena,
          bytes,
          places.filter(position => position < bytes.length),
        )
        const answer = filter(mp)
        freemsg(mp)
        return answer
      })
      expect(new Set(answers).size).toBe(1)
      return answers[0]
    })
    .map(([letter]) => letter)
    .join('')
}

describe('driver/capture filter, after pcap-filter(7)', () => {
  it.each([
    ['', 'uils'],
    ['ip', 'uil'],
    ['ip6', 's'],
    ['udp', 'uls'],
    ['icmp', 'i'],
    ['proto 17', 'uls'],
    ['ip proto 17', 'ul'],
    ['ip proto \\udp', 'ul'],
    ['port 7', 'us'],
    ['dst port 7', 'u'],
    ['src port 7', 's'],
    ['src and dst port 7', ''],
    ['src or dst port 7', 'us'],
    ['port echo', 'us'],
    ['port 8 or 7', 'us'],
    ['port (8 or 7)', 'us'],
    ['dst port 8 or 7', 'u'],
    ['dst port 8 or 7000 or src port 7000', 'u'],
    ['portrange 7000-7001', 'us'],
    ['udp port 7', 'us'],
    ['udp dst port 7', 'u'],
    ['tcp port 7', ''],
    ['tcp or udp port 7', 'us'],
    ['host 10.77.1.2', 'uil'],
    ['ip host 10.77.1.2', 'uil'],
    ['src host 10.77.1.2', 'i'],
    ['src 10.77.1.2', 'i'],
    ['src or dst host 10.77.1.2', 'uil'],
    ['src 10.77.1.1 and dst 10.77.1.2', 'ul'],
    ['host 10.77.1.2 and port 7', 'u'],
    ['host 10.77.1.9 or 192.0.2.9', 'i'],
    ['net 10.77.0.0/16', 'uil'],
    ['net 10', 'uil'],
    ['net 192.0.2', 'i'],
    ['net 10.77.1.0 mask 255.255.255.0', 'uil'],
    ['dst net 192.0.2.0/28', 'i'],
    ['net fd77::/16', 's'],
    ['host fd77::2 and udp', 's'],
    ['not udp', 'i'],
    ['not port 7', 'il'],
    ['!(udp && port 7)', 'il'],
    ['icmp or arp', 'i'],
    ['arp', ''],
    ['icmp or port 7', 'uis'],
    // "and" and "or" bind alike, from left to right.
    ['icmp or udp and ip6', 's'],
    ['ip6 and udp or icmp', 'is'],
    ['(icmp or udp) and not (ip6 or port 7)', 'il'],
    ['less 28', 'uil'],
    ['greater 29', 's'],
    ['multicast', ''],
    ['TCP or ICMP', 'i'],
  ])('%j', (text, letters) => {
    expect(passing(text)).toBe(letters)
  })

  it.each([
    ['udp and', 'a test expected at its end'],
    ['port', 'a port from 0 to 65535'],
    ['port 70000', 'a port from 0 to 65535'],
    ['host nowhere', 'names are not looked up'],
    ['src udp', 'an address'],
    ['(udp', '")" expected at its end'],
    ['udp)', 'the end expected at ")"'],
    ['udp tcp', '"and", "or" or the end expected at "tcp" (word 2)'],
    ['host 10.0.0.1 port 80', '"and", "or" or the end expected at "port" (word 3)'],
    ['80', 'a test, as "tcp port 80"'],
    ['tcp host 10.0.0.1', '"tcp host" is not a test'],
    ['tcp prot 80', '"port" or "host" expected at "prot" (word 2)'],
    ['ip port 80', '"ip port" is not a test'],
    ['ip6 host 10.0.0.1', 'not an address of "ip6"'],
    ['net 10.0.0.0 mask 255.0.255.0', 'a prefix'],
    ['vlan 10 and icmp', '"vlan" needs Ethernet frames'],
    ['vlan 4096', 'a number up to 4095'],
    ['port 80 and vlan 10 or 20', 'a test, as'],
    ['src proto 6', '"proto" has no direction'],
    ['ether host 1:2:3:4:5:6', '"ether" is not supported'],
    ['tcp[tcpflags] & tcp-syn != 0', 'comparisons of bytes, as tcp[tcpflags], are not supported'],
    ['x'.repeat(1_001), 'longer than 1000 characters'],
    ['('.repeat(201), 'longer than'],
  ])('refuses %j', (text, message) => {
    const refusal = { code: 'ERR_BAD_CONFIG', message: expect.stringContaining(message) }
    expect(() => parseCaptureFilter(text)).toThrow(expect.objectContaining(refusal))
  })

  it('takes what is not a packet for none', () => {
    for (const bytes of [
      new Uint8Array(0),
      new Uint8Array(1),
      Uint8Array.of(0x45, 0, 0),
      Uint8Array.of(0x60),
    ]) {
      const mp = chainOf(arena, bytes)
      expect(parseCaptureFilter('port 7 or host 0.0.0.0 or host ::')(mp)).toBe(false)
      freemsg(mp)
    }
  })
})

describe('capture-filter on ARP', () => {
  // Who has 10.0.0.2? Tell 10.0.0.1.
  const header = 'ffffffffffff0200000000010806'
  const bytes = Buffer.from(`${header}00010800060400010200000000010a0000010000000000000a000002`, 'hex')

  it.each([
    ['arp', true],
    ['rarp', false],
    ['not arp', false],
    ['arp src host 10.0.0.1', true],
    ['arp dst host 10.0.0.1', false],
    ['arp dst net 10.0.0.2/31', true],
  ])('%s', (filter, isMatch) => {
    expect(
      parseCaptureFilter(filter, { frames: true })({
        bytes,
        rptr: 0,
        wptr: bytes.length,
        cont: null,
      } as never),
    ).toBe(isMatch)
  })
})

it('replaces names wherever an address of a host may stand', () => {
  const own = { 4: ['10.0.0.1'], 6: ['fd00::1'], both: ['10.0.0.1', 'fd00::1'] }
  const replace = (text: string): string =>
    replaceFilterHosts(text, (word, family) => (word === 'ssh' ? own[family ?? 'both'] : null))
  expect(replace('not src SSH and port ssh')).toBe('not src (10.0.0.1 or fd00::1) and port ssh')
  expect(replace('ip6 host ::1 or ssh')).toBe('ip6 host ::1 or (fd00::1)')
  expect(() => parseCaptureFilter(replace('ip6 host ::1 or ssh'))).not.toThrow()
  expect(() => replace(`host ssh${' or ssh'.repeat(60)}`)).toThrow('with the addresses of its names')
})
