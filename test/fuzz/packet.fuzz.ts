import { deepStrictEqual, ok } from 'node:assert'
import { Prng, type Random } from '../../src/stack/base/prng.ts'
import * as blocks from '../../src/stack/checks/index.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import * as kit from '../../src/stack/packet/index.ts'
import { drawEdits, drawIp, drawPacket, pick } from '../support/inet/drawn-edits.ts'
import type { FuzzTarget } from './target.ts'

const INPUT_BYTES_MAX = 1_900
const FIELDS =
  `fault size end family etherType protocol networkAt transportAt checksumAt payloadAt payloadBytes vlan
  finalDestinationAt arpOperation hopLimit trafficClass identification fragmentOffset moreFragments sourcePort
  destinationPort tcpFlags sequence acknowledgment window mss icmpType icmpCode icmpIdentifier icmpSequence`.split(
    /\s+/,
  )

const arena = new blocks.Arena({ sizeBytes: 4 * 1024 * 1024 })
const reader = new kit.PacketReader()
const packet = new kit.Packet()
const ENDS = ['10.0.0.1', 'fd00::1']
const BOTH = kit.packetAddress(...ENDS)

function seeds(link: Partial<kit.PacketSpec>): Uint8Array[] {
  const random = new Prng(1)
  return ([4, 4, 6, 6, 6] as const).flatMap(family =>
    (['tcp', 'udp', 'icmp'] as const).flatMap(kind => {
      const spec = drawPacket(random, family, kind, 120)
      const error = {
        ...drawIp(random, family),
        icmp: { type: 3 },
        payload: kit.buildPacket(spec).subarray(0, 100),
      }
      return [spec, error].flatMap(one =>
        [136, 1_500].flatMap(mtu => kit.buildFragments({ ...one, ...link }, mtu)),
      )
    }),
  )
}

function fieldsOf(cursor: kit.PacketReader | null): unknown {
  if (cursor === null) return null
  const found = [cursor.source(), cursor.destination(), cursor.tcpOptionAt(8), cursor.extensionAt(43)]
  return [FIELDS.map(name => Reflect.get(cursor, name)), found, String(cursor), fieldsOf(cursor.quoted)]
}

/** Bytes that throw when they are read outside their bounds. */
const fenced = (bytes: Uint8Array): Uint8Array =>
  new Proxy(bytes, {
    get(target, key) {
      ok(key in target, `read at ${String(key)} of ${target.length} bytes`)
      return Reflect.get(target, key)
    },
  })

/** Claims work for the device, mostly at the right offsets. */
function claimOffload(mp: blocks.Mblk, random: Random): void {
  const isHonest = reader.checksumAt >= 0 && random.below(4) > 0
  const gso = pick(random, [0, blocks.OFFLOAD_GSO_TCP4, blocks.OFFLOAD_GSO_TCP6, blocks.OFFLOAD_GSO_UDP])
  mp.offload = blocks.OFFLOAD_CSUM_NEEDED | gso
  mp.csumStart = isHonest ? reader.transportAt : random.below(200)
  mp.csumOffset = isHonest ? reader.checksumAt - reader.transportAt : random.below(20)
  mp.gsoSize = gso === 0 ? 0 : 20 * random.below(6)
}

function change(random: Random): void {
  const source = pick(random, ENDS)
  const end = kit.packetAddress(source)
  const edits = Object.values(drawEdits(random, { source, destination: source }))
  const others = [
    () => packet.set32(random.below(packet.size + 8) - 4, random.int32()),
    () => packet.finishChecksum(),
    () => (packet.quoted ?? packet).getPayload(),
    () =>
      packet.setPayload(new Uint8Array(pick(random, [packet.payloadBytes, random.below(300)])), {
        ownSequence: true,
      }),
    () => kit.translateIp(packet, BOTH, BOTH),
    () => packet.computeChecksum({ ownSequence: true }),
    () => (packet.quoted ?? packet).verifyChecksum(),
    () => kit.popHeaders(packet, pick(random, [packet.payloadAt, random.below(100)])),
    () => kit.pushHeader(packet, random.below(140)),
    () => kit.pushVlan(packet, 7),
    () => kit.popVlan(packet),
    () => kit.setTcpOption(packet.quoted ?? packet, random.below(10), new Uint8Array(random.below(30))),
    () => kit.pushUdp(packet, end, end, 1, 2),
  ]
  for (let i = 0; i < 8; i++) {
    if (random.below(4) === 0) pick(random, others)()
    else pick(random, edits).apply((random.below(2) === 0 && packet.quoted) || packet)
  }
}

function run(input: Uint8Array, random: Random, framed: boolean): string {
  const bytes = Uint8Array.from(input.subarray(0, INPUT_BYTES_MAX))
  reader.readBytes(fenced(bytes), 0, bytes.length, framed)
  const mp = kit.buildMessage(
    arena,
    bytes,
    Array.from({ length: random.below(4) }, () => random.below(140)),
  )
  if (random.below(2) === 0) claimOffload(mp, random)
  const shared = random.below(2) === 0 ? blocks.dupmsg(mp) : null
  packet.open(mp, framed)
  deepStrictEqual(fieldsOf(packet), fieldsOf(reader))
  change(random)
  fieldsOf(packet)
  if (random.below(2) === 0) kit.splitPacket(packet, blocks.freemsg)
  else kit.fragmentPacket(packet, 68 + random.below(100), blocks.freemsg)
  if (shared !== null) {
    deepStrictEqual(flat(shared), bytes)
    blocks.freemsg(shared)
  }
  ok(arena.blocksInUse === 0, 'a block leaked')
  return `${reader.family} ${reader.fault} ${reader.quoted?.fault} ${packet.dropped}`
}

const ARP = kit.buildPacket({ source: '10.0.0.1', destination: '10.0.0.2', arp: 'request' })

/** putnext/packet reads a chain as it reads flat bytes, stays within them, and leaves shared bytes alone. */
export const targets: readonly FuzzTarget[] = [
  {
    name: 'packet',
    seeds: [...seeds({}), ...seeds({ ethernet: { vlans: [5] } }), ARP],
    // The first byte of the seeds' frames is no IP version.
    run: (input, random) =>
      run(input, random, (random.below(8) === 0) !== (((input[0] ?? 0) & 0xd0) !== 0x40)),
  },
]
