/** Cuts messages into encrypted datagrams, and holds these until the socket accepts them. */
import { randomFillSync } from 'node:crypto'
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
} from '../../stack/driver/wireguard/carrier.ts'
import { copyEndpoint } from '../../stack/driver/wireguard/endpoint.ts'
import { copyBytes, makeCopyCounts, portableMemory } from '../../stack/streams/mblk/copy.ts'
import * as format from './format.ts'

const { DATAGRAM_BYTES, MESSAGE_BYTES_MAX, CHUNK_BYTES, CHUNKS_MAX } = format
/** The longest message makes two trains, since it exceeds the kernel's limit for one. */
const TRAIN_CHUNKS = CHUNKS_MAX / 2
/** Most trains that the native addon sends with one call. */
const TRAINS_MAX = 64
const MESSAGE_WIRE_BYTES = CHUNKS_MAX * DATAGRAM_BYTES

/** The sending state for one other machine. */
export interface TunnelDestination {
  readonly endpoint: Int32Array
  readonly key: Uint8Array
  counter: number
}

export class RelayOutbox {
  /** The caller writes a message to the start of these bytes, and then calls `add`. The datagrams follow it. */
  readonly bytes = new Uint8Array(MESSAGE_BYTES_MAX + 2 * MESSAGE_WIRE_BYTES)
  readonly view = new DataView(this.bytes.buffer)
  readonly copies = makeCopyCounts()
  readonly memory = portableMemory
  private readonly cipher: BatchCipher
  private readonly labKey: Uint8Array
  private readonly here: number
  private readonly salt = randomFillSync(new Int32Array(2))
  private readonly jobs = new Int32Array(CHUNKS_MAX * JOB_WORDS)
  private readonly trains = new Int32Array(TRAINS_MAX * TRAIN_WORDS)
  private end = MESSAGE_BYTES_MAX
  private trainCount = 0
  private trainsSent = 0

  constructor(cipher: BatchCipher, labKey: Uint8Array, here: number) {
    this.cipher = cipher
    this.labKey = labKey
    this.here = here
  }

  /** Call this only once for each machine: two destinations would use the same nonces. */
  destination(machine: number, endpoint: Int32Array): TunnelDestination {
    return { endpoint, key: format.directionKey(this.labKey, this.here, machine, this.salt), counter: 0 }
  }

  /** True if a message of any length fits. */
  get hasRoom(): boolean {
    return this.trainCount + 2 <= TRAINS_MAX && this.end + MESSAGE_WIRE_BYTES <= this.bytes.length
  }

  /** Adds the first `length` of {@link bytes} as a message. There must be room. */
  add(to: TunnelDestination, kind: number, tunnel: number, length: number): void {
    const { bytes, view, trains } = this
    let index = 0
    for (let offset = 0; offset < length; offset += CHUNK_BYTES, index++) {
      const size = Math.min(CHUNK_BYTES, length - offset)
      if (index % TRAIN_CHUNKS === 0) this.beginTrain(to, size + format.OVERHEAD_BYTES)
      const plain = this.beginDatagram(to, index * JOB_WORDS, size)
      view.setInt32(plain + format.AT_TUNNEL, tunnel, true)
      view.setInt32(plain + format.AT_LENGTH, length, true)
      view.setUint16(plain + format.AT_INDEX, index, true)
      view.setUint16(plain + format.AT_KIND, kind, true)
      copyBytes(this, 'link', bytes, plain + format.AT_PIECE, bytes, offset, size)
      trains[(this.trainCount - 1) * TRAIN_WORDS + TRAIN_SIZE_FIELD]! += size + format.OVERHEAD_BYTES
    }
    this.cipher.seal(to.key, bytes, bytes, this.jobs, index)
  }

  private beginTrain(to: TunnelDestination, datagramBytes: number): void {
    const train = TRAIN_WORDS * this.trainCount++
    copyEndpoint(this.trains, train, to.endpoint, 0)
    this.trains[train + TRAIN_OFFSET] = this.end
    this.trains[train + TRAIN_SIZE_FIELD] = 0
    this.trains[train + TRAIN_SEGMENT_FIELD] = datagramBytes
  }

  /** Writes the clear fields and the cipher's job. @returns the offset of the plain text */
  private beginDatagram(to: TunnelDestination, job: number, chunkBytes: number): number {
    const { view, jobs, end: at } = this
    jobs[job + JOB_FROM] = at + format.AT_SEALED
    jobs[job + JOB_TO] = at + format.AT_SEALED
    jobs[job + JOB_LENGTH] = format.AT_PIECE + chunkBytes
    jobs[job + JOB_COUNTER] = to.counter
    jobs[job + JOB_COUNTER + 1] = to.counter / 2 ** 32
    to.counter++
    view.setUint16(at + format.AT_VERSION, format.TUNNEL_VERSION, true)
    view.setUint16(at + format.AT_SENDER, this.here, true)
    for (let word = 0; word < 2; word++) {
      view.setInt32(at + format.AT_SALT + 4 * word, this.salt[word]!, true)
      view.setInt32(at + format.AT_COUNTER + 4 * word, jobs[job + JOB_COUNTER + word]!, true)
    }
    this.end += chunkBytes + format.OVERHEAD_BYTES
    return at + format.AT_SEALED
  }

  /** @returns false if the socket is full, so that some datagrams still wait */
  flush(carrier: Pick<Carrier, 'send'>): boolean {
    this.trainsSent = carrier.send(this.bytes, this.trains, this.trainsSent, this.trainCount)
    if (this.trainsSent < this.trainCount) return false
    this.end = MESSAGE_BYTES_MAX
    this.trainCount = 0
    this.trainsSent = 0
    return true
  }
}
