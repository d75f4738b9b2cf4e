/** test/interop/packet-setters.test.ts has tshark read the builder's packets. */
import { expect, it } from 'vitest'
import { Arena } from '../streams/mblk/arena.ts'
import { OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO_UDP } from '../streams/mblk/mblk.ts'
import { blockCount } from '../streams/mblk/message.ts'
import { buildFragments, buildMessage, buildPacket } from './build.ts'
import type { PacketSpec } from './build-spec.ts'

const V4 = { source: '10.0.0.1', destination: '10.0.0.2' }
const V6 = { source: 'fd00::1', destination: 'fd00::2' }

it('cuts a message, and counts its offload fields from the start of the frame', () => {
  const spec = {
    ...V6,
    ethernet: { vlans: [5] },
    extensions: [{ type: 60 }],
    udp: {},
    payload: 300,
    gsoSize: 100,
  }
  const mp = buildMessage(new Arena({ sizeBytes: 1024 * 1024 }), spec, [30, 13, 9_999])
  expect([blockCount(mp), mp.wptr - mp.rptr]).toEqual([3, 13])
  expect([mp.offload, mp.csumStart, mp.csumOffset]).toEqual([OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO_UDP, 66, 6])
})

it('makes fragments only of a packet that exceeds the MTU', () => {
  const sizes = (payload: number) => buildFragments({ ...V6, udp: {}, payload }, 1_280).map(one => one.length)
  expect([sizes(1_232), sizes(1_233)]).toEqual([[1_280], [1_280, 57]])
  expect(() => buildFragments({ ...V4, payload: 99 }, 27)).toThrow('no room')
})

it.each([
  [{}, 'needs a source'],
  [{ ...V4, source: V6.source }, 'different families'],
  [{ ...V4, tcp: {}, udp: {} }, 'only one'],
  [{ ...V4, udp: { sourcePort: 65_536 } }, '16 bits'],
  [{ ...V4, payload: 65_516 }, 'too long'],
  [{ ...V4, checksum: 'open' }, 'must be one of'],
  [{ ...V4, tcp: {}, gsoSize: 9, checksum: 'finished' }, 'must be unfinished'],
  [{ ...V6, arp: 'request' }, 'need IPv4'],
])('refuses %j', (spec, message) => {
  expect(() => buildPacket(spec as PacketSpec)).toThrow(message)
})
