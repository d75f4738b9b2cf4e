/**
 * The stream head: the queue pair at the top, where a program reads and writes. Its procedures and its state are
 * here; {@link Stream} offers the calls.
 */

import { StackError } from '../base/errors.ts'
import { callGuarded, rethrow } from '../base/rethrow.ts'
import { readError } from './condition.ts'
import { headFlush } from './flush.ts'
import { readIoctl } from './ioctl.ts'
import { freemsg } from './mblk/alloc.ts'
import { type Mblk, toProgram } from './mblk/mblk.ts'
import { msgdsize } from './mblk/message.ts'
import {
  isHighPriority,
  M_CTL,
  M_ERROR,
  M_FLUSH,
  M_HANGUP,
  M_IOCACK,
  M_IOCNAK,
  M_IOCTL,
  M_SETOPTS,
} from './mblk/types.ts'
import { builtIn, type ModuleInfo } from './module.ts'
import { countReceived } from './payload.ts'
import { FLUSHALL, flushq, getq, putq, type Queue, qenable } from './queue.ts'

/** Maximum pending ioctl requests per stream. */
export const IOCTLS_MAX = 64

interface PendingIoctl {
  readonly command: string
  readonly resolve: (answer: unknown) => void
  readonly reject: (error: StackError) => void
}

/** The program above a stream head. The run queue calls it. Its exceptions do not count as stream faults. */
export interface Program {
  /** Called when messages become available (edge-triggered). Read all of them. */
  readable(): void
  /** A write that was refused may be tried again. */
  writable(): void
  /** Called once for an error or a hangup. */
  down(): void
  /**
   * Called for each M_CTL message that reaches the stream head.
   * @param mp - consumed: an M_CTL that reached the head
   */
  control(mp: Mblk): void
  /** Called when one of the other callbacks threw. An exception from this one is an uncaught exception. */
  uncaught(error: unknown): void
}

/** A program that sets a callback for each event it wants. */
export class Callbacks implements Program {
  onReadable: (() => void) | null = null
  onWritable: (() => void) | null = null
  onDown: (() => void) | null = null
  onControl: ((mp: Mblk) => void) | null = null
  /** Receives exceptions from the other callbacks. If null, they are uncaught exceptions. */
  onUncaught: ((error: unknown) => void) | null = null

  readable(): void {
    this.onReadable?.()
  }

  writable(): void {
    this.onWritable?.()
  }

  down(): void {
    this.onDown?.()
  }

  control(mp: Mblk): void {
    if (this.onControl === null) freemsg(mp)
    else this.onControl(mp)
  }

  uncaught(error: unknown): void {
    if (this.onUncaught === null) rethrow(error)
    else this.onUncaught(error)
  }
}

/** The program of streams that no program reads or writes, such as those linked below a multiplexor. */
export const NO_PROGRAM: Program = new Callbacks()

/** State of a stream head. */
export class Head {
  /** Set by an M_ERROR: reads and writes fail with it from then on. */
  error: StackError | null = null
  /** Set by an M_HANGUP: writes fail; reads go on until the queue is empty. */
  hangup = false
  program: Program = NO_PROGRAM
  /** Requests that wait for their answers, by number; null until there is one. @internal */
  pending: Map<number, PendingIoctl> | null = null
  /** @internal */
  nextIoctl = 1
}

/** Default high-water mark of a stream head's read queue, in bytes. `Stream.setReadLimits` changes it. */
export const HEAD_HIWAT = 256 * 1024
/** Default low-water mark of a stream head's read queue, in bytes. */
export const HEAD_LOWAT = 64 * 1024

/** The module declaration of the stream head, where a program reads and writes. */
export const headInfo: ModuleInfo<Head> = builtIn({
  name: 'head',
  hiwat: HEAD_HIWAT,
  lowat: HEAD_LOWAT,
  open: () => new Head(),
  close: () => {},
  read: { put: readPut, service: readService },
  write: { put: (_q, mp) => freemsg(mp), service: writeService },
})

