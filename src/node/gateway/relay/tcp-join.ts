/**
 * Joins a socket of the host to a connection of the node. Data, then a FIN, then a reset pass in that order in each
 * direction. The socket's events are edge-triggered, so flow control costs no system call.
 */
import { instant } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { ERRNO } from '../../../stack/host/host-error.ts'
import { windowRoom } from '../../../stack/inet/foreign.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { allocb, freeb } from '../../../stack/streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { FAILED, PEER_CLOSED, READABLE, type SocketWatcher, URGENT, WRITABLE } from './host-sockets.ts'
import { TcpUpload, type UploadHost } from './tcp-upload.ts'

const SMALL_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES
/** Bytes read into a large block: a super-segment at the usual MTU. */
const LARGE_BYTES = 45 * 1448
const BLOCKS_PER_READ = 4
/** Longest time for which a reset waits behind data that does not move, in µs. */
const LINGER_US = 5_000_000
/** First and longest pause between checks of a condition that has no event, in µs. */
const RETRY_US = 2_000
const RETRY_MAX_US = 256_000
const FIN_UNACKNOWLEDGED = ['FIN-WAIT-1', 'CLOSING', 'LAST-ACK']

export interface JoinHost extends UploadHost {
  readonly counters: UploadHost['counters'] & Record<'bytes-in' | 'resets' | 'no-blocks', number>
  onEnded(join: TcpJoin): void
}

export class TcpJoin implements SocketWatcher {
  /** Called once with 0 or `-errno`, when the host's connect(2) has answered. */
  onConnectResult: ((error: number) => void) | null = null
  /** A close waits for data that the server has not taken yet. */
  isAwaited = false
  inner: TcpConnection | null = null
  private readonly host: JoinHost
  private fd: number
  private upload: TcpUpload | null = null
  /** Events of the socket that still hold. */
  private events = 0
  /** Error that a call has taken from the socket, as `-errno`. */
  private error = 0
  private isBulk = false
  private hasReadAll = false
  private hasSentFin = false
  /** The inner connection is over, and all its data was taken. */
  private isInnerFinished = false
  private timer: Timer | null = null
  private retryUs = RETRY_US
  private lingerMark = Number.NaN
  private lingerUntil = 0

  constructor(host: JoinHost, fd: number) {
    this.host = host
    this.fd = fd
    // If this process dies, a FIN would make a part of the data look like the whole.
    host.sockets.calls.socketResetOnClose(fd, 1)
  }

  /** 0 if the host has all that the program sent; otherwise a number that changes while the server reads. */
  get unfinished(): number {
    if (this.onConnectResult !== null || this.hasSentFin) return 0
    return 1 + (this.inner?.bytesRead ?? 0) + this.host.sockets.calls.socketUnsent(this.fd)
  }

  /** The program's port, if it refused the connection of a client outside; otherwise 0. */
  get refusedPort(): number {
    return this.inner?.closeReason === 'refused' ? this.inner.remote.port : 0
  }

  /** Whether the program's data waits for the server to read. From then on, a reset waits behind that data. */
  awaitServer(): boolean {
    if (this.inner === null || this.hasSentFin || (this.events & FAILED) !== 0) return false
    const isCut = this.inner.closeReason !== null
    this.isAwaited =
      (this.events & WRITABLE) === 0 || (isCut && this.host.sockets.calls.socketUnsent(this.fd) > 0)
    return this.isAwaited
  }

  ready(events: number): void {
    this.events |= events
    const { onConnectResult: onAnswer } = this
    if (onAnswer === null) return this.pump()
    this.onConnectResult = null
    if ((events & FAILED) !== 0) this.error = this.host.sockets.calls.socketError(this.fd)
    // With these errors the server has accepted, and may have sent data before its reset.
    onAnswer(this.error === -ERRNO.ECONNRESET || this.error === -ERRNO.EPIPE ? 0 : this.error)
  }

  /** @param inner - owned from now on; it may still be connecting */
  begin(inner: TcpConnection): void {
    this.inner = inner
    this.upload = new TcpUpload(this.host, inner)
    inner.onReadable = inner.onConnect = inner.onWritable = inner.onEnd = () => this.pump()
    inner.onClosed = () => {
      this.isInnerFinished = true
      this.pump()
    }
    this.pump()
  }

  private pump(): void {
    const { inner } = this
    if (inner === null || this.fd < 0) return
    const hasWrittenAll = this.send(inner, this.upload!)
    while ((this.events & READABLE) !== 0 && !this.hasReadAll) if (!this.receive(inner)) break
    // A module that throws ends the join within a call.
    if (this.fd < 0) return
    const reason = inner.closeReason
    if (reason === null) {
      if ((this.events & FAILED) === 0) return
      const left = undelivered(inner)
      return this.resetAfter(this.hasReadAll && left === 0, inner.bytesWritten - left)
    }
    const isFlushed = hasWrittenAll && this.isInnerFinished
    if ((this.events & FAILED) !== 0 || (reason === 'done' && isFlushed)) this.close()
    else if (reason !== 'done') {
      const left = this.host.sockets.calls.socketUnsent(this.fd)
      const hasArrived = isFlushed && left <= 0
      if (hasArrived) this.isAwaited = false
      this.resetAfter(hasArrived, inner.bytesRead - left)
    }
  }

