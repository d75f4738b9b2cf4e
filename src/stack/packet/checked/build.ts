/** The builders as users get them. They check the types in a description, and `../build.ts` checks its values. */
import { StackError } from '../../base/errors.ts'
import { didYouMean } from '../../base/text/did-you-mean.ts'
import { shown } from '../../base/user-code.ts'
import { mustBeArena, mustBeInteger } from '../../checks/calls/arguments.ts'
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { acquire } from '../../checks/calls/ownership.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import * as build from '../build.ts'
import type { PacketSpec } from '../build-spec.ts'
import { integerArgument } from './arguments.ts'

const PORTS = ['sourcePort', 'destinationPort']
const HEADER_KEYS = {
  ethernet: ['source', 'destination', 'vlans'],
  udp: PORTS,
  tcp: [...PORTS, 'sequence', 'acknowledgment', 'flags', 'window', 'urgent', 'options'],
  icmp: ['type', 'code', 'word'],
}

const isCount = (value: unknown): boolean => Number.isInteger(value) && (value as number) >= 0

/** Other keys beside the headers are allowed, since tests often keep a name or a result in the same object. */
function findSpecProblem(spec: PacketSpec): string | null {
  if (typeof spec !== 'object' || spec === null) return `a description is an object, not ${shown(spec)}`
  for (const key of ['source', 'destination'] as const)
    if (typeof (spec[key] ?? '') !== 'string')
      return `${key} must be text, not ${shown(spec[key])}; convert an address with formatAddress`
  for (const [header, known] of Object.entries(HEADER_KEYS)) {
    const unknown = Object.keys(spec[header as 'udp'] ?? {}).find(key => !known.includes(key))
    if (unknown !== undefined) return `${header} has no field "${unknown}"; ${didYouMean(unknown, known)}`
  }
  const { payload = 0, gsoSize, arp, tcp } = spec
  if (!(isCount(payload) || typeof payload === 'string' || isCount((payload as Uint8Array | null)?.length)))
    return `payload must be bytes, text or a number of bytes, not ${shown(payload)}`
  if (!isCount(gsoSize ?? 0)) return `gsoSize must be a whole number, not ${shown(gsoSize)}`
  if (!isCount(tcp?.flags ?? 0)) return `tcp.flags must be bits such as SYN | ACK, not ${shown(tcp?.flags)}`
  return !arp || arp === 'request' || arp === 'reply' ? null : `arp must be 'request' or 'reply'`
}

function checkSpec(call: Call, spec: PacketSpec): PacketSpec {
  const problem = findSpecProblem(spec)
  if (problem === null) return spec
  const error = new StackError('ERR_BAD_CONFIG', problem)
  Error.captureStackTrace(error, call)
  throw error
}

/**
 * Builds the bytes of a packet from its description.
 * @throws StackError if the description contradicts itself, or a value does not fit its field
 */
export function buildPacket(spec: PacketSpec): Uint8Array {
  return build.buildPacket(checkSpec(buildPacket, spec))
}

/**
 * Builds a packet as IP fragments of at most `mtu` bytes each, not counting an Ethernet header. Each fragment repeats
 * all options and extension headers.
 */
export function buildFragments(spec: PacketSpec, mtu: number): Uint8Array[] {
  if (mtu !== Infinity) mustBeInteger(buildFragments, 'mtu', mtu, 0, Infinity)
  return build.buildFragments(checkSpec(buildFragments, spec), mtu)
}

/**
 * Builds a packet as a message in `arena`, with the offload fields that its description implies. The caller owns the
 * message.
 * @param cuts - offsets at which a new block begins; those outside the packet have no effect
 */
export function buildMessage(
  arena: Arena,
  packet: PacketSpec | Uint8Array,
  cuts: readonly number[] = [],
): Mblk {
  mustBeArena(buildMessage, arena)
  if (!Array.isArray(cuts)) throw misuse(buildMessage, null, `cuts must be a list, not ${shown(cuts)}`)
  for (const cut of cuts) integerArgument(buildMessage, 'each cut', cut)
  if (!(packet instanceof Uint8Array)) checkSpec(buildMessage, packet)
  return acquire(build.buildMessage(arena, packet, cuts))
}
