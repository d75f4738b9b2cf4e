/**
 * The two batches of an exchange (one native call that writes and reads): packet fragments to write, and blocks to read
 * into. All arrays are allocated once. See `src/stack/host/shim.ts` for the layout of the descriptor array.
 */
import { ceilDiv } from '../base/quotient.ts'
import {
  DESC_HEAD_CAPACITY,
  DESC_RX_BASE,
  DESC_RX_BYTES,
  DESC_RX_ERRNO,
  DESC_SOCKET,
  DESC_SPILL_BASE,
  DESC_SPILL_CAPACITY,
  DESC_SPILL_COUNT,
  DESC_SPILL_USED,
  DESC_SPLIT,
  DESC_TAG_BASE,
  DESC_TX_BASE,
  DESC_TX_BYTES,
  DESC_TX_DONE,
  DESC_TX_ERRNO,
  DESC_TX_PACKETS,
  DESC_WORDS,
  FRAGMENT_MAX,
  JOIN_DATAGRAMS,
  REGION_COUNT,
  type Shim,
  SPILL_PAIRED,
  SPLIT_IN_PLACE,
  SPLIT_READ_ONLY,
} from '../host/shim.ts'
import { allocb, freemsg } from '../streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import { type Mblk, OFFLOAD_GSO_UDP } from '../streams/mblk/mblk.ts'
import { blockCount, messageBytes, prepend } from '../streams/mblk/message.ts'
import { hasOtherReaders } from '../streams/mblk/only-sent.ts'
import { pullupmsg } from '../streams/mblk/pullup.ts'
import { VIRTIO_HEADER_SIZE, writeVirtioHeader } from './virtio.ts'

/** Maximum packets read, and maximum packets written, per exchange. A super-segment that is split may exceed it. */
export const BATCH_PACKETS = 64
/** Number of large blocks offered for the tails of long packets. Limits the super-segments read per exchange. */
const SPILL_BLOCKS = 32
/**
 * Maximum packets read from a socket per exchange. Each packet needs a large block, and a node with several devices
 * must offer those blocks again in every exchange.
 */
const SOCKET_PACKETS = 16
const HEAD_CAPACITY = FRAME_BLOCK_BYTES - HEADROOM_BYTES
/** A spill block keeps room for its head, so that a reader can join the two by copying only the head. */
const SPILL_CAPACITY = SUPER_BLOCK_BYTES - HEAD_CAPACITY
const RX_BASE = DESC_WORDS
const SPILL_BASE = RX_BASE + BATCH_PACKETS
const TAG_BASE = SPILL_BASE + SPILL_BLOCKS
const TX_BASE = TAG_BASE + BATCH_PACKETS
/** Maximum descriptor words per packet: the count, plus three for each fragment. */
const PACKET_WORDS_MAX = 1 + 3 * FRAGMENT_MAX
const DESC_SIZE = TX_BASE + BATCH_PACKETS * 7 + PACKET_WORDS_MAX

/** Read buffers shared by all devices of an arena: only one device reads at a time, and a switch has hundreds. */
class ReadBlocks {
  readonly heads: (Mblk | null)[] = new Array(BATCH_PACKETS).fill(null)
  readonly spills: (Mblk | null)[] = new Array(SPILL_BLOCKS).fill(null)
  /** Number of blocks that the last exchange consumed. Blocks below these indices must be replaced. */
  headsUsed = BATCH_PACKETS
  spillsUsed = SPILL_BLOCKS
  /** The batch whose descriptor array currently holds the offsets of these blocks. */
  reader: TunBatch | null = null
  devices = 0

  close(): void {
    freeAll(this.heads)
    freeAll(this.spills)
    this.reader = null
  }
}

const readBlocksByArena = new WeakMap<Arena, ReadBlocks>()

function freeAll(list: (Mblk | null)[]): void {
  for (let i = 0; i < list.length; i++) {
    const mp = list[i] ?? null
    if (mp !== null) freemsg(mp)
    list[i] = null
  }
}

export class TunBatch {
  readonly desc = new Int32Array(DESC_SIZE)
  txCount = 0
  private readonly arena: Arena
  private readonly shim: Shim
  private port = -1
  private readonly blocks: ReadBlocks
  private readonly sending: (Mblk | null)[] = new Array(BATCH_PACKETS).fill(null)
  /** Packets that the device will get, once the exchange has split the super-segments. */
  private txPackets = 0
  private splitting = false
  private txFirst = 0
  private txWords = 0
  private pins = 0
  private spillNext = 0
  /** Whether packets carry a virtio header. */
  readonly vnet: boolean
  private readonly headsMax: number
  private spillsMax: number

