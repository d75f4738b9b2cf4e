/**
 * The structure of a stream, and changes to it while messages flow: push, pop, insert, remove, link, unlink, and the
 * removal of a module that failed. {@link Stream} adds the program's calls.
 * @see I_PUSH, I_POP, I_LINK of streamio(7I)
 */
import { StackError } from '../base/errors.ts'
import { makeError } from './condition.ts'
import { fallenOn, forgetFallen, noteFallen, standingAbove } from './fallen.ts'
import { closeModule, dismiss, noteOptions, openedWith, retire } from './instance.ts'
import type { AnyDriver, AnyModule, AnyQueue, DriverInfo, LowerInfo } from './module.ts'
import { isDriver } from './module.ts'
import { put } from './putnext.ts'
import { FLUSHALL, flushq, getq, makePair, putq, qenable } from './queue.ts'
import type { Runtime } from './runtime.ts'
import type { Stream } from './stream.ts'
import { StreamEnds } from './stream-ends.ts'
import { headInfo } from './stream-head.ts'

export { retire } from './instance.ts'

/** Maximum modules per stream. */
export const MODULES_MAX = 24
const NAME_SEPARATOR = '#'
const TAKEN_OFF =
  'threw and was taken off; what it had in hand is lost, and a TCP connection that it stood on is reset'

const NO_LINKS: ReadonlyMap<number, Stream> = new Map()

interface Link {
  readonly lower: Plumbing
  readonly queue: AnyQueue
}

/** Head, modules and driver of one stream. */
export abstract class Plumbing extends StreamEnds {
  private readonly givenName: string | null
  /** The multiplexor's lower side that took the head's place, if any. */
  protected lowerInfo: LowerInfo<unknown> | null = null
  /** The streams linked below, by number; null until the first is linked. */
  protected links: Map<number, Link> | null = null
  private nextLink = 1
  protected closed = false

  protected constructor(runtime: Runtime, driver: AnyDriver, name: string | null, options: unknown) {
    super(runtime, driver)
    this.givenName = name
    const bottom = this.bottomNow
    try {
      setState(bottom, driver.open(bottom, options))
    } catch (error) {
      this.closed = true
      retire(this.bottom)
      retire(this.top)
      throw error
    }
  }

  /** The stream's name, for display and for plumbing commands. */
  get name(): string {
    if (this.givenName !== null) return this.givenName
    const { driver, driverState } = this
    return driver.streamName === undefined || driverState === undefined
      ? driver.name
      : driver.streamName(driverState)
  }

  /** Whether the stream was given a name when opened. Links and services are; short-lived connections are not. */
  get isNamed(): boolean {
    return this.givenName !== null
  }

  /** Names of the modules, from the top down, without head and driver; duplicates are distinguished by `#2`, `#3`. */
  get modules(): string[] {
    return this.instances().map(({ label }) => label)
  }

  /** All instances between head and driver, from the top down, with their read queues. */
  instances(): { readonly label: string; readonly queue: AnyQueue }[] {
    const found: { label: string; queue: AnyQueue }[] = []
    if (this.isResting) return found
    for (let q = this.topNow.other.next; q !== null && q !== this.bottomNow.other; q = q.next) {
      const name = q.info.name
      const same = found.filter(({ queue }) => queue.info.name === name).length
      found.push({ label: same === 0 ? name : `${name}${NAME_SEPARATOR}${same + 1}`, queue: q.other })
    }
    return found
  }

  /** The read queue of an instance by its label, `head` and the driver's name included. @throws StackError `ERR_NOT_FOUND` */
  find(label: string): AnyQueue {
    if (label === this.top.info.name) return this.top
    if (label === this.bottom.info.name) return this.bottom
    const found = this.instances().find(instance => instance.label === label)
    if (found !== undefined) return found.queue
    const hint = `on ${this.name}: ${[...this.modules, this.bottom.info.name].join(', ')}`
    throw new StackError('ERR_NOT_FOUND', `no module "${label}" on stream ${this.name}`, { hint })
  }

  /** Puts a module right below the head. @see I_PUSH of streamio(7I) */
  push(module: string | AnyModule, options?: unknown): void {
    this.insert(module, options, this.top)
  }

