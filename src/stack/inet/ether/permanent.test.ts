import { afterEach, describe, expect, it } from 'vitest'
import { BROADCAST_MAC, EtherFixture, PEER_MAC } from '../../../../test/support/inet/ether-fixture.ts'
import * as lan from '../../../../test/support/inet/lan-frames.ts'
import { MAPPED_WORD } from '../../base/address/address.ts'
import { seconds } from '../../base/time.ts'
import { ARP_REPLY, ARP_REQUEST, ETHERTYPE_ARP, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../base/wire.ts'
import { NEIGHBOURS_MAX } from './neighbours.ts'
import { checkEtherOptions, type EtherOptions, PERMANENT_MAX, readNeighbours } from './options.ts'

const [OURS, PEER, OTHER] = ['192.0.2.2', '192.0.2.1', '192.0.2.3']
const [OURS6, PEER6] = ['2001:db8::2', '2001:db8::1']
const MOVED_MAC = '02:00:00:00:00:07'
const TABLE = { [PEER]: PEER_MAC, [PEER6]: PEER_MAC }

let f: EtherFixture

function start(options: EtherOptions = {}): void {
  f = new EtherFixture(undefined, { neighbours: TABLE, ...options })
}
afterEach(() => f.finish())

function bring(frame: Buffer): void {
  f.eth.bring(frame)
  f.test.settle()
}

const sent = (): [string, number][] => f.frames().map(({ to, type }) => [to, type])

/** The frames that answer a ping from this address. */
function answersTo(address: string): [string, number][] {
  f.frames()
  bring(lan.ping(9, address, lan.isV4(address) ? OURS : OURS6))
  return sent()
}

describe('ether with permanent neighbours', () => {
  it('sends nothing of its own, however long it waits', () => {
    start()
    for (let hour = 0; hour < 2; hour++) {
      expect(answersTo(PEER)).toEqual([[PEER_MAC, ETHERTYPE_IPV4]])
      expect(answersTo(PEER6)).toEqual([[PEER_MAC, ETHERTYPE_IPV6]])
      f.test.advance(seconds(3_600))
    }
    expect(f.eth.take()).toEqual([])
    expect(f.counted('frames-out')).toBe(4)
    expect(f.ether.neighbours.pollAt()).toBe(-1)
  })

  it('announces its addresses without a probe if it is eager', () => {
    start({ eager: true })
    f.test.advance(seconds(60))
    const requests = f.frames().filter(({ type }) => type === ETHERTYPE_ARP)
    expect(requests.map(({ payload }) => payload.subarray(14, 18).join('.'))).toEqual([OURS, OURS])
  })

  it('resolves other addresses, and answers for its own', () => {
    start()
    expect(answersTo(OTHER)).toEqual([[BROADCAST_MAC, ETHERTYPE_ARP]])
    bring(lan.arp(ARP_REQUEST, 1, PEER, OURS))
    expect(sent()).toEqual([[PEER_MAC, ETHERTYPE_ARP]])
  })

  it('reports its solicited-node groups when it is asked', () => {
    start()
    bring(lan.query('fe80::1', '::', false))
    f.test.advance(seconds(30))
    expect(sent()).toEqual([['33:33:00:00:00:16', ETHERTYPE_IPV6]])
  })

  it.each([
    ['a request', PEER, lan.arp(ARP_REQUEST, 7, PEER, OURS)],
    ['a reply', PEER, lan.arp(ARP_REPLY, 7, PEER, OURS, { to: lan.mac(lan.HOST) })],
    ['an announcement', PEER, lan.arp(ARP_REQUEST, 7, PEER, PEER)],
    ['a solicitation', PEER6, lan.icmp6(7, PEER6, OURS6, lan.solicitation(OURS6, lan.sourceMac(lan.mac(7))))],
    [
      'an advertisement',
      PEER6,
      lan.icmp6(7, PEER6, 'ff02::1', lan.advertisement(PEER6, 'O', lan.targetMac(lan.mac(7)))),
    ],
  ])('follows %s to another MAC address, and keeps that', (_, address, frame) => {
    start()
    bring(frame)
    f.ether.setPermanent(readNeighbours({ ...TABLE, [OTHER]: PEER_MAC }))
    f.test.advance(seconds(3_600))
    expect(answersTo(address).map(([to]) => to)).toEqual([MOVED_MAC])
    f.test.advance(seconds(60))
    expect(sent()).toEqual([])
  })

  it('takes a new table while packets wait', () => {
    start()
    answersTo(OTHER)
    f.ether.setPermanent(readNeighbours({ [OTHER]: PEER_MAC, [PEER6]: MOVED_MAC }))
    f.test.advance(seconds(60))
    expect(sent()).toEqual([[PEER_MAC, ETHERTYPE_IPV4]])
    expect(answersTo(PEER6)).toEqual([[MOVED_MAC, ETHERTYPE_IPV6]])
    expect(answersTo(PEER)).toEqual([[BROADCAST_MAC, ETHERTYPE_ARP]])
  })

  it('keeps a full table through a flood of other neighbours and a lost carrier', () => {
    const many = Array.from({ length: PERMANENT_MAX - 2 }, (_, i) => [`2001:db8::1:${i}`, PEER_MAC])
    const neighbours = { ...TABLE, ...Object.fromEntries(many) }
    start({ neighbours })
    const table = f.ether.neighbours
    for (let i = 0; i < NEIGHBOURS_MAX; i++)
      table.onUnsolicited(0, 0, MAPPED_WORD, 0x0a000000 + i, 2, i, true, 1e9)
    for (const isUp of [false, true]) f.ether.setCarrier(isUp)
    f.test.advance(seconds(5))
    expect([...table.entries(0)].map(({ state }) => state)).toEqual(Array(PERMANENT_MAX).fill('permanent'))
    expect(() => checkEtherOptions({ neighbours: { ...neighbours, [OTHER]: PEER_MAC } })).toThrow(
      'at most 768',
    )
  })
})
