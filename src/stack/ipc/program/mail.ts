/**
 * Carries messages one way between a program's thread and its relay, in order. Datagrams go through a ring in shared
 * memory, so that one wake-up serves a whole batch. The data never waits in the sender, which may block after a send.
 */
import type { AddressAndPort } from './messages.ts'

/** A datagram of the socket `id`. `peer` is null if a connected socket sends it. */
export type OnDatagram = (id: number, data: Uint8Array, peer: AddressAndPort | null) => void

/** What goes through the port. Null tells the reader to check the ring. */
export type Posted<T> = T | null

/** A power of two, so that positions can wrap at 32 bits. */
const RING_BYTES = 256 * 1024
/** Indexes of the shared words: bytes written, bytes read, and the reader's state. */
const WRITTEN = 0
const READ = 1
const STATE = 2
const SHARED_WORDS = 3

/** The reader must be woken at once. */
const ASLEEP = 0
/** A wake-up is on its way. */
const WOKEN = 1
/** The reader polls again within twice {@link WATCH_MS}, so the writer can finish its turn before waking the reader. */
const WATCHING = 2
const WATCH_MS = 3

/** The originals, saved because a program's tests may replace the timers. */
export const soon = setImmediate
const realSetTimeout = setTimeout

/** A record's words, which its data and address follow. `POSTED` counts the messages that were posted before it. */
const RECORD_BYTES = 0
const POSTED = 1
const ID = 2
const PORT = 3
const ADDRESS_BYTES = 4
const DATA_BYTES = 5
const HEADER_BYTES = 24
/** As `RECORD_BYTES`: the next record is at the start of the ring. */
const WRAP = 0
const NO_PORT = -1
/** As `ADDRESS_BYTES`: the address is that of the record before. */
const SAME_ADDRESS = -1
/** V8 copies shared memory byte by byte, unless both sides are aligned to this. */
const ALIGN_BYTES = 8

export const newMailMemory = (): SharedArrayBuffer =>
  new SharedArrayBuffer(RING_BYTES + SHARED_WORDS * Int32Array.BYTES_PER_ELEMENT)

class MailEnd {
  protected readonly bytes: Buffer
  protected readonly words: Int32Array
  protected readonly shared: Int32Array
  /** Number of messages that have passed through the port, without wake-ups. */
  protected posted = 0
  /** The address in the last record. */
  protected address = ''

  constructor(memory: SharedArrayBuffer) {
    this.bytes = Buffer.from(memory, 0, RING_BYTES)
    this.words = new Int32Array(memory, 0, RING_BYTES >> 2)
    this.shared = new Int32Array(memory, RING_BYTES, SHARED_WORDS)
  }
}

export class MailWriter<T> extends MailEnd {
  private readonly port: { postMessage(message: Posted<T>): void }
  private isWakeUpPending = false

  constructor(memory: SharedArrayBuffer, port: { postMessage(message: Posted<T>): void }) {
    super(memory)
    this.port = port
  }

  private readonly wakeReader = (): void => {
    if (!this.isWakeUpPending) return
    this.isWakeUpPending = false
    if (Atomics.exchange(this.shared, STATE, WOKEN) !== WOKEN) this.port.postMessage(null)
  }

  post(message: T): void {
    this.wakeReader()
    this.port.postMessage(message)
    this.posted = (this.posted + 1) | 0
  }

