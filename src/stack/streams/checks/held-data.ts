/** Tells how much of a connection's data a module holds, and whether a change of the plumbing has lost any. */

import type { Mblk } from '../mblk/mblk.ts'
import { M_DATA, M_PROTO } from '../mblk/types.ts'
import type { AnyModule, AnyQueue } from '../module.ts'
import { isByteStream } from './drain.ts'
import type { ModuleKeeper } from './keeper.ts'

/** Bytes of a user's chain, as far as it is intact. */
function keptSize(mp: Mblk): number {
  const seen = new Set<Mblk>()
  for (let bp: Mblk | null = mp; bp?.live && bp.keeper === mp.keeper && !seen.has(bp); bp = bp.cont)
    seen.add(bp)
  return [...seen].reduce((sum, { rptr, wptr }) => sum + wptr - rptr, 0)
}

/** The message that a module is working on, if the module itself makes the change. It can still pass that one on. */
function inHand(keeper: ModuleKeeper | null): Mblk | null {
  if (keeper === null || keeper.queue.stream.runtime.arena.running !== keeper) return null
  const { latest } = keeper
  return latest?.live && latest.keeper === keeper && !latest.queued && latest.type <= M_PROTO ? latest : null
}

/** The part of a stream that a change must not lose. */
class Flow {
  private readonly queues: readonly AnyQueue[]
  /** A close sends the end of the data by itself, and discards what was received. */
  private readonly types: readonly number[]
  private readonly keeper: ModuleKeeper | null
  private readonly inHand: Mblk | null
  private readonly inHandBytes: number

  /** @param isEnding - only the data in the direction of `q` counts */
  constructor(q: AnyQueue, isEnding: boolean) {
    this.queues = isEnding ? [q] : [q, q.other]
    this.types = isEnding ? [M_DATA] : [M_DATA, M_PROTO]
    this.keeper = q.keeper
    this.inHand = inHand(q.keeper)
    this.inHandBytes =
      this.inHand !== null && this.types.includes(this.inHand.type) ? keptSize(this.inHand) : 0
  }

  get queuedBytes(): number {
    let bytes = 0
    for (const { first } of this.queues)
      for (let mp = first; mp !== null; mp = mp.next)
        if (this.types.includes(mp.type)) bytes += mp.queuedBytes
    return bytes
  }

  private get balances(): number[] {
    return this.queues.flatMap(q => this.types.map(type => this.keeper?.balance(q, type) ?? 0))
  }

  /** Falls whenever the module passes data on. */
  get balance(): number {
    return this.balances.reduce((sum, bytes) => sum + bytes, 0)
  }

  get owedBytes(): number {
    const bytes = this.balances.reduce((sum, one) => sum + Math.max(0, one), 0)
    return Math.max(0, bytes - this.inHandBytes)
  }

  /** As {@link owedBytes}, but also for a module that has added bytes. Too unsure for more than a warning. */
  get missingBytes(): number {
    const bytes = this.queues.reduce((sum, q) => sum + (this.keeper?.missingBytes(q) ?? 0), 0)
    return Math.max(this.owedBytes, bytes - this.inHandBytes)
  }

  /**
   * Bytes of the stream that a user's module keeps as messages outside its queues. Messages that it has made itself
   * count only if they are exactly the missing bytes, since they may as well be a history or a template.
   */
  get keptBytes(): number {
    const { keeper, queues, types } = this
    if (keeper === null) return 0
    const missing = this.owedBytes - this.queuedBytes
    const { arena, leaks } = keeper.queue.stream.runtime
    if (missing <= 0 && !leaks.isNeeded) return 0
    let [arrived, made] = [0, 0]
    for (const mp of arena.keptMessages()) {
      if (mp.keeper !== keeper || mp.queued || mp === this.inHand || !types.includes(mp.type)) continue
      if (queues.includes(mp.at as AnyQueue)) arrived += keptSize(mp)
      else if (mp.at === keeper || mp.at?.isProgram) made += keptSize(mp)
    }
    return arrived + made === missing ? missing : arrived
  }

  /** Bytes that went into a user's module, and are nowhere to be seen. It has dropped them, or has them in a buffer. */
  get hiddenBytes(): number {
    const missing = this.owedBytes - this.queuedBytes
    return missing <= 0 ? 0 : Math.max(0, missing - this.keptBytes)
  }
}

