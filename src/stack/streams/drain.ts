/** Keeps a change of the plumbing from cutting bytes out of a connection unnoticed. */
import { textOf } from '../base/user-code.ts'
import { makeError } from './condition.ts'
import { noteFailure } from './fallen.ts'
import type { ModuleKeeper } from './keeper.ts'
import type { Mblk } from './mblk/mblk.ts'
import { M_DATA, M_PROTO } from './mblk/types.ts'
import type { AnyQueue } from './module.ts'
import { placeOfError } from './open-error.ts'
import { put } from './putnext.ts'
import { getq, putq } from './queue.ts'

type Stream = AnyQueue['stream']

/** The part of a connection's driver state (`ConnectionEnd`) that this layer needs. */
interface ByteStreamEnd {
  readonly reason: unknown
  silent: boolean
  abort(): void
}

/** @returns null unless the stream is an open connection */
function connectionOf({ driverState }: Stream): ByteStreamEnd | null {
  const end = driverState as Partial<ByteStreamEnd> | null | undefined
  return typeof end?.abort === 'function' && end.reason === null ? (end as ByteStreamEnd) : null
}

/** Whether a lost message would be a hole in the stream's data. */
export const isByteStream = (stream: Stream): boolean => connectionOf(stream) !== null

/**
 * Resets a connection that has lost data, so that both ends get an error. Does nothing on other streams.
 * @param reason - for the program and the log; null if both have had an error already
 * @param isClosing - the program has closed the stream, and expects no more events
 */
export function resetConnection(stream: Stream, reason: string | null, isClosing = false): void {
  const end = connectionOf(stream)
  if (end === null) return
  const { runtime } = stream
  if (reason !== null) runtime.event('warn', 'stream.data-lost', `${stream.name} is reset, because ${reason}`)
  const mp = reason === null || isClosing ? null : makeError(runtime.arena, 'ERR_PLUMBING', reason)
  if (mp !== null) put(stream.top, mp)
  if (isClosing) end.silent = true
  if (!stream.isClosed) end.abort()
}

function serve(q: AnyQueue): void {
  if (q.service === null || q.first === null || q.removed) return
  try {
    if (q.keeper === null) q.service(q)
    else q.keeper.run('service', q.service, q, q)
  } catch (error) {
    const text = `${q.holderName} while popped: ${error instanceof Error ? error.stack : String(error)}`
    q.stream.runtime.event('error', 'stream.module-fault', text)
    // On a link, the module is about to go, and only packets are lost.
    if (isByteStream(q.stream))
      noteFailure(q, { reason: textOf(error), place: placeOfError(q.info, error) }, false)
    resetConnection(q.stream, `the module ${q.info.name} failed`)
  }
}

/**
 * Runs a service procedure as if the next queue had room. Only the module knows whether its queued messages are input
 * or output, so they cannot simply be moved. The next queue grows by what this one holds, at most.
 */
function serveRegardless(q: AnyQueue): void {
  for (let left = q.messages; left > 0 && q.first !== null && !q.removed; left--) {
    const { forward } = q.next!
    const { first, count } = q
    if (!forward.full) return
    forward.full = false
    forward.wantsWriter = true
    serve(q)
    // A queue that has made room meanwhile has cleared `wantsWriter`.
    if (forward.wantsWriter) forward.full = true
    if (q.first === first && q.count === count) return
  }
}

/**
 * Has an instance pass on its queued messages.
 * @param isForced - on a connection, flow control does not stop it
 */
export function drain(read: AnyQueue, isForced: boolean): void {
  for (const q of [read, read.other]) {
    serve(q)
    if (isForced && isByteStream(q.stream)) serveRegardless(q)
  }
}

/** Gives the messages on one queue to the same queue of the module's next version. */
export function moveQueued(from: AnyQueue, to: AnyQueue): void {
  for (let mp = getq(from); mp !== null; mp = getq(from)) {
    from.keeper?.owe(from, mp, -mp.queuedBytes)
    if (to.service === null) put(to, mp)
    else {
      to.keeper?.receive(to, mp)
      putq(to, mp)
    }
  }
}

/** Bytes of a user's chain, as far as it is intact. */
function keptSize(mp: Mblk): number {
  const seen = new Set<Mblk>()
  for (let bp: Mblk | null = mp; bp?.live && bp.keeper === mp.keeper && !seen.has(bp); bp = bp.cont)
    seen.add(bp)
  return [...seen].reduce((sum, { rptr, wptr }) => sum + wptr - rptr, 0)
}

/** The part of a stream that a change must not lose. */
class Flow {
  private readonly queues: readonly AnyQueue[]
  /** A close sends the end of the data by itself, and discards what was received. */
  private readonly lastType: number
  private readonly keeper: ModuleKeeper | null

  constructor(read: AnyQueue, isClosing: boolean) {
    this.queues = isClosing ? [read.other] : [read, read.other]
    this.lastType = isClosing ? M_DATA : M_PROTO
    this.keeper = read.keeper
  }

  get queuedBytes(): number {
    let bytes = 0
    for (const { first } of this.queues)
      for (let mp = first; mp !== null; mp = mp.next) if (mp.type <= this.lastType) bytes += mp.queuedBytes
    return bytes
  }

  get owedBytes(): number {
    const { keeper } = this
    if (keeper === null) return 0
    return this.queues.reduce((sum, q) => sum + Math.max(0, q.isRead ? keeper.owedUp : keeper.owedDown), 0)
  }

  /**
   * Bytes of the stream that a user's module keeps outside its queues. Messages that it has made itself count only if
   * they are exactly the missing bytes, since they may as well be a history or a template.
   */
  get keptBytes(): number {
    const { keeper, queues } = this
    const missing = this.owedBytes - this.queuedBytes
    if (keeper === null || missing <= 0) return 0
    let [arrived, made] = [0, 0]
    for (const mp of keeper.queue.stream.runtime.arena.keptMessages()) {
      if (mp.keeper !== keeper || mp.queued || mp.type > this.lastType) continue
      if (mp.at === keeper) made += keptSize(mp)
      else if (queues.includes(mp.at as AnyQueue)) arrived += keptSize(mp)
    }
    return arrived + made === missing ? missing : arrived
  }
}

/** Bytes of a connection that wait in an instance's queues, and those that it keeps elsewhere. */
export function heldBytes(read: AnyQueue): { queued: number; kept: number } {
  const { queuedBytes, keptBytes } = new Flow(read, false)
  return { queued: queuedBytes, kept: keptBytes }
}

const NO_LOSS = (): boolean => false

/**
 * Call it before an instance is closed, or before its settings change.
 * @param change - `close` if the whole stream closes
 * @returns a function for afterwards, which says whether bytes of a connection were lost
 */
export function watchLoss(read: AnyQueue, change: 'pop' | 'close' | 'set'): () => boolean {
  // Built-in modules frame their data, so the peer notices if a close cuts it short.
  if (!isByteStream(read.stream) || (change === 'close' && read.keeper === null)) return NO_LOSS
  const flow = new Flow(read, change === 'close')
  const owed = flow.owedBytes
  const held = flow.queuedBytes + flow.keptBytes
  if (held === 0) return NO_LOSS
  if (read.keeper === null) return () => change !== 'set' && flow.queuedBytes > 0
  return () => {
    if (change !== 'set' && flow.queuedBytes > 0) return true
    const gone = change === 'set' ? held - flow.queuedBytes - flow.keptBytes : held
    const sent = owed - flow.owedBytes
    // A module that converts data may send more or fewer bytes than it held.
    return gone > 0 && (held === owed ? sent < gone : sent === 0)
  }
}