  /** @returns whether the host has all data that has arrived */
  private send(inner: TcpConnection, upload: TcpUpload): boolean {
    if ((this.events & (WRITABLE | FAILED)) === WRITABLE) {
      const error = upload.write(this.fd)
      if (error === 0) {
        if (inner.ended && !this.hasSentFin) this.sendFin()
        return true
      }
      if (error === -ERRNO.EAGAIN) this.events &= ~WRITABLE
      else if (error !== -ERRNO.ENOBUFS) this.fail(error)
    }
    // The data also stays after a failure: if it were discarded, all of the program's writes would succeed.
    if (!inner.stream.runtime.arena.isRoomy) upload.park()
    // Blocks may get scarce later, and a reset behind unread data is not reported.
    this.retry()
    return false
  }

  private sendFin(): void {
    const { calls } = this.host.sockets
    calls.socketShutdown(this.fd)
    calls.socketResetOnClose(this.fd, 0)
    this.hasSentFin = true
    this.isAwaited = false
  }

  /**
   * A FIN does not show whether the program has closed its socket, and the server may never close its own. A keep-alive
   * probe gets a reset once the program's kernel has forgotten the connection. The server must have all data by then.
   */
  probeIfEnded(): void {
    if (!this.hasSentFin || this.inner!.settings.keepAlive) return
    if (this.host.sockets.calls.socketUnsent(this.fd) === 0) this.inner!.set({ keepAlive: true })
  }

  private fail(error: number): void {
    this.error ||= error
    this.events |= FAILED | READABLE
  }

  /** Reads once, at most as much as the program's window takes. @returns whether it passed data on */
  private receive(inner: TcpConnection): boolean {
    const { sockets, counters } = this.host
    const { arena } = inner.stream.runtime
    const windowBytes = inner.closeReason === null ? windowRoom(inner.stream) : 0
    if (windowBytes === 0) return false
    const each = Math.min(windowBytes, this.isBulk && arena.spares(LARGE_BYTES) ? LARGE_BYTES : SMALL_BYTES)
    const wanted = this.isBulk ? Math.min(BLOCKS_PER_READ, (windowBytes / each) | 0) : 1
    let count = 0
    for (; count < wanted && arena.spares(each + HEADROOM_BYTES); count++) {
      offered[count] = allocb(arena, each, HEADROOM_BYTES)
      sockets.offer(count, offered[count]!, each)
    }
    if (count === 0) {
      counters['no-blocks']++
      this.retry()
      return false
    }
    const got = sockets.read(this.fd, count)
    const mp = takeFilled(count, each, got)
    if (mp === null) {
      if (got === -ERRNO.EAGAIN) this.events &= ~READABLE
      else this.readEnded(inner, got)
      return false
    }
    // A short read has emptied the socket, unless it stopped at an end or at urgent data.
    if (got < count * each && (this.events & (PEER_CLOSED | FAILED | URGENT)) === 0) this.events &= ~READABLE
    this.isBulk = got >= Math.min(each, SMALL_BYTES)
    counters['bytes-in'] += got
    return inner.putmsg(mp)
  }

  private readEnded(inner: TcpConnection, error: number): void {
    this.hasReadAll = true
    if (error !== 0) this.fail(error)
    // Once its error is taken, a socket that was reset also reads 0. Linux gives EPIPE if a FIN came before the reset.
    if (this.error === 0 || this.error === -ERRNO.EPIPE) inner.shutdown()
  }

  /** Passes a reset on once the data before it has arrived. @param mark - changes while that data moves */
  private resetAfter(hasArrived: boolean, mark: number): void {
    const now = this.inner!.stream.runtime.recent[0]!
    if (mark !== this.lingerMark) {
      this.lingerMark = mark
      this.lingerUntil = now + LINGER_US
      this.retryUs = RETRY_US
    }
    if (hasArrived || (now >= this.lingerUntil && !(this.isAwaited && (this.events & FAILED) === 0)))
      this.close(true)
    else this.retry()
  }

  private retry(): void {
    const { timers, recent } = this.inner!.stream.runtime
    this.timer ??= new Timer(this.pump.bind(this))
    if (this.timer.armed) return
    timers.arm(this.timer, instant(recent[0]! + this.retryUs))
    this.retryUs = Math.min(2 * this.retryUs, RETRY_MAX_US)
  }

  /** Ends both sides now. The server always gets a reset if its data is cut short. */
  close(reset = !this.hasSentFin): void {
    if (this.fd < 0) return
    const { host, inner } = this
    if (reset && this.hasSentFin) host.sockets.calls.socketResetOnClose(this.fd, 1)
    host.sockets.close(this.fd)
    this.fd = -1
    host.onEnded(this)
    if (inner === null) return
    if (reset) host.counters.resets++
    if (this.timer !== null) inner.stream.runtime.timers.cancel(this.timer)
    this.upload!.discard()
    inner.abort()
  }
}

/** Blocks of the current read. */
const offered: (Mblk | null)[] = []

/** Chains the offered blocks that hold some of `got` bytes, and frees the others. */
function takeFilled(count: number, each: number, got: number): Mblk | null {
  let mp: Mblk | null = null
  for (let i = count - 1; i >= 0; i--) {
    const bp = offered[i]!
    offered[i] = null
    if (got <= i * each) freeb(bp)
    else {
      bp.wptr += Math.min(each, got - i * each)
      bp.cont = mp
      mp = bp
    }
  }
  return mp
}

/** Bytes, and the FIN, that wait in modules or that the program's kernel has not acknowledged. */
function undelivered(inner: TcpConnection): number {
  const info = inner.info()
  if (info === null) return 0
  let bytes = info.unackedBytes + info.notSentBytes + (FIN_UNACKNOWLEDGED.includes(info.state) ? 1 : 0)
  for (let q = inner.stream.topNow.other.next; q !== null; q = q.next) bytes += q.count
  return bytes
}