/** Bytes of a connection that an instance keeps as messages outside its queues. */
export const keptBytes = (read: AnyQueue): number => new Flow(read, false).keptBytes

/** Bytes of a connection that an instance has yet to pass on. Hidden bytes count while it waits for a timer. */
export function heldBytes(read: AnyQueue): number {
  const flow = new Flow(read, false)
  return flow.queuedBytes + flow.keptBytes + (read.keeper?.awaitsTimer ? flow.hiddenBytes : 0)
}

/** Bytes of a connection that a user's module has yet to pass on in the direction of `q`, on the queue and elsewhere. */
export function pendingBytes(q: AnyQueue): { readonly queued: number; readonly kept: number } {
  const flow = new Flow(q, true)
  // If all bytes have passed, the rest is a copy.
  return flow.balance === 0 ? { queued: 0, kept: 0 } : { queued: flow.queuedBytes, kept: flow.keptBytes }
}

const NO_LOSS = (): boolean => false

/** The stacks on which each version of a module has had its warning, for written and for received data. */
const warned = [0, 1].map(() => new WeakMap<AnyModule, WeakSet<object>>())

function warnOfMissing({ stream, holderName }: AnyQueue, bytes: number, when: string, remedy: string): void {
  if (bytes <= 0) return
  const text = `${holderName} had not passed on ${bytes} bytes ${when}. If it kept them in a buffer, they are lost`
  stream.runtime.event('warn', 'stream.bytes-missing', `${text}${remedy}`)
}

/** Many modules send fewer bytes than they get, and must not cause a warning for each connection. */
export function warnAtEnd(q: AnyQueue, bytes: number): void {
  const versions = warned[Number(q.isRead)]!
  const { runtime } = q.stream
  if (bytes <= 0 || versions.get(q.info)?.has(runtime)) return
  versions.set(q.info, (versions.get(q.info) ?? new WeakSet()).add(runtime))
  const remedy = ': pass them on before an M_PROTO, and in "close". Further connections get no warning'
  warnOfMissing(q, bytes, `when the ${q.isRead ? 'received' : 'written'} data ended`, remedy)
}

/** A connection module reports the bytes that its state may hold. This layer cannot import its type. */
function warnOfState(read: AnyQueue): void {
  if ((read.info as { kind?: string }).kind !== 'connection') return
  const remedy = ': leave bytes unconsumed until you can send them'
  warnOfMissing(read, read.state?.missingBytes ?? 0, 'when it was closed', remedy)
}

/**
 * Call it before an instance is closed, or before its settings change.
 * @param change - `close` if the whole stream closes
 * @returns a function for afterwards, which says whether bytes of a connection were lost
 */
export function watchLoss(read: AnyQueue, change: 'pop' | 'reload' | 'close' | 'set'): () => boolean {
  const { keeper, stream, info } = read
  // Built-in modules frame their data, so the peer notices if a close cuts it short.
  if (!isByteStream(stream) || (change === 'close' && keeper === null)) return NO_LOSS
  const flow = change === 'close' ? new Flow(read.other, true) : new Flow(read, false)
  if (keeper === null)
    return () => {
      if (change === 'set') return false
      warnOfState(read)
      return flow.queuedBytes > 0
    }
  const [owed, balance] = [flow.owedBytes, flow.balance]
  const held = change === 'pop' ? heldBytes(read) : flow.queuedBytes + flow.keptBytes
  const isRoutine = change === 'close' && !keeper.awaitsTimer
  const remedy =
    change === 'reload' && info.handOver ? ', unless "handOver" returned them' : ': pass them on in "close"'
  return () => {
    if (change !== 'set' && flow.queuedBytes > 0) return true
    const gone = change === 'set' && held > 0 ? held - flow.queuedBytes - flow.keptBytes : held
    const sent = owed - flow.owedBytes
    // A module that converts data may send more or fewer bytes than it held.
    if (gone > 0 && (held === owed ? sent < gone : flow.balance === balance)) return true
    if (isRoutine) warnAtEnd(read.other, flow.missingBytes)
    else if (change !== 'set') warnOfMissing(read, flow.missingBytes, 'when it was closed', remedy)
    return false
  }
}
