/** Finds code that gives a damaged packet a right checksum, so that the receiver accepts its wrong bytes. */
import { IPV4_HEADER_SIZE, UDP_HEADER_SIZE } from '../../base/wire.ts'
import { PacketValidator } from '../../packet/verify/judge.ts'
import {
  formatProtocol,
  formatSnapshot,
  type PacketSnapshot,
  parseSnapshot,
} from '../../packet/verify/snapshot.ts'
import type { Direction } from './compliance-bench.ts'
import type { PacketTrial } from './packet-trial.ts'

/** The end of a payload before and after the damage. Digits survive most changes that a module makes to text. */
export const INTACT = Buffer.from('31415926535')
const CORRUPTED = Buffer.from('31415926435')
/** Offset of the low byte of IPv4's identification, which only the header's checksum covers. */
const IDENTIFICATION_LOW = 5

const REMEDY =
  "Do not sum the bytes anew: change them with a Packet's setters, which adjust the checksum, or verify it first"

const payloadOf = (packet: PacketSnapshot): Buffer => packet.bytes.subarray(parseSnapshot(packet).payloadAt)

/** Whether a receiver accepts the packet, or the datagram of these fragments. */
function areValid(packets: readonly PacketSnapshot[]): boolean {
  const validator = new PacketValidator()
  const isComplete = packets.map(parseSnapshot).some(p => !p.moreFragments)
  return isComplete && packets.every(packet => validator.findProblem(packet) === null)
}

/** A tunnel's own checksums are right, while the packet inside stays damaged. */
function isEncapsulated(before: readonly PacketSnapshot[], after: readonly PacketSnapshot[]): boolean {
  const [was, is] = [parseSnapshot(before[0]!), parseSnapshot(after[0]!)]
  const [old, now] = [before, after].map(packets => Buffer.concat(packets.map(payloadOf)))
  const header = before[0]!.bytes.subarray(was.transportAt, was.payloadAt)
  // A translated ICMP error grows with the header that it quotes, but by less.
  const hasGrown = now!.length - old!.length >= IPV4_HEADER_SIZE + UDP_HEADER_SIZE
  return formatProtocol(was) !== formatProtocol(is) || hasGrown || now!.includes(header)
}

function report(direction: Direction, before: PacketSnapshot, after: PacketSnapshot): string {
  return [`going ${direction}`, formatSnapshot('before', before), formatSnapshot('after', after)].join('\n')
}

/**
 * Sends a datagram intact, and then with one bit of its payload flipped.
 * @param packets - one packet, or the fragments of one, with {@link INTACT} in the payload
 * @returns what came out for the intact datagram
 */
export function expectCorruptionPreserved(
  trial: PacketTrial,
  direction: Direction,
  packets: readonly PacketSnapshot[],
): PacketSnapshot[] {
  const send = (all: readonly PacketSnapshot[]): PacketSnapshot[] =>
    all.flatMap(packet => trial.send(direction, packet, { isDamaged: true }))
  const payloads = (all: readonly PacketSnapshot[]): Buffer => Buffer.concat(all.map(payloadOf))
  const intact = send(packets)
  if (!packets.some(({ bytes }) => bytes.includes(INTACT))) return intact
  const damaged = packets.map(packet => {
    const [bytes, at] = [Buffer.from(packet.bytes), packet.bytes.indexOf(INTACT)]
    if (at >= 0) CORRUPTED.copy(bytes, at)
    return { ...packet, bytes }
  })
  // Without a checksum, as in GRE, there is nothing to keep wrong.
  if (areValid(damaged)) return intact
  const out = send(damaged)
  const isValidated = trial.isJudging && out.length > 0 && parseSnapshot(out[0]!).checksumAt >= 0
  if (!isValidated || !areValid(out) || isEncapsulated(damaged, out)) return intact
  const error = trial.wrongWrite(
    direction,
    `a damaged ${formatProtocol(parseSnapshot(out[0]!))} packet comes out with a right checksum, so its receiver accepts wrong bytes. ${REMEDY}`,
    report(direction, damaged[0]!, out[0]!),
  )
  const got = payloads(out)
  if (got.includes(CORRUPTED)) throw error
  // The module rewrites the payload. The damage has had an effect if only the damaged packet gives another result.
  if (!got.equals(payloads(intact)) && intact.length > 0 && payloads(send(packets)).equals(payloads(intact)))
    throw error
  return intact
}

/** Sends an IPv4 packet with one bit of its header flipped. */
export function expectHeaderCorruptionPreserved(
  trial: PacketTrial,
  direction: Direction,
  packet: PacketSnapshot,
): void {
  const bytes = Buffer.from(packet.bytes)
  bytes[IDENTIFICATION_LOW]! ^= 0x40
  const damaged = { ...packet, bytes }
  for (const out of trial.send(direction, damaged, { isDamaged: true })) {
    const p = parseSnapshot(out)
    const hasDamage = p.family === 4 && p.identification === parseSnapshot(damaged).identification
    if (trial.isJudging && hasDamage && areValid([out]) && !isEncapsulated([damaged], [out]))
      throw trial.wrongWrite(
        direction,
        `a damaged IPv4 header comes out with a right checksum, so its receiver accepts wrong fields. ${REMEDY}`,
        report(direction, damaged, out),
      )
  }
}
