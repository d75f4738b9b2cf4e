/** Lengths, checksums and shared bytes, for packets of every kind and shape. */
import { formatAddress } from '../../base/address/address.ts'
import * as wire from '../../base/wire.ts'
import { buildFragments } from '../../packet/build.ts'
import type { PacketSpec } from '../../packet/build-spec.ts'
import { type PacketSnapshot, parseSnapshot, takeSnapshot } from '../../packet/verify/snapshot.ts'
import { LINK_CSUM, LINK_TSO4, LINK_TSO6, LINK_USO } from '../../streams/link-info.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Bench, DIRECTIONS, opposite } from './compliance-bench.ts'
import {
  expectCorruptionPreserved,
  expectHeaderCorruptionPreserved,
  INTACT,
} from './compliance-corruption.ts'
import { candidateFlows, type TrialFlow } from './packet-flows.ts'
import { PacketTrial, type TrialForm } from './packet-trial.ts'

/** Most flows of each family that the rules use. */
const FLOWS_MAX = 12
/** The traffic class of expedited forwarding (RFC 3246). */
const EXPEDITED = 0xb8
const SYN_OPTIONS = [
  { mss: 65_000 },
  { sackPermitted: true },
  { timestamps: [7, 0] },
  { windowScale: 7 },
] as const

type Ends = Pick<PacketSpec, 'source' | 'destination'>

const isIpv6 = ({ source }: Ends): boolean => source.includes(':')
const udp = (flow: TrialFlow): PacketSpec => ({ ...flow, udp: flow.ports, payload: 21 })
const tcp = (flow: TrialFlow): PacketSpec => ({ ...flow, tcp: flow.ports, payload: 21 })
const syn = (flow: TrialFlow, ...padding: number[][]): PacketSpec => ({
  ...flow,
  tcp: { ...flow.ports, flags: wire.SYN, options: [...padding, ...SYN_OPTIONS] },
})
const echo = (flow: TrialFlow): PacketSpec => ({
  ...flow,
  icmp: { type: isIpv6(flow) ? 128 : 8, word: 0x7001 },
  payload: 21,
})
const unreachable = (ends: Ends, payload: Uint8Array): PacketSpec => ({
  ...ends,
  icmp: { type: isIpv6(ends) ? 1 : 3, code: 3 },
  payload,
})
const unfinished = (spec: PacketSpec): PacketSpec => ({ ...spec, checksum: 'unfinished' })
const withOptions = (spec: PacketSpec): PacketSpec =>
  isIpv6(spec) ? { ...spec, extensions: [{ type: wire.NH_DESTINATION }] } : { ...spec, ipOptions: [1, 1, 1] }
/** The second SYN has its options at odd offsets. */
const segments = (flow: TrialFlow): PacketSpec[] =>
  [
    syn(flow),
    syn(flow, [1]),
    tcp(flow),
    udp(flow),
    { ...udp(flow), payload: 0 },
    { ...tcp(flow), payload: 1_000 },
  ].flatMap(spec => [spec, withOptions(spec)])

/** The rest of a connection, with the marks that modules react to: "don't fragment", a class of service, and ECN. */
const markedSegments = (flow: TrialFlow): PacketSpec[] =>
  [
    { flags: wire.SYN | wire.ACK, options: SYN_OPTIONS },
    { options: [[1, 1], { timestamps: [8, 7] }, [1, 1], { sack: [[3_000, 4_000]] }] as const },
    { flags: wire.FIN | wire.PSH | wire.ACK },
    { flags: wire.RST | wire.ACK },
  ].map((fields, ecn) => ({
    ...flow,
    dontFragment: true,
    trafficClass: EXPEDITED | ecn,
    tcp: { ...flow.ports, sequence: 0xffff_fffe, acknowledgment: 2_000, ...fields },
  }))

