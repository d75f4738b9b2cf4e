/**
 * The queue pairs of head and driver are half of the memory of a connection, so an idle stream may rest: it gives them
 * to a `QueuePool`, and takes others when it needs them. A stream whose queues were handed out by `Stream.top` or
 * `Stream.bottom` never rests, so modules, multiplexors and programs see none of this.
 */
import type { AnyQueue } from './module.ts'
import { updateShortcuts } from './plumbing.ts'
import { makePair, type Queue } from './queue.ts'
import type { Stream } from './stream.ts'
import { type Head, headInfo } from './stream-head.ts'

/** The part of a `QueuePool` that its streams use. */
export interface QueueLender {
  /** High-water and low-water mark of the heads' read queues, in bytes. */
  readonly headBytes: number
  /** Registers a stream that has queues. */
  add(stream: Stream): void
  remove(stream: Stream): void
  /** @returns the head's read queue of a spare set of queues, if there is one */
  takeSpare(): Queue<Head> | undefined
}

/** Gives a stream new queues for its head and its driver. */
export function makeEnds(stream: Stream): void {
  const top = makePair<Head>(stream, headInfo, stream.head)
  const bottom = makePair<unknown>(stream, stream.driver, stream.restingState)
  stream.headQueue = top
  stream.driverQueue = bottom
  bottom.next = top
  top.other.next = bottom.other
  updateShortcuts(stream)
}

/** See `Stream.rest`. */
export function parkStream(stream: Stream): Queue<Head> | null {
  const top = stream.headQueue!
  const bottom = stream.driverQueue!
  if (!isIdle(top) || !isIdle(top.other) || !isIdle(bottom) || !isIdle(bottom.other)) return null
  stream.restingState = bottom.state
  stream.headQueue = stream.driverQueue = null
  // Spare queues must not keep a connection alive that has closed since.
  assign(top, null as never, null)
  assign(bottom, null as never, null)
  return top
}

/** Gives a resting stream spare queues, or new ones. */
export function unparkStream(stream: Stream): void {
  const pool = stream.pool!
  const top = pool.takeSpare()
  if (top === undefined) makeEnds(stream)
  else {
    stream.headQueue = top
    stream.driverQueue = top.other.next!.other
    assign(top, stream, stream.head)
    assign(stream.driverQueue, stream, stream.restingState)
  }
  stream.shareQueues(pool)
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
