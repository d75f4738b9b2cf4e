/**
 * Reassembly of IPv4 and IPv6 datagrams, without I/O. Read first: RFC 791 §3.2, RFC 8200 §4.5, RFC 5722, RFC 6946, RFC
 * 8021, RFC 7112, RFC 1858, RFC 3128, RFC 3168 §5.3, RFC 1122 §3.3.2, and the cause of CVE-2018-5391.
 * Nothing is copied: the fragments' data blocks are chained. Each fragment is charged for the memory that it pins, not
 * for its data. In both families, overlapping fragments discard their datagram: no legitimate sender makes them, and
 * preferring either fragment would disagree with some other system.
 * Fragments are rare, so unlike the rest of IP, this code allocates a few small objects per fragment. Senders choose
 * the keys of both maps. The keys are therefore strings, which V8 hashes with a secret, unlike numbers.
 * `limits.datagrams` bounds the size of each map, and thus the cost of a lookup.
 *
 * An exact duplicate is ignored, ECN marks are combined (RFC 3168 §5.3), and atomic fragments are accepted. Time
 * Exceeded is sent only if the first fragment arrived.
 */

import {
  type Counters,
  declareCounters,
  limit,
  NO_MEMORY,
  PROTOCOL,
  SPLIT,
  TALLY,
} from '../../../base/counters.ts'
import { StackError } from '../../../base/errors.ts'
import { after, type Duration, type Instant, seconds } from '../../../base/time.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_OFFSET,
  IPV6_HEADER_SIZE,
  IPV6_PAYLOAD_LENGTH,
  PACKET_BYTES_MAX,
} from '../../../base/wire.ts'
import { UnintendedDrops } from '../../../streams/health/drops.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES } from '../../../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../../../streams/mblk/mblk.ts'
import { messageBytes, pinnedBytes } from '../../../streams/mblk/message.ts'
import { unshare } from '../../../streams/mblk/pullup.ts'
import {
  COMPACT_BYTES,
  chainFragments,
  combineCodepoints,
  copyIntoFrames,
  ECN_CONFLICT,
  type HeldFragment,
  removeFragmentHeader,
  repairHeader4,
  repairHeader6,
  sameData,
  stripIpHeader,
} from './fragment-assembly.ts'
import { type FragmentFault, FragmentFields, readFragment4, readFragment6 } from './fragment-check.ts'

const COUNTERS = declareCounters({
  'fragments-in': TALLY,
  'fragments-reassembled': TALLY,
  'fragments-atomic': TALLY, // ·
  'datagrams-reassembled': TALLY,
  // One fragment was refused.
  'fragment-malformed': PROTOCOL, // ·
  'fragment-offload': PROTOCOL, // ·
  'fragment-empty': PROTOCOL, // ·
  'fragment-length': PROTOCOL, // ·
  'fragment-too-long': PROTOCOL, // ·
  'fragment-tiny': PROTOCOL, // ·
  'fragment-header-chain': PROTOCOL, // ·
  'fragment-duplicate': PROTOCOL, // ·
  'fragment-of-discarded': PROTOCOL, // ·
  'fragment-memory': SPLIT, // ·
  'fragment-no-buffers': NO_MEMORY, // ·
  // One fragment was refused, and its datagram with it.
  'fragment-overlap': PROTOCOL, // ·
  'fragment-two-ends': PROTOCOL, // ·
  'fragment-past-end': PROTOCOL, // ·
  'fragment-too-many': limit(
    'cap',
    'dropped, because it had too many fragments',
    'send smaller datagrams, or raise the MTU',
    'datagram',
  ), // ·
  'fragment-ecn': PROTOCOL, // ·
  // The fragments collected for a datagram were freed.
  'fragments-discarded': PROTOCOL, // ·
  'fragments-evicted': SPLIT, // ·
  'fragments-expired': PROTOCOL, // ·
  'datagrams-discarded': PROTOCOL,
  'datagrams-evicted-memory': SPLIT,
  'datagrams-evicted-source': SPLIT,
  'datagrams-expired': PROTOCOL,
  // A small fragment pinned a large block, and was copied out of it.
  'fragments-compacted': TALLY,
})
const LIMITS = declareCounters({
  evicted: limit(
    'cap',
    'dropped, because reassembly had less room than on Linux',
    'raise "limits: {reassemblyBytes}" to 4MiB, and "limits: {reassemblyDatagrams}" to 4096',
    'datagram',
  ),
})
/** Linux's `ipfrag_high_thresh`, and the datagrams of two fragments that it holds at least. */
const LINUX_BYTES = 4 * 1024 * 1024
const LINUX_DATAGRAMS = 2_048

