/** Authenticates the datagrams from other machines, and joins their chunks into messages. */
import { i32le } from '../../stack/base/bytes.ts'
import { declareCounters, PROTOCOL, plainCounters } from '../../stack/base/counters.ts'
import {
  type BatchCipher,
  JOB_COUNTER,
  JOB_FROM,
  JOB_LENGTH,
  JOB_TO,
  JOB_WORDS,
} from '../../stack/driver/wireguard/carrier.ts'
import { TAG_BYTES } from '../../stack/driver/wireguard/primitives.ts'
import { ReplayWindow } from '../../stack/driver/wireguard/replay.ts'
import { copyBytes, makeCopyCounts, portableMemory } from '../../stack/streams/mblk/copy.ts'
import * as format from './format.ts'

const DROPS = declareCounters({
  malformed: PROTOCOL,
  'wrong-version': PROTOCOL,
  'unknown-machine': PROTOCOL,
  'wrong-key': PROTOCOL,
  replayed: PROTOCOL,
})

const { DATAGRAM_BYTES, MESSAGE_BYTES_MAX, CHUNK_BYTES } = format
/** Datagrams that one call decrypts. */
const JOBS_MAX = 64
/** Incomplete messages that are kept for each machine, in case the network reorders datagrams. */
const PARTIAL_MAX = 8

/** Receives a message, which lies at `at` in the inbox's bytes until the call returns. */
export type MessageSink = (machine: number, kind: number, tunnel: number, at: number, length: number) => void

interface PartialMessage {
  readonly at: number
  /** Counter of the message's first chunk; -1 if this place is free. */
  first: number
  missingBytes: number
}

/** The receiving state for one other machine. */
class TunnelSource {
  readonly machine: number
  readonly partial: readonly PartialMessage[]
  readonly window = new ReplayWindow()
  /** The salt of `key`. The first authentic datagram fixes it, so that those of another start cannot be replayed. */
  readonly salt = new Int32Array(2)
  key: Uint8Array | null = null
  received = 0
  /** Those among them that had the full size. */
  fullSized = 0
  /** One more than the greatest authentic counter. */
  expected = 0

  constructor(machine: number, at: number) {
    this.machine = machine
    this.partial = Array.from({ length: PARTIAL_MAX }, (_, slot) => ({
      at: at + slot * MESSAGE_BYTES_MAX,
      first: -1,
      missingBytes: 0,
    }))
  }

  /** Finds the message that began with this counter. A new message takes a free place, or that of the oldest. */
  findMessage(first: number, length: number): PartialMessage {
    let oldest = this.partial[0]!
    for (let slot = 0; slot < PARTIAL_MAX; slot++) {
      const message = this.partial[slot]!
      if (message.first === first) return message
      if (message.first < oldest.first) oldest = message
    }
    oldest.first = first
    oldest.missingBytes = length
    return oldest
  }
}

export class RelayInbox {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly copies = makeCopyCounts()
  readonly memory = portableMemory
  /** Dropped datagrams, by reason. */
  readonly dropped = plainCounters(DROPS)
  private readonly cipher: BatchCipher
  private readonly labKey: Uint8Array
  private readonly here: number
  private readonly deliver: MessageSink
  private readonly sources = new Map<number, TunnelSource>()
  private readonly jobs = new Int32Array(JOBS_MAX * JOB_WORDS)
  private jobCount = 0
  /** The sender of the datagrams in `jobs`. */
  private source: TunnelSource | null = null

  constructor(
    cipher: BatchCipher,
    labKey: Uint8Array,
    here: number,
    machines: readonly number[],
    deliver: MessageSink,
  ) {
    this.cipher = cipher
    this.labKey = labKey
    this.here = here
    this.deliver = deliver
    let end = JOBS_MAX * DATAGRAM_BYTES
    for (const machine of machines) {
      this.sources.set(machine, new TunnelSource(machine, end))
      end += PARTIAL_MAX * MESSAGE_BYTES_MAX
    }
    this.bytes = new Uint8Array(end)
    this.view = new DataView(this.bytes.buffer)
  }

  /** Counts a machine's datagrams. The lost ones are the gaps in its counters. */
  datagramsFrom(machine: number): { received: number; lost: number } {
    const { received, expected } = this.sources.get(machine)!
    return { received, lost: expected - received }
  }

