/** The calls on control messages as users get them: each checks its arguments, and then calls the built-in one. */
import { ERROR_CODES, type ErrorCode, StackError } from '../../base/errors.ts'
import { isPromise, shown } from '../../base/user-code.ts'
import * as condition from '../../streams/condition.ts'
import * as flush from '../../streams/flush.ts'
import * as ioctl from '../../streams/ioctl.ts'
import * as link from '../../streams/link-info.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import {
  FLUSHBAND,
  FLUSHRW,
  M_FLUSH,
  M_IOCACK,
  M_IOCNAK,
  M_IOCTL,
  typeName,
} from '../../streams/mblk/types.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { BAND_MAX } from '../../streams/queue.ts'
import { runnerOf } from '../module-supervisor.ts'
import { mustBeArena, mustBeInteger, mustBeQueue } from './arguments.ts'
import { type Call, misuse } from './misuse.ts'
import { acquire, checkBorrowed, checkHeld } from './ownership.ts'
import { checkQueued, suspend } from './queues.ts'

const LINK_INFO_BYTES = 16
const INT_MAX = 0x7fff_ffff

function mustHaveType(call: Call, mp: BorrowedMblk, type: number): void {
  if (mp.type !== type)
    throw misuse(
      call,
      null,
      `the message must be an ${typeName(type)}, not ${typeName(mp.type)}; check mp.type first`,
    )
}

/** Runs a built-in call that sends the message back. */
function reply<Value>(
  call: Call,
  respond: (q: AnyQueue, mp: Mblk, value: Value) => void,
  q: AnyQueue,
  mp: Mblk,
  value: Value,
): void {
  const caller = suspend(call, q, mp)
  const { arena } = mp.dblk
  try {
    respond(q, mp, value)
  } finally {
    arena.running = caller
  }
}

/** Flushes those queues of this instance that an M_FLUSH names. Pass the message on afterwards. */
export function flushAsAsked(q: AnyQueue, mp: BorrowedMblk): void {
  checkQueued(flushAsAsked, q)
  checkQueued(flushAsAsked, q.other)
  checkBorrowed(flushAsAsked, mp)
  mustHaveType(flushAsAsked, mp, M_FLUSH)
  flush.flushAsAsked(q, mp)
}

/** Handles an M_FLUSH in a driver's write put, and sends it back up if it names the read side. @param mp - consumed */
export function driverFlush(q: AnyQueue, mp: Mblk): void {
  checkQueued(driverFlush, q)
  checkHeld(driverFlush, mp)
  mustHaveType(driverFlush, mp, M_FLUSH)
  reply(driverFlush, flush.driverFlush, q, mp, undefined)
}

/** Handles an M_FLUSH in a stream head's read put: the mirror image of {@link driverFlush}. */
export function headFlush(q: AnyQueue, mp: Mblk): void {
  checkQueued(headFlush, q)
  checkHeld(headFlush, mp)
  mustHaveType(headFlush, mp, M_FLUSH)
  reply(headFlush, flush.headFlush, q, mp, undefined)
}

/** A flush request. @param band - only this band; -1 for all @returns null when no block is left */
export function makeFlush(arena: Arena, flags: number, band = -1): Mblk | null {
  mustBeArena(makeFlush, arena)
  mustBeInteger(makeFlush, 'the flags, such as FLUSHRW,', flags, 0, FLUSHRW | FLUSHBAND)
  mustBeInteger(makeFlush, 'the band', band, -1, BAND_MAX)
  return acquire(flush.makeFlush(arena, flags, band))
}

/** Reads an M_IOCTL, M_IOCACK or M_IOCNAK. An argument that is not JSON becomes `undefined`. */
export function readIoctl(mp: BorrowedMblk): ioctl.Ioctl {
  checkBorrowed(readIoctl, mp)
  if (mp.type !== M_IOCACK && mp.type !== M_IOCNAK) mustHaveType(readIoctl, mp, M_IOCTL)
  return ioctl.readIoctl(mp)
}

function checkRequest(call: Call, q: AnyQueue, mp: Mblk): void {
  mustBeQueue(call, q)
  checkHeld(call, mp)
  mustHaveType(call, mp, M_IOCTL)
}

/** Answers a request with success. @param mp - consumed: the M_IOCTL */
export function ackIoctl(q: AnyQueue, mp: Mblk, answer?: unknown): void {
  checkRequest(ackIoctl, q, mp)
  reply(ackIoctl, ioctl.ackIoctl, q, mp, answer)
}

