/**
 * Message blocks: an {@link Mblk} is a view (`rptr` to `wptr`) of a {@link Dblk}, a region of memory with a
 * reference count; `cont` chains the blocks of one message. Both are pooled objects of one shape, made once, so
 * that moving a packet allocates nothing. Shapes after msgb(9S) and datab(9S).
 */
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { AssertionError, StackError } from '../../base/errors.ts'
import type { Arena, SizeClass } from './arena.ts'
import { formatBlocks, INSPECT } from './print.ts'
import type { SplitBlock } from './split-block.ts'

declare const unique: unique symbol

/** A message that may be read, but not kept, changed or freed. @sealed */
export interface BorrowedMblk {
  readonly type: number
  readonly band: number
  readonly flag: number
  readonly bytes: ReadonlyBytes
  readonly rptr: number
  readonly wptr: number
  readonly cont: BorrowedMblk | null
  readonly dblk: Dblk
  readonly offload: number
  readonly csumStart: number
  readonly csumOffset: number
  readonly gsoSize: number
  readonly nextHop: number
  readonly mark: number
}

/** A block with no other reference: its bytes may be written, through `bytes()`. @sealed */
export type UniqueMblk = Mblk & { readonly [unique]: true }

/** The holder of a message: a queue. Only its identity matters here. */
export interface Holder {
  readonly holderName: string
  /** True for a program, which may give its messages to any module. */
  readonly isProgram?: true
}

const READER: Holder = { holderName: 'a program that took it with getmsg', isProgram: true }
const MAKER: Holder = { holderName: 'the program that made it', isProgram: true }

/** The instance of a user's module, as the holder of blocks. The supervisor makes it. */
export interface BlockOwner extends Holder {
  /** The first misuse of a call. It fails the module even if the module catches the error. */
  violation: Error | null
  /** True if the instance was closed without a fault, so that no later call can report a violation. */
  readonly isClosed?: boolean
  /** Gives back memory that the module has lent with `esballoc`. */
  runFreeRoutine(routine: FreeRoutine, bytes: Uint8Array, cookie: number): void
}

export const isModuleOwner = (keeper: Mblk['keeper']): keeper is BlockOwner =>
  typeof keeper === 'object' && keeper !== null

/**
 * A message block: a view of the bytes from `rptr` to `wptr`. A message is one block, or several that `cont` links. The
 * owner of a message must pass it on, queue it or free it exactly once.
 */
export class Mblk implements BorrowedMblk {
  // STREAMS: the fields of msgb(9S)

  /** The memory that `rptr` and `wptr` index; for the arena's blocks, the whole arena. */
  bytes: ReadonlyBytes
  /** The data block of which this is a view. */
  dblk: Dblk
  /** First byte of data. */
  rptr = 0
  /** One past the last byte of data. */
  wptr = 0
  /** The next block of the same message. */
  cont: Mblk | null = null
  /** The next and previous message on a queue; `next` also links the pool. @internal */
  next: Mblk | null = null
  /** @internal */
  prev: Mblk | null = null
  /** Message type, `M_DATA` and so on. In a chain, the first block's type counts. */
  type = 0
  /** Priority band of the message. Ordinary data uses band 0. */
  band = 0
  /** `MSG_*` flags: {@link MSG_MARK}. */
  flag = 0

  // The packet that the block heads: offloads and routing

  /** `OFFLOAD_*` bits of the packet that this block heads. */
  offload = 0
  /** With `OFFLOAD_CSUM_NEEDED`: where summing begins, in bytes from `rptr` of the head. */
  csumStart = 0
  /** With `OFFLOAD_CSUM_NEEDED`: where the checksum field lies, in bytes from `csumStart`. */
  csumOffset = 0
  /** Payload bytes per segment of a GSO packet; 0 for an ordinary packet. */
  gsoSize = 0
  /**
   * Next hop on a link with several neighbours: 0 for the packet's own destination, {@link NEXT_HOP_ALL}, or a
   * gateway's number.
   */
  nextHop = 0
  /** {@link mark} as a signed integer, which V8 stores without an allocation. @internal */
  markBits = 0

