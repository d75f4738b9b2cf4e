/** Wrong input for a protocol: random packets, and damaged or shortened copies of those that its peer has sent. */
import { sumBytes } from '../../../stack/base/checksum.ts'
import { ModuleMistake } from '../../../stack/checks/testing/compliance-error.ts'
import { destination } from '../../../stack/socket/endpoint.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { RuleSkipped } from './node-pair.ts'
import { type ProtocolBench, SOCKET_PORT, WARM_UP } from './protocol-bench.ts'
import * as raw from './raw-packets.ts'

export const SIZES = [...Array(65).keys(), 255, 256, 1_023, 1_400]
/** Bytes at the start of a true packet that are damaged one by one. */
const DAMAGED_BYTES = 64
/** Most kinds of true packets from each node. */
const SAMPLES_MAX = 4
/** Bytes in which a header may state the packet's length, and by which that length may be short of the packet's. */
const HEADER_BYTES = 24

/** The bytes as they are, and with a right Internet checksum, without and with a pseudo-header. */
function withChecksums(envelope: raw.PacketEnvelope, bytes: Buffer, original?: Buffer): Buffer[] {
  if (bytes.length < 2) return [bytes]
  const initialSums = ({ length }: Buffer): number[] => [0, raw.pseudoSum(envelope, length)]
  // A copy needs only the kind of checksum that its original has.
  const sums = initialSums(bytes).filter(
    (_, i) => !original || sumBytes(original, 0, original.length, initialSums(original)[i]) === 0xffff,
  )
  return [bytes, ...sums.map(sum => raw.withChecksum(Buffer.from(bytes), (bytes.length - 2) & ~1, sum))]
}

/** The start of a packet, whose header states the new length. So it passes the check of the whole packet's length. */
function truncated(payload: Buffer, size: number): Buffer {
  const bytes = Buffer.from(payload.subarray(0, size))
  for (let at = 0; at + 2 <= Math.min(size, HEADER_BYTES); at += 2) {
    const uncounted = payload.length - payload.readUInt16BE(at)
    if (uncounted < 0 || uncounted > Math.min(size, HEADER_BYTES, payload.length - 1)) continue
    bytes.writeUInt16BE(size - uncounted, at)
    break
  }
  return bytes
}

/** Any byte may be the length of a TLV. So each also gets small values, in a packet that ends where that TLV would. */
function* damagedCopies(envelope: raw.PacketEnvelope, payload: Buffer): Generator<Buffer> {
  for (let at = 0; at < Math.min(payload.length, DAMAGED_BYTES); at++) {
    const changed = [0, 0xff, payload[at]! ^ 1].map(value => Buffer.from(payload).fill(value, at, at + 1))
    for (const bytes of [payload.subarray(0, at), ...changed]) yield* withChecksums(envelope, bytes, payload)
    yield truncated(payload, at)
    for (const length of new Set([0, 1, payload[at]! - 1]))
      if (length >= 0 && length < payload[at]! && at + length < payload.length)
        yield truncated(payload, at + 1 + length).fill(length, at, at + 1)
  }
}

/** The latest packet of each kind that a node has sent. The kinds differ in their destination or size. */
function samplesOf(bench: ProtocolBench, from: number): ReturnType<typeof raw.unwrap>[] {
  const sent = bench.sentBy(from).map(packet => bench.unwrap(packet))
  const kinds = Map.groupBy(
    sent.toReversed(),
    ({ envelope, payload }) => `${envelope.destination.join()} ${payload.length}`,
  )
  const byFamily = Map.groupBy(kinds.values(), ([one]) => one!.envelope.source.length)
  return [...byFamily.values()].flatMap(all => all.slice(0, SAMPLES_MAX).map(([one]) => one!))
}

export function feedArbitrary(bench: ProtocolBench): void {
  const { pair } = bench
  const samples = [0, 1].map(from => samplesOf(bench, from))
  // Nodes with the same options that send the same kinds of packets have the same role.
  const sizes = samples.map(all =>
    all
      .map(({ payload }) => payload.length)
      .sort()
      .join(),
  )
  if (bench.ends.ends === undefined && sizes[0] === sizes[1]) samples[1] = []
  for (const from of [0, 1]) {
    const node = pair.nodes[1 - from]!
    const feed = (envelope: raw.PacketEnvelope, payload: Buffer): void => {
      pair.activity = `it got ${payload.length} bytes that begin with "${payload.toString('hex', 0, 16)}"`
      pair.feed(node, raw.wrap(envelope, payload))
    }
    for (const envelope of bench.envelopes(from))
      for (const size of SIZES)
        for (const payload of withChecksums(envelope, raw.randomBytes(node.runtime.random, size)))
          feed(envelope, payload)
    for (const { envelope, payload } of samples[from]!)
      for (const bytes of damagedCopies(envelope, payload)) feed(envelope, bytes)
  }
  pair.activity = 'it ran on after arbitrary input'
  pair.advance(WARM_UP)
}

/** Gives a socket's datagram the header of one whose last byte differs, in each family. */
export function expectDamageIsDropped(bench: ProtocolBench): void {
  const { pair } = bench
  const [near, far] = pair.nodes
  bench.echo([100])
  const [client, server] = bench.sockets!
  let arrivals = 0
  server.onMessage = mp => {
    arrivals++
    freemsg(mp)
  }
  for (const address of far.addresses) {
    const [first, repeat, other] = [0, 0, 1].map(last => {
      client.sendTo(near.toMessage(Buffer.alloc(100).fill(last, 99)), destination(address, SOCKET_PORT))
      pair.settle()
      return bench.unwrap(bench.sentBy(0).at(-1)!)
    })
    const damaged = Buffer.from(first!.payload).fill(1, first!.payload.length - 1)
    // A header that is the same for both has no checksum of that byte, as UDP-Lite allows. One that always differs hides it.
    if (damaged.equals(other!.payload) || !first!.payload.equals(repeat!.payload))
      throw new RuleSkipped("its header shows no checksum of the payload's last byte")
    arrivals = 0
    pair.feed(far, raw.wrap(first!.envelope, damaged))
    if (arrivals > 0)
      throw new ModuleMistake(
        `a damaged datagram to ${address} reached its socket. In "read", verify the checksum that "write" sets`,
        { place: bench.locationOf('send') },
      )
  }
}
