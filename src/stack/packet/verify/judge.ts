/**
 * Judges the lengths and checksums of packets as a receiver gets them from a device. It sums every byte anew.
 *
 * A packet is valid if, once a device has completed its offloads:
 *
 * - The length fields of IP and UDP match the actual bytes.
 * - All checksums are correct. That includes checksums after reassembly, checksums inside ICMP errors, and packets
 *   marked `OFFLOAD_CSUM_VALID`.
 * - A UDP checksum of zero is allowed only over IPv4.
 * - With `OFFLOAD_CSUM_NEEDED`, the checksum field holds a correct partial checksum.
 * - `csumStart`, `gsoSize` and the `OFFLOAD_GSO` bit agree with the headers.
 * - A module never writes to a shared block, even with `packets: 'spoils'`.
 */
import { putU16, u16 } from '../../base/bytes.ts'
import { fold, sumBytes } from '../../base/checksum.ts'
import * as wire from '../../base/wire.ts'
import * as mblk from '../../streams/mblk/mblk.ts'
import type { PacketCursor } from '../reader.ts'
import { formatProtocol, type PacketSnapshot, parseSnapshot } from './snapshot.ts'

export const SHARED_BYTES_CHANGED =
  'bytes that another holder shares were changed; unshare a block before writing to it'
export const DECLARE_ADVICE =
  "if that is intended, declare it in the module: packets: 'spoils', or packets: 'none' if its messages are no IP packets"
const RECOMPUTE_ADVICE =
  'after a change that the setters do not mend, such as a new IP header, call packet.computeChecksum()'

/** A reason why a packet is wrong. */
export interface PacketProblem {
  readonly text: string
  /** True for a wrong checksum that a module can compute anew. That excludes the sums of fragments and quotes. */
  readonly isOwnChecksum?: true
}

export const adviceFor = ({ isOwnChecksum }: PacketProblem): string =>
  isOwnChecksum ? `${RECOMPUTE_ADVICE}\n${DECLARE_ADVICE}` : DECLARE_ADVICE

/** Size up to which Ethernet pads a packet, in bytes. */
const PADDED_BYTES = 46
/** Most incomplete datagrams that a judge keeps, and most fragments of each. */
const [DATAGRAMS_MAX, FRAGMENTS_MAX] = [16, 256]

type Problem = PacketProblem | null

const wrongSum = (text: string): PacketProblem => ({ text, isOwnChecksum: true })

const hex = (word: number): string => `0x${word.toString(16).padStart(4, '0')}`
const addressSize = (p: PacketCursor): number => p.destinationAt - p.sourceAt

/** Offset of the end of the IPv4 header, or of IPv6's fragment header. */
const headerEnd = (p: PacketCursor): number =>
  p.family === 4
    ? p.networkAt + 4 * (p.u8(p.networkAt) & 15)
    : p.extensionAt(wire.NH_FRAGMENT) + wire.FRAGMENT_HEADER_SIZE

function pseudoSum(p: PacketCursor, bytes: Buffer, length: number): number {
  if (p.protocol === wire.IPPROTO_ICMP) return 0
  const address = (at: number): number => sumBytes(bytes, at, at + addressSize(p))
  return fold(address(p.sourceAt) + address(p.finalDestinationAt) + p.protocol + length)
}

/** @param sum - over all that the field covers, itself included */
const sumProblem = (name: string, field: number, sum: number): Problem =>
  sum === 0xffff
    ? null
    : wrongSum(`the ${name} checksum is ${hex(field)}, and must be ${hex(fold(field + 0xffff - sum))}`)

function headerProblem(p: PacketCursor, bytes: Buffer): Problem {
  if (p.family !== 4) return null
  return sumProblem(
    'IPv4 header',
    p.u16(p.networkAt + wire.IPV4_CHECKSUM),
    sumBytes(bytes, p.networkAt, headerEnd(p)),
  )
}

function lengthProblem(p: PacketCursor): Problem {
  const [stated, present] = [p.end - p.networkAt, p.size - p.networkAt]
  if (p.family !== 0 && (stated > present || (stated < present && present > PADDED_BYTES)))
    return { text: `the IPv${p.family} length stands for ${stated} bytes, and the packet has ${present}` }
  return p.fault === null || p.fault === 'udp-length' ? null : { text: `the packet is malformed: ${p.fault}` }
}

function offloadProblem(
  p: PacketCursor,
  { offload, csumStart, csumOffset, gsoSize }: PacketSnapshot,
): Problem {
  const kind = offload & mblk.OFFLOAD_GSO
  if ((kind === 0) !== (gsoSize === 0)) return { text: 'gsoSize and an OFFLOAD_GSO bit must be set together' }
  if ((offload & mblk.OFFLOAD_CSUM_NEEDED) === 0)
    return kind === 0 ? null : { text: 'a GSO packet needs an unfinished checksum' }
  if (p.isFragment) return { text: 'a device cannot finish the checksum of a fragment' }
  const isOwn = csumStart === p.transportAt && csumStart + csumOffset === p.checksumAt
  // A tunnel may leave the checksum of its inner packet to the device.
  const isInner = csumStart >= p.payloadAt && csumStart + csumOffset + 2 <= p.end
  if (!isOwn && !isInner)
    return { text: `csumStart ${csumStart} and csumOffset ${csumOffset} point to no checksum` }
  const ofTcp = p.family === 4 ? mblk.OFFLOAD_GSO_TCP4 : mblk.OFFLOAD_GSO_TCP6
  if (kind === 0 || (isOwn && kind === (p.protocol === wire.IPPROTO_UDP ? mblk.OFFLOAD_GSO_UDP : ofTcp)))
    return null
  return {
    text: 'a device cannot split this GSO packet: its OFFLOAD_GSO bit and csumStart do not fit its outer headers',
  }
}

