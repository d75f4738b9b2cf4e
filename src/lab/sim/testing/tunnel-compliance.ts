/** The rules for a driver that sends through its node's own IP, between two nodes. */
import { assert } from '../../../stack/base/errors.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { milliseconds, seconds } from '../../../stack/base/time.ts'
import { thrownMessage } from '../../../stack/base/user-code.ts'
import * as wire from '../../../stack/base/wire.ts'
import { hostedDrivers } from '../../../stack/checks/hosted-driver.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import { KEPT_VIEW } from '../../../stack/checks/testing/compliance-cause.ts'
import { ModuleMistake } from '../../../stack/checks/testing/compliance-error.ts'
import { NEIGHBOUR_PACKETS } from '../../../stack/checks/testing/compliance-packets.ts'
import { buildPacket } from '../../../stack/packet/build.ts'
import { UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import type { AnyDriver } from '../../../stack/streams/module.ts'
import { type PairRules, pairCases, RuleSkipped } from './node-pair.ts'
import { OUTAGE_KINDS, OUTAGES, type OutageKind } from './outage.ts'
import { macOf, wrapInFrame } from './raw-frames.ts'
import { icmpErrorsFor, type PacketEnvelope, randomBytes, unwrap, wrap } from './raw-packets.ts'
import { BenchProgram } from './transport-bench.ts'
import { OUTER_MTU } from './trial-node.ts'
import { TunnelBench, type TunnelBenchSide, type TunnelTrial } from './tunnel-bench.ts'

const TCP_BYTES = 100_000
const TCP_STEPS_MAX = 2_000
const RANDOM_PACKETS = 200
/** Time that a tunnel may take to notice that its outer link works again. */
const RECOVERY_SECONDS = 180
/** Most bytes of a header that are damaged one by one, and their number if its size is unknown. */
const DAMAGED_BYTES_MAX = 32
/** A damaged packet is cut at each length up to this many bytes behind its header. */
const CUT_BYTES = 12

const payloadMax = ({ sides }: TunnelBench, family: 4 | 6): number =>
  sides[0].mtu - wire.UDP_HEADER_SIZE - (family === 4 ? wire.IPV4_HEADER_SIZE : wire.IPV6_HEADER_SIZE)

function everySize(bench: TunnelBench, family: 4 | 6): void {
  const { mtu } = bench.sides[0]
  if (family === 6 && mtu < wire.IPV6_MTU_MIN) throw new RuleSkipped(`the MTU, ${mtu}, is too small for IPv6`)
  const max = payloadMax(bench, family)
  for (let size = 0; size <= max; size++) bench.carry(bench.sides[size % 2]!, family, size)
  bench.carry(bench.sides[1 - (max % 2)]!, family, max)
}

interface Sample {
  readonly inner: Buffer
  readonly outer: Buffer
  readonly envelope: PacketEnvelope
  readonly payload: Buffer
  /** -1 if the inner packet cannot be seen in the outer one. */
  readonly headerBytes: number
}

/** Carries a packet from the first end to the second, and returns it in both forms. */
function sample(bench: TunnelBench, payloadBytes = 40): Sample {
  // The first packet may have to wait for ARP.
  for (let i = 0; i < 2; i++) bench.carry(bench.sides[0], 4, payloadBytes)
  const [inner, outer] = [bench.sides[0].transmitted.at(-1)!, bench.pair.sent[0].at(-1)!]
  const { envelope, payload } = unwrap(outer)
  if (envelope.protocol === wire.IPPROTO_TCP)
    throw new RuleSkipped('the tunnel runs over TCP, so it gets no single packets')
  return { inner, outer, envelope, payload, headerBytes: payload.indexOf(inner) }
}

/** Gives the second end an outer packet. @returns whether its driver passed anything up */
function delivers(bench: TunnelBench, { envelope }: Sample, payload: Buffer, description: string): boolean {
  bench.clearCaptured()
  bench.pair.activity = `it got ${description}`
  bench.pair.isCut = true
  bench.pair.feed(bench.pair.nodes[1], wrap(envelope, payload))
  bench.wait()
  bench.pair.isCut = false
  return bench.sides[1].delivered.length > 0
}

/** Each bit flipped, and the lowest and highest bits all set. So a field gets its extremes while its neighbour stays valid. */
function byteMutations(byte: number): Set<number> {
  const changes = (bit: number): number[] => [
    byte ^ (1 << bit),
    byte | (0xff >> bit),
    byte | ((0xff << bit) & 0xff),
  ]
  return new Set([0, byte ^ 0xff, ...[...Array(8).keys()].flatMap(changes)])
}

/** Gives the second end true packets with one byte of the header changed, whole and cut short. */
function feedDamaged(bench: TunnelBench, one: Sample): void {
  const { payload, headerBytes } = one
  const end = Math.min(headerBytes < 0 ? payload.length : headerBytes, DAMAGED_BYTES_MAX)
  for (let at = 0; at < end; at++) {
    const cuts = [...Array(Math.min(end + CUT_BYTES + 1, payload.length)).keys()].slice(at + 1)
    for (const value of byteMutations(payload[at]!)) {
      const damaged = Buffer.from(payload).fill(value, at, at + 1)
      const change = `0x${damaged.toString('hex', at, at + 1)} at offset ${at} of its header`
      for (const size of [payload.length, ...cuts])
        delivers(
          bench,
          one,
          damaged.subarray(0, size),
          `an outer packet with ${size} bytes of payload, and ${change}`,
        )
    }
  }
}

function expectStillWorks(bench: TunnelBench): void {
  const { activity: doing } = bench.pair
  for (const side of bench.sides) bench.carry(side, 4, 100)
  bench.pair.activity = doing
}

function tcp(bench: TunnelBench, family: 4 | 6): void {
  const { pair, sides } = bench
  const [near, far] = pair.time.runtimes
  const target = { address: sides[1].inner[family], port: 40_000 + family }
  pair.activity = `it carried TCP over IPv${family}`
  const listener = TcpListener.open(far!, target)
  const client = new BenchProgram('the client', TcpConnection.connect(near!, target), new Prng(1))
  for (let i = 0; i < 10; i++) bench.wait()
  const accepted = listener.accept()
  assert(accepted !== null, `no connection over IPv${family} came about`)
  const server = new BenchProgram('the server', accepted, new Prng(2))
  const programs = [client, server]
  for (const [i, program] of programs.entries()) {
    program.peer = programs[1 - i]!
    program.end(TCP_BYTES)
  }
  for (let step = 0; !programs.every(({ socket }) => socket.ended); step++) {
    assert(step < TCP_STEPS_MAX, `TCP over IPv${family} is stuck: ${programs.join('; ')}`)
    for (const program of programs) program.work()
    pair.advance(milliseconds(10))
  }
  for (const one of [client.socket, accepted, listener]) one.close()
}

/** Both ends send during the outage, so that their neighbours and paths fail. */
function survivesOutage(bench: TunnelBench, kind: OutageKind): void {
  const { pair, sides } = bench
  expectStillWorks(bench)
  pair.activity = `its outer link had ${OUTAGES[kind]}`
  pair.breaker.set(kind)
  for (const delay of [1, 60, 20, 600]) {
    for (const side of sides) bench.send(side, 4, Buffer.alloc(100))
    pair.wait(seconds(delay))
  }
  pair.breaker.set(null)
  pair.activity = `its outer link was repaired after ${OUTAGES[kind]}`
  // Keep-alives, or a connection that the tunnel opens anew, take their time.
  const arrives = (side: TunnelBenchSide): boolean => side.datagrams.length > 0
  bench.clearCaptured()
  for (let left = RECOVERY_SECONDS; left > 0 && !sides.every(arrives); left--) {
    for (const side of sides) bench.send(side, 4, Buffer.alloc(100))
    pair.wait(seconds(1))
  }
  if (!sides.every(arrives))
    throw new ModuleMistake(
      `no packet passes in the ${RECOVERY_SECONDS} s after the repair of ${OUTAGES[kind]}: ` +
        'treat a failed send or an ICMP error as the loss of one packet, and keep trying',
    )
  expectStillWorks(bench)
}

const RULES: PairRules<TunnelBench> = {
  'IPv4 packets of every size up to the MTU arrive unchanged': bench => everySize(bench, 4),
  'IPv6 packets of every size up to the MTU arrive unchanged': bench => everySize(bench, 6),

  'outer packets are valid, and fit the outer MTU': bench => {
    for (const side of bench.sides) bench.carry(side, 4, payloadMax(bench, 4))
    const spare = OUTER_MTU - bench.largestBytes
    if (spare > 0 && bench.info.isTunnel)
      return `the largest outer packet leaves ${spare} bytes of the outer MTU unused: is "overhead" too large?`
    return ''
  },

  'TCP passes in both directions': bench => {
    expectStillWorks(bench)
    tcp(bench, 4)
    if (bench.sides[0].mtu >= wire.IPV6_MTU_MIN) tcp(bench, 6)
  },

  'short outer packets do no harm, and are not delivered': bench => {
    const one = sample(bench)
    for (let size = 0; size < one.payload.length; size++) {
      const description = `an outer packet with only ${size} bytes of payload`
      if (delivers(bench, one, one.payload.subarray(0, size), description) && size < one.headerBytes)
        throw new ModuleMistake(
          `${description} was delivered, but the header has ${one.headerBytes}: check the length first`,
        )
      assert(bench.sides[1].datagrams.length === 0, `${description} reached a socket`)
    }
    expectStillWorks(bench)
    bench.pair.activity = 'it got short outer packets'
  },

  'random outer packets do no harm, and reach no socket': bench => {
    const one = sample(bench)
    const { random } = bench.pair.nodes[1].runtime
    const description = 'outer packets with random bytes'
    for (let i = 0; i < RANDOM_PACKETS; i++) {
      const payload = randomBytes(random, 1 + ((i * 37) % 1_400))
      // A part of the true header leads past the first checks.
      one.payload.copy(payload, 0, 0, i % (Math.max(one.headerBytes, 8) + 1))
      delivers(bench, one, payload, description)
      assert(bench.sides[1].datagrams.length === 0, 'a random packet reached a socket')
    }
    feedDamaged(bench, one)
    bench.pair.activity = `it got ${description}`
  },

  'packets of a foreign network are not delivered': bench => {
    const { pair, sides, options } = bench
    const { inner } = sample(bench)
    if (!options.foreign?.length)
      throw new RuleSkipped(
        'if the header names a network, add the options of another to "compliance", as in foreign: [{ vni: 43 }]',
      )
    for (const foreign of options.foreign) {
      const sender = `a sender with ${JSON.stringify(foreign)}`
      sides[0].close()
      bench.clearCaptured()
      pair.activity = `it got packets from ${sender}`
      bench.open(sides[0], { ...(pair.options[0] as object), ...foreign })
      bench.wait()
      sides[0].transmit(sides[0].node.toMessage(inner)!)
      bench.wait()
      if (pair.sent[0].length === 0) throw new RuleSkipped(`${sender} sends nothing`)
      if (sides[1].delivered.length > 0)
        throw new ModuleMistake(
          `a packet from ${sender} was delivered: compare the header with the link's own settings, or give the tunnel a "key"`,
        )
    }
  },

  'packets whose header lacks its flags or type are not delivered': bench => {
    const { foreign, ignored = [] } = bench.options
    // A byte that differs between these is a length, a sum or a sequence number.
    const [other, one] = [sample(bench, 333), sample(bench)]
    if (one.headerBytes < 0)
      throw new RuleSkipped('the inner packet cannot be seen in the outer one, so the header is unknown')
    const fixed = [...one.payload.subarray(0, one.headerBytes).keys()].filter(
      at => one.payload[at] !== 0 && one.payload[at] === other.payload[at] && !ignored.includes(at),
    )
    if (fixed.length === 0) throw new RuleSkipped('the header has no fixed byte but zeros')
    for (const at of fixed) {
      const description = `a packet with 0 in place of 0x${one.payload[at]!.toString(16).padStart(2, '0')} at offset ${at} of its header`
      if (!delivers(bench, one, Buffer.from(one.payload).fill(0, at, at + 1), description)) continue
      if (foreign === undefined)
        throw new RuleSkipped(
          `${description} was delivered, which breaks this rule once "compliance" has "foreign"`,
        )
      throw new ModuleMistake(
        `${description} was delivered: check that field. If a receiver may ignore it, add ignored: [${at}] to "compliance"`,
      )
    }
  },

  'ICMP errors about outer packets do no harm': bench => {
    const { envelope, payload } = sample(bench)
    const { pair } = bench
    // The same packet, as the second end would have sent it.
    const own = wrap({ ...envelope, source: envelope.destination, destination: envelope.source }, payload)
    pair.activity = 'it got ICMP errors'
    for (const error of icmpErrorsFor(own, envelope.source)) pair.feed(pair.nodes[1], error)
    expectStillWorks(bench)
  },

  'lack of memory costs packets, not the tunnel': bench => {
    const { inner, outer } = sample(bench)
    const [near, far] = bench.sides
    for (const spare of [0, 1, 2]) {
      // Without room in front, the header needs a block of its own.
      const tight = allocb(near.node.runtime.arena, inner.length)!
      tight.dblk.bytes.set(inner, tight.wptr)
      tight.wptr += inner.length
      const withHeadroom = near.node.toMessage(inner)!
      bench.pair.starve(near.node, spare, () => [tight, withHeadroom].forEach(near.transmit, near))
      const arriving = far.node.inboundFrame(outer)
      bench.pair.starve(far.node, spare, () => far.node.receive(arriving))
    }
    expectStillWorks(bench)
    bench.pair.activity = 'memory was short'
  },

  'a damaged packet never becomes valid': bench => {
    const { inner } = sample(bench)
    const [near, far] = bench.sides
    bench.clearCaptured()
    bench.pair.activity = 'it carried a damaged packet'
    near.transmit(near.node.toMessage(inner.with(-1, inner.at(-1)! ^ 1))!)
    bench.wait()
    if (far.datagrams.length > 0)
      throw new ModuleMistake(
        'a damaged packet reached a socket: leave the checksums of the inner packet as they are, and do not mark it with OFFLOAD_CSUM_VALID',
      )
  },

  'link-local and multicast packets do no harm': bench => {
    const [near] = bench.sides
    for (const spec of NEIGHBOUR_PACKETS) {
      const packet = Buffer.from(buildPacket(spec))
      bench.pair.activity = `it carried a packet from ${spec.source} to ${spec.destination}`
      // The frames are for no node, so that the far end takes none of them for a claim to its address.
      near.transmit(
        near.node.toMessage(bench.options.ethernet ? wrapInFrame(packet, macOf(2), macOf(3)) : packet)!,
      )
      bench.wait()
    }
    expectStillWorks(bench)
  },

  'outer packets that wait for ARP or NDP arrive unchanged': bench => {
    const { pair, sides } = bench
    const payloads = [40, 41].map(size => randomBytes(sides[0].node.runtime.random, size))
    sample(bench)
    bench.clearCaptured()
    pair.whileResolving(() => {
      for (const payload of payloads) bench.send(sides[0], 4, payload)
    })
    bench.wait()
    const [{ transmitted: taken }, { delivered }] = sides
    // A tunnel may drop packets until it trusts its outer link again.
    if (bench.options.transparent !== false && !delivered.every(one => taken.some(sent => sent.equals(one))))
      throw new ModuleMistake(
        `a packet changed while it waited for the outer link's ARP or NDP. ${KEPT_VIEW}`,
      )
    if (delivered.length === 0) throw new RuleSkipped('it sent nothing just after its outer link came back')
  },

  ...Object.fromEntries(
    OUTAGE_KINDS.map(kind => [
      `it works again after ${OUTAGES[kind]}`,
      (bench: TunnelBench) => survivesOutage(bench, kind),
    ]),
  ),

  'a reload keeps the link working': bench => {
    expectStillWorks(bench)
    for (const { link, node } of bench.sides)
      bench.pair.open(node, () => hostedDrivers.get(link!.stream)!.restart(bench.info))
    bench.waitForAddresses()
    expectStillWorks(bench)
  },

  'closing frees the port, and the link opens again': bench => {
    const one = sample(bench)
    const { pair, sides } = bench
    const port = one.envelope.ports?.[1]
    sides[1].close()
    delivers(bench, one, one.payload, 'a packet after its close')
    try {
      if (port !== undefined && !bench.options.protocols?.length)
        UdpEndpoint.open(pair.nodes[1].runtime, { bind: { port } }).close()
    } catch (error) {
      throw new ModuleMistake(
        `UDP port ${port} is still taken after the close (${thrownMessage(error)}): close the endpoint in "close"`,
      )
    }
    bench.open(sides[1], pair.options[1])
    bench.waitForAddresses()
    expectStillWorks(bench)
  },
}

/** Each rule also checks that no block and no timer is left. */
export const tunnelCases = (info: AnyDriver, options: TunnelTrial): ComplianceCase[] =>
  pairCases(RULES, () => new TunnelBench(info, options))