  fullSizedFrom(machine: number): number {
    return this.sources.get(machine)!.fullSized
  }

  /** Accepts one datagram. Its bytes must stay as they are until {@link flush}. */
  add(from: Uint8Array, at: number, size: number): void {
    const source = this.sourceOf(from, at, size)
    if (source === null) return
    if (source !== this.source || this.jobCount === JOBS_MAX) this.flush(from)
    if (!this.chooseKey(source, from, at)) {
      this.dropped['wrong-key']++
      return
    }
    this.source = source
    const { jobs } = this
    const job = this.jobCount * JOB_WORDS
    jobs[job + JOB_FROM] = at + format.AT_SEALED
    jobs[job + JOB_TO] = DATAGRAM_BYTES * this.jobCount++
    jobs[job + JOB_LENGTH] = size - format.AT_SEALED - TAG_BYTES
    jobs[job + JOB_COUNTER] = i32le(from, at + format.AT_COUNTER)
    jobs[job + JOB_COUNTER + 1] = i32le(from, at + format.AT_COUNTER + 4)
  }

  /** @returns null for a datagram that was dropped */
  private sourceOf(from: Uint8Array, at: number, size: number): TunnelSource | null {
    const isValid = size > format.OVERHEAD_BYTES && size <= DATAGRAM_BYTES
    const versionAndSender = isValid ? i32le(from, at + format.AT_VERSION) : 0
    const source = this.sources.get(versionAndSender >>> 16)
    if (!isValid) this.dropped.malformed++
    else if ((versionAndSender & 0xffff) !== format.TUNNEL_VERSION) this.dropped['wrong-version']++
    else if (source === undefined) this.dropped['unknown-machine']++
    else return source
    return null
  }

  /** @returns false if the source is known to have another salt than this datagram */
  private chooseKey(source: TunnelSource, from: Uint8Array, at: number): boolean {
    const low = i32le(from, at + format.AT_SALT)
    const high = i32le(from, at + format.AT_SALT + 4)
    if (source.key !== null && low === source.salt[0] && high === source.salt[1]) return true
    this.flush(from)
    if (source.received > 0) return false
    source.salt.set([low, high])
    source.key = format.directionKey(this.labKey, source.machine, this.here, source.salt)
    return true
  }

  /** Decrypts the added datagrams, and delivers each message that they complete. */
  flush(from: Uint8Array): void {
    const { jobs, jobCount, source } = this
    if (source === null || jobCount === 0) return
    this.jobCount = 0
    this.cipher.open(source.key!, from, this.bytes, jobs, jobCount)
    for (let job = 0; job < jobCount * JOB_WORDS; job += JOB_WORDS) {
      const counter = (jobs[job + JOB_COUNTER]! >>> 0) + jobs[job + JOB_COUNTER + 1]! * 2 ** 32
      if (jobs[job + JOB_LENGTH]! < 0) this.dropped['wrong-key']++
      else if (!source.window.admit(counter)) this.dropped.replayed++
      else this.reassemble(source, counter, jobs[job + JOB_TO]!, jobs[job + JOB_LENGTH]! - format.AT_PIECE)
    }
  }

  private reassemble(source: TunnelSource, counter: number, plain: number, size: number): void {
    const { view, bytes } = this
    source.received++
    if (size === CHUNK_BYTES) source.fullSized++
    source.expected = Math.max(source.expected, counter + 1)
    const length = view.getInt32(plain + format.AT_LENGTH, true)
    const index = view.getUint16(plain + format.AT_INDEX, true)
    if (length > MESSAGE_BYTES_MAX || size !== Math.min(CHUNK_BYTES, length - index * CHUNK_BYTES)) {
      this.dropped.malformed++
      return
    }
    let at = plain + format.AT_PIECE
    if (size < length) {
      const message = source.findMessage(counter - index, length)
      copyBytes(this, 'link', bytes, message.at + index * CHUNK_BYTES, bytes, at, size)
      message.missingBytes -= size
      if (message.missingBytes > 0) return
      message.first = -1
      at = message.at
    }
    const kind = view.getUint16(plain + format.AT_KIND, true)
    this.deliver(source.machine, kind, view.getInt32(plain + format.AT_TUNNEL, true), at, length)
  }
}
