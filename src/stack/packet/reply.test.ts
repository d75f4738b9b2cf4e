import { describe, expect, it, onTestFinished } from 'vitest'
import { EtherFixture } from '../../../test/support/inet/ether-fixture.ts'
import { hex, packetRig } from '../../../test/support/inet/packet-rig.ts'
import { seconds } from '../base/time.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../base/wire.ts'
import { addRoute } from '../inet/ip/control.ts'
import {
  ACK,
  buildFragments,
  buildPacket,
  definePacketModule,
  FIN,
  type PacketSpec,
  RST,
  SYN,
} from './index.ts'

const [NEAR, FAR] = ['02:00:00:00:00:01', '02:00:00:00:00:02']

describe.each([
  { source: '10.0.0.1', destination: '10.0.0.2', group: '224.0.0.9', echo: [8, 0], error: [3, 3], most: 576 },
  {
    source: 'fd00::1',
    destination: 'fd00::2',
    group: 'ff02::9',
    echo: [128, 129],
    error: [1, 4],
    most: 1280,
  },
])('from $source', ({ source, destination, group, echo, error, most }) => {
  describe.each([false, true])('in frames: %s', framed => {
    const link = (from: string, to: string) =>
      framed && { ethernet: { source: from, destination: to, vlans: [5, 6] } }
    const there = { source, destination, ...link(NEAR, FAR) }
    const back = { source: destination, destination: source, dontFragment: true, ...link(FAR, NEAR) }
    const ports = { sourcePort: 7, destinationPort: 40_000 }
    const answer = (more: Partial<PacketSpec>): string => hex(buildPacket({ ...back, ...more }))

    it('answers a datagram and an echo request, and nothing else', () => {
      const rig = packetRig({ up: packet => packet.reply(packet.isIcmp ? undefined : 'pöng') }, framed)
      rig.bring({ ...there, udp: {}, payload: 9, checksum: 'unfinished' }, [3])
      rig.bring({ ...there, icmp: { type: echo[0]!, word: 0xfedc_0001 }, payload: 61 }, [70])
      rig.bring({ ...there, tcp: {} })
      rig.bring({ ...there, destination: group, udp: {} })
      rig.bring(buildFragments({ ...there, udp: {}, payload: 200 }, 128)[0]!)
      expect(rig.returned()).toEqual([
        answer({ udp: ports, payload: 'pöng' }),
        answer({ icmp: { type: echo[1]!, word: 0xfedc_0001 }, payload: 61 }),
      ])
      expect([rig.passed(), rig.counters()]).toEqual([
        [],
        { up: 5, down: 0, replied: 2, replies: 2, 'no-reply': 3 },
      ])
    })

    it('RFC 9293 §3.10.7.1, RFC 1122 §3.2.2: rejects as a closed port does, but never a reset or an error', () => {
      const rig = packetRig({ up: packet => packet.reject() }, framed)
      const icmp = { type: error[0]!, code: error[1]! }
      rig.bring({ ...there, tcp: { flags: SYN | FIN, sequence: 0xffff_fffe }, payload: 3 })
      rig.bring({ ...there, tcp: { acknowledgment: 0x8000_0001 }, payload: 9, gsoSize: 3 })
      rig.bring({ ...there, udp: {}, payload: 5, checksum: 'unfinished' }, [25])
      rig.bring({ ...there, udp: {}, payload: 1_400 })
      rig.bring({ ...there, tcp: { flags: RST } })
      rig.bring({ ...there, icmp, payload: 30 })
      const quote = (payload: number) =>
        buildPacket({ source, destination, udp: {}, payload }).subarray(0, most - (most === 576 ? 28 : 48))
      expect(rig.returned()).toEqual([
        answer({ tcp: { ...ports, flags: RST | ACK, acknowledgment: 3, window: 0 } }),
        answer({ tcp: { ...ports, flags: RST, sequence: 0x8000_0001, window: 0 } }),
        answer({ icmp, payload: quote(5) }),
        answer({ icmp, payload: quote(1_400) }),
      ])
      expect([rig.passed(), rig.counters()['rejected']]).toEqual([[], 6])
    })

    it('sends back an IP packet or a frame, and passes the packet on', () => {
      const own = [{ source: destination, destination: source, dontFragment: true }, back]
      const rig = packetRig(
        { up: packet => own.map(ends => packet.sendBack(buildPacket({ ...ends, udp: {} }))) },
        framed,
      )
      rig.bring({ ...there, tcp: {} })
      expect([rig.returned(), rig.passed().length]).toEqual([[answer({ udp: {} }), answer({ udp: {} })], 1])
    })
  })
})

it('counts the replies that a full queue has no room for', () => {
  const rig = packetRig({ up: packet => packet.reply() })
  rig.bottom.blocked = true
  for (let i = 0; i < 10; i++)
    rig.bring({ source: '10.0.0.1', destination: '10.0.0.2', udp: {}, payload: 1_000 })
  expect(rig.counters()).toMatchObject({ replies: 4, 'replies-lost': 6 })
})

it.each([
  ['198.51.100.1', '192.0.2.2', '192.0.2.11', ETHERTYPE_IPV4],
  ['2001:db8:ffff::1', '2001:db8::2', '2001:db8::11', ETHERTYPE_IPV6],
])('above ether, sends a reply to %s through the gateway', (source, destination, gateway, type) => {
  const f = new EtherFixture()
  onTestFinished(() => f.finish())
  f.test.advance(seconds(3))
  addRoute(f.ip, { prefix: source, gateway })
  f.eth.stream.push(definePacketModule({ name: 'mine', up: packet => packet.reply() }))
  f.frames()
  f.bring(type, buildPacket({ source, destination, udp: {} }))
  // The last bytes of the address that ARP or neighbour discovery asks for.
  const asked = f.frames().map(({ payload }) => payload[type === ETHERTYPE_IPV4 ? 27 : 63])
  expect(asked).toEqual([type === ETHERTYPE_IPV4 ? 11 : 0x11])
})
