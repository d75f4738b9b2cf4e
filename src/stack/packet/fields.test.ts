/** Fields of frames that are written out byte by byte, so that no offset comes from our own builder. */
import { afterEach, describe, expect, it } from 'vitest'
import { PacketModuleOptions } from '../base/module-options.ts'
import { flat } from '../checks/testing/messages.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { buildMessage, Packet, packetAddress, parseMac } from './index.ts'

const { arena } = makeTestRuntime()
afterEach(() => arena.assertWhole())

const [A, B, C] = ['020a0a0a0a0a', '020b0b0b0b0b', '82c1c2c3c4c5']
const mac = (hex: string) => parseMac(hex.match(/../g)!.join(':'))!

/** @returns a frame from A to B, with IPv4 from 10.0.0.1 to 10.0.0.2. The reader ignores checksums. */
const ipv4 = (protocol: string, length: string, payload: string): string =>
  `${B} ${A} 0800 4500 ${length} 0000 0000 40${protocol} 0000 0a000001 0a000002 ${payload}`

const TCP = ipv4('06', '0028', '1111 2222 01020304 f5060708 5010 9abc 0000 0000')
const ECHO = ipv4('01', '001c', '08 00 0000 1234 fedc')
const UNREACHABLE = ipv4('01', '001c', '03 04 0000 0000 05dc')
const arpReply = (to: string, sender: string, target: string): string =>
  `${to} ${A} 0806 0001 0800 06 04 0002 ${sender} 0a000001 ${target} 0a000002`

/** Opens the frame once for each place at which its chain can be cut. @param after - its bytes after `use` */
function withEachCut(frame: string, use: (packet: Packet) => void, after = frame): void {
  const bytes = Buffer.from(frame.replaceAll(' ', ''), 'hex')
  const packet = new Packet()
  for (let cut = 0; cut <= bytes.length; cut++) {
    packet.open(buildMessage(arena, bytes, [cut]), true)
    use(packet)
    const mp = packet.take()!
    const result = Buffer.from(flat(mp)).toString('hex')
    freemsg(mp)
    expect(result, `cut at ${cut}`).toBe(after.replaceAll(' ', ''))
  }
}

describe('packet/reader', () => {
  it('RFC 9293 §3.1: reads the numbers of a TCP header, those of 32 bits as signed', () =>
    withEachCut(TCP, ({ sequence, acknowledgment, window, icmpCode }) =>
      expect([sequence, acknowledgment, window, icmpCode]).toEqual([0x01020304, 0xf5060708 | 0, 0x9abc, -1]),
    ))

  it('RFC 792: only an echo has an identifier and a sequence number', () => {
    const fieldsOf = (p: Packet) => [p.icmpType, p.icmpCode, p.icmpIdentifier, p.icmpSequence, p.sequence]
    withEachCut(ECHO, packet => expect(fieldsOf(packet)).toEqual([8, 0, 0x1234, 0xfedc, -1]))
    withEachCut(UNREACHABLE, packet => expect(fieldsOf(packet)).toEqual([3, 4, -1, -1, -1]))
  })

  it('compares the destination, and both addresses of the frame', () =>
    withEachCut(TCP, packet => {
      const addresses = ['10.0.0.1', '10.0.0.2', '::a00:2'].map(text => packetAddress(text))
      expect(addresses.map(address => packet.destinationIs(address))).toEqual([false, true, false])
      expect([A, B].map(one => packet.sourceMacIs(mac(one)))).toEqual([true, false])
      expect([A, B].map(one => packet.destinationMacIs(mac(one)))).toEqual([false, true])
      expect(packet.arpSenderMacIs(mac('ffffffffffff'))).toBe(false)
    }))

  it('RFC 826: compares the hardware addresses within an ARP packet', () =>
    withEachCut(arpReply(B, C, A), packet => {
      expect([A, B, C].map(one => packet.arpSenderMacIs(mac(one)))).toEqual([false, false, true])
      expect([A, B, C].map(one => packet.arpTargetMacIs(mac(one)))).toEqual([true, false, false])
    }))
})

describe('packet/packet', () => {
  it.each([
    ['setDestinationMac', arpReply(C, A, B)],
    ['setArpSenderMac', arpReply(B, C, B)],
    ['setArpTargetMac', arpReply(B, A, C)],
  ] as const)('%s changes just that address', (setter, after) =>
    withEachCut(arpReply(B, A, B), packet => expect(packet[setter](mac(C))).toBe(true), after),
  )

  it.each(['setArpSenderMac', 'setArpTargetMac'] as const)('%s leaves a frame without ARP alone', setter =>
    withEachCut(TCP, packet => expect(packet[setter](mac(C))).toBe(false)),
  )
})

describe('packet/options', () => {
  const read = (to: unknown, like?: string) =>
    new PacketModuleOptions('nat', { to }).address('to', like === undefined ? undefined : packetAddress(like))

  it('takes one address of each family, as a list or as a text', () => {
    for (const given of [['10.0.0.9', 'fd00::9'], '10.0.0.9, fd00::9'])
      expect(read(given)).toEqual(packetAddress('10.0.0.9', 'fd00::9'))
  })

  it('says that a missing address is required', () => {
    expect(() => read(undefined)).toThrow('nat: "to" is required, and must be an IP address')
  })

  it.each(['10.0.0.256', '10.0.0.1,10.0.0.2'])('refuses the address %s', given => {
    expect(() => read(given)).toThrow('nat: "to" must be an IP address, or one of each family')
  })

  it('refuses another family than that of the address that it goes with', () => {
    expect(() => read('fd00::9', '10.0.0.1')).toThrow('"to" must have IPv4 only')
  })
})
