/**
 * Finds how much of a connection's data a module holds, and whether a change of the plumbing has lost any.
 *
 * A module *owes* the bytes that it has received and not sent. They are *queued*, *kept* as messages elsewhere, or
 * *hidden*. Hidden bytes are in a buffer of the module's, or were dropped on purpose. Both look the same from outside, so
 * they count as held only while a timer of the module is armed. Otherwise they cause a warning.
 */

import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA, M_PROTO } from '../streams/mblk/types.ts'
import type { AnyModule, AnyQueue } from '../streams/module.ts'
import { converterOf } from './converter.ts'
import { isByteStream } from './drain.ts'
import type { ModuleSupervisor } from './module-supervisor.ts'

/** Bytes of a user's chain, as far as it is intact. */
function intactChainBytes(mp: Mblk): number {
  const seen = new Set<Mblk>()
  for (let bp: Mblk | null = mp; bp?.live && bp.keeper === mp.keeper && !seen.has(bp); bp = bp.cont)
    seen.add(bp)
  return [...seen].reduce((sum, { rptr, wptr }) => sum + wptr - rptr, 0)
}

/** The message that a module is working on, if the module itself makes the change. It can still pass that one on. */
function currentMessage(supervisor: ModuleSupervisor | null): Mblk | null {
  if (supervisor === null || supervisor.queue.stream.runtime.arena.running !== supervisor) return null
  const { latest } = supervisor
  return latest?.live && latest.keeper === supervisor && !latest.queued && latest.type <= M_PROTO
    ? latest
    : null
}

/** The part of a stream that a change must not lose. */
class Flow {
  private readonly queues: readonly AnyQueue[]
  /** A close sends the end of the data by itself, and discards what was received. */
  private readonly types: readonly number[]
  private readonly supervisor: ModuleSupervisor | null
  private readonly current: Mblk | null
  private readonly currentBytes: number

  /** @param isEnding - only the data in the direction of `q` counts */
  constructor(q: AnyQueue, isEnding: boolean) {
    this.queues = isEnding ? [q] : [q, q.other]
    this.types = isEnding ? [M_DATA] : [M_DATA, M_PROTO]
    this.supervisor = q.keeper as ModuleSupervisor | null
    this.current = currentMessage(this.supervisor)
    this.currentBytes =
      this.current !== null && this.types.includes(this.current.type) ? intactChainBytes(this.current) : 0
  }

  get queuedBytes(): number {
    let bytes = 0
    for (const { first } of this.queues)
      for (let mp = first; mp !== null; mp = mp.next)
        if (this.types.includes(mp.type)) bytes += mp.queuedBytes
    return bytes
  }

  private get balances(): number[] {
    return this.queues.flatMap(q => this.types.map(type => this.supervisor?.balance(q, type) ?? 0))
  }

  /** Bytes received less bytes sent. It falls whenever the module passes data on. */
  get balance(): number {
    return this.balances.reduce((sum, bytes) => sum + bytes, 0)
  }

  /** A surplus in one direction, or of one type, does not make up for a debt in another. */
  get owedBytes(): number {
    const bytes = this.balances.reduce((sum, one) => sum + Math.max(0, one), 0)
    return Math.max(0, bytes - this.currentBytes)
  }

  /** As {@link owedBytes}, but also for a module that has added bytes. Too unsure for more than a warning. */
  get missingBytes(): number {
    const bytes = this.queues.reduce((sum, q) => sum + (this.supervisor?.missingBytes(q) ?? 0), 0)
    return Math.max(this.owedBytes, bytes - this.currentBytes)
  }

  /**
   * Bytes of the stream that a user's module keeps as messages outside its queues. Messages that it has made itself
   * count only if they are exactly the missing bytes, since they may as well be a history or a template.
   */
  get keptBytes(): number {
    const { supervisor, queues, types } = this
    if (supervisor === null) return 0
    const missing = this.owedBytes - this.queuedBytes
    const { arena, leaks } = supervisor.queue.stream.runtime
    if (missing <= 0 && !leaks.isNeeded) return 0
    let [arrived, allocated] = [0, 0]
    for (const mp of arena.keptMessages()) {
      if (mp.keeper !== supervisor || mp.queued || mp === this.current || !types.includes(mp.type)) continue
      if (queues.includes(mp.at as AnyQueue)) arrived += intactChainBytes(mp)
      else if (mp.at === supervisor || mp.at?.isProgram) allocated += intactChainBytes(mp)
    }
    return arrived + allocated === missing ? missing : arrived
  }