/** The packet with its addresses swapped, and also its ports. No checksum changes by that. */
function mirrored(packet: PacketSnapshot, swapsPorts: boolean): PacketSnapshot {
  const p = parseSnapshot(packet)
  const bytes = Buffer.from(packet.bytes)
  const swap = (at: number, size: number): void => {
    packet.bytes.copy(bytes, at, at + size, at + 2 * size)
    packet.bytes.copy(bytes, at + size, at, at + size)
  }
  swap(p.sourceAt, p.destinationAt - p.sourceAt)
  if (swapsPorts && p.destinationPort >= 0) swap(p.transportAt, 2)
  return { ...packet, bytes }
}

/** Sends packets, and answers the changed ones as the far end of a NAT or a tunnel would. */
function exchange(
  trial: PacketTrial,
  { direction }: TrialFlow,
  packets: readonly (PacketSpec | Uint8Array | PacketSnapshot)[],
  form: TrialForm = {},
): void {
  const back = opposite(direction)
  const sent = packets.map(packet => ('framed' in packet ? packet : trial.build(packet)))
  const out = sent.flatMap(packet => trial.send(direction, packet, form))
  if (out.every((packet, i) => sent[i]?.bytes.equals(packet.bytes))) return
  const wellFormed = out.filter(packet => parseSnapshot(packet).fault === null)
  for (const swapsPorts of [true, false])
    for (const packet of wellFormed)
      trial.send(back, mirrored(packet, swapsPorts), { ...form, isAnswer: true })
  if (form.cut) return
  for (const packet of wellFormed) {
    const p = parseSnapshot(packet)
    if (packet.offload !== 0 || p.isFragment || p.quoted !== null) continue
    const ends = { source: formatAddress(p.destination()!), destination: formatAddress(p.source()!) }
    const reply = { type: p.family === 6 ? 129 : 0, word: p.i32(p.transportAt + 4) >>> 0 }
    if (p.isIcmp) trial.send(back, trial.build({ ...ends, icmp: reply }), form)
    for (const size of [p.end, p.transportAt + 8])
      trial.send(back, trial.build(unreachable(ends, packet.bytes.subarray(0, size))), form)
  }
}

/** One packet of each kind, with an ICMP error about the opposite flow. */
function samples(trial: PacketTrial, flow: TrialFlow): PacketSpec[] {
  const error = unreachable(flow, mirrored(trial.build(udp(flow)), true).bytes)
  return [
    syn(flow),
    udp(flow),
    echo(flow),
    error,
    ...(trial.allows(LINK_CSUM) ? [unfinished(tcp(flow))] : []),
  ]
}

/** An echo reply, "too big" and "time exceeded". The errors quote TCP of the opposite flow. */
function otherIcmp(trial: PacketTrial, flow: TrialFlow): PacketSpec[] {
  const payload = mirrored(trial.build(tcp(flow)), true).bytes
  const kinds = isIpv6(flow)
    ? [{ type: 129, word: 0x7001 }, { type: 2, word: 1_400 }, { type: 3 }]
    : [{ type: 0, word: 0x7001 }, { type: 3, code: 4, word: 1_400 }, { type: 11 }]
  return kinds.map(icmp => ({ ...flow, icmp, payload }))
}

/** A datagram whose checksum will be zero after the module's change: its payload has the checksum of a first try. */
function zeroChecksumDatagram(trial: PacketTrial, flow: TrialFlow): PacketSpec {
  const payload = Buffer.alloc(20)
  const spec = { ...udp(flow), payload }
  for (const p of trial.send(flow.direction, trial.build(spec)).map(parseSnapshot))
    payload.writeUInt16BE(Math.max(0, p.u16(p.checksumAt)), 18)
  return spec
}

/** A device verifies only the outer checksum of a tunnel over UDP, so the mark must not pass to the inner packet. */
function sendCorrupted(trial: PacketTrial, flow: TrialFlow): void {
  const damaged = trial.build({ ...tcp(flow), checksum: 'wrong' })
  for (const packet of trial.send('down', damaged, { isDamaged: true }))
    if (parseSnapshot(packet).protocol === wire.IPPROTO_UDP)
      trial.send('up', mirrored(packet, false), { isDamaged: true, isVerified: true })
}

