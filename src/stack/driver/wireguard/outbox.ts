/** One batch of outgoing messages. They lie back to back in a block of the arena, and are encrypted there. */
import { putI32le } from '../../base/bytes.ts'
import { StackError } from '../../base/errors.ts'
import { allocb, freemsg } from '../../streams/mblk/alloc.ts'
import { type Arena, SUPER_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import {
  type BatchCipher,
  type Carrier,
  JOB_COUNTER,
  JOB_FROM,
  JOB_LENGTH,
  JOB_TO,
  JOB_WORDS,
  TRAIN_BYTES_MAX,
  TRAIN_DATAGRAMS_MAX,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
  type TunnelOutlet,
} from './carrier.ts'
import { copyEndpoint, sameEndpoint } from './endpoint.ts'
import { DATA, DATA_COUNTER, DATA_HEADER_BYTES, DATA_OVERHEAD_BYTES, RECEIVER } from './messages.ts'
import type { TunnelSession } from './peer.ts'

/** Most messages in a batch. No train can then have too many. */
const MESSAGES_MAX = TRAIN_DATAGRAMS_MAX

export class TunnelOutbox {
  private readonly arena: Arena
  private readonly cipher: BatchCipher
  private readonly block: Mblk
  private readonly jobs = new Int32Array(MESSAGES_MAX * JOB_WORDS)
  private readonly trains = new Int32Array(MESSAGES_MAX * TRAIN_WORDS)
  /** The outlet of each train; null for the carrier itself. */
  private readonly outlets: (TunnelOutlet | null)[] = new Array(MESSAGES_MAX).fill(null)
  /** The session of the messages that are not encrypted yet. */
  private session: TunnelSession | null = null
  private jobCount = 0
  private messageCount = 0
  private trainCount = 0
  private trainsSent = 0

  /** @throws StackError `ERR_NO_BUFFERS` */
  constructor(arena: Arena, cipher: BatchCipher) {
    const block = allocb(arena, SUPER_BLOCK_BYTES)
    if (block === null)
      throw new StackError('ERR_NO_BUFFERS', 'no large block is free', { hint: 'raise arena.size' })
    this.arena = arena
    this.cipher = cipher
    this.block = block
  }

  hasRoom(messageBytes: number): boolean {
    const { rptr, wptr } = this.block
    return this.messageCount < MESSAGES_MAX && wptr - rptr + messageBytes <= TRAIN_BYTES_MAX
  }

  /** Adds a message of the handshake. There must be room. */
  addHandshake(message: Uint8Array, to: Int32Array, outlet: TunnelOutlet | null): void {
    this.arena.bytes.set(message, this.reserve(message.length, to, outlet))
  }

  /**
   * Adds a data message. There must be room.
   * @returns the offset in the arena at which the caller must write the plain text, before any other call
   */
  addData(session: TunnelSession, plainBytes: number): number {
    if (session !== this.session) this.seal()
    this.session = session
    const { bytes } = this.arena
    const { jobs } = this
    const at = this.reserve(plainBytes + DATA_OVERHEAD_BYTES, session.peer.endpoint, session.peer.outlet)
    const job = JOB_WORDS * this.jobCount++
    jobs[job + JOB_FROM] = at + DATA_HEADER_BYTES
    jobs[job + JOB_TO] = at + DATA_HEADER_BYTES
    jobs[job + JOB_LENGTH] = plainBytes
    jobs[job + JOB_COUNTER] = session.counter
    jobs[job + JOB_COUNTER + 1] = session.counter / 2 ** 32
    session.counter++
    session.peer.sentBytes += plainBytes + DATA_OVERHEAD_BYTES
    putI32le(bytes, at, DATA)
    putI32le(bytes, at + RECEIVER, session.remoteIndex)
    putI32le(bytes, at + DATA_COUNTER, jobs[job + JOB_COUNTER]!)
    putI32le(bytes, at + DATA_COUNTER + 4, jobs[job + JOB_COUNTER + 1]!)
    return at + DATA_HEADER_BYTES
  }

  /** Appends a message to the last train, or begins a new train. @returns the message's offset */
  private reserve(size: number, to: Int32Array, outlet: TunnelOutlet | null): number {
    const { trains, block } = this
    const at = block.wptr
    block.wptr += size
    this.messageCount++
    let train = (this.trainCount - 1) * TRAIN_WORDS
    if (train >= 0 && this.outlets[this.trainCount - 1] === outlet && sameEndpoint(trains, train, to, 0)) {
      const each = trains[train + TRAIN_SEGMENT_FIELD]!
      if (size <= each && trains[train + TRAIN_SIZE_FIELD]! % each === 0) {
        trains[train + TRAIN_SIZE_FIELD]! += size
        return at
      }
    }
    this.outlets[this.trainCount] = outlet
    train = TRAIN_WORDS * this.trainCount++
    copyEndpoint(trains, train, to, 0)
    trains[train + TRAIN_OFFSET] = at
    trains[train + TRAIN_SIZE_FIELD] = size
    trains[train + TRAIN_SEGMENT_FIELD] = size
    return at
  }

  private seal(): void {
    const { bytes } = this.arena
    if (this.session !== null)
      this.cipher.seal(this.session.keys.send, bytes, bytes, this.jobs, this.jobCount)
    this.session = null
    this.jobCount = 0
  }

  /**
   * Encrypts and sends the batch. It must be called before the core runs again, which may erase a session's keys.
   * @returns false if the socket is full: then nothing may be added until a later call returns true
   */
  flush(carrier: Carrier): boolean {
    if (this.trainCount === 0) return true
    const { block, arena, outlets } = this
    this.seal()
    while (this.trainsSent < this.trainCount) {
      const outlet = outlets[this.trainsSent]
      let end = this.trainsSent + 1
      while (end < this.trainCount && outlets[end] === outlet) end++
      this.trainsSent = (outlet ?? carrier).send(arena.bytes, this.trains, this.trainsSent, end)
      if (this.trainsSent < end) return false
    }
    arena.copies.kernel.bytes += block.wptr - block.rptr
    arena.copies.kernel.calls += this.trainCount
    block.wptr = block.rptr
    this.messageCount = 0
    this.trainCount = 0
    this.trainsSent = 0
    return true
  }

  close(): void {
    freemsg(this.block)
  }
}