function readPut(q: Queue<Head>, mp: Mblk): void {
  const head = q.state
  switch (mp.type) {
    case M_ERROR:
      return takeDown(q, readError(mp), mp)
    case M_HANGUP:
      return takeDown(q, null, mp)
    case M_FLUSH:
      return headFlush(q, mp)
    case M_IOCACK:
    case M_IOCNAK:
      return settleIoctl(head, mp)
    case M_IOCTL:
    case M_SETOPTS:
      return freemsg(mp)
    case M_CTL:
      return deliverControl(head.program, mp)
    default:
      // Drop data after an error. Drop high-priority messages too if the queue is full, since flow control does not
      // stop them.
      if (head.error !== null || q.removed || (isHighPriority(mp) && q.zero.full)) return freemsg(mp)
      putq(q, mp)
  }
}

function takeDown(q: Queue<Head>, error: StackError | null, mp: Mblk): void {
  const head = q.state
  const first = head.error === null && !head.hangup
  freemsg(mp)
  if (error === null) head.hangup = true
  else {
    head.error ??= error
    flushq(q, FLUSHALL)
  }
  if (head.pending !== null) failIoctls(head, error ?? new StackError('ERR_HANGUP', 'the stream hung up'))
  if (first) notifyProgram(head.program, DOWN)
}

/** Rejects all pending ioctls of a stream head with `error`. */
export function failIoctls(head: Head, error: StackError): void {
  const { pending } = head
  head.pending = null
  if (pending !== null) for (const { reject } of pending.values()) reject(error)
}

function settleIoctl(head: Head, mp: Mblk): void {
  const { id, argument } = readIoctl(mp)
  const nak = mp.type === M_IOCNAK
  freemsg(mp)
  const pending = head.pending?.get(id)
  if (pending === undefined) return
  head.pending!.delete(id)
  if (!nak) {
    pending.resolve(argument)
    return
  }
  const refused = argument as { code?: StackError['code']; message?: string; hint?: string } | undefined
  const options = refused?.hint === undefined ? {} : { hint: refused.hint }
  pending.reject(
    new StackError(
      refused?.code ?? 'ERR_IOCTL',
      refused?.message ?? `no module on the stream knows "${pending.command}"`,
      options,
    ),
  )
}

/**
 * Takes the head's next message for the program. Unlike `getmsg`, it does not throw the error of a failed stream, so it
 * suits a reader that leaves that error to `onDown`.
 */
export function takeQueued(q: Queue<Head>): Mblk | null {
  const mp = getq(q)
  // If the queue is now empty, request a wake-up for the next message: the reader may stop without calling again.
  if (q.first === null) q.wantsReader = true
  if (mp === null) return null
  countReceived(q.stream, msgdsize(mp))
  return toProgram(mp)
}

function readService(q: Queue<Head>): void {
  const { first, count } = q
  if (first === null) return
  const { program } = q.state
  try {
    program.readable()
  } catch (error) {
    // The program has not chosen to pause, so it is called again. If it has read nothing, that waits for the next
    // message, or it might throw forever.
    q.wantsReader = true
    if (q.first !== first || q.count !== count) qenable(q)
    reportException(program, error)
  }
}

function writeService(q: Queue<Head>): void {
  notifyProgram(q.state.program, WRITABLE)
}

const WRITABLE = 0
const DOWN = 1

function notifyProgram(program: Program, event: number): void {
  try {
    if (event === WRITABLE) program.writable()
    else program.down()
  } catch (error) {
    reportException(program, error)
  }
}

function deliverControl(program: Program, mp: Mblk): void {
  try {
    program.control(toProgram(mp))
  } catch (error) {
    reportException(program, error)
  }
}

function reportException(program: Program, error: unknown): void {
  callGuarded(() => program.uncaught(error))
}
