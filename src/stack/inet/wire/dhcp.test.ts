import { describe, expect, it } from 'vitest'
import { parseAddress } from '../../base/address/address.ts'
import { DHCP_ACK, DHCP_REQUEST, DHCP_SIZE_MIN } from '../../base/dhcp.ts'
import { emitDhcp, readDhcp } from './dhcp.ts'

const MAC = { high: 0x0200, low: 5 }
const word = (text: string): number => parseAddress(text)!.words[3]

/** What a server answers to a request of ours, with these options. */
function reply(...options: number[]): Uint8Array {
  const bytes = new Uint8Array(600)
  const request = { type: DHCP_REQUEST, xid: 7, seconds: 0, client: 0, requested: 0, server: 0 }
  emitDhcp(bytes, 0, request, MAC, '')
  bytes[0] = 2
  bytes.set([10, 0, 0, 50], 16)
  bytes.fill(0, 240)
  bytes.set([...options, 255], 240)
  return bytes
}

const TYPE = [53, 1, DHCP_ACK]
const MASK = [1, 4, 255, 255, 255, 0]

describe('wire/dhcp', () => {
  it('RFC 2131 §2: a request has its fields where servers look for them', () => {
    const bytes = new Uint8Array(600)
    const request = {
      type: DHCP_REQUEST,
      xid: 0x01020304,
      seconds: 9,
      client: 0,
      requested: word('10.0.0.50'),
      server: 0,
    }
    expect(emitDhcp(bytes, 0, request, MAC, 'n1')).toBe(DHCP_SIZE_MIN)
    expect([...bytes.subarray(0, 10)]).toEqual([1, 1, 6, 0, 1, 2, 3, 4, 0, 9])
    expect([...bytes.subarray(28, 34)]).toEqual([2, 0, 0, 0, 0, 5])
    const options = Buffer.from(bytes.subarray(240, 300)).toString('latin1')
    expect(options).toContain('\x35\x01\x03\x32\x04\x0a\x00\x00\x32')
    expect(options).toContain('\x0c\x02n1\xff')
  })

  it('reads what a server gives', () => {
    const options = [
      ...TYPE,
      ...MASK,
      3,
      4,
      10,
      0,
      0,
      1,
      6,
      8,
      10,
      0,
      0,
      2,
      10,
      0,
      0,
      3,
      51,
      4,
      0,
      0,
      14,
      16,
      0,
      54,
      4,
      10,
      0,
      0,
      1,
    ]
    expect(readDhcp(reply(...options), 0, 600, MAC)).toEqual({
      type: DHCP_ACK,
      xid: 7,
      address: word('10.0.0.50'),
      prefixLength: 24,
      server: word('10.0.0.1'),
      leaseSeconds: 3_600,
      renewalSeconds: 0,
      rebindingSeconds: 0,
      routes: [{ destination: 0, length: 0, gateway: word('10.0.0.1') }],
      dns: [word('10.0.0.2'), word('10.0.0.3')],
      search: [],
    })
  })

  it('RFC 3397: a list of domains replaces the own one', () => {
    const text = (value: string): number[] => [...Buffer.from(value, 'latin1')]
    const own = [15, 11, ...text('lab.example')]
    const list = text('\x03lab\x07example\x00\x03far\xc0\x04')
    const search = (...options: number[]) =>
      readDhcp(reply(...TYPE, ...MASK, ...options), 0, 600, MAC)!.search
    expect(search(...own)).toEqual(['lab.example'])
    expect(search(...own, 119, list.length, ...list)).toEqual(['lab.example', 'far.example'])
    expect(search(15, 3, ...text('a b'))).toEqual([])
  })

  it('RFC 3442, RFC 3396: a list of routes replaces the router, also in parts', () => {
    const first = [121, 6, 16, 172, 16, 10, 0, 0]
    const second = [121, 6, 9, 0, 10, 0, 0, 1]
    const reported = readDhcp(reply(...TYPE, ...MASK, 3, 4, 10, 0, 0, 7, ...first, ...second), 0, 600, MAC)
    expect(reported!.routes).toEqual([
      { destination: word('172.16.0.0'), length: 16, gateway: word('10.0.0.9') },
      { destination: 0, length: 0, gateway: word('10.0.0.1') },
    ])
  })

  it('RFC 3396 §5: options continue in "file" and then in "sname", if the server says so', () => {
    const servers = (overload: number): readonly number[] => {
      const bytes = reply(...TYPE, 52, 1, overload, 6, 4, 10, 0, 0, 1)
      bytes.set([6, 4, 10, 0, 0, 2, 255], 108)
      bytes.set([6, 4, 10, 0, 0, 3, 255], 44)
      return readDhcp(bytes, 0, 600, MAC)!.dns.map(address => address & 255)
    }
    expect([0, 1, 2, 3].map(servers)).toEqual([[1], [1, 2], [1, 3], [1, 2, 3]])
  })

  it('RFC 2132: reads all routers and static routes, skips 0.0.0.0, and needs no mask', () => {
    const list = [0, 0, 0, 0, 10, 0, 0, 1, 10, 0, 0, 2]
    const routes = [33, 16, 172, 16, 0, 0, 10, 0, 0, 3, 172, 17, 0, 9, 10, 0, 0, 3]
    const reported = readDhcp(reply(...TYPE, 3, 12, ...list, 6, 12, ...list, ...routes), 0, 600, MAC)!
    expect([reported.prefixLength, reported.dns]).toEqual([8, [word('10.0.0.1'), word('10.0.0.2')]])
    expect(reported.routes.map(({ length, gateway }) => `/${length} ${gateway & 255}`)).toEqual([
      '/0 1',
      '/0 2',
      '/16 3',
      '/32 3',
    ])
  })

  it.each([
    ['for another host', reply(...TYPE), { high: 0x0200, low: 6 }],
    ['without a type', reply(...MASK), MAC],
    ['with a mask that has holes', reply(...TYPE, 1, 4, 255, 0, 255, 0), MAC],
    ['with an option beyond the end', reply(...TYPE, 6, 255), MAC],
    ['that is a request', reply(...TYPE).fill(1, 0, 1), MAC],
    ['that is cut off', reply(...TYPE).subarray(0, 200), MAC],
  ])('a message %s is none', (_what, bytes, mac) => {
    expect(readDhcp(bytes, 0, Math.min(bytes.length, 400), mac)).toBeNull()
  })
})
