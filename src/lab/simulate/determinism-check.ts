/** Keeps the course of a run, and finds where the second run of a seed departs from the first. */

import { inspect } from 'node:util'
import { formatAddress, type IpAddress } from '../../stack/base/address/address.ts'
import { IPPROTO_TCP, IPPROTO_UDP } from '../../stack/base/wire.ts'
import { PacketCursor } from '../../stack/packet/reader.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { SeedRun } from './run.ts'

/** Warnings that Node gives only once in a process, so that a second run lacks them. */
const ONE_TIME_WARNINGS = /^(\[\w+\] )?(Deprecation|Experimental)Warning: /

/** Memory for the packets of one run, in bytes. Later packets count only in the hash. */
const RECORDED_BYTES_MAX = 128 * 2 ** 20
const BYTES_PER_RECORD = 256
/** Characters shown on each side of a difference. */
const CONTEXT = 40

const CAUSES =
  'Common causes: state that outlasts a run (a variable of the test file, a file outside host.folder), ' +
  'keys made by crypto, and the real time or randomness of an add-on or a server.'
const TLS_CAUSE =
  'TLS is compared by times alone. With a "rate", use RSA or Ed25519 keys: ECDSA signatures vary in length.'

const reader = new PacketCursor()

interface SentPacket {
  readonly ms: number
  readonly bytes: Buffer
}

export interface RunRecord {
  readonly hash: string
  readonly ms: number
  readonly packets: readonly SentPacket[]
  readonly hasAllPackets: boolean
  /** Names of the hosts, by address. */
  readonly names: ReadonlyMap<string, string>
  /** The lines of each log and of the function's value, by their description. */
  readonly texts: ReadonlyMap<string, readonly string[]>
}

/** Custom forms show the private fields of a URL, but only the start of a Buffer. So both forms are compared. */
function inspectLines(value: unknown): string[] {
  const unabridged = { depth: null, maxArrayLength: null, maxStringLength: null, compact: false }
  return [true, false].flatMap(customInspect => inspect(value, { ...unabridged, customInspect }).split('\n'))
}

/** Starts to keep a run's packets. @returns a function to call when the test's function has ended */
export function recordRun({ stage, programs }: SeedRun): (value: unknown) => RunRecord {
  const { world } = stage
  const packets: SentPacket[] = []
  let bytesLeft = RECORDED_BYTES_MAX
  world.trace.listener = (_us, _isRead, packet) => {
    bytesLeft -= packet.length + BYTES_PER_RECORD
    if (bytesLeft >= 0) packets.push({ ms: world.nowMs, bytes: Buffer.from(packet) })
  }
  return value => {
    world.trace.listener = null
    const names = new Map<string, string>()
    for (const { name, addresses } of stage.topology.nodes)
      for (const address of addresses) names.set(cidrAddress(address), name)
    const texts = new Map(
      [...programs].map(([name, { log }]) => [
        `the log of ${name}`,
        log.filter(line => !ONE_TIME_WARNINGS.test(line)),
      ]),
    )
    texts.set("the function's value", inspectLines(value))
    return { hash: world.trace.text, ms: world.nowMs, packets, hasAllPackets: bytesLeft >= 0, names, texts }
  }
}

/** Returns both ends as `shop:80`, and the bytes after all headers. */
function readPacket(bytes: Buffer, names: RunRecord['names']): { from: string; to: string; payload: Buffer } {
  reader.readBytes(bytes)
  const { protocol, transportAt, payloadAt } = reader
  const hasPorts = (protocol === IPPROTO_TCP || protocol === IPPROTO_UDP) && reader.destinationPort >= 0
  const end = (ip: IpAddress | null, port: number): string => {
    const address = ip === null ? '?' : formatAddress(ip)
    return `${names.get(address) ?? address}${hasPorts ? `:${port}` : ''}`
  }
  return {
    from: end(reader.source(), reader.sourcePort),
    to: end(reader.destination(), reader.destinationPort),
    payload: bytes.subarray(hasPorts || transportAt < 0 ? payloadAt : transportAt),
  }
}

/** Returns the ports that were sent a ClientHello (RFC 8446, sections 4 and 5.1). */
function tlsPorts({ packets, names }: RunRecord): string[] {
  return packets.flatMap(({ bytes }) => {
    const { to, payload } = readPacket(bytes, names)
    return payload[0] === 22 && payload[1] === 3 && payload[5] === 1 ? to : []
  })
}

/** Returns the first index at which two lists differ, or -1. */
function firstDifference<T>(
  a: ArrayLike<T>,
  b: ArrayLike<T>,
  isSame: (a: T, b: T) => boolean = Object.is,
): number {
  const shorter = Math.min(a.length, b.length)
  for (let at = 0; at < shorter; at++) if (!isSame(a[at]!, b[at]!)) return at
  return a.length === b.length ? -1 : shorter
}

/** Quotes both texts around their first difference. */
function excerpts(a = '', b = ''): string[] {
  const start = Math.max(0, firstDifference(a, b) - CONTEXT)
  return [a, b].map(
    text => `${start > 0 ? '…' : ''}${JSON.stringify(text.slice(start, start + 2 * CONTEXT))}`,
  )
}

const sideBySide = (title: string, [first, second]: readonly string[]): string =>
  `${title}:\n  first run:  ${first}\n  second run: ${second}`

function packetDifference(first: RunRecord, second: RunRecord, tls: ReadonlySet<string>): string | undefined {
  const at = firstDifference(first.packets, second.packets, (a, b) => {
    if (a.ms !== b.ms) return false
    if (a.bytes.equals(b.bytes)) return true
    const [one, other] = [readPacket(a.bytes, first.names), readPacket(b.bytes, second.names)]
    return one.from === other.from && one.to === other.to && (tls.has(one.from) || tls.has(one.to))
  })
  if (at < 0 && !first.hasAllPackets)
    return `The hashes differ after the first ${first.packets.length} packets.`
  if (at < 0) return tls.size > 0 ? undefined : 'The packets are equal, but not the events of the nodes.'
  const both = [first, second].map(({ packets, names }) => {
    const packet = packets[at]
    return packet && { ms: packet.ms, ...readPacket(packet.bytes, names) }
  })
  const payloads = excerpts(both[0]?.payload.toString('latin1'), both[1]?.payload.toString('latin1'))
  const lines = both.map((one, i) =>
    one ? `at ${one.ms} ms, ${one.from} > ${one.to}, ${one.payload.length} bytes ${payloads[i]}` : 'none',
  )
  return sideBySide(`Packet ${at + 1}`, lines)
}

/** Describes the first difference of each kind, with its likely causes. Returns undefined for equal runs. */
export function describeDifference(first: RunRecord, second: RunRecord): string | undefined {
  const isHashEqual = first.hash === second.hash
  const tls = new Set(isHashEqual ? [] : [first, second].flatMap(tlsPorts))
  const inPackets = isHashEqual ? undefined : packetDifference(first, second, tls)
  const found = inPackets ? [inPackets] : []
  if (first.ms !== second.ms) found.push(sideBySide('The duration', [`${first.ms} ms`, `${second.ms} ms`]))
  for (const title of new Set([...first.texts.keys(), ...second.texts.keys()])) {
    const [a, b] = [first.texts.get(title) ?? [], second.texts.get(title) ?? []]
    const at = firstDifference(a, b)
    if (at >= 0) found.push(sideBySide(`Line ${at + 1} of ${title}`, excerpts(a[at], b[at])))
  }
  if (found.length === 0) return undefined
  return [...found, CAUSES, ...(inPackets && tls.size > 0 ? [TLS_CAUSE] : [])].join('\n')
}