/**
 * Counters. Every incoming fragment that is no longer waiting is counted once: in a counter marked with a dot, or in
 * `fragments-reassembled`. Counters named `datagrams-` count events, not fragments.
 */
export const REASSEMBLY_COUNTERS = COUNTERS.names

export type ReassemblyCounter = (typeof REASSEMBLY_COUNTERS)[number]

/** Bounds on the fragments that wait for the rest of their datagram. */
export interface ReassemblyLimits {
  /** Memory that all fragments may pin, in bytes. Above it, the oldest datagrams are evicted down to `bytesLow`. */
  readonly bytesHigh: number
  readonly bytesLow: number
  /** Memory that one sender's fragments may pin, in bytes. Above it, that sender's oldest datagrams are evicted. */
  readonly sourceBytes: number
  /** Maximum pending datagrams, including refused ones. One sender may use half. */
  readonly datagrams: number
  /** Maximum fragments per datagram. */
  readonly fragments: number
  /** Reassembly timeout, 30 to 60 seconds. RFC 1122 §3.3.2 requires a fixed value; RFC 8200 §4.5 specifies 60. */
  readonly timeout: Duration
}

/** The limits of memory for a total in bytes. Eviction leaves three quarters of it, and one sender may use as much. */
export function fragmentMemory(
  bytes: number,
): Pick<ReassemblyLimits, 'bytesHigh' | 'bytesLow' | 'sourceBytes'> {
  const share = Math.floor(bytes * 0.75)
  return { bytesHigh: bytes, bytesLow: share, sourceBytes: share }
}

/** The default limits of reassembly. If no limit of memory is set, a stack takes an eighth of its arena, up to 4 MiB. */
export const REASSEMBLY_LIMITS: ReassemblyLimits = {
  ...fragmentMemory(256 * 1024),
  datagrams: 4_096,
  fragments: 128,
  timeout: seconds(30),
}

export interface ReassemblyOptions {
  readonly limits?: Partial<ReassemblyLimits>
  /** Those of the stack, if there is one. @internal */
  readonly drops?: UnintendedDrops
  /** The size of the arena, with which the default limits of memory grow. */
  readonly arenaBytes?: number
  /** A secret number that becomes part of each key, in addition to the secret of V8's hash. */
  readonly seed?: number
  /** Called with the first fragment, owned, of a datagram that timed out, to send an ICMP time exceeded with code 1. */
  readonly onExpire: (first: Mblk) => void
  /**
   * Called with a fragment, owned, that requires an ICMPv6 parameter problem (RFC 8200 §4.5). `code` is 0, or 3 for an
   * incomplete header chain. If this callback is unset, the fragment is freed.
   */
  readonly onParameterProblem?: (fragment: Mblk, code: number, pointer: number) => void
}

/** A fragment that pins more than this multiple of its size is copied into smaller blocks. */
const WASTE_MAX = 2
/** The largest default for the memory: Linux's `ipfrag_high_thresh`. */
const DEFAULT_BYTES_MAX = 4 * 1024 * 1024

