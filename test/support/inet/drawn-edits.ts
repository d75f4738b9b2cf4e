/** Drawn packets, and drawn calls of the kit's setters, each with its effect on the packet's description. */
import { addressBytes, addressText } from '../../../src/stack/base/address/address.ts'
import { formatMac } from '../../../src/stack/base/address/mac.ts'
import type { Random } from '../../../src/stack/base/prng.ts'
import {
  type Packet,
  type PacketSpec,
  packetAddress,
  SYN,
  type TcpSpec,
} from '../../../src/stack/packet/index.ts'

export const pick = <T>(random: Random, list: readonly T[]): T => list[random.below(list.length)]!
/** Often all zeros or all ones, where ones-complement sums go wrong. */
const word = (random: Random): number => [0, 0xffff][random.below(8)] ?? random.below(0x1_0000)
const long = (random: Random): number => word(random) * 0x1_0000 + word(random)
const bytesOf = (random: Random, length: number): Uint8Array =>
  new Uint8Array(length).map(() => random.below(256))
const address = (random: Random, family: number): string =>
  addressText(bytesOf(random, family === 4 ? 4 : 16))
export const familyOf = (spec: PacketSpec): 4 | 6 => (spec.source.includes(':') ? 6 : 4)

export function drawIp(random: Random, family: 4 | 6): PacketSpec {
  const hop = addressBytes(address(random, family))
  const route = { type: 43, data: [pick(random, [0, 2, 4]), random.below(2), 0, 0, 0, 0, ...hop] }
  return {
    source: address(random, family),
    destination: address(random, family),
    hopLimit: random.below(256),
    trafficClass: random.below(256),
    identification: word(random),
    ...(family === 4
      ? { ipOptions: pick(random, [[], [], [148, 4, 0, 0], [1, 1, 7, 7, 8, ...hop]]) }
      : { extensions: [{ type: 0 }, route, { type: 60 }].filter(() => random.below(4) === 0) }),
  }
}

export function drawPacket(
  random: Random,
  family: 4 | 6,
  kind: 'tcp' | 'udp' | 'icmp',
  payloadBytes: number,
): PacketSpec {
  const ip = { ...drawIp(random, family), payload: bytesOf(random, payloadBytes) }
  const ports = { sourcePort: word(random), destinationPort: word(random) }
  if (kind === 'udp') return { ...ip, udp: ports }
  if (kind === 'icmp')
    return { ...ip, icmp: { type: pick(random, family === 4 ? [0, 8] : [128, 129]), word: long(random) } }
  const timestamps = [long(random), long(random)] as const
  // Options of odd length put the others at odd offsets.
  const options = [[1], { windowScale: 7 }, { mss: word(random) }, { timestamps }].filter(
    () => random.below(3) > 0,
  )
  const numbers = { sequence: long(random), acknowledgment: long(random), window: word(random) }
  return { ...ip, tcp: { ...ports, ...numbers, flags: random.below(64), options } }
}

export interface DrawnEdit {
  readonly apply: (packet: Packet) => boolean
  /** The fields of the description that change; none if the setter must return false. */
  readonly change: Partial<PacketSpec> | false | undefined
}

/** One call of each setter, by its name. */
export function drawEdits(random: Random, spec: PacketSpec): Record<string, DrawnEdit> {
  const { tcp, udp, icmp, ethernet, payload } = spec
  const [byte, short, wide] = [random.below(256), word(random), long(random)]
  const text = address(random, familyOf(spec))
  const mac = { high: 0x0200 | byte, low: wide | 0 }
  const edit = (apply: DrawnEdit['apply'], change: DrawnEdit['change']): DrawnEdit => ({ apply, change })
  const inTcp = (fields: TcpSpec) => tcp && { tcp: { ...tcp, ...fields } }
  const inPorts = (fields: TcpSpec) => inTcp(fields) ?? (udp && { udp: { ...udp, ...fields } })
  const inFrame = (fields: object) => ethernet && { ethernet: { ...ethernet, ...fields } }
  const option = (key: string, next: { mss: number } | number[]) =>
    tcp?.options?.some(one => key in one) &&
    inTcp({ options: tcp.options.map(one => (key in one ? next : one)) })
  const inPayload = (setter: 'set8' | 'set16' | 'set32', size: number): DrawnEdit => {
    if (!(payload instanceof Uint8Array) || payload.length < 8)
      return edit(p => p[setter](p.size - size + 1, wide), false)
    const next = Buffer.from(payload)
    next.writeUIntBE(wide % 256 ** size, byte & 3, size)
    return edit(p => p[setter](p.payloadAt + (byte & 3), wide), { payload: next })
  }
  const isEcho = icmp !== undefined && [0, 8, 128, 129].includes(icmp.type)
  return {
    setSource: edit(p => p.setSource(packetAddress(text)), { source: text }),
    setDestination: edit(p => p.setDestination(packetAddress(text)), { destination: text }),
    setHopLimit: edit(p => p.setHopLimit(byte), !spec.arp && { hopLimit: byte }),
    setTrafficClass: edit(p => p.setTrafficClass(byte), !spec.arp && { trafficClass: byte }),
    setSourcePort: edit(p => p.setSourcePort(short), inPorts({ sourcePort: short })),
    setDestinationPort: edit(p => p.setDestinationPort(short), inPorts({ destinationPort: short })),
    setSequence: edit(p => p.setSequence(wide), inTcp({ sequence: wide })),
    setAcknowledgment: edit(p => p.setAcknowledgment(wide), inTcp({ acknowledgment: wide })),
    setTcpFlags: edit(p => p.setTcpFlags(byte), inTcp({ flags: byte })),
    setWindow: edit(p => p.setWindow(short), inTcp({ window: short })),
    setMss: edit(p => p.setMss(short), ((tcp?.flags ?? 0) & SYN) !== 0 && option('mss', { mss: short })),
    removeTcpOption: edit(p => p.removeTcpOption(8), option('timestamps', Array(10).fill(1))),
    setIcmpIdentifier: edit(
      p => p.setIcmpIdentifier(short),
      isEcho && { icmp: { ...icmp, word: short * 0x1_0000 + (icmp.word! & 0xffff) } },
    ),
    setVlan: edit(
      p => p.setVlan(short >> 4),
      !!ethernet?.vlans?.length && inFrame({ vlans: ethernet.vlans.with(0, short >> 4) }),
    ),
    // In the description of ARP, these addresses are also those inside the message.
    ...(!spec.arp && {
      setSourceMac: edit(p => p.setSourceMac(mac), inFrame({ source: formatMac(mac.high, mac.low) })),
      setDestinationMac: edit(
        p => p.setDestinationMac(mac),
        inFrame({ destination: formatMac(mac.high, mac.low) }),
      ),
    }),
    setArpSenderMac: edit(
      p => p.setArpSenderMac(mac) && p.arpSenderMacIs(mac) && p.setSourceMac(mac),
      spec.arp && inFrame({ source: formatMac(mac.high, mac.low) }),
    ),
    ...(spec.arp !== 'request' && {
      setArpTargetMac: edit(
        p => p.setArpTargetMac(mac) && p.arpTargetMacIs(mac) && p.setDestinationMac(mac),
        spec.arp && inFrame({ destination: formatMac(mac.high, mac.low) }),
      ),
    }),
    set8: inPayload('set8', 1),
    set16: inPayload('set16', 2),
    set32: inPayload('set32', 4),
  }
}
