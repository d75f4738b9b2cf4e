/**
 * The module "integrity": a keyed hash (HMAC-SHA-256-128, RFC 4868) for each packet of a link, and no encryption.
 * Packets stay readable, but those that were forged, changed or repeated are dropped. As in the tunnel mode of IPsec's
 * AH, a packet travels inside another one with the same addresses, so routers may lie between the two ends:
 *
 *   | IP header, protocol 253 | hash 16 | sender 6 | time in ms 6 | sequence 4 | the packet |
 *
 * The hash covers all that follows it. Packets are hashed where they lie, without a copy. Unlike the rest of the data
 * path, this module allocates for each packet: `node:crypto` cannot use an HMAC object twice.
 */

import { createHmac, timingSafeEqual } from 'node:crypto'
import type { CountersOf } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { isLinkStream } from '../../../stack/checks/hosted-driver.ts'
import {
  CTL_LINK_INFO,
  controlCode,
  LINK_CSUM,
  LINK_TRUSTED,
  LINK_TSO4,
  LINK_TSO6,
  LINK_USO,
  maskLinkCapabilities,
  narrowLink,
} from '../../../stack/streams/link-info.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { copyBytes } from '../../../stack/streams/mblk/copy.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, messageBytes, prepend } from '../../../stack/streams/mblk/message.ts'
import { readMessage, unshare } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Queue } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { COUNTERS } from './counters.ts'
import { ReplayGuard } from './replay-guard.ts'

/** For experiments (RFC 3692). */
const PROTOCOL = 253
const [IPV4_BYTES, IPV6_BYTES] = [20, 40]
const [HASH_BYTES, STAMP_BYTES] = [16, 16]
/** Offsets in the stamp. */
const [SENDER, TIME, SEQUENCE] = [0, 6, 12]
const OVERHEAD_BYTES = IPV6_BYTES + HASH_BYTES + STAMP_BYTES
const SECRET_LENGTH_MIN = 16
/** The hash needs finished checksums, and packets that the link does not cut. */
const MASKED_FEATURES = LINK_CSUM | LINK_TRUSTED | LINK_TSO4 | LINK_TSO6 | LINK_USO

type IntegrityCounter = (typeof COUNTERS.names)[number]

class Integrity {
  readonly counters: CountersOf<typeof COUNTERS>
  private readonly runtime: Runtime
  private readonly key: Buffer
  private readonly guard: ReplayGuard
  /** Space for all that precedes a packet. Hash and stamp always lie behind room for an IPv6 header. */
  private readonly head = Buffer.alloc(OVERHEAD_BYTES)
  private readonly hash = this.head.subarray(IPV6_BYTES, IPV6_BYTES + HASH_BYTES)
  private readonly stamp = this.head.subarray(IPV6_BYTES + HASH_BYTES)
  private sender = 0
  private sequence = 0xffff_ffff

  constructor(runtime: Runtime, secret: string) {
    this.counters = runtime.drops.counters(COUNTERS, 'integrity')
    this.runtime = runtime
    this.key = Buffer.from(secret)
    this.guard = new ReplayGuard(Math.floor(runtime.wallMs()))
  }

  /** @param mp - consumed @returns the packet inside its wrapping; null if it was dropped */
  protect(mp: Mblk): Mblk | null {
    const { head, stamp } = this
    const size = messageBytes(mp)
    const header = this.readHeader(mp, size)
    const length = size + HASH_BYTES + STAMP_BYTES
    if (header === 0 || header + length > 0xffff) return this.drop(mp, 'not-ip')
    if (this.sequence++ === 0xffff_ffff) {
      const { identity } = this.runtime
      this.sender = (identity.int32() >>> 0) * 0x1_0000 + (identity.int32() >>> 16)
      this.sequence = 1
    }
    stamp.writeUIntBE(this.sender, SENDER, 6)
    stamp.writeUIntBE(Math.floor(this.runtime.wallMs()), TIME, 6)
    stamp.writeUInt32BE(this.sequence, SEQUENCE)
    this.hash.set(this.computeHmac(mp))
    if (header === IPV4_BYTES) wrapIpv4(head, length)
    else wrapIpv6(head, length)
    const bytes = header + HASH_BYTES + STAMP_BYTES
    const wrapped = prepend(mp, bytes)
    if (wrapped === null) {
      return this.drop(null, 'no-buffers')
    }
    copyBytes(
      this.runtime.arena,
      'stack',
      wrapped.dblk.bytes,
      wrapped.rptr,
      head,
      OVERHEAD_BYTES - bytes,
      bytes,
    )
    this.counters.sent++
    return wrapped
  }