  /**
   * Inserts a module directly below `above`, a read queue of this stream, while messages keep flowing.
   * @throws StackError if the module's `open` throws; the stream is unchanged then
   */
  insert(module: string | AnyModule, options: unknown, above: AnyQueue): void {
    this.mustBeOpen()
    const info = typeof module === 'string' ? this.runtime.registry.find(module) : module
    if (isDriver(info))
      throw new StackError('ERR_PLUMBING', `${info.name} is a driver, not a module: open it`)
    if (above.stream !== this.self || above.removed || !above.isRead || above === this.bottom)
      throw new StackError('ERR_PLUMBING', `there is no room below ${above.holderName} on ${this.name}`)
    if (this.instances().length >= MODULES_MAX) {
      throw new StackError(
        'ERR_PLUMBING',
        `stream ${this.name} has ${MODULES_MAX} modules, which is the limit`,
      )
    }
    const read = makePair<unknown>(this.self, info, undefined)
    // Set the new pair's outgoing links before its incoming ones, so that `open` may send (qprocson in STREAMS).
    read.next = above
    read.other.next = above.other.next
    try {
      setState(read, info.open(read, options))
    } catch (error) {
      retire(read)
      throw error
    }
    noteOptions(read, options)
    forgetFallen(this.self, one => one.info.name === info.name)
    this.place(read, above.other.next!.other, above)
    this.plumbingChanged()
  }

  private place(read: AnyQueue, below: AnyQueue, above: AnyQueue): void {
    this.join(below, read)
    this.join(read, above)
    // Wake the queues that feed the new module. They may be waiting for a full queue beyond it, which would now
    // back-enable the new module instead of them.
    for (const q of [read, read.other]) if (q.back !== null) qenable(q.back)
  }

  /**
   * Opens a new version of a module to replace an instance, with that instance's options. Nothing changes until
   * {@link takeOver}.
   * @param old - the instance's read queue; an instance that threw has no state to hand over
   * @throws StackError if `open` throws
   */
  openSuccessor(old: AnyQueue, info: AnyModule): AnyQueue {
    this.drain(old)
    this.drain(old.other)
    const read = makePair<unknown>(this.self, info, undefined)
    read.next = standingAbove(old)
    read.other.next = old.removed ? read.next.other.next : old.other.next
    try {
      const options = openedWith(old)
      setState(read, info.open(read, options, old.removed ? undefined : old.info.handOver?.(old)))
      noteOptions(read, options)
      return read
    } catch (error) {
      retire(read)
      throw error
    }
  }

  /**
   * Replaces the instance `old` with its successor, and closes `old`. Messages on the old queues go to the successor.
   */
  takeOver(old: AnyQueue, read: AnyQueue): void {
    const hasFallen = fallenOn(this.self).includes(old)
    if (old.removed && !hasFallen) return dismiss(read)
    const above = standingAbove(old)
    this.place(read, (hasFallen ? above : old).other.next!.other, above)
    for (const [from, to] of [
      [old, read],
      [old.other, read.other],
    ] as const) {
      from.removed = true
      for (let mp = getq(from); mp !== null; mp = getq(from)) {
        if (to.service === null) put(to, mp)
        else putq(to, mp)
      }
      // Messages still on their way to the old instance are forwarded.
      from.next = to
    }
    if (hasFallen) forgetFallen(this.self, one => one === old)
    else closeModule(old)
    this.plumbingChanged()
  }

  /** Takes the topmost module off. @see I_POP of streamio(7I) @throws StackError `ERR_PLUMBING` if there is none */
  pop(): void {
    const topmost = this.instances()[0]
    if (topmost === undefined)
      throw new StackError('ERR_PLUMBING', `stream ${this.name} has no module to pop`)
    this.remove(topmost.queue)
  }

  /**
   * Removes a module from any position. Its service procedures first pass on what they can; messages still queued are
   * then freed and counted. Does nothing if the module was already removed.
   */
  remove(q: AnyQueue): void {
    const read = q.isRead ? q : q.other
    if (read === this.top || read === this.bottom)
      throw new StackError('ERR_PLUMBING', `${q.info.name} is an end of the stream: it cannot be popped`)
    this.drain(read)
    this.drain(read.other)
    if (read.removed) return
    this.detach(read)
    this.plumbingChanged()
  }

  private drain(q: AnyQueue): void {
    if (q.service === null || q.first === null || q.removed) return
    try {
      q.service(q)
    } catch (error) {
      this.runtime.event('error', 'stream.module-fault', `${q.holderName} while popped: ${String(error)}`)
    }
  }

  private detach(read: AnyQueue): void {
    const below = read.other.next!.other
    this.join(below, read.next!)
    for (const q of [read, read.other]) q.removed = true
    closeModule(read)
    for (const q of [read, read.other]) {
      for (let mp = q.first; mp !== null; mp = mp.next) this.runtime.counters['messages-flushed-by-pop']++
      flushq(q, FLUSHALL)
      // Wake a queue that was waiting for the removed one.
      if (q.back !== null) qenable(q.back)
    }
  }

  /** Joins two instances, given by their read queues, and recomputes the flow control shortcuts. */
  private join(below: AnyQueue, above: AnyQueue): void {
    below.next = above
    above.other.next = below.other
    this.shortCuts()
  }

  private plumbingChanged(): void {
    this.lowerInfo?.changed?.(this.top as AnyQueue)
  }