/** @throws StackError `ERR_BAD_CONFIG` */
function withDefaults(given: Partial<ReassemblyLimits> = {}, arenaBytes = 0): ReassemblyLimits {
  const isSet = (given.bytesHigh ?? given.bytesLow ?? given.sourceBytes) !== undefined
  const bytes = Math.max(REASSEMBLY_LIMITS.bytesHigh, Math.min(DEFAULT_BYTES_MAX, arenaBytes >>> 3))
  const limits = { ...REASSEMBLY_LIMITS, ...(isSet ? {} : fragmentMemory(bytes)), ...given }
  checkLimits(limits)
  return limits
}

interface Sender {
  readonly key: string
  /** Its datagrams, oldest first. */
  readonly datagrams: Set<Datagram>
  /** Memory that its fragments pin, in bytes. */
  bytes: number
}

/** A datagram of which some fragments have arrived. */
interface Datagram {
  readonly key: string
  readonly sender: Sender
  readonly expiresAt: Instant
  /** Fragments in the order of their data. Empty once the datagram is discarded: later fragments are dropped. */
  readonly pieces: HeldFragment[]
  /** Memory that the fragments pin, in bytes. */
  bytes: number
  /** Bytes of data that have arrived, without headers. */
  received: number
  /** Bytes of data in all; -1 until the last fragment has arrived. */
  end: number
  /** A bit for each ECN codepoint that was seen. */
  codepoints: number
}

const oldestOf = (datagrams: { values(): Iterator<Datagram> }): Datagram | undefined =>
  datagrams.values().next().value

/**
 * Reassembles fragmented IPv4 and IPv6 datagrams, without copying and within memory limits. A datagram with overlapping
 * fragments is discarded.
 */
export class Reassembly {
  readonly counters: Counters<ReassemblyCounter>
  readonly limits: ReassemblyLimits
  /** Datagrams by key, oldest first. All have the same timeout, so they also expire in this order. */
  private readonly waiting = new Map<string, Datagram>()
  private readonly senders = new Map<string, Sender>()
  private readonly drops: UnintendedDrops
  private readonly salt: string
  private readonly options: ReassemblyOptions
  private pinned = 0

  /** @throws StackError `ERR_BAD_CONFIG` for invalid limits */
  constructor(options: ReassemblyOptions) {
    this.drops = options.drops ?? new UnintendedDrops(() => 0)
    this.counters = this.drops.counters(COUNTERS, 'ip')
    this.limits = withDefaults(options.limits, options.arenaBytes)
    const { seed = 0 } = options
    this.salt = String.fromCharCode(seed >>> 16, seed)
    this.options = options
  }

  /** Datagrams that wait already keep their deadlines. @throws StackError `ERR_BAD_CONFIG` */
  setLimits(given: Partial<ReassemblyLimits> = {}): void {
    Object.assign(this.limits, withDefaults(given, this.options.arenaBytes))
  }

  /** Memory that waiting fragments pin, in bytes. */
  get bytes(): number {
    return this.pinned
  }

  /** Number of pending datagrams, including refused ones. */
  get datagrams(): number {
    return this.waiting.size
  }

  /**
   * Takes a fragment.
   * @param mp - consumed; an IP packet, headers contiguous in the first block up to and including the fragment header,
   * trimmed to the length in the header
   * @returns the whole datagram, owned, with its IP header repaired and its transport checksum still to be verified; or
   * null while it is incomplete, and when the fragment was refused
   */
  input(mp: Mblk, family: 4 | 6, now: Instant): Mblk | null {
    this.counters['fragments-in']++
    const fields = new FragmentFields()
    const fault = family === 4 ? readFragment4(mp, fields) : readFragment6(mp, fields)
    if (fault !== null) return family === 4 ? this.drop(mp, fault) : this.refuse6(mp, fields, fault)
    if (family === 6 && fields.start === 0 && !fields.more) return this.atomic(mp, fields)
    const known = this.waiting.get(this.salt + fields.key)
    const reason = known === undefined ? null : this.conflict(known, mp, fields)
    if (reason !== null) {
      if (reason !== 'fragment-duplicate' && reason !== 'fragment-of-discarded') this.discard(known!)
      return this.drop(mp, reason)
    }
    const datagram = this.store(mp, fields, known, now)
    return datagram !== null && datagram.received === datagram.end ? this.assemble(datagram, family) : null
  }