  /** @param wrapped - consumed @returns the packet inside; null if it was dropped */
  verify(wrapped: Mblk): Mblk | null {
    const { head, stamp } = this
    const size = messageBytes(wrapped)
    const header = this.readHeader(wrapped, size)
    const bytes = header + HASH_BYTES + STAMP_BYTES
    const protocol = head[header === IPV4_BYTES ? IPV6_BYTES - IPV4_BYTES + 9 : 6]
    if (header === 0 || protocol !== PROTOCOL || size <= bytes) return this.drop(wrapped, 'unprotected')
    readMessage(wrapped, header, head, IPV6_BYTES, HASH_BYTES + STAMP_BYTES, 'stack')
    adjmsg(wrapped, bytes)
    const mp = dropEmptyHead(wrapped)
    if (!timingSafeEqual(this.hash, this.computeHmac(mp))) return this.drop(mp, 'altered')
    const sender = stamp.readUIntBE(SENDER, 6)
    // Both directions share the key, so a packet could be sent back to its own sender.
    if (sender === this.sender) return this.drop(mp, 'replayed')
    const fault = this.guard.admit(
      sender,
      stamp.readUInt32BE(SEQUENCE),
      stamp.readUIntBE(TIME, 6),
      this.runtime.wallMs(),
    )
    if (fault !== null) return this.drop(mp, fault)
    this.counters.accepted++
    return mp
  }

  /** Copies the fixed part of the IP header in front of the hash. @returns its size; 0 if this is no IP packet */
  private readHeader(mp: Mblk, size: number): number {
    if (size < IPV4_BYTES) return 0
    readMessage(mp, 0, this.head, 0, 1, 'stack')
    const version = this.head[0]! >> 4
    const bytes = version === 4 ? IPV4_BYTES : version === 6 && size >= IPV6_BYTES ? IPV6_BYTES : 0
    readMessage(mp, 0, this.head, IPV6_BYTES - bytes, bytes, 'stack')
    return bytes
  }

  private computeHmac(mp: Mblk): Buffer {
    const hmac = createHmac('sha256', this.key).update(this.stamp)
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
      hmac.update(bp.dblk.bytes.subarray(bp.rptr, bp.wptr))
    return hmac.digest().subarray(0, HASH_BYTES)
  }

  private drop(mp: Mblk | null, reason: IntegrityCounter): null {
    if (mp !== null) freemsg(mp)
    this.counters[reason]++
    return null
  }
}

/** Turns the copied header into the outer one: without options, and whole even if the inner packet is a fragment. */
function wrapIpv4(head: Buffer, payloadBytes: number): void {
  const at = IPV6_BYTES - IPV4_BYTES
  head[at] = 0x45
  head.writeUInt16BE(IPV4_BYTES + payloadBytes, at + 2)
  head.writeUInt16BE(0x4000, at + 6)
  head[at + 9] = PROTOCOL
  head.writeUInt16BE(0, at + 10)
  let sum = 0
  for (let word = at; word < IPV6_BYTES; word += 2) sum += head.readUInt16BE(word)
  sum = (sum & 0xffff) + (sum >>> 16)
  head.writeUInt16BE(~(sum + (sum >>> 16)) & 0xffff, at + 10)
}

function wrapIpv6(head: Buffer, payloadBytes: number): void {
  head.writeUInt16BE(payloadBytes, 4)
  head[6] = PROTOCOL
}

function readSecret(options: unknown): string {
  const { secret, ...others } = (options ?? {}) as Record<string, unknown>
  if (typeof secret === 'string' && secret.length >= SECRET_LENGTH_MIN && Object.keys(others).length === 0)
    return secret
  throw new StackError(
    'ERR_BAD_CONFIG',
    `integrity takes one option, "secret": a text of at least ${SECRET_LENGTH_MIN} characters`,
    {
      hint: 'make one with "openssl rand -base64 32", and give it to both ends of the link',
    },
  )
}

export const integrityModule: ModuleInfo<Integrity> = builtIn({
  name: 'integrity',
  hiwat: 65_536,
  lowat: 16_384,
  open({ stream }, options) {
    const { name } = stream.driver
    if (!isLinkStream(stream))
      throw new StackError('ERR_PLUMBING', `integrity is for links: stream ${stream.name} ends in ${name}`, {
        hint: 'push it on the stream of the link below, at both ends',
      })
    return new Integrity(stream.runtime, readSecret(options))
  },
  close: q => q.stream.runtime.drops.release(q.state.counters),
  write: { put: (q, mp) => forward(q, mp.type === M_DATA ? q.state.protect(mp) : mp) },
  read: { put: (q, mp) => forward(q, mp.type === M_DATA ? q.state.verify(mp) : reduceMtu(mp)) },
  counters: ({ counters }) => counters,
})

function forward(q: Queue<Integrity>, mp: Mblk | null): void {
  if (mp !== null) putnext(q, mp)
}

/** Takes the wrapping out of the MTU that the link reports. */
function reduceMtu(mp: Mblk): Mblk | null {
  if (controlCode(mp) !== CTL_LINK_INFO || mp.wptr - mp.rptr < 16) return mp
  const info = unshare(mp)
  if (info === null) return null
  maskLinkCapabilities(info, MASKED_FEATURES)
  narrowLink(info, OVERHEAD_BYTES)
  return info
}
