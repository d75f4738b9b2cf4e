/** The way in: from the socket's memory, through the cipher into blocks of the arena, and up the stream. */

import { i32le, u16 } from '../../base/bytes.ts'
import { ceilDiv } from '../../base/quotient.ts'
import {
  IPV4_HEADER_SIZE,
  IPV4_SOURCE,
  IPV4_TOTAL_LENGTH,
  IPV6_HEADER_SIZE,
  IPV6_PAYLOAD_LENGTH,
  IPV6_SOURCE,
} from '../../base/wire.ts'
import { allocb, freemsg } from '../../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { acceptsRead, READ_PACKETS } from '../../streams/read-bound.ts'
import {
  type BatchCipher,
  type Carrier,
  JOB_COUNTER,
  JOB_FROM,
  JOB_LENGTH,
  JOB_TO,
  JOB_WORDS,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
} from './carrier.ts'
import type { TunnelCounters } from './counters.ts'
import { ENDPOINT_PORT, ENDPOINT_WORDS } from './endpoint.ts'
import {
  COOKIE_REPLY,
  COOKIE_REPLY_BYTES,
  DATA,
  DATA_COUNTER,
  DATA_HEADER_BYTES,
  DATA_OVERHEAD_BYTES,
  INITIATION,
  INITIATION_BYTES,
  RECEIVER,
  RESPONSE,
  RESPONSE_BYTES,
} from './messages.ts'
import type { TunnelSession } from './peer.ts'
import { REJECT_AFTER_MESSAGES, type Tunnel } from './tunnel.ts'

/** Most messages decrypted with one call. */
const JOBS_MAX = 64

const isHandshake = (type: number, size: number): boolean =>
  (type === INITIATION && size === INITIATION_BYTES) ||
  (type === RESPONSE && size === RESPONSE_BYTES) ||
  (type === COOKIE_REPLY && size === COOKIE_REPLY_BYTES)

export class TunnelReceiver {
  private readonly up: AnyQueue
  private readonly arena: Arena
  private readonly tunnel: Tunnel
  private readonly cipher: BatchCipher
  private readonly carrier: Carrier
  private readonly jobs = new Int32Array(JOBS_MAX * JOB_WORDS)
  /** For each job: the block for its packet, and the first word of its train. */
  private readonly blocks: (Mblk | null)[] = new Array(JOBS_MAX).fill(null)
  private readonly sources = new Int32Array(JOBS_MAX)
  /** The session of all jobs; null if there are none. */
  private session: TunnelSession | null = null
  private count = 0
  /** The first word of the next train, its bytes that are handled, and the word behind the last train. */
  private train = 0
  private handledBytes = 0
  private end = 0

  /** @param up - the driver's read queue */
  constructor(up: AnyQueue, tunnel: Tunnel, cipher: BatchCipher, carrier: Carrier) {
    this.up = up
    this.arena = up.stream.runtime.arena
    this.tunnel = tunnel
    this.cipher = cipher
    this.carrier = carrier
  }

  /** Whether datagrams of the last read are left for another call of {@link receive}. */
  private get hasBacklog(): boolean {
    return this.train < this.end
  }

  /**
   * Handles one batch, within the bound of a read. If a read leaves more in the socket, the carrier reports it again.
   * @returns false if another call is needed: datagrams are left, or this call did not read the socket
   */
  receive(): boolean {
    const reads = !this.hasBacklog
    if (reads) {
      this.train = 0
      this.end = this.carrier.receive() * TRAIN_WORDS
      this.tunnel.localOutlet = this.carrier.localOutlet
    }
    const { trains } = this.carrier
    const { kernel } = this.arena.copies
    for (let passed = 0; passed < READ_PACKETS && this.hasBacklog;) {
      const { train, handledBytes: done } = this
      const trainBytes = trains[train + TRAIN_SIZE_FIELD]!
      const size = Math.min(trains[train + TRAIN_SEGMENT_FIELD]!, trainBytes - done)
      passed += ceilDiv(size, FRAME_BLOCK_BYTES) || 1
      kernel.bytes += size
      this.handledBytes += size
      if (this.handledBytes >= trainBytes) {
        kernel.calls++
        this.train += TRAIN_WORDS
        this.handledBytes = 0
      }
      this.handleDatagram(train, trains[train + TRAIN_OFFSET]! + done, size)
    }
    this.open()
    return reads && !this.hasBacklog
  }