  /**
   * Handles an exception from a procedure on this stream. A module is removed, and the head is notified. A driver
   * cannot be removed, so the head is only notified. A fault in a head or in a multiplexor's lower side goes to the
   * runtime's listener. The module's messages are lost, which leaves a hole in a byte stream, so TCP resets the
   * affected connection.
   */
  moduleFault(q: AnyQueue, error: unknown): void {
    const read = q.isRead ? q : q.other
    const isTakenOff = read !== this.top && read !== this.bottom
    const text = `module ${q.info.name} failed: ${error instanceof Error ? error.message : String(error)}`
    this.runtime.counters['module-faults']++
    this.runtime.event(
      'error',
      'stream.module-fault',
      `${q.holderName}${isTakenOff ? ` ${TAKEN_OFF}` : ''}: ${error instanceof Error ? (error.stack ?? text) : text}`,
    )
    // Do not notify the queue that just failed: it would fail again.
    if (q.removed || this.closed || read === this.top) return
    const above = read.next!
    if (isTakenOff) {
      this.runtime.siblings?.onFault(read)
      this.detach(read)
      noteFallen(read)
      this.runtime.reclaimLater(read)
      this.plumbingChanged()
    }
    const mp = makeError(this.runtime.arena, 'ERR_MODULE_FAULT', text)
    if (mp !== null) put(above, mp)
  }

  /**
   * Links a stream below this one's multiplexor. The lower stream's head gives way to the multiplexor's lower side
   * until `unlink`.
   * @returns the number to unlink with
   * @see I_LINK of streamio(7I)
   */
  link(lower: Stream, options?: unknown): number {
    this.mustBeOpen()
    const below: Plumbing = lower
    below.mustBeOpen()
    const info = (this.bottom.info as DriverInfo).lower
    if (info === undefined)
      throw new StackError(
        'ERR_PLUMBING',
        `${this.bottom.info.name} is not a multiplexor: nothing can be linked below it`,
      )
    if (below === this) throw new StackError('ERR_PLUMBING', 'a stream cannot be linked below itself')
    if (below.lowerInfo !== null)
      throw new StackError('ERR_BUSY', `stream ${lower.name} is linked below a multiplexor already`)
    const q = below.top as AnyQueue
    below.become(info)
    try {
      setState(q, info.link(this.bottom, q, options))
    } catch (error) {
      below.become(null)
      throw error
    }
    const id = this.nextLink++
    this.links ??= new Map()
    this.links.set(id, { lower, queue: q })
    info.changed?.(q)
    // Pass the messages queued at the head to the multiplexor. Limit the loop to their current count, since it may
    // queue them again.
    for (let left = q.zero.messages; left > 0 && q.first !== null; left--) put(q, getq(q)!)
    return id
  }

  /** @see I_UNLINK of streamio(7I) @throws StackError `ERR_NOT_FOUND` */
  unlink(id: number): void {
    const link = this.links?.get(id)
    if (link === undefined) throw new StackError('ERR_NOT_FOUND', `stream ${this.name} has no link ${id}`)
    this.links!.delete(id)
    const info = link.lower.lowerInfo
    try {
      info?.unlink(link.queue)
    } finally {
      link.lower.become(null)
    }
  }

  /** The streams linked below, by number. */
  get linked(): ReadonlyMap<number, Stream> {
    if (this.links === null) return NO_LINKS
    return new Map([...this.links].map(([id, link]) => [id, link.lower.self]))
  }

  /** Gives the head's queue pair the procedures of a multiplexor's lower side, or restores its own. */
  private become(info: LowerInfo<unknown> | null): void {
    const q = this.top as AnyQueue
    if (info === null) {
      flushq(q, FLUSHALL)
      flushq(q.other, FLUSHALL)
    }
    this.lowerInfo = info
    const side = info ?? headInfo
    for (const each of [q, q.other]) {
      const { put, service } = each.isRead ? side.read : side.write
      each.put = put as AnyQueue['put']
      each.service = (service as AnyQueue['service']) ?? null
      each.hiwat = side.hiwat
      each.lowat = side.lowat
    }
    if (info === null) setState(q, this.head)
    this.shortCuts()
  }

  /** Returns the error that explains why this stream is unusable. */
  protected downError(): StackError {
    if (this.head.error !== null) return this.head.error
    if (this.closed) return new StackError('ERR_STREAM_CLOSED', `stream ${this.name} is closed`)
    if (this.lowerInfo !== null)
      return new StackError('ERR_PLUMBING', `stream ${this.name} is linked below a multiplexor`)
    return new StackError('ERR_HANGUP', `stream ${this.name} hung up`)
  }

  protected mustBeOpen(): void {
    if (this.closed) throw this.downError()
  }
}

function setState(read: AnyQueue, state: unknown): void {
  read.state = state
  read.other.state = state
}