  /** The next deadline for {@link expire}. Null if no datagram is pending. */
  pollAt(): Instant | null {
    return oldestOf(this.waiting)?.expiresAt ?? null
  }

  /** Discards datagrams that have timed out. */
  expire(now: Instant): void {
    for (const datagram of this.waiting.values()) {
      if (datagram.expiresAt > now) return
      const { pieces } = datagram
      if (pieces.length > 0) this.counters['datagrams-expired']++
      this.counters['fragments-expired'] += pieces.length
      const first = pieces[0]?.fields.start === 0 ? pieces.shift() : undefined
      this.remove(datagram)
      if (first !== undefined) this.options.onExpire(first.mp)
    }
  }

  /** Frees everything, without reporting errors. */
  clear(): void {
    for (const datagram of this.waiting.values()) this.evict(datagram)
  }

  private add(fields: FragmentFields, now: Instant): Datagram {
    const senderKey = this.salt + fields.sender
    const sender = this.senders.get(senderKey) ?? { key: senderKey, datagrams: new Set(), bytes: 0 }
    const key = this.salt + fields.key
    const expiresAt = after(now, this.limits.timeout)
    const datagram = { key, sender, expiresAt, pieces: [], bytes: 0, received: 0, end: -1, codepoints: 0 }
    this.waiting.set(key, datagram)
    this.senders.set(senderKey, sender)
    sender.datagrams.add(datagram)
    return datagram
  }

  private charge(datagram: Datagram, bytes: number): void {
    datagram.bytes += bytes
    datagram.sender.bytes += bytes
    this.pinned += bytes
  }

  private freeFragments(datagram: Datagram): void {
    for (const { mp } of datagram.pieces.splice(0)) freemsg(mp)
    this.charge(datagram, -datagram.bytes)
  }

  /** Frees the fragments that a datagram still has, and removes it. */
  private remove(datagram: Datagram): void {
    const { sender } = datagram
    this.freeFragments(datagram)
    this.waiting.delete(datagram.key)
    sender.datagrams.delete(datagram)
    if (sender.datagrams.size === 0) this.senders.delete(sender.key)
  }

  private drop(mp: Mblk, reason: ReassemblyCounter): null {
    this.counters[reason]++
    freemsg(mp)
    return null
  }

  /** Refuses an IPv6 fragment that is invalid in itself, and notifies its sender where the RFC requires that. */
  private refuse6(mp: Mblk, fields: FragmentFields, fault: FragmentFault): null {
    this.counters[fault]++
    const { onParameterProblem: notify = freemsg } = this.options
    if (fault === 'fragment-length') notify(mp, 0, IPV6_PAYLOAD_LENGTH)
    else if (fault === 'fragment-too-long') notify(mp, 0, fields.fragmentHeaderAt + FRAGMENT_OFFSET)
    else if (fault === 'fragment-header-chain') notify(mp, 3, 0)
    else freemsg(mp)
    return null
  }

  /**
   * Frees a datagram's fragments, but keeps its entry until it expires, so that later fragments are dropped (RFC 5722
   * §4).
   */
  private discard(datagram: Datagram): void {
    this.counters['datagrams-discarded']++
    this.counters['fragments-discarded'] += datagram.pieces.length
    this.freeFragments(datagram)
  }