  /** @param isSocket - the device is a socket, which transfers several packets per call */
  constructor(arena: Arena, shim: Shim, vnet: boolean, isSocket = false) {
    this.arena = arena
    this.shim = shim
    this.vnet = vnet
    this.headsMax = isSocket ? SOCKET_PACKETS : BATCH_PACKETS
    this.spillsMax = isSocket ? SOCKET_PACKETS : SPILL_BLOCKS
    this.blocks = readBlocksByArena.getOrInsertComputed(arena, () => new ReadBlocks())
    this.blocks.devices++
    const { desc } = this
    desc[DESC_HEAD_CAPACITY] = HEAD_CAPACITY
    desc[DESC_SPILL_CAPACITY] = SPILL_CAPACITY
    desc[DESC_RX_BASE] = RX_BASE
    desc[DESC_SPILL_BASE] = SPILL_BASE
    desc[DESC_TX_BASE] = TX_BASE
    desc[DESC_TAG_BASE] = isSocket ? TAG_BASE : 0
    desc[DESC_SOCKET] = isSocket ? 1 : 0
  }

  /** Sets the shim port on which memory from outside the arena is pinned. */
  setPort(port: number): void {
    this.port = port
  }

  // ---- writing

  /** True if the exchange splits TCP super-segments, and computes the checksums of their segments. */
  get splits(): boolean {
    return this.splitting
  }

  set splits(on: boolean) {
    this.splitting = on
  }

  begin(): void {
    this.txCount = 0
    this.txPackets = 0
    this.txFirst = 0
    this.txWords = TX_BASE
    this.pins = 0
    this.desc[DESC_SPLIT] = this.splitting ? SPLIT_IN_PLACE : 0
  }

  /** Lets this exchange write equal UDP datagrams of one flow as one GSO packet. */
  joinDatagrams(): void {
    this.desc[DESC_SPLIT] = JOIN_DATAGRAMS
  }

