/**
 * Checks that the caller holds the message that it uses. In a procedure or timer of a user's module the caller is
 * known, and must be the block's owner. Elsewhere the caller may be a program, so only certain mistakes are refused.
 *
 * A module that breaks the rule fails even if it catches the error. Modules may share the messages that they hold, but
 * a failure of one frees those too. A module also fails in these cases:
 *
 * - It leaves a chain that is a circle, or an `rptr` or `wptr` outside its block.
 * - It changes `rptr`, `wptr`, `cont` or `type` right after `putnext`.
 * - It lets the end of a connection, an `M_PROTO` message, overtake data that is queued, or waits for a timer or a
 *   promise. Other messages that it keeps are noticed only when it passes them on. By then the reader may have seen a
 *   clean end.
 * - It leaks. If a module only gains messages for about 8 s, the node logs `module.leak`. The module fails when those
 *   take half of the blocks of one size, and the arena is three quarters full.
 *
 * A node cannot see these mistakes:
 *
 * - A write to a shared block through `mp.bytes`, without `unshare`. Found by `module check`; `verify: true` if the
 *   write is in `put`.
 * - A write through `mp.bytes` after `putnext`, or through an array that you kept from `bytes(mp)` after any consuming
 *   call. Found by `module check`; `verify: true` only if the packet is invalid at a later module.
 * - A read through such an array. Found by nothing.
 * - A write outside a block, through `bytes(mp)` or `mp.bytes`, which are the whole arena. Found by `module check`.
 * - Any other assignment to a field of a message that you have passed on. Found by nothing. The peer may get wrong
 *   bytes, or TCP may reset the connection.
 * - Passing on the end of a connection while its bytes are in a buffer of your own. Found by nothing. The reader sees a
 *   clean end after a part of the data.
 * - An old reference that is used in `setTimeout` or after `await`, when another module holds the message, or 256 other
 *   blocks have been freed since. Found by nothing. Use `runtime.timer`, where Putnext knows the caller.
 * - An old reference to a block that is in use again, and that a user's module on another stream now holds. Found by
 *   nothing.
 */
import { StackError } from '../../base/errors.ts'
import { freeb } from '../../streams/mblk/alloc.ts'
import {
  type BlockOwner,
  type BorrowedMblk,
  byProgram,
  isModuleOwner,
  type Mblk,
} from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'
import type { ModuleSupervisor } from '../module-supervisor.ts'
import type { Call } from './misuse.ts'
import { BORROWED_TEXT, FOREIGN_TEXT, notLiveError, PASSED_TEXT, QUEUED_TEXT, violation } from './sent.ts'

/** A longer chain must be a circle: no arena has as many blocks. */
const BLOCKS_MAX = 1 << 21

/** Returns true if the queue `at` comes after the module on its stream. A message there has passed the module. */
function isAhead(at: Mblk['at'], { queue }: ModuleSupervisor): boolean {
  for (let q: AnyQueue | null = (at as AnyQueue | null)?.isRead ? queue : queue.other; q !== null; q = q.next)
    if (q.next === at) return at !== null
  return false
}

/** Returns true if a module may use a block that another module, or a program, holds. */
function isShared({ keeper, giver, at }: Mblk, caller: BlockOwner): boolean {
  if (isModuleOwner(keeper)) return giver !== caller && !isAhead(at, caller as ModuleSupervisor)
  return at?.isProgram === true && keeper !== 'passed' && giver !== caller
}

function outOfRangeError(call: Call, mp: Mblk, bp: Mblk): Error {
  const { rptr, wptr, dblk } = bp
  const range = `has rptr ${rptr - dblk.base} and wptr ${wptr - dblk.base} in memory of ${dblk.lim - dblk.base} bytes`
  return violation(
    call,
    mp,
    bp,
    `${range}. Keep both within the block: use prepend, adjmsg or a larger allocb`,
  )
}

const isInBounds = ({ rptr, wptr, dblk }: Mblk): boolean =>
  (rptr | 0) === rptr && (wptr | 0) === wptr && rptr >= dblk.base && rptr <= wptr && wptr <= dblk.lim

function sizeOfBlock(call: Call, mp: Mblk, bp: Mblk): number {
  if (isInBounds(bp)) return bp.wptr - bp.rptr
  throw outOfRangeError(call, mp, bp)
}