  /** Bytes that the module certainly has. */
  get visibleBytes(): number {
    return this.queuedBytes + this.keptBytes
  }

  /** The visible bytes, and the hidden ones too while the module waits for a timer. */
  get heldBytes(): number {
    return Math.max(this.visibleBytes, this.supervisor?.awaitsTimer ? this.owedBytes : 0)
  }
}

/** Bytes of a connection that an instance keeps as messages outside its queues. */
export const retainedBytes = (read: AnyQueue): number => new Flow(read, false).keptBytes

/** Bytes of a connection that an instance has yet to pass on. */
export const heldBytes = (read: AnyQueue): number => new Flow(read, false).heldBytes

/** Bytes of a connection that a user's module has yet to pass on in the direction of `q`, on the queue and elsewhere. */
export function pendingBytes(q: AnyQueue): { readonly queued: number; readonly kept: number } {
  const flow = new Flow(q, true)
  // If all bytes have passed, the rest is a copy.
  return flow.balance === 0 ? { queued: 0, kept: 0 } : { queued: flow.queuedBytes, kept: flow.keptBytes }
}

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

/** A connection module reports the bytes that its state may hold. */
function warnOfState(read: AnyQueue): void {
  const remedy = ': leave bytes unconsumed until you can send them'
  warnOfMissing(read, converterOf(read)?.missingBytes ?? 0, 'when it was closed', remedy)
}

/** Called after a change. @returns true if bytes of the connection were lost */
type LossCheck = () => boolean

const NO_LOSS: LossCheck = () => false

/**
 * Watches a module that holds `held` bytes.
 * @returns a function that says whether the module has since passed on `bytes` of them
 */
function watchSending(flow: Flow, held: number): (bytes: number) => boolean {
  const { owedBytes, balance } = flow
  // The module holds just what it owes, so it keeps the size of its data, and each byte can be counted.
  if (held === owedBytes) return bytes => owedBytes - flow.owedBytes >= bytes
  // A module that changes the size may send any number of bytes in their place, but not none.
  return () => flow.balance !== balance
}

/** A `close` must leave the queues empty, and pass on what the module held. @param warn - of hidden bytes */
function watchClose(flow: Flow, held: number, warn: (bytes: number) => void): LossCheck {
  const hasSent = watchSending(flow, held)
  return () => {
    if (flow.queuedBytes > 0 || (held > 0 && !hasSent(held))) return true
    warn(flow.missingBytes)
    return false
  }
}

/** The instance goes on after `configure`, so it must pass on only what it no longer has. */
function watchConfigure(flow: Flow): LossCheck {
  const held = flow.visibleBytes
  if (held === 0) return NO_LOSS
  const hasSent = watchSending(flow, held)
  return () => {
    const releasedBytes = held - flow.visibleBytes
    return releasedBytes > 0 && !hasSent(releasedBytes)
  }
}

/** Built-in code has no account, so only its queues tell. */
function watchBuiltIn(read: AnyQueue): LossCheck {
  const flow = new Flow(read, false)
  return () => {
    warnOfState(read)
    return flow.queuedBytes > 0
  }
}

/**
 * Call it before an instance is closed, or before its settings change.
 * @param change - `close` if the whole stream closes
 */
export function watchLoss(read: AnyQueue, change: 'pop' | 'reload' | 'close' | 'set'): LossCheck {
  const { keeper, stream, info } = read
  if (!isByteStream(stream)) return NO_LOSS
  // Built-in modules frame their data, so the peer notices if a close cuts it short.
  if (keeper === null) return change === 'pop' || change === 'reload' ? watchBuiltIn(read) : NO_LOSS
  const flow = change === 'close' ? new Flow(read.other, true) : new Flow(read, false)
  const isHandedOver = change === 'reload' && info.handOver
  const remedy = isHandedOver ? ', unless "handOver" returned them' : ': pass them on in "close"'
  const warn = (bytes: number): void => warnOfMissing(read, bytes, 'when it was closed', remedy)
  const warnOnce = (bytes: number): void => warnAtEnd(read.other, bytes)
  switch (change) {
    case 'set':
      return watchConfigure(flow)
    case 'pop':
      return watchClose(flow, flow.heldBytes, warn)
    case 'reload':
      // The new version may have got the hidden bytes from `handOver`.
      return watchClose(flow, flow.visibleBytes, warn)
    case 'close':
      return watchClose(flow, flow.visibleBytes, keeper.awaitsTimer ? warn : warnOnce)
  }
}