  /** Whether there is room for one more packet: in the batch, in the descriptor array, among the pinned regions. */
  fits(mp: Mblk): boolean {
    if (this.txPackets >= BATCH_PACKETS || this.txWords + PACKET_WORDS_MAX > DESC_SIZE) return false
    if (this.pins === 0) return true
    let foreign = 0
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont)
      if (bp.dblk.bytes !== this.arena.bytes) foreign++
    return this.pins + foreign < REGION_COUNT
  }

  /**
   * Adds a packet, prepending a virtio header if the device uses one.
   * @param mp - consumed: kept until `release`, or freed if no block is left
   */
  add(mp: Mblk): boolean {
    let packet: Mblk | null = mp
    if (blockCount(mp) >= FRAGMENT_MAX - 1) packet = pullupmsg(mp, -1)
    if (packet !== null && this.vnet) {
      const head = prepend(packet, VIRTIO_HEADER_SIZE)
      if (head !== null) writeVirtioHeader(head.dblk.bytes, head.rptr, head)
      packet = head
    }
    if (packet === null) return false
    this.describe(packet)
    if (this.isSplit(packet)) {
      this.txPackets += ceilDiv(messageBytes(packet), packet.gsoSize)
      if (hasOtherReaders(packet)) this.desc[DESC_SPLIT] = SPLIT_READ_ONLY
    } else this.txPackets++
    this.sending[this.txCount++] = packet
    return true
  }

  private isSplit({ gsoSize, offload }: Mblk): boolean {
    return this.splitting && gsoSize !== 0 && (offload & OFFLOAD_GSO_UDP) === 0
  }

  private describe(packet: Mblk): void {
    const { desc } = this
    const countAt = this.txWords++
    let count = 0
    for (let bp: Mblk | null = packet; bp !== null; bp = bp.cont) {
      const length = bp.wptr - bp.rptr
      if (length === 0) continue
      let region = 0
      if (bp.dblk.bytes !== this.arena.bytes) {
        region = ++this.pins
        this.shim.pin(this.port, region, bp.dblk.bytes)
      }
      desc[this.txWords++] = region
      desc[this.txWords++] = bp.rptr
      desc[this.txWords++] = length
      count++
    }
    desc[countAt] = count
  }

  get written(): number {
    return this.desc[DESC_TX_DONE]!
  }

  /** Packets that the device got. */
  get packetsWritten(): number {
    return this.desc[DESC_TX_PACKETS]!
  }

  get txErrno(): number {
    return this.desc[DESC_TX_ERRNO]!
  }

  get txBytes(): number {
    return this.desc[DESC_TX_BYTES]!
  }

  /** Frees the packets that were written. @returns how many of them were GSO packets */
  release(done: number): number {
    let supers = 0
    for (let i = 0; i < done; i++) {
      const mp = this.sending[i]!
      this.sending[i] = null
      if (mp.gsoSize !== 0 && !this.isSplit(mp)) supers++
      freemsg(mp)
    }
    this.txFirst = done
    return supers
  }

  /** Takes the first packet that was not written. */
  takeFirst(): Mblk | null {
    return this.txFirst < this.txCount ? this.withoutHeader(this.txFirst++) : null
  }

  /** Takes the last packet that was not written. */
  takeLast(): Mblk | null {
    return this.txFirst < this.txCount ? this.withoutHeader(--this.txCount) : null
  }

  private withoutHeader(index: number): Mblk {
    const mp = this.sending[index]!
    this.sending[index] = null
    if (this.vnet) {
      mp.rptr += VIRTIO_HEADER_SIZE
      mp.csumStart -= VIRTIO_HEADER_SIZE
    }
    return mp
  }

  // ---- reading

  /**
   * Offers no large blocks if packets of this size need none: the kernel reads into one block faster than into two.
   * @param bytes - the longest packet that the device is expected to give
   */
  expectAtMost(bytes: number): void {
    if (VIRTIO_HEADER_SIZE + bytes < HEAD_CAPACITY) this.spillsMax = 0
  }

  /** True if a packet of this size may have lost its tail. Later exchanges then offer large blocks. */
  detectTruncation(size: number): boolean {
    if (size < HEAD_CAPACITY || this.desc[DESC_SPILL_COUNT] !== 0) return false
    this.expectLong()
    return true
  }

  /** Offers large blocks from the next exchange on. */
  expectLong(): void {
    if (this.spillsMax !== 0) return
    this.spillsMax = SPILL_BLOCKS
    this.blocks.reader = null
  }

  /** Replaces the blocks that the last exchange consumed. @returns the number of packets that can be read */
  fill(): number {
    const { arena, blocks, desc } = this
    const { headsMax, spillsMax } = this
    if (blocks.reader !== this) {
      blocks.reader = this
      blocks.headsUsed = headsMax
      blocks.spillsUsed = spillsMax
    }
    const { headsUsed, spillsUsed } = blocks
    if (headsUsed === 0 && spillsUsed === 0) return headsMax
    const heads = refill(
      arena,
      blocks.heads,
      headsUsed,
      headsMax,
      HEAD_CAPACITY,
      HEADROOM_BYTES,
      desc,
      RX_BASE,
    )
    const spills = refill(
      arena,
      blocks.spills,
      spillsUsed,
      spillsMax,
      SPILL_CAPACITY,
      HEAD_CAPACITY,
      desc,
      SPILL_BASE,
    )
    if (heads === headsMax) blocks.headsUsed = 0
    if (spills === spillsMax) blocks.spillsUsed = 0
    desc[DESC_SPILL_COUNT] = spills
    this.spillNext = 0
    // Without a spill block a long packet would be truncated, so read nothing.
    return spills === 0 && spillsMax > 0 ? 0 : heads
  }

  get rxErrno(): number {
    return this.desc[DESC_RX_ERRNO]!
  }

  get rxBytes(): number {
    return this.desc[DESC_RX_BYTES]!
  }

  sizeOf(index: number): number {
    return this.desc[RX_BASE + index]!
  }

  /** The VLAN tag that the kernel took off a frame; 0 for none. */
  tagOf(index: number): number {
    return this.desc[TAG_BASE + index]!
  }

  /**
   * Returns the packet at `index` as a message. Must be called for every packet read, in order.
   * @param size - the result of `sizeOf`
   */
  take(index: number, size: number): Mblk {
    const { blocks } = this
    const mp = blocks.heads[index]!
    blocks.heads[index] = null
    if (index >= blocks.headsUsed) blocks.headsUsed = index + 1
    if (size <= HEAD_CAPACITY) {
      mp.wptr = mp.rptr + size
      return mp
    }
    mp.wptr = mp.rptr + HEAD_CAPACITY
    if (this.desc[DESC_SPILL_USED] === SPILL_PAIRED) this.spillNext = index % this.desc[DESC_SPILL_COUNT]!
    const spill = blocks.spills[this.spillNext]!
    blocks.spills[this.spillNext++] = null
    if (this.spillNext > blocks.spillsUsed) blocks.spillsUsed = this.spillNext
    spill.wptr = spill.rptr + (size - HEAD_CAPACITY)
    mp.cont = spill
    return mp
  }

  /** Frees this batch's blocks. The shared read blocks are freed when the last device closes. */
  close(): void {
    freeAll(this.sending)
    if (--this.blocks.devices === 0) this.blocks.close()
  }
}

/**
 * Replaces consumed blocks and writes their offsets into the descriptor array.
 * @param used - only slots below this index can be empty
 * @param most - total number of slots
 * @returns the number of leading slots that are filled; less than `most` if the arena is exhausted
 */
function refill(
  arena: Arena,
  list: (Mblk | null)[],
  used: number,
  most: number,
  capacity: number,
  headroom: number,
  desc: Int32Array,
  base: number,
): number {
  for (let i = 0; i < used; i++) {
    // Rewrite the offset even if the block is unchanged: the exchange may have overwritten it with a packet length.
    const mp = list[i] ?? allocb(arena, capacity, headroom)
    if (mp === null) return i
    list[i] = mp
    desc[base + i] = mp.rptr
  }
  return most
}