/** Packets that neighbours send unasked: hellos, router discovery, group reports and DHCP. */
export const NEIGHBOUR_PACKETS: readonly PacketSpec[] = [
  ...[
    { source: 'fe80::1', destination: 'fe80::2' },
    { source: '169.254.7.1', destination: '169.254.7.2' },
  ].flatMap(ends => [syn, udp, echo].map(make => make({ ...ends, direction: 'down', ports: {} }))),
  { source: 'fe80::1', destination: 'ff02::1', udp: {}, payload: 21, hopLimit: 1 },
  { source: '169.254.7.1', destination: '224.0.0.251', udp: {}, payload: 21, hopLimit: 1 },
  {
    source: '0.0.0.0',
    destination: '255.255.255.255',
    udp: { sourcePort: 68, destinationPort: 67 },
    payload: 300,
  },
  { source: 'fe80::1', destination: 'ff02::2', icmp: { type: 133 }, hopLimit: 255 },
  { source: '::', destination: 'ff02::1:ff00:1', icmp: { type: 135 }, payload: 16, hopLimit: 255 },
  {
    source: 'fe80::1',
    destination: 'ff02::16',
    extensions: [{ type: 0, data: [5, 2, 0, 0] }],
    icmp: { type: 143 },
    hopLimit: 1,
  },
]

function checkCorruptionPreserved(trial: PacketTrial, flow: TrialFlow, identification: number): void {
  const { direction } = flow
  const payload = Buffer.concat([Buffer.alloc(10, ' '), INTACT])
  const specs = [tcp, syn, udp, echo].map(make => ({ ...make(flow), payload }))
  const error = unreachable(flow, mirrored(trial.build(specs[2]!), true).bytes)
  for (const packet of [...specs, error].map(spec => trial.build(spec)))
    for (const out of expectCorruptionPreserved(trial, direction, [packet]))
      if (!out.bytes.equals(packet.bytes) && parseSnapshot(out).fault === null)
        for (const swapsPorts of [true, false])
          expectCorruptionPreserved(trial, opposite(direction), [mirrored(out, swapsPorts)])
  const long = { ...udp(flow), identification, payload: Buffer.concat([Buffer.alloc(700, ' '), INTACT]) }
  const fragments = buildFragments(long, 576).map(bytes => trial.build(bytes))
  expectCorruptionPreserved(trial, direction, fragments)
  if (!isIpv6(flow)) expectHeaderCorruptionPreserved(trial, direction, trial.build(udp(flow)))
}

export const packetRules: Readonly<
  Record<string, (trial: PacketTrial, flows: readonly TrialFlow[]) => void>
> = {
  'packets with finished checksums come out right': (trial, flows) => {
    for (const flow of flows) {
      const specs = [
        ...segments(flow),
        ...samples(trial, flow).filter(({ icmp }) => icmp),
        zeroChecksumDatagram(trial, flow),
      ]
      if (!isIpv6(flow)) specs.push({ ...udp(flow), checksum: 'none' })
      const packets = specs.map(spec => trial.build(spec))
      for (const isVerified of [false, true]) exchange(trial, flow, packets, { isVerified })
    }
    for (const flow of flows) exchange(trial, flow, [...otherIcmp(trial, flow), ...markedSegments(flow)])
    // These come last, because a module may hold one back and release it with the next packet.
    for (const flow of flows) sendCorrupted(trial, flow)
  },

  'packets with unfinished checksums come out right': (trial, flows) => {
    if (!trial.allows(LINK_CSUM)) return
    for (const make of [segments, markedSegments])
      for (const flow of flows) exchange(trial, flow, make(flow).map(unfinished))
  },

  'super-packets come out right': (trial, flows) => {
    const large = { payload: 20_001, gsoSize: 1_000 }
    for (const flow of flows) {
      if (trial.allows(LINK_CSUM | (isIpv6(flow) ? LINK_TSO6 : LINK_TSO4)))
        exchange(trial, flow, [syn(flow), { ...tcp(flow), ...large }])
      if (trial.allows(LINK_CSUM | LINK_USO)) exchange(trial, flow, [{ ...udp(flow), ...large }])
    }
  },

  'fragments come out right': (trial, flows) => {
    let identification = 0
    for (const flow of flows)
      for (const spec of [udp(flow), tcp(flow), echo(flow)])
        exchange(
          trial,
          flow,
          buildFragments({ ...spec, payload: 1_401, identification: ++identification }, 576),
        )
  },

  'packets in chains come out right, wherever they are cut': (trial, flows) => {
    for (const flow of flows)
      for (const packet of samples(trial, flow).map(spec => trial.build(spec)))
        for (let cut = 1; cut < packet.bytes.length; cut++) exchange(trial, flow, [packet], { cut })
  },

  'packets in shared blocks come out right, and the blocks stay untouched': (trial, flows) => {
    for (const flow of flows)
      for (const spec of samples(trial, flow)) {
        const { transportAt, payloadAt } = parseSnapshot(trial.build(spec))
        exchange(trial, flow, [spec], { shared: 'all' })
        for (const cut of [1, transportAt, payloadAt]) exchange(trial, flow, [spec], { shared: 'tail', cut })
      }
  },

  'a damaged packet never becomes valid': (trial, flows) => {
    for (const [i, flow] of flows.entries()) checkCorruptionPreserved(trial, flow, i + 1)
  },

  'link-local and multicast packets come out right': (trial, flows) => {
    for (const direction of new Set(flows.map(flow => flow.direction)))
      for (const spec of NEIGHBOUR_PACKETS) trial.send(direction, trial.build(spec))
  },

  'packets that wait for ARP stay as they were sent': (trial, flows) => {
    for (const flow of flows.filter(({ direction }) => direction === 'down'))
      trial.whileResolving(() => exchange(trial, flow, samples(trial, flow)))
  },
}

