/**
 * Memory shared by processes of one host. It holds the frames that one process has sent on one link, a frame per slot.
 * The sender fills a free slot and announces its number. The receiver owns the slot until the frame's last reader is
 * done, or passes the slot on unchanged to the next node.
 */

/** Most files in one folder: one for each end of a link. */
export const FILES_MAX = 65_536
/** Most frames in transit or held by a receiver. */
export const SLOTS = 128
/** Slot size in bytes: a virtio header plus the largest frame. */
export const SLOT_BYTES = 68 * 1024
/** Words per cache line. Each slot's state gets its own cache line, because several processes write the states. */
const WORDS_PER_LINE = 16
export const READER = 0
/** Index of the word that is 1 while a kernel tool such as tcpdump captures the reader's end of the link. */
const CAPTURED = 1
/** Index of the word that counts the slots whose memory is reserved. A later run of the sender can use them too. */
const RESERVED = 2
/** Index of the word that holds 1 + the slot of the bundles' ring, or 0. */
const RING = 3
/** Index of the first of the words that bundles.ts uses. */
export const BUNDLE_WORDS = 4
const FIRST_STATE = WORDS_PER_LINE
/** Word offset of the frame's number within a slot's cache line. */
const NUMBER = 1
/** Size of the states, in bytes, which come before the first slot. */
export const STATES_BYTES = 12 * 1024
export const SLOTS_BYTES = STATES_BYTES + SLOTS * SLOT_BYTES

/** State of a free slot. A used slot's state is the frame's number, or the negated id of the process that took it. */
const FREE = 0
/** State of the ring's slot: as if the first process held it, which never dies. */
const PINNED = -1
const NUMBERS = 0x3fff_ffff
/**
 * Time in microseconds after which a frame that no receiver took counts as lost. Also the interval between checks for
 * slots held by dead processes.
 */
const LOST_US = 1_000_000

const stateIndex = (slot: number): number => FIRST_STATE + slot * WORDS_PER_LINE
export const slotAt = (slot: number): number => STATES_BYTES + slot * SLOT_BYTES

/** This process's id, and a liveness check for other processes. */
export interface Processes {
  readonly own: number
  isAlive(process: number): boolean
}

export class Slots {
  readonly bytes: Uint8Array
  readonly words: Int32Array
  private readonly processes: Processes
  private readonly sentAt = new Float64Array(SLOTS)
  private number = 0
  private sweptAt = 0

  constructor(bytes: Uint8Array, processes: Processes) {
    this.bytes = bytes
    this.words = new Int32Array(bytes.buffer, bytes.byteOffset, STATES_BYTES >> 2)
    this.processes = processes
  }

  /** Registers this process as the receiver of the link's frames. */
  open(): void {
    Atomics.store(this.words, READER, this.processes.own)
  }

  /** Stops receiving. Slots that were taken can still be given back. */
  close(): void {
    Atomics.compareExchange(this.words, READER, this.processes.own, 0)
  }

  get isRead(): boolean {
    return Atomics.load(this.words, READER) !== 0
  }

  /** The slot of the bundles' ring; -1 if there is none yet. */
  get ring(): number {
    return this.words[RING]! - 1
  }

  /** Makes a free slot the ring, for good. */
  set ring(slot: number) {
    Atomics.store(this.words, stateIndex(slot), PINNED)
    Atomics.store(this.words, RING, slot + 1)
  }

  /** Whether the reader's end of the link is being captured. */
  get isCaptured(): boolean {
    return Atomics.load(this.words, CAPTURED) !== 0
  }

  set isCaptured(on: boolean) {
    Atomics.store(this.words, CAPTURED, on ? 1 : 0)
  }

  /**
   * Finds the first free slot, which keeps the working set small and cached.
   * @param reserve - gives memory to a slot before its first use, or returns false
   * @returns -1 if there is none
   */
  findFree(reserve: (slot: number) => boolean): number {
    const { words } = this
    for (let slot = 0; slot < SLOTS; slot++) {
      if (Atomics.load(words, stateIndex(slot)) !== FREE) continue
      if (slot < words[RESERVED]!) return slot
      if (!reserve(slot)) break
      words[RESERVED] = slot + 1
      return slot
    }
    return -1
  }

  /** As {@link unused}, but also reclaims the slot of a lost frame or a dead process. */
  allocate(now: number, reserve: (slot: number) => boolean): number {
    const { words, sentAt } = this
    const unused = this.findFree(reserve)
    if (unused >= 0) return unused
    // Old frames are given up last, since their receiver may only have stalled.
    for (let slot = 0; slot < SLOTS; slot++) {
      const state = Atomics.load(words, stateIndex(slot))
      if (state > 0 && now - sentAt[slot]! > LOST_US && this.reclaim(slot, state)) return slot
    }
    if (now - this.sweptAt < LOST_US) return -1
    this.sweptAt = now
    return this.sweep()
  }

  private reclaim(slot: number, state: number): boolean {
    return Atomics.compareExchange(this.words, stateIndex(slot), state, FREE) === state
  }

  /** Frees slots held by dead processes. */
  private sweep(): number {
    let found = -1
    for (let slot = 0; slot < SLOTS; slot++) {
      if (slot === this.ring) continue
      const state = Atomics.load(this.words, stateIndex(slot))
      if (state < 0 && !this.processes.isAlive(-state) && this.reclaim(slot, state)) found = slot
    }
    return found
  }

  /** Marks a filled slot as sent. @returns the number to announce with it */
  send(slot: number, now: number): number {
    const { words } = this
    this.number = (this.number & NUMBERS) + 1
    this.sentAt[slot] = now
    words[stateIndex(slot) + NUMBER] = this.number
    Atomics.store(words, stateIndex(slot), this.number)
    return this.number
  }

  /**
   * Claims a sent frame. @returns false if there is no such frame: it was given up as lost, or another sender announced
   * it
   */
  claim(slot: number, number: number): boolean {
    if (slot < 0 || slot >= SLOTS || number <= 0) return false
    return Atomics.compareExchange(this.words, stateIndex(slot), number, -this.processes.own) === number
  }

  /** Passes a frame that was taken on to the next node. @returns the number to announce with it */
  forward(slot: number): number {
    const number = this.words[stateIndex(slot) + NUMBER]!
    Atomics.store(this.words, stateIndex(slot), number)
    return number
  }

  giveBack(slot: number): void {
    Atomics.store(this.words, stateIndex(slot), FREE)
  }
}
