/**
 * The plain channel: a Unix stream socket. One writev(2) sends a turn's frames directly from their blocks, and one
 * readv(2) fills large blocks, which `frame-reader.ts` parses. The socket's copies are counted as `ipc-kernel`.
 */

import { payloadWatcher } from '../base/payload.ts'
import { after, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { ERRNO, errnoName } from '../host/host-error.ts'
import {
  DESC_WORDS,
  POLL_DISCONNECT,
  POLL_READABLE,
  POLL_WRITABLE,
  REGION_COUNT,
  type Shim,
  STREAM_FRAGMENT_MAX,
} from '../host/shim.ts'
import { allocb, freeb, freemsg } from '../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import type { Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { qenable } from '../streams/queue.ts'
import type { Runtime } from '../streams/runtime.ts'
import {
  CHANNEL_HIWAT,
  CHANNEL_LOWAT,
  type Channel,
  type ChannelEnd,
  type ChannelUser,
  makeChannelCounters,
  TEXT_HIWAT,
  TEXT_LOWAT,
  WAITING_FRAMES_MAX,
} from './channel.ts'
import { FrameQueue } from './frame-queue.ts'
import { IpcFrameReader } from './frame-reader.ts'
import { HEADER_BYTES } from './protocol.ts'

/** Blocks per read, matching a socket's default buffer size. */
const READ_BLOCKS = 3
/** Maximum bytes read before yielding to other work. */
const READ_TURN_BYTES = 1024 * 1024
/** Maximum frames per write, so that their headers fit in one block. */
const WRITE_FRAMES = FRAME_BLOCK_BYTES / HEADER_BYTES
/** Word index of the fragments in the descriptor array. */
const FRAGMENTS_AT = DESC_WORDS
/** Most service calls for which frames without a body wait while other queues have work. */
const DEFERRALS_MAX = 4
const RETRY = milliseconds(5)

/** Services that a channel needs from its process. */
interface ChannelContext {
  readonly shim: Shim
  /** The shim's number of the runtime's arena. */
  readonly arenaId: number
  readonly runtime: Runtime
  /** Runs the run queue now. */
  readonly run: () => void
}

export class SocketChannel implements Channel {
  readonly counters = makeChannelCounters()
  private readonly shim: Shim
  private readonly runtime: Runtime
  private readonly run: () => void
  private readonly q: AnyQueue
  /** Receives the channel's events: the port, or a mapped channel once its rings exist. */
  user: ChannelUser
  private readonly port: number
  private readonly desc = new Int32Array(DESC_WORDS + 3 * STREAM_FRAGMENT_MAX)
  private readonly queue = new FrameQueue()
  private readonly reader: IpcFrameReader
  private readonly retry: Timer
  private readonly blocks: UniqueMblk[] = []
  /** Where the next byte goes in the first block. */
  private fill = 0
  /** The headers of one write. */
  private readonly headers: UniqueMblk
  /** Bytes of the first frame that were written. */
  private sent = 0
  /** Service calls for which the queued frames have waited. */
  private deferrals = 0
  private closed = false
  private readable = false
  /** The socket's send buffer is full. */
  private blocked = false
  /** No memory to read into. */
  private starved = false
  private paused = false
  /** The other process has finished sending. Its remaining data is read to the end, even if reading is paused. */
  private hasPeerFinished = false
  /** The other process closed its end. Nothing more can be sent, and polling no longer reports its remaining data. */
  private isPeerClosed = false
  private wasFull = false
  isTruncated = false

  /**
   * @param fd - a connected socket, which the channel takes over
   * @param q - the queue whose service procedure calls {@link serve}
   */
  constructor(context: ChannelContext, fd: number, q: AnyQueue, user: ChannelUser) {
    const { shim, arenaId, runtime } = context
    this.shim = shim
    this.runtime = runtime
    this.run = context.run
    this.q = q
    this.user = user
    payloadWatcher?.carrier(fd)
    this.reader = new IpcFrameReader(runtime.arena, (stream, kind, detail, mp) => {
      this.counters['frames-in']++
      return this.user.frame(stream, kind, detail, mp) && !this.closed
    })
    this.retry = runtime.timer(q, () => this.wake())
    const headers = allocb(runtime.arena, FRAME_BLOCK_BYTES)
    const port =
      headers === null
        ? -1
        : shim.attach(fd, arenaId, this.desc, new Float64Array(1), (status, events) =>
            this.ready(status, events),
          )
    if (headers === null || port < 0) {
      if (headers !== null) freeb(headers)
      shim.fdClose(fd)
      throw new Error(
        `the socket cannot be attached (${headers === null ? 'no block left' : errnoName(-port)})`,
      )
    }
    this.headers = headers
    this.port = port
    shim.pollStart(port, POLL_READABLE)
  }

  get isFull(): boolean {
    if (this.queue.cost < CHANNEL_HIWAT) return false
    this.wasFull = true
    return true
  }

  get isTextFull(): boolean {
    if (this.queue.textBytes < TEXT_HIWAT) return false
    this.wasFull = true
    return true
  }

  get waitingBytes(): number {
    return this.queue.bytes + this.queue.count * HEADER_BYTES - this.sent
  }

  send(stream: number, kind: number, detail: number, mp: Mblk | null): void {
    if (this.closed || this.isPeerClosed) {
      if (mp !== null) freemsg(mp)
      return
    }
    this.counters['frames-out']++
    this.queue.push(stream, kind, detail, mp)
    if (!this.blocked) qenable(this.q)
  }

  private ready(status: number, events: number): void {
    if (this.closed) return
    // The other process closed with data unread. The kernel reports an error along with the last data; libuv reports it
    // once and stops polling.
    if (status < 0) this.onPeerClosed()
    else if ((events & POLL_DISCONNECT) !== 0 && !this.hasPeerFinished) {
      this.hasPeerFinished = true
      this.poll()
    }
    this.wake()
    this.run()
  }

  /** Called when the other process has closed. Only its remaining data is still processed. */
  private onPeerClosed(): void {
    this.isPeerClosed = this.hasPeerFinished = true
    this.shim.pollStop(this.port)
    this.blocked = false
    this.queue.clear()
    this.sent = 0
    this.wake()
  }

  recheck(): void {
    if (!this.closed) this.wake()
  }

  private wake(): void {
    this.readable = true
    if (this.blocked || this.starved) {
      this.blocked = this.starved = false
      this.poll()
    }
    qenable(this.q)
  }

  /** Polls for the events that the channel currently needs. */
  private poll(): void {
    if (this.isPeerClosed) return
    const reading = this.starved ? 0 : this.isPaused ? POLL_DISCONNECT : POLL_READABLE
    const events = reading | (this.blocked ? POLL_WRITABLE : 0)
    if (events === 0) this.shim.pollStop(this.port)
    else this.shim.pollStart(this.port, events)
  }

  private get isPaused(): boolean {
    return this.paused && !this.hasPeerFinished
  }

  serve(): void {
    if (this.closed) return
    if (this.readable) {
      this.readable = false
      this.readAll()
      // Defer sending until the queues that this input enabled have run and added their output.
      if (!this.closed && this.queue.count > 0 && !this.blocked) qenable(this.q)
      return
    }
    if (this.blocked) return
    // Credit alone would wake the other process for nothing, if the answers to its data are about to follow.
    const mayWait = this.queue.count > 0 && this.queue.bytes === 0 && this.deferrals < DEFERRALS_MAX
    if (mayWait && !this.runtime.scheduler.idle) {
      this.deferrals++
      qenable(this.q)
    } else {
      this.deferrals = 0
      this.writeAll()
    }
  }

  // ---- writing

  private writeAll(): void {
    const { queue, counters, runtime } = this
    const copies = runtime.arena.copies['ipc-kernel']
    while (queue.count > 0) {
      const count = this.describe()
      const written = this.shim.streamWrite(this.port, FRAGMENTS_AT, count)
      if (written < 0) {
        if (written === -ERRNO.EPIPE || written === -ERRNO.ECONNRESET) return this.onPeerClosed()
        if (written !== -ERRNO.EAGAIN) return this.end('gone')
        this.blocked = true
        this.poll()
        break
      }
      counters.writes++
      counters['bytes-out'] += written
      copies.bytes += written
      copies.calls++
      this.advance(written)
    }
    if (queue.count > WAITING_FRAMES_MAX) return this.end('overrun')
    if (this.wasFull && queue.cost < CHANNEL_LOWAT && queue.textBytes < TEXT_LOWAT) {
      this.wasFull = false
      this.user.drained()
    }
  }

  /** Fills the descriptor array with frames for one write. The last may be partial. @returns the number of fragments */
  private describe(): number {
    const { queue, headers } = this
    const { words } = this.runtime.arena
    let count = 0
    let pins = 0
    let skip = this.sent
    for (let i = 0; i < queue.count && i < WRITE_FRAMES && count < STREAM_FRAGMENT_MAX; i++) {
      const head = headers.rptr + i * HEADER_BYTES
      for (let w = 0; w < 4; w++) words[(head >> 2) + w] = queue.word(i, w)
      if (skip < HEADER_BYTES) {
        this.put(count++, 0, head + skip, HEADER_BYTES - skip)
        skip = 0
      } else skip -= HEADER_BYTES
      for (let bp = queue.bodyAt(i); bp !== null; bp = bp.cont) {
        const size = bp.wptr - bp.rptr
        if (size <= skip) {
          skip -= size
          continue
        }
        if (count === STREAM_FRAGMENT_MAX) return count
        let region = 0
        if (bp.dblk.bytes !== this.runtime.arena.bytes) {
          if (pins === REGION_COUNT - 1) return count
          region = ++pins
          this.shim.pin(this.port, region, bp.dblk.bytes)
        }
        this.put(count++, region, bp.rptr + skip, size - skip)
        skip = 0
      }
    }
    return count
  }

  private put(index: number, region: number, offset: number, length: number): void {
    const at = FRAGMENTS_AT + 3 * index
    this.desc[at] = region
    this.desc[at + 1] = offset
    this.desc[at + 2] = length
  }

  private advance(written: number): void {
    const { queue } = this
    this.sent += written
    while (queue.count > 0) {
      const size = HEADER_BYTES + queue.lengthAt(0)
      if (this.sent < size) return
      this.sent -= size
      const mp = queue.shift()
      if (mp !== null) freemsg(mp)
    }
  }

  // ---- reading

  private readAll(): void {
    const { counters, runtime } = this
    const copies = runtime.arena.copies['ipc-kernel']
    for (let left = READ_TURN_BYTES; left > 0 && !this.closed && !this.isPaused;) {
      const offered = this.prepareRead()
      if (offered === 0) return this.waitForBlocks()
      const got = this.shim.streamRead(this.port, FRAGMENTS_AT, this.blocks.length)
      if (got <= 0) {
        if (got === -ERRNO.EAGAIN && !this.isPeerClosed) return
        return this.end('gone')
      }
      counters.reads++
      counters['bytes-in'] += got
      copies.bytes += got
      copies.calls++
      this.consume(got)
      if (got < offered && !this.isPeerClosed) return
      left -= got
    }
    // Polling stops reporting data once the other end is gone, so schedule the next read ourselves.
    if (this.isPeerClosed && !this.closed) this.wake()
  }

  /** Fills the descriptor array with blocks to read into. @returns their capacity in bytes */
  private prepareRead(): number {
    const { blocks, runtime } = this
    while (blocks.length < READ_BLOCKS && runtime.arena.spares(SUPER_BLOCK_BYTES)) {
      const block = allocb(runtime.arena, SUPER_BLOCK_BYTES)
      if (block === null) break
      this.addReadBlock(block)
    }
    if (blocks.length === 0) this.addSmallReadBlock()
    let capacity = 0
    for (let i = 0; i < blocks.length; i++) {
      const { base, lim } = blocks[i]!.dblk
      const from = i === 0 ? this.fill : base
      this.put(i, 0, from, lim - from)
      capacity += lim - from
    }
    return capacity
  }

  private addReadBlock(block: UniqueMblk): void {
    if (this.blocks.length === 0) this.fill = block.dblk.base
    this.blocks.push(block)
  }

  /**
   * Reads into a small block, since programs that do not read may hold all large ones. Program data must leave the last
   * small blocks for other frames, which may free blocks or be a greeting.
   */
  private addSmallReadBlock(): void {
    const { arena } = this.runtime
    if (this.reader.isInData && !arena.spares(FRAME_BLOCK_BYTES)) return
    const block = allocb(arena, FRAME_BLOCK_BYTES)
    if (block !== null) this.addReadBlock(block)
  }

  /** Pauses reading until blocks are free. Unread data stays in the socket and blocks the sender. */
  private waitForBlocks(): void {
    this.starved = true
    this.poll()
    this.runtime.timers.arm(this.retry, after(this.runtime.clock.now(), RETRY))
  }

  private consume(got: number): void {
    const { blocks } = this
    while (got > 0) {
      const block = blocks[0]!
      const { lim } = block.dblk
      const part = Math.min(got, lim - this.fill)
      const from = this.fill
      this.fill += part
      if (!this.reader.read(block, from, from + part)) {
        if (!this.closed) this.end('malformed')
        return
      }
      got -= part
      if (this.fill < lim) continue
      blocks.shift()
      freeb(block)
      if (blocks.length > 0) this.fill = blocks[0]!.dblk.base
    }
    const [first] = blocks
    if (first === undefined || first.dblk.ref > 1) return
    // The first block is unreferenced, so reuse it from the start while it is in the cache. Free it if it is only a
    // small fallback block.
    if (first.dblk.lim - first.dblk.base < SUPER_BLOCK_BYTES) freeb(blocks.shift()!)
    if (blocks.length > 0) this.fill = blocks[0]!.dblk.base
  }

  // ---- the end

  private end(reason: ChannelEnd): void {
    if (this.closed) return
    this.release()
    this.user.down(reason)
  }

  pause(on: boolean): void {
    if (this.closed || this.paused === on) return
    this.paused = on
    this.poll()
    if (!on) this.wake()
  }

  ref(on: boolean): void {
    if (!this.closed) this.shim.portRef(this.port, on ? 1 : 0)
  }

  close(): void {
    if (this.closed) return
    if (!this.blocked && this.queue.count > 0) this.writeAll()
    if (!this.closed) this.release()
  }

  private release(): void {
    this.closed = true
    this.isTruncated = this.reader.isMidFrame
    this.runtime.timers.cancel(this.retry)
    this.shim.detach(this.port)
    this.queue.clear()
    this.reader.clear()
    for (const block of this.blocks) freeb(block)
    this.blocks.length = 0
    freeb(this.headers)
  }
}