/** Recognizes a module for byte streams that does not declare itself: it rewrites text, or turns packets into other data. */
export function treatsBytesAlike(bench: Bench): boolean {
  const trial = new PacketTrial(bench, false)
  const text = Buffer.from('zig\nZAG')
  const plain = trial.build({ source: '10.77.1.1', destination: '10.77.1.2', udp: {}, payload: 64 })
  const own = bench.message(0)
  const isPacket = parseSnapshot(takeSnapshot(own)).fault === null
  freemsg(own)
  if (!isPacket || trial.send('down', plain).some(packet => parseSnapshot(packet).family === 0)) return true
  // A packet module that skips its checks changes a field of the text at most, or puts an IP header in front.
  const isRewritten = (packet: PacketSnapshot): boolean =>
    parseSnapshot(packet).family === 0 && text.filter((byte, at) => byte !== packet.bytes[at]).length > 2
  return (
    !trial.changesLink &&
    DIRECTIONS.some(direction => trial.send(direction, trial.build(text)).some(isRewritten))
  )
}

/** The parts of a packet that the module changed, as text. */
function describeChange(before: PacketSnapshot, after: PacketSnapshot | undefined): string {
  if (after === undefined || after.bytes.equals(before.bytes)) return String(after === undefined)
  const [was, is] = [before, after]
    .map(parseSnapshot)
    .map(p => [p.source()?.words, p.destination()?.words, p.sourcePort, p.destinationPort, p.size, p.mss])
  return was!.map((value, i) => String(value) === String(is![i])).join()
}

/** Tries all candidates, and keeps one flow for each way in which the module treats them. */
export function distinctFlows(bench: Bench): TrialFlow[] {
  const trial = new PacketTrial(bench, false)
  const families = [new Map<string, TrialFlow>(), new Map<string, TrialFlow>()]
  let packets: PacketSnapshot[] = []
  for (const flow of candidateFlows(bench)) {
    const hasPorts = Object.keys(flow.ports).length > 0
    // Each flow that goes up follows the same one going down.
    if (flow.direction === 'down')
      packets = [syn, udp, hasPorts ? tcp : echo].map(make => trial.build(make(flow)))
    const changes = packets.map(packet => describeChange(packet, trial.send(flow.direction, packet)[0]))
    const key = [flow.direction, ...new Set(changes), changes[1]].join(' ')
    const selected = families[Number(isIpv6(flow))]!
    if (!selected.has(key) && selected.size < FLOWS_MAX) selected.set(key, flow)
  }
  return families.flatMap(selected => [...selected.values()])
}