  private handleDatagram(train: number, at: number, size: number): void {
    const { bytes, trains } = this.carrier
    // Port 0 cannot be answered, and would erase the endpoint of a peer.
    const type = size < DATA_OVERHEAD_BYTES || trains[train + ENDPOINT_PORT] === 0 ? 0 : i32le(bytes, at)
    if (type === DATA) this.addJob(train, at, size - DATA_OVERHEAD_BYTES)
    else if (!isHandshake(type, size)) this.tunnel.counters['rx-malformed']++
    else {
      // A handshake may end the session of the messages before it.
      this.open()
      this.tunnel.receiveHandshake(
        bytes.subarray(at, at + size),
        trains.subarray(train, train + ENDPOINT_WORDS),
      )
    }
  }

  private addJob(train: number, at: number, length: number): void {
    const { bytes } = this.carrier
    const { jobs, tunnel } = this
    const index = i32le(bytes, at + RECEIVER)
    if (this.count === JOBS_MAX || (this.session !== null && this.session.index !== index)) this.open()
    const session = this.session ?? tunnel.sessionAt(index)
    const mp = session === null ? null : allocb(this.arena, length, HEADROOM_BYTES)
    if (mp === null) {
      tunnel.counters[session === null ? 'rx-no-session' : 'rx-no-buffers']++
      return
    }
    const job = this.count * JOB_WORDS
    jobs[job + JOB_FROM] = at + DATA_HEADER_BYTES
    jobs[job + JOB_TO] = mp.rptr
    jobs[job + JOB_LENGTH] = length
    jobs[job + JOB_COUNTER] = i32le(bytes, at + DATA_COUNTER)
    jobs[job + JOB_COUNTER + 1] = i32le(bytes, at + DATA_COUNTER + 4)
    this.session = session
    this.blocks[this.count] = mp
    this.sources[this.count++] = train
  }

  /** Decrypts the jobs and passes their packets up. */
  private open(): void {
    const { session, count, blocks } = this
    if (session === null) return
    this.session = null
    this.count = 0
    this.cipher.open(session.keys.receive, this.carrier.bytes, this.arena.bytes, this.jobs, count)
    for (let i = 0; i < count; i++) {
      const mp = blocks[i]!
      blocks[i] = null
      const outcome = this.accept(session, i, mp)
      this.tunnel.counters[outcome]++
      if (outcome === 'rx-packets') putnext(this.up, mp)
      else freemsg(mp)
    }
  }

  /** Checks a decrypted message, and sets the length of its packet. @returns the counter of the outcome */
  private accept(session: TunnelSession, index: number, mp: Mblk): keyof TunnelCounters {
    const { jobs, tunnel } = this
    const job = index * JOB_WORDS
    const length = jobs[job + JOB_LENGTH]!
    if (length < 0) return 'rx-bad-tag'
    const counter = (jobs[job + JOB_COUNTER + 1]! >>> 0) * 2 ** 32 + (jobs[job + JOB_COUNTER]! >>> 0)
    if (counter >= REJECT_AFTER_MESSAGES || !session.window.admit(counter)) return 'rx-replayed'
    session.peer.receivedBytes += length + DATA_OVERHEAD_BYTES
    tunnel.onDataReceived(session, length > 0, this.carrier.trains, this.sources[index]!)
    if (length === 0) return 'rx-keepalives'
    const { bytes, rptr } = mp
    const version = bytes[rptr]! >> 4
    const isV4 = version === 4
    const least = isV4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
    if ((!isV4 && version !== 6) || length < least) return 'rx-bad-packet'
    const size = isV4 ? u16(bytes, rptr + IPV4_TOTAL_LENGTH) : least + u16(bytes, rptr + IPV6_PAYLOAD_LENGTH)
    if (size < least || size > length) return 'rx-bad-packet'
    if (tunnel.allowed.find(isV4, bytes, rptr + (isV4 ? IPV4_SOURCE : IPV6_SOURCE)) !== session.peer)
      return 'rx-source-not-allowed'
    if (!acceptsRead(this.up)) {
      this.up.stream.runtime.drops.countOverrun(this.up)
      return 'rx-full'
    }
    // Unlike Linux, leave the checksums to be verified: the tag does not show damage from before the tunnel.
    mp.wptr = rptr + size
    tunnel.counters['rx-bytes'] += size
    return 'rx-packets'
  }
}