  /** @returns false if the ring is full, in which case the caller posts the datagram as a message */
  write(id: number, data: Uint8Array, peer: AddressAndPort | null): boolean {
    const { bytes, words, shared } = this
    const address = peer?.address ?? this.address
    const isSame = address === this.address
    const addressBytes = isSame ? 0 : Buffer.byteLength(address)
    const size = (HEADER_BYTES + data.length + addressBytes + ALIGN_BYTES - 1) & -ALIGN_BYTES
    const written = Atomics.load(shared, WRITTEN)
    const end = written & (RING_BYTES - 1)
    const skipped = end + size > RING_BYTES ? RING_BYTES - end : 0
    if (((written - Atomics.load(shared, READ)) | 0) + skipped + size > RING_BYTES) return false
    if (skipped > 0) words[end >> 2] = WRAP
    const at = skipped > 0 ? 0 : end
    const header = at >> 2
    words[header + RECORD_BYTES] = size
    words[header + POSTED] = this.posted
    words[header + ID] = id
    words[header + PORT] = peer?.port ?? NO_PORT
    words[header + ADDRESS_BYTES] = isSame ? SAME_ADDRESS : addressBytes
    words[header + DATA_BYTES] = data.length
    bytes.set(data, at + HEADER_BYTES)
    if (!isSame) bytes.write(address, at + HEADER_BYTES + data.length, addressBytes)
    this.address = address
    Atomics.add(shared, WRITTEN, skipped + size)
    const state = Atomics.load(shared, STATE)
    if (state === WATCHING && !this.isWakeUpPending) soon(this.wakeReader)
    this.isWakeUpPending ||= state !== WOKEN
    if (state === ASLEEP) this.wakeReader()
    return true
  }
}

export class MailReader<T> extends MailEnd {
  private readonly onMessage: (message: T) => void
  private readonly onDatagram: OnDatagram
  private readonly allocate: (bytes: number) => Buffer
  private isWatching = false
  /** The writer's position when the timer was set. */
  private watchedFrom = 0

  /** @param allocate - makes room for a datagram's data; by default in memory of its own */
  constructor(
    memory: SharedArrayBuffer,
    onMessage: (message: T) => void,
    onDatagram: OnDatagram,
    allocate: (bytes: number) => Buffer = Buffer.allocUnsafeSlow,
  ) {
    super(memory)
    this.allocate = allocate
    this.onMessage = onMessage
    this.onDatagram = onDatagram
  }

  /** Handles what has come through the port, and then the datagrams that are next in order. */
  receive(message: Posted<T>): void {
    if (message === null) this.watch()
    else {
      this.posted = (this.posted + 1) | 0
      this.onMessage(message)
    }
    this.readDatagrams()
  }

  private watch(): void {
    Atomics.store(this.shared, STATE, WATCHING)
    if (!this.isWatching) this.checkLater()
  }

  private checkLater(): void {
    this.isWatching = true
    this.watchedFrom = Atomics.load(this.shared, WRITTEN)
    realSetTimeout(() => this.check(), WATCH_MS).unref()
  }

  /** A busy writer is left to finish its turn. A batch that is read in two halves needs two wake-ups at each later step. */
  private check(): void {
    const { shared, watchedFrom } = this
    const isBusy = Atomics.load(shared, WRITTEN) !== watchedFrom
    this.isWatching = false
    if (isBusy) this.checkLater()
    else Atomics.store(shared, STATE, ASLEEP)
    const isOverdue = ((watchedFrom - Atomics.load(shared, READ)) | 0) > 0
    if (isOverdue || !isBusy) this.readDatagrams()
  }

  private readDatagrams(): void {
    const { bytes, words, shared } = this
    const written = Atomics.load(shared, WRITTEN)
    while (Atomics.load(shared, READ) !== written) {
      const at = Atomics.load(shared, READ) & (RING_BYTES - 1)
      const header = at >> 2
      const size = words[header + RECORD_BYTES]!
      if (size === WRAP) {
        Atomics.add(shared, READ, RING_BYTES - at)
        continue
      }
      if (words[header + POSTED] !== this.posted) return
      const id = words[header + ID]!
      const port = words[header + PORT]!
      const data = this.allocate(words[header + DATA_BYTES]!)
      const dataEnd = at + HEADER_BYTES + data.length
      bytes.copy(data, 0, at + HEADER_BYTES, dataEnd)
      const addressBytes = words[header + ADDRESS_BYTES]!
      if (addressBytes !== SAME_ADDRESS)
        this.address = bytes.toString('utf8', dataEnd, dataEnd + addressBytes)
      const peer = port === NO_PORT ? null : { address: this.address, port }
      Atomics.add(shared, READ, size)
      this.onDatagram(id, data, peer)
    }
  }
}