  /** Why a fragment does not fit those that arrived before; null if it does. */
  private conflict(
    { pieces, end: total }: Datagram,
    mp: Mblk,
    fields: FragmentFields,
  ): ReassemblyCounter | null {
    const { start, end, more } = fields
    if (pieces.length === 0) return 'fragment-of-discarded'
    if (!more && total >= 0 && end !== total) return 'fragment-two-ends'
    if (more ? total >= 0 && end >= total : pieces.at(-1)!.fields.end > end) return 'fragment-past-end'
    const before = pieces[positionOf(pieces, end) - 1]
    if (before === undefined || before.fields.end <= start)
      return pieces.length >= this.limits.fragments ? 'fragment-too-many' : null
    // RFC 8200 §4.5: drop an exact duplicate, but keep its datagram. The same range with different bytes is an overlap.
    const isDuplicate =
      before.fields.start === start &&
      before.fields.end === end &&
      (more || total === end) &&
      sameData(before.mp, start === 0 ? before.fields.headerBytes : 0, mp, fields.headerBytes, end - start)
    return isDuplicate ? 'fragment-duplicate' : 'fragment-overlap'
  }

  /** Keeps a fragment, if there is room. @returns its datagram, or null if the fragment was dropped */
  private store(
    mp: Mblk,
    fields: FragmentFields,
    known: Datagram | undefined,
    now: Instant,
  ): Datagram | null {
    const fragment = this.compact(mp, fields)
    if (fragment === null) return null
    // Clear any checksum offload state. The transport verifies the checksum of the reassembled datagram.
    fragment.offload = 0
    fragment.csumStart = 0
    fragment.csumOffset = 0
    const data = fields.start === 0 ? fragment : stripIpHeader(fragment, fields.headerBytes)
    // Clear the fragment's holder, so that it is not freed if the module that last held it fails.
    data.at = null
    const pinned = pinnedBytes(data)
    if (pinned > this.limits.sourceBytes) {
      this.countEviction()
      return this.drop(data, 'fragment-memory')
    }
    this.makeRoom(known?.sender ?? this.senders.get(this.salt + fields.sender), pinned, known === undefined)
    // Making room may have evicted this very datagram.
    if (known?.pieces.length === 0) return this.drop(data, 'fragment-memory')
    const datagram = known ?? this.add(fields, now)
    datagram.pieces.splice(positionOf(datagram.pieces, fields.start), 0, { mp: data, fields })
    this.charge(datagram, pinned)
    datagram.received += fields.end - fields.start
    datagram.codepoints |= 1 << fields.codepoint
    if (!fields.more) datagram.end = fields.end
    return datagram
  }

  /** Evicts datagrams until one more fragment fits. If the sender has used up its share, its own datagrams go first. */
  private makeRoom(sender: Sender | undefined, pinned: number, isNew: boolean): void {
    const { limits, waiting } = this
    const isOverShare = ({ bytes, datagrams }: Sender): boolean =>
      bytes + pinned > limits.sourceBytes || (isNew && datagrams.size >= limits.datagrams >> 1)
    while (sender !== undefined && isOverShare(sender))
      this.evictOldest(sender.datagrams, 'datagrams-evicted-source')
    if (isNew && waiting.size >= limits.datagrams) this.evictOldest(waiting, 'datagrams-evicted-memory')
    if (this.pinned + pinned <= limits.bytesHigh) return
    while (waiting.size > 0 && this.pinned + pinned > limits.bytesLow)
      this.evictOldest(waiting, 'datagrams-evicted-memory')
  }

  private countEviction(): void {
    const { bytesHigh, datagrams } = this.limits
    if (bytesHigh < LINUX_BYTES || datagrams < LINUX_DATAGRAMS) this.drops.at(LIMITS, 'ip').evicted++
  }

  private evictOldest(among: Set<Datagram> | Map<string, Datagram>, reason: ReassemblyCounter): void {
    this.countEviction()
    this.counters[reason]++
    this.evict(oldestOf(among)!)
  }

  private evict(datagram: Datagram): void {
    this.counters['fragments-evicted'] += datagram.pieces.length
    this.remove(datagram)
  }