  // Private to queues and the arena

  /** The queue whose procedure is processing the message, or on which it is queued. @internal */
  at: Holder | null = null
  /** Whether it is linked on a queue. @internal */
  queued = false
  /** Bytes that the message adds to its queue's count. @internal */
  queuedBytes = 0
  /** False while the block is in the free pool. @internal */
  live = false

  // Private to the supervisor. They are fields of the block, since a table would cost a lookup for each hop.

  /**
   * The user's module that holds the block. It is `passed` after such a module has handed the block on, and `taken` if
   * a program has received it since. It is null until a user's module sees the block. Built-in code ignores it.
   * It is `lent` while a user's protocol or queue may read the block.
   * @internal
   */
  keeper: BlockOwner | 'passed' | 'taken' | 'lent' | null = null
  /** The user's module that last handed the block on. @internal */
  giver: BlockOwner | null = null
  /** Number of the supervisor's checks at which the same module has held the message. @internal */
  heldChecks = 0
  /** Number of times in a row that a user's put procedure has given the message to itself. @internal */
  selfPuts = 0

  /** @internal */
  constructor(dblk: Dblk, bytes: ReadonlyBytes) {
    this.dblk = dblk
    this.bytes = bytes
  }

  /**
   * The mark of the packet that this block heads, as Linux's `skb->mark`: a number from 0 to 2³² - 1 that one module
   * leaves for another. It is 0 in a new packet, lasts through copies and splits, and never leaves the node.
   *
   * It also lasts through forwarding, and a reassembled packet has the mark of its fragment at offset 0. Replies, ICMP
   * errors, all that a transport or WireGuard sends, and packets that a driver makes from bytes are new packets. Behind
   * an `M_PROTO`, the mark is in `cont`.
   */
  get mark(): number {
    return this.markBits >>> 0
  }

  set mark(mark: number) {
    const { keeper } = this
    if (keeper === 'lent')
      throw new StackError('ERR_MODULE_FAULT', 'mp.mark: the message is only lent to you')
    // The block may belong to another packet by now.
    if (!this.live || keeper === 'passed' || hasLeft(this, this.dblk.arena.running))
      throw new StackError('ERR_MODULE_FAULT', 'set the mark before the message is passed on or freed')
    this.markBits = markBitsOf(mark)
  }

  [INSPECT](): string {
    return formatBlocks(this)
  }
}

/** @param caller - the running module; null for a program */
function hasLeft({ keeper, giver, at }: Mblk, caller: BlockOwner | null): boolean {
  if (caller === null || keeper === caller) return false
  return giver === caller || !(isModuleOwner(keeper) || at?.isProgram)
}

/** Checks a user's mark. */
export function markBitsOf(mark: number): number {
  if (typeof mark === 'number' && mark >>> 0 === mark) return mark | 0
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `a mark is a whole number from 0 to 0xffffffff, not ${String(mark)}`,
  )
}

/** Notes that a program has got a message, so that it may free the message or give it to a module. @returns `mp` */
export function toProgram<Message extends Mblk>(mp: Message): Message {
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
    bp.at = READER
    if (bp.keeper !== null) bp.keeper = 'taken'
  }
  return mp
}

/** Notes that the new blocks of a message were made outside any module, so that any module may use them. @returns `mp` */
export function byProgram<Message extends Mblk>(mp: Message): Message {
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) if (bp.keeper === null) bp.at = MAKER
  return mp
}

/**
 * Called once when the last reference to foreign memory is freed, with the cookie that it was given; see esballoc(9F)
 * and free_rtn(9S).
 */
export type FreeRoutine = (bytes: Uint8Array, cookie: number) => void

