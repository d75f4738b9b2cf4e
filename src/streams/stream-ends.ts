/**
 * The two queue pairs that every stream has: the head's and the driver's. They are half of the memory of a connection,
 * so an idle stream may rest: it gives them to a `QueuePool`, and takes others when it needs them. A stream whose
 * queues were handed out by {@link StreamEnds.top} or {@link StreamEnds.bottom} never rests, so modules, multiplexors and
 * programs see none of this.
 */
import type { AnyDriver, AnyQueue } from './module.ts'
import { makePair, type Queue } from './queue.ts'
import type { Runtime } from './runtime.ts'
import type { Stream } from './stream.ts'
import { Head, headInfo } from './stream-head.ts'

/** The part of a `QueuePool` that its streams use. */
export interface QueueLender {
  /** High-water and low-water mark of the heads' read queues, in bytes. */
  readonly headBytes: number
  /** Registers a stream that has queues. */
  add(stream: StreamEnds): void
  remove(stream: StreamEnds): void
  /** @returns the head's read queue of a spare set of queues, if there is one */
  takeSpare(): Queue<Head> | undefined
}

export abstract class StreamEnds {
  readonly runtime: Runtime
  readonly driver: AnyDriver
  protected readonly head = new Head()
  /** The read queues of both ends; null while the stream rests. */
  private headQueue: Queue<Head> | null = null
  private driverQueue: AnyQueue | null = null
  /** The driver's state while no queue holds it. */
  private restingState: unknown = undefined
  /** The pool that may take the queues; null if the stream keeps them. */
  private pool: QueueLender | null = null
  /** Index in the pool's list of streams that have queues. Managed by the pool. */
  poolIndex = 0

  protected constructor(runtime: Runtime, driver: AnyDriver) {
    this.runtime = runtime
    this.driver = driver
    this.makeQueues()
  }

  /** This object as a {@link Stream}, the only concrete subclass. Queues refer to it by that type. */
  protected get self(): Stream {
    return this as unknown as Stream
  }

  /** Read queue of the head (of the multiplexor's lower side, while linked). The stream keeps its queues from now on. */
  get top(): Queue<Head> {
    if (this.pool !== null) this.keepQueues()
    return this.headQueue!
  }

  /** Read queue of the driver. The stream keeps its queues from now on. */
  get bottom(): AnyQueue {
    if (this.pool !== null) this.keepQueues()
    return this.driverQueue!
  }

  /** As {@link top}, but the stream may still rest. Never store the result: in a later turn it may be another stream's. */
  get topNow(): Queue<Head> {
    if (this.headQueue === null) this.wake()
    return this.headQueue!
  }

  /** As {@link topNow}, for the driver. */
  get bottomNow(): AnyQueue {
    if (this.driverQueue === null) this.wake()
    return this.driverQueue!
  }

  /** The result of the driver's `open`. Reading it wakes no stream. */
  get driverState(): unknown {
    return this.driverQueue === null ? this.restingState : this.driverQueue.state
  }

  /** True while the stream has no queues, and so no message and no module. */
  get isResting(): boolean {
    return this.headQueue === null
  }

  /** Lets the stream rest when it is idle. For the `open` of a driver that stores no queue. */
  shareQueues(pool: QueueLender): void {
    this.pool = pool
    this.headQueue!.hiwat = this.headQueue!.lowat = pool.headBytes
    pool.add(this)
  }

  /** Ends {@link shareQueues}, so that the queues may be stored. */
  keepQueues(): void {
    if (this.headQueue === null) this.wake()
    this.pool?.remove(this)
    this.pool = null
  }

  /**
   * Gives up the queues if they are idle. Only for the pool, and only while no procedure runs.
   * @returns the head's read queue, which leads to the other three; null if the stream needs them
   */
  rest(): Queue<Head> | null {
    const top = this.headQueue!
    const bottom = this.driverQueue!
    if (!isIdle(top) || !isIdle(top.other) || !isIdle(bottom) || !isIdle(bottom.other)) return null
    this.restingState = bottom.state
    this.headQueue = this.driverQueue = null
    // Spare queues must not keep a connection alive that has closed since.
    assign(top, null as never, null)
    assign(bottom, null as never, null)
    return top
  }

  private wake(): void {
    const pool = this.pool!
    const top = pool.takeSpare()
    if (top === undefined) this.makeQueues()
    else {
      this.headQueue = top
      this.driverQueue = top.other.next!.other
      assign(top, this.self, this.head)
      assign(this.driverQueue, this.self, this.restingState)
    }
    this.shareQueues(pool)
  }

  private makeQueues(): void {
    const top = makePair<Head>(this.self, headInfo, this.head)
    const bottom = makePair<unknown>(this.self, this.driver, this.restingState)
    this.headQueue = top
    this.driverQueue = bottom
    bottom.next = top
    top.other.next = bottom.other
    this.shortCuts()
  }

  /** Recomputes the flow control shortcuts. */
  protected shortCuts(): void {
    shortCutsFrom(this.driverQueue!)
    shortCutsFrom(this.headQueue!.other)
  }
}

function isIdle(q: AnyQueue): boolean {
  if (q.first !== null || q.deferredFirst !== null || q.bands !== null) return false
  return !(q.enabled || q.full || q.wantsWriter || q.quiet)
}

/** Gives an empty pair of queues to a stream. */
function assign(read: AnyQueue, stream: Stream, state: unknown): void {
  const write = read.other
  read.stream = write.stream = stream
  read.state = write.state = state
  read.wantsReader = write.wantsReader = true
}

/** Computes `forward` and `back` for every queue, starting from one end of a stream. */
function shortCutsFrom(start: AnyQueue): void {
  let back: AnyQueue | null = null
  let first = start
  for (let q: AnyQueue | null = start; q !== null; q = q.next) {
    q.back = back
    if (q.service === null && q.next !== null) continue
    for (let each = first; each !== q; each = each.next!) each.forward = q
    q.forward = q
    if (q.next !== null) first = q.next
    if (q.service !== null) back = q
  }
}