  /**
   * Copies a small fragment out of its large blocks, which would otherwise use up the limits. Needed for devices that
   * read every packet into a block sized for GSO packets.
   * @param mp - consumed
   */
  private compact(mp: Mblk, fields: FragmentFields): Mblk | null {
    const size = messageBytes(mp)
    if (pinnedBytes(mp) <= WASTE_MAX * Math.max(size, FRAME_BLOCK_BYTES)) return mp
    if (fields.headerBytes > COMPACT_BYTES) return mp
    const copy = copyIntoFrames(mp, size)
    if (copy === null) return this.drop(mp, 'fragment-no-buffers')
    this.counters['fragments-compacted']++
    freemsg(mp)
    return copy
  }

  /** Chains the fragments of a complete datagram behind the first one's header. */
  private assemble(datagram: Datagram, family: 4 | 6): Mblk | null {
    const { pieces, end } = datagram
    const codepoint = combineCodepoints(datagram.codepoints)
    if (codepoint === ECN_CONFLICT) return this.fail(datagram, 'fragment-ecn')
    // Check the total length now: it depends on the first fragment's header, which may have arrived last.
    const first = pieces[0]!.fields
    const ahead = family === 4 ? first.headerBytes : first.fragmentHeaderAt - IPV6_HEADER_SIZE
    if (ahead + end > PACKET_BYTES_MAX) return this.fail(datagram, 'fragment-too-long')
    const head = unshare(pieces.shift()!.mp)
    if (head === null) {
      this.counters['fragment-no-buffers']++
      this.discard(datagram)
      this.remove(datagram)
      return null
    }
    this.counters['fragments-reassembled'] += 1 + pieces.length
    this.counters['datagrams-reassembled']++
    chainFragments(head, pieces.splice(0))
    this.remove(datagram)
    return (family === 4 ? repairHeader4 : repairHeader6)(head, first, end, codepoint)
  }

  /** Refuses a complete datagram: the fragment that completed it counts as refused, the others as discarded. */
  private fail(datagram: Datagram, reason: ReassemblyCounter): null {
    this.discard(datagram)
    this.counters['fragments-discarded']--
    this.counters[reason]++
    return null
  }

  /** RFC 6946: an atomic fragment is a whole datagram, so just remove its fragment header. */
  private atomic(mp: Mblk, fields: FragmentFields): Mblk | null {
    const head = unshare(mp)
    this.counters[head === null ? 'fragment-no-buffers' : 'fragments-atomic']++
    if (head === null) return null
    if ((head.offload & OFFLOAD_CSUM_NEEDED) !== 0) head.csumStart -= FRAGMENT_HEADER_SIZE
    return removeFragmentHeader(head, fields, fields.end)
  }
}

/**
 * Number of fragments that begin before `offset`. Uses binary search, because the sender controls the order
 * (CVE-2018-5391).
 */
function positionOf(fragments: readonly HeldFragment[], offset: number): number {
  let low = 0
  for (let high = fragments.length; low < high;) {
    const middle = (low + high) >> 1
    if (fragments[middle]!.fields.start < offset) low = middle + 1
    else high = middle
  }
  return low
}

function checkLimits(limits: ReassemblyLimits): void {
  const { bytesHigh, bytesLow, sourceBytes, datagrams, fragments, timeout } = limits
  const bad = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `reassembly: ${text}`)
  }
  if (!(bytesLow >= 0 && bytesLow <= bytesHigh)) bad('bytesLow has to be from 0 to bytesHigh')
  if (!(sourceBytes >= 0 && sourceBytes <= bytesHigh)) bad('sourceBytes has to be from 0 to bytesHigh')
  if (!(datagrams >= 2 && fragments >= 2)) bad('at least 2 datagrams of 2 fragments have to be allowed')
  if (!(timeout >= seconds(30) && timeout <= seconds(60))) bad('timeout has to be from 30 to 60 seconds')
}