/** @param end - offset of the end of the whole datagram in `bytes` */
function transportProblem(p: PacketCursor, bytes: Buffer, end: number): Problem {
  if (p.checksumAt < 0 || p.finalDestinationAt < 0) return null
  const [length, field] = [end - p.transportAt, u16(bytes, p.checksumAt)]
  if (p.protocol === wire.IPPROTO_UDP) {
    const stated = p.u16(p.transportAt + wire.UDP_LENGTH)
    if (stated !== length) return { text: `the UDP length is ${stated}, and must be ${length}` }
    if (field === 0)
      return p.family === 4
        ? null
        : wrongSum('the UDP checksum is zero, which IPv6 forbids; a sum of zero is sent as 0xffff')
  }
  return sumProblem(
    formatProtocol(p),
    field,
    sumBytes(bytes, p.transportAt, end, pseudoSum(p, bytes, length)),
  )
}

function quoteProblem({ quoted }: PacketCursor, bytes: Buffer): Problem {
  if (quoted === null) return null
  const isComplete = quoted.fault === null && !quoted.isFragment
  const problem =
    headerProblem(quoted, bytes) ?? (isComplete ? transportProblem(quoted, bytes, quoted.end) : null)
  return problem && { text: `in the packet that the ICMP error quotes, ${problem.text}` }
}

function unfinishedProblem(
  p: PacketCursor,
  { bytes, csumStart, csumOffset, gsoSize }: PacketSnapshot,
): Problem {
  const finished = Buffer.from(bytes)
  if (csumStart === p.transportAt && p.checksumAt >= 0 && p.finalDestinationAt >= 0) {
    const [field, wanted] = [p.u16(p.checksumAt), pseudoSum(p, bytes, p.end - csumStart)]
    // The sum of a GSO packet may leave out the length, which differs for each segment.
    const allowed = gsoSize > 0 ? [wanted, pseudoSum(p, bytes, 0)] : [wanted]
    if (!allowed.includes(field || 0xffff))
      return wrongSum(
        `the unfinished ${formatProtocol(p)} checksum is ${hex(field)}, and must be ${hex(wanted)}: the sum of the pseudo-header alone, not complemented`,
      )
    putU16(finished, p.checksumAt, wanted)
  }
  putU16(finished, csumStart + csumOffset, ~sumBytes(finished, csumStart, p.end) & 0xffff || 0xffff)
  return transportProblem(p, finished, p.end)
}

/** The judge of the packets that pass one place in one direction. */
export class PacketValidator {
  /** Fragments by offset, by identification. Addresses are no part of the key, so that a difference shows. */
  private readonly datagrams = new Map<string, Map<number, { p: PacketCursor; bytes: Buffer }>>()

  /** A datagram in fragments is judged with the one that completes it. `OFFLOAD_CSUM_VALID` excuses nothing. */
  findProblem(packet: PacketSnapshot): Problem {
    const { bytes, offload } = packet
    const p = parseSnapshot(packet)
    if (p.family === 0) return lengthProblem(p)
    const problem = lengthProblem(p) ?? headerProblem(p, bytes) ?? offloadProblem(p, packet)
    if (problem !== null) return problem
    if (p.isFragment) return this.fragmentProblem(p, bytes)
    if ((offload & mblk.OFFLOAD_CSUM_NEEDED) !== 0) return unfinishedProblem(p, packet)
    return transportProblem(p, bytes, p.end) ?? quoteProblem(p, bytes)
  }

  private fragmentProblem(p: PacketCursor, bytes: Buffer): Problem {
    if (p.moreFragments && (p.end - headerEnd(p)) % 8 !== 0)
      return { text: 'the length of a fragment before the last must be a multiple of 8' }
    const { datagrams } = this
    const key = `${p.family} ${p.identification}`
    if (!datagrams.has(key)) datagrams.set(key, new Map())
    if (datagrams.size > DATAGRAMS_MAX) datagrams.delete(datagrams.keys().next().value!)
    const parts = datagrams.get(key)!.set(p.fragmentOffset, { p, bytes })
    if (parts.size > FRAGMENTS_MAX) parts.clear()
    const data: Buffer[] = []
    const ends = new Set<string>()
    for (let at = 0, hasMore = true; hasMore; at += data.at(-1)!.length) {
      const part = parts.get(at)
      if (part === undefined || part.p.end === headerEnd(part.p)) return null
      data.push(part.bytes.subarray(headerEnd(part.p), part.p.end))
      ends.add(part.bytes.toString('hex', part.p.sourceAt, part.p.destinationAt + addressSize(p)))
      hasMore = part.p.moreFragments
    }
    datagrams.delete(key)
    if (ends.size > 1) return { text: 'the fragments of one datagram have different addresses' }
    const first = parts.get(0)!
    const reassembled = Buffer.concat([first.bytes.subarray(0, headerEnd(first.p)), ...data])
    const problem = transportProblem(first.p, reassembled, reassembled.length)
    return problem && { text: `after reassembly, ${problem.text}` }
  }
}