/** The usual case, in which {@link checkHeld} has nothing against a block. @param caller - the running module */
export const isPlainlyHeld = (bp: Mblk, caller: BlockOwner): boolean =>
  bp.keeper === caller && bp.live === true && bp.queued === false && isInBounds(bp)

const cycleError = (call: Call, mp: Mblk): Error =>
  violation(call, mp, mp, 'is a circle of blocks. A block can be in a chain only once: link a dupb of it')

/** Checks a message that is only read. Any holder may have lent it. @returns its size in bytes */
export function checkBorrowed(call: Call, borrowed: BorrowedMblk): number {
  const mp = borrowed as Mblk
  let size = 0
  let bp: Mblk | null = mp
  let blocks = 0
  do {
    if (bp?.live !== true) throw notLiveError(call, mp, bp)
    if (++blocks > BLOCKS_MAX) throw cycleError(call, mp)
    size += sizeOfBlock(call, mp, bp)
    bp = bp.cont
  } while (bp !== null)
  return size
}

/** Checks one block of a message that the caller changes or gives up. */
export function checkBlock(call: Call, mp: Mblk, bp: Mblk, mayBeQueued: boolean): void {
  if (bp?.live !== true) throw notLiveError(call, mp, bp)
  if (bp.keeper === 'lent') throw violation(call, mp, bp, BORROWED_TEXT)
  const caller = bp.dblk.arena.running
  if (caller === null ? bp.keeper === 'passed' : bp.keeper !== caller && !isShared(bp, caller))
    throw violation(call, mp, bp, caller === null || bp.giver === caller ? PASSED_TEXT : FOREIGN_TEXT)
  if (bp.queued && !mayBeQueued) throw violation(call, mp, bp, QUEUED_TEXT)
}

/**
 * Checks a message that the caller changes or gives up.
 * @param mayBeQueued - the call works on a message that stays on the caller's queue
 * @returns its size in bytes
 */
export function checkHeld(call: Call, mp: Mblk, mayBeQueued = false): number {
  let size = 0
  let bp: Mblk | null = mp
  let blocks = 0
  do {
    checkBlock(call, mp, bp, mayBeQueued && blocks === 0)
    if (++blocks > BLOCKS_MAX) throw cycleError(call, mp)
    size += sizeOfBlock(call, mp, bp)
    bp = bp.cont
  } while (bp !== null)
  return size
}

/** The next module may have changed a message already, so the caller's copy of it would be wrong. */
export function checkNotPassed(call: Call, borrowed: BorrowedMblk): number {
  const size = checkBorrowed(call, borrowed)
  const mp = borrowed as Mblk
  if (mp.giver !== null && mp.giver === mp.dblk.arena.running) checkBlock(call, mp, mp, true)
  return size
}

/** Makes the caller the holder of a message that a call returns. @returns `mp` */
export function acquire<Message extends Mblk | null>(mp: Message): Message {
  if (mp === null) return mp
  const caller = mp.dblk.arena.running as ModuleSupervisor | null
  if (caller === null) return byProgram(mp)
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) bp.keeper = caller
  if (mp.at === null || mp.at.isProgram) mp.at = caller
  mp.heldChecks = 0
  caller.queue.stream.runtime.leaks.isNeeded = true
  return mp
}

/** Stands for the memory of a freed block, so that a later access is found at its line. */
const FREED_BYTES = new Proxy<Uint8Array>(new Uint8Array(0), { get: touchFreed, set: touchFreed })

function touchFreed(_: unknown, key: string | symbol): never {
  // Test runners and debuggers look at every object that they meet.
  if (typeof key === 'symbol' || !/^(\d|NaN|-|subarray|set|fill|copyWithin|slice|buffer)/.test(key))
    return undefined as never
  const text = 'mp.bytes: the message has been freed. Read and write its bytes before freemsg'
  const error = new StackError('ERR_MODULE_FAULT', text)
  Error.captureStackTrace(error, touchFreed)
  throw error
}

/** Frees a checked block. */
export function release(bp: Mblk): void {
  const isRetired = bp.keeper !== null
  freeb(bp)
  if (isRetired) bp.bytes = FREED_BYTES
}