/** A region of memory with a reference count. */
export class Dblk {
  /** The arena that the block belongs to, even if it wraps other memory. */
  readonly arena: Arena
  /** The block's size class; null for memory outside the arena. @internal */
  readonly sizeClass: SizeClass | null
  /**
   * The view created with this block (like `db_mblk` in illumos), so that both are allocated in one step.
   * @internal
   */
  own: Mblk
  /** The memory that `base` and `lim` index. To write to it, use `bytes(mp)`, which checks that it is not shared. */
  bytes: Uint8Array
  /** Offset of the block's first byte. A header can be put between here and `rptr`. */
  base: number
  /** Offset just past the block's last byte. Data can be appended between `wptr` and here. */
  lim: number
  /** Number of references to the block. It may be written only while this is 1. */
  ref = 0
  /** References in `ref` that stand for readers outside the stack. They do not keep the block in use. @internal */
  outsideRefs = 0
  /** True while no program can read the block, however many views it has. See `only-sent.ts`. @internal */
  onlySent = false
  /** @internal */
  freeRoutine: FreeRoutine | null = null
  /** The user's module whose `freeRoutine` it is. @internal */
  lender: BlockOwner | null = null
  /** A number for use by the provider of the memory. @internal */
  cookie = 0
  /** @internal */
  link: Dblk | null = null
  /** The super block of which this medium block is a part; null for any other block. @internal */
  split: SplitBlock<Dblk> | null = null

  /** @internal */
  constructor(arena: Arena, sizeClass: SizeClass | null, bytes: Uint8Array, base: number, lim: number) {
    this.arena = arena
    this.sizeClass = sizeClass
    this.bytes = bytes
    this.base = base
    this.lim = lim
    this.own = new Mblk(this, bytes)
  }

  [INSPECT](): string {
    return `Dblk { ${this.lim - this.base} bytes, ref: ${this.ref} }`
  }
}

/** The block of `Arena.classes` that `dblk` keeps in use: itself, or the super block of which it is a part. */
export const parentBlock = (dblk: Dblk): Dblk => dblk.split?.whole ?? dblk

/** `nextHop`: all hosts on the link. */
export const NEXT_HOP_ALL = -1

/** `flag`: marks a `putmsg` boundary, so that the reader can see where this message ended. */
export const MSG_MARK = 0x01

/** `offload`: the checksum field holds only the pseudo-header's sum; the rest is still to be summed. */
export const OFFLOAD_CSUM_NEEDED = 0x01
/** `offload`: the device vouches for the transport checksum. */
export const OFFLOAD_CSUM_VALID = 0x02
/** `offload`: a GSO packet of TCP over IPv4. A packet has at most one of the three GSO bits. */
export const OFFLOAD_GSO_TCP4 = 0x10
/** `offload`: a GSO packet of TCP over IPv6. */
export const OFFLOAD_GSO_TCP6 = 0x20
/** `offload`: a GSO packet of UDP. */
export const OFFLOAD_GSO_UDP = 0x40
/** Mask of all GSO bits in `offload`. A packet with one of them represents several packets on the wire. */
export const OFFLOAD_GSO = OFFLOAD_GSO_TCP4 | OFFLOAD_GSO_TCP6 | OFFLOAD_GSO_UDP

/**
 * The memory of an unshared block, for writing from `rptr` to `wptr` and up to `lim`.
 * @throws AssertionError if the data block is shared after all
 */
export function bytes(mp: UniqueMblk): Uint8Array {
  if (mp.dblk.ref !== 1) throwShared(mp)
  return mp.dblk.bytes
}

function throwShared(mp: BorrowedMblk): never {
  throw new AssertionError(`bytes(): data block has ${mp.dblk.ref} references; unshare() it first`)
}

/** Whether the first block's bytes are unshared, so that they may be written. */
export function isUnique(mp: Mblk): mp is UniqueMblk {
  return mp.dblk.ref === 1
}