/** Refuses a request. @param mp - consumed: the M_IOCTL */
export function nakIoctl(q: AnyQueue, mp: Mblk, error: StackError): void {
  checkRequest(nakIoctl, q, mp)
  if (typeof error?.message !== 'string')
    throw misuse(nakIoctl, null, `the third argument must be a StackError, not ${shown(error)}`)
  reply(nakIoctl, ioctl.nakIoctl, q, mp, error)
}

/** Runs `action` for a request and answers with what it returns, or refuses with the `StackError` that it throws. */
export function answerIoctl(q: AnyQueue, mp: Mblk, action: () => unknown): void {
  checkRequest(answerIoctl, q, mp)
  if (typeof action !== 'function')
    throw misuse(answerIoctl, null, `the third argument must be a function, not ${shown(action)}`)
  let result: unknown
  try {
    result = action()
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return reply(answerIoctl, ioctl.nakIoctl, q, mp, error)
  }
  if (isPromise(result))
    runnerOf('plain', q).review('the action of answerIoctl', result, false, 'call ackIoctl when it is done')
  reply(answerIoctl, ioctl.ackIoctl, q, mp, result)
}

/** Creates an M_ERROR with a code and a text. @returns null when no block is left */
export function makeError(arena: Arena, code: ErrorCode, text: string): Mblk | null {
  mustBeArena(makeError, arena)
  if (!Object.hasOwn(ERROR_CODES, code))
    throw misuse(
      makeError,
      null,
      `the code must be one of ERROR_CODES, such as 'ERR_PROTOCOL', not ${shown(code)}`,
    )
  return acquire(condition.makeError(arena, code, text))
}

/** Creates an M_HANGUP message. @returns null when no block is left */
export function makeHangup(arena: Arena): Mblk | null {
  mustBeArena(makeHangup, arena)
  return acquire(condition.makeHangup(arena))
}

/** Creates the message that asks a link for its properties. Send it downstream. @returns null when no block is left */
export function makeLinkQuery(arena: Arena): Mblk | null {
  mustBeArena(makeLinkQuery, arena)
  return acquire(link.makeLinkQuery(arena))
}

/** Creates the message that reports a link's properties. Send it upstream. @returns null when no block is left */
export function makeLinkInfo(arena: Arena, info: link.LinkInfo): Mblk | null {
  mustBeArena(makeLinkInfo, arena)
  mustBeInteger(makeLinkInfo, 'mtu', info?.mtu, 0, INT_MAX)
  mustBeInteger(makeLinkInfo, 'capabilities', info.capabilities ?? 0, 0, INT_MAX)
  return acquire(link.makeLinkInfo(arena, info))
}

/** The code of an M_CTL; 0 for other messages, and if it is too short to have one. */
export function controlCode(mp: BorrowedMblk): number {
  if ((mp as Mblk)?.live !== true) checkBorrowed(controlCode, mp)
  return link.controlCode(mp)
}

/** Reads a link's properties from a `CTL_LINK_INFO`. @returns null if the message is too short, or of another kind */
export function readLinkInfo(mp: BorrowedMblk): link.LinkInfo | null {
  checkBorrowed(readLinkInfo, mp)
  return link.controlCode(mp) === link.CTL_LINK_INFO ? link.readLinkInfo(mp) : null
}

function checkLinkInfo(call: Call, mp: Mblk): void {
  checkHeld(call, mp, true)
  if (link.controlCode(mp) !== link.CTL_LINK_INFO || mp.wptr - mp.rptr < LINK_INFO_BYTES)
    throw misuse(
      call,
      null,
      'the message is no report of a link; check controlCode(mp) === CTL_LINK_INFO first',
    )
}

/** Clears capability bits of a `CTL_LINK_INFO` on its way up. @param mp - borrowed, not shared */
export function maskLinkCapabilities(mp: Mblk, clear: number): void {
  checkLinkInfo(maskLinkCapabilities, mp)
  mustBeInteger(maskLinkCapabilities, 'the bits, such as LINK_CSUM,', clear, -INT_MAX - 1, 0xffff_ffff)
  link.maskLinkCapabilities(mp, clear)
}

/** Lowers the MTU in a `CTL_LINK_INFO` by the bytes that the module adds to a packet. @param mp - borrowed, not shared */
export function narrowLink(mp: Mblk, bytes: number): void {
  checkLinkInfo(narrowLink, mp)
  mustBeInteger(narrowLink, 'the number of bytes', bytes, -0xffff, 0xffff)
  link.narrowLink(mp, bytes)
}
