/**
 * State shared by all TCP streams of one stack: the core, the queue to IP, the clock, and flush scheduling. As the
 * {@link TcpHost}, it is the core's only interface to the rest of the stack.
 */

import type { IpAddress } from '../../../base/address/address.ts'
import { after, type Instant, milliseconds } from '../../../base/time.ts'
import type { Timer } from '../../../base/timers.ts'
import { recordFailure, recordInstanceFault } from '../../../checks/code-failure.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../../streams/module.ts'
import { putnext } from '../../../streams/putnext.ts'
import { canputnext, qenable } from '../../../streams/queue.ts'
import { QueuePool } from '../../../streams/queue-pool.ts'
import type { Runtime } from '../../../streams/runtime.ts'
import type { CloseReason } from '../../../transport/close-reason.ts'
import { congestionControlsOf } from '../../../transport/congestion/controls.ts'
import { formatSocketName } from '../../../transport/names.ts'
import { ERROR_SOURCE_NOT_OURS } from '../../../transport/path-errors.ts'
import { readConnectionSettings } from '../../../transport/setting-ranges.ts'
import type { ConnectionSettings, TcpSettings } from '../../../transport/settings.ts'
import type { IpFastPath } from '../../ip/fast-path.ts'
import type { FastPathReceiver, Ip } from '../../ip/ip.ts'
import { abort } from '../close/close.ts'
import type { TcpHost } from '../host.ts'
import { localName, remoteName } from '../names.ts'
import type { Listener } from '../open/listener.ts'
import { NO_PATHS } from '../paths.ts'
import { establishedFor, establishedIn, segmentIn } from '../receive/input.ts'
import { softErrorText } from '../recover/soft-errors.ts'
import { flush, output, resume } from '../send/output.ts'
import { type ConnectionUser, F_DIRTY, F_UNACCEPTED, type Tcb } from '../tcb.ts'
import { SECRET_WORDS, Tcp } from '../tcp.ts'
import { expire, pollAt } from '../timers.ts'

/** Most bytes passed up before the program reads. The core cannot reclaim them when memory is short. */
export const HEAD_BYTES = 256 * 1024
/** How long a stream that found no block for a primitive waits before it tries again. */
const RETRY = milliseconds(10)
/** Longest step of the core's clock after the host was suspended, in µs. Deadlines 2^31 ms ago would seem to lie ahead. */
const CATCH_UP_STEP_US = 2 ** 29 * 1_000
/**
 * Minimum interval in ms between soft-error events, since one lost peer affects many connections. `delivery-doubted`
 * counts them all.
 */
const TROUBLE_EVENT_MS = 1_000
/** Maximum distinct settings objects that are shared. Beyond that, each connection gets its own. */
const SETTINGS_SHARED_MAX = 256

/** The interface through which events reach a connection's stream. */
interface ConnectionStream extends ConnectionUser {
  readonly q: AnyQueue
  /** Passes in-order data up. */
  pull(): void
  connected(): void
  /** @param tcb - passed in because the connection may close before the stream has stored it */
  closed(tcb: Tcb, reason: CloseReason): void
  urgent(): void
  onSoftError(code: number): void
  unread(): number
  unreadHeld(): number
}

/** A listener's stream. */
export interface ListeningStream {
  readonly q: AnyQueue
  readonly listener: Listener
  readonly hasOwnControl: boolean
  /** Notifies the program of pending connections. */
  notify(): void
}

/** Null before the connection is accepted (`user` is the listener then) and after its program closed it. */
function streamOf({ user, flags }: Tcb): ConnectionStream | null {
  return (flags & F_UNACCEPTED) === 0 ? (user as ConnectionStream | null) : null
}

export class TcpTransport implements TcpHost, FastPathReceiver {
  readonly runtime: Runtime
  readonly tcp: Tcp
  /** The queues of the connections' streams. */
  readonly queues: QueuePool
  /** Write queue of the control stream: its service procedure flushes. Null while there is no control stream. */
  flusher: AnyQueue | null = null
  /** Write queue of the lower side: `putnext(lower, mp)` goes to IP; null while nothing is linked. */
  lower: AnyQueue | null = null
  /** The put procedure for segments. A module between IP and TCP has another, and so has a watcher. */
  lowerPut: AnyQueue['put'] | null = null
  paths = NO_PATHS
  fastPath: IpFastPath | null = null
  readonly listening = new Set<ListeningStream>()
  /**
   * Timer for the core's earliest deadline. It may fire too early, which is cheaper than moving it for every segment.
   */
  private timer: Timer | null = null
  /** A deadline has moved, so the next flush sets the timer, once. */
  private isTimerStale = false
  /** The core is processing a segment, so no other may enter. */
  receiving = false
  private readonly internedSettings = new Map<string, ConnectionSettings>()
  /** Streams that found no block for a primitive. */
  private readonly starved = new Set<AnyQueue>()
  private starvedTimer: Timer | null = null
  /** When a soft error was last logged, in the core's milliseconds; null: never. */
  private softErrorLoggedAt: number | null = null

  constructor(runtime: Runtime, settings: Partial<TcpSettings>) {
    this.runtime = runtime
    this.queues = new QueuePool(runtime, HEAD_BYTES)
    const secret = new Int32Array(SECRET_WORDS).map(() => runtime.identity.int32())
    this.tcp = new Tcp(runtime, runtime.identity, this, secret, settings)
    this.tcp.originMs = Math.trunc(runtime.clock.now() / 1_000)
    this.tcp.controls = congestionControlsOf(runtime)
    this.applyCongestion()
  }

  /** Gives the stack's congestion control to new connections, also to those of listeners that chose none. */
  applyCongestion(): void {
    const { tcp } = this
    const { congestion } = tcp.settings
    if (congestion === tcp.connectionDefaults.congestion) return
    tcp.connectionDefaults = this.readSettings({ congestion }, tcp.connectionDefaults)
    for (const { listener, hasOwnControl } of this.listening)
      if (!hasOwnControl) listener.settings = this.readSettings({ congestion }, listener.settings)
  }

  controlFailed(module: string, reason: string, location: string | null): void {
    recordFailure(
      this.runtime,
      { kind: 'congestion', module, stream: 'tcp', reason, place: location, source: this },
      null,
    )
  }

  ecnMissing(control: string, hasFallenBack: boolean): void {
    this.runtime.deviations.note({
      // In real time, a busy machine can let a SYN time out.
      kind: hasFallenBack && this.runtime.pace !== null ? 'late' : 'skipped',
      place: `tcp/${control}`,
      count: 1,
      unit: 'connection',
      text: `sent without ECN, which the congestion control ${control} needs`,
      remedy: hasFallenBack
        ? 'the handshake gave up ECN after its SYN timed out; give both ends this control, or start the flow while the path and the machine are less busy'
        : this.tcp.settings.ecn === 0
          ? 'remove the TCP setting "ecn: 0" from this node'
          : 'set "tcp: {ecn: 2}" on both ends, or net.ipv4.tcp_ecn=1 on Linux; a handshake that loses its SYNs also gives up ECN',
    })
  }

  faulted(tcb: Tcb, error: unknown): void {
    const q = streamOf(tcb)?.q
    if (q !== undefined) q.stream.moduleFault(q, error)
    else if (this.flusher !== null) recordInstanceFault(this.flusher, error, true)
    abort(this.tcp, tcb)
  }

  /** Updates the core's clock. Call it before every call into the core. */
  updateClock(): void {
    const { runtime } = this
    // The cached time is stale if a program calls between turns.
    if (!runtime.scheduler.busy) runtime.refresh()
    this.tcp.setNow(runtime.recent[0]!)
  }

  // ---- the control stream

  /** @param q - read queue of the control stream */
  start(q: AnyQueue): void {
    this.flusher = q.other
    // Flush after the programs run, so that their replies carry the ACK, and before the devices, so that segments leave
    // at once.
    this.flusher.level = q.scheduler.flushes
    this.timer = this.runtime.timer(q, () => this.onTimer())
    this.starvedTimer = this.runtime.timer(q, () => this.retryStarved())
  }

  stop(): void {
    const { timers } = this.runtime
    if (this.timer !== null) timers.cancel(this.timer)
    if (this.starvedTimer !== null) timers.cancel(this.starvedTimer)
    this.starved.clear()
    this.flusher = this.timer = this.starvedTimer = null
  }

  /** A segment from IP. @param mp - consumed: an UNITDATA_IND */
  receive(mp: Mblk): void {
    this.updateClock()
    this.receiving = true
    try {
      segmentIn(this.tcp, mp)
    } finally {
      this.receiving = false
    }
  }

  takeSegment(ip: Ip, q: AnyQueue, mp: Mblk, length: number): boolean {
    if (q.put !== this.lowerPut || this.receiving || q.first !== null || q.deferredFirst !== null)
      return false
    const tcb = establishedFor(this.tcp, mp, length, ip.packet.source3, ip.packet.destination3)
    if (tcb === null) return false
    ip.counters['packets-delivered']++
    this.updateClock()
    this.receiving = true
    try {
      establishedIn(this.tcp, tcb, mp, length)
    } catch (error) {
      this.faulted(tcb, error)
    }
    this.receiving = false
    return true
  }

  /** The control stream's service procedure. */
  serveFlush(): void {
    this.updateClock()
    flush(this.tcp)
    if (this.isTimerStale) this.setTimer()
  }

  /** Sends now what the next flush would send for one connection, which is about to be reset. */
  flushOne(tcb: Tcb): void {
    if (this.receiving || (tcb.flags & F_DIRTY) === 0) return
    this.updateClock()
    output(this.tcp, tcb)
  }

  /** The link has room again. */
  serveLower(): void {
    this.updateClock()
    resume(this.tcp)
  }

  // ---- deadlines

  private onTimer(): void {
    // Use the turn's start time, because packets that arrived since then have not been processed.
    const nowUs = this.runtime.recent[0]!
    for (let us: number = this.timer!.at; nowUs - us > CATCH_UP_STEP_US; us += CATCH_UP_STEP_US) {
      this.tcp.setNow(us)
      expire(this.tcp)
    }
    this.tcp.setNow(nowUs)
    expire(this.tcp)
    this.setTimer()
  }

  private setTimer(): void {
    this.isTimerStale = false
    const { timer, tcp, runtime } = this
    const due = pollAt(tcp)
    if (due === null || timer === null) return
    const nowUs = runtime.recent[0]!
    // Align with the clock's millisecond boundary, as the core's time does.
    const at = nowUs - (nowUs % 1_000) + ((due - tcp.nowMs) | 0) * 1_000
    if (!timer.armed || timer.at > at) runtime.timers.arm(timer, at as Instant)
  }

  // ---- streams without a block

  /** Re-enables a queue later, when blocks may be free. */
  retryLater(q: AnyQueue): void {
    if (this.starvedTimer === null) return
    q.stream.keepQueues()
    this.starved.add(q)
    if (this.starvedTimer.armed) return
    this.runtime.timers.arm(this.starvedTimer, after(this.runtime.clock.now(), RETRY))
  }

  private retryStarved(): void {
    for (const q of this.starved) qenable(q)
    this.starved.clear()
  }

  /** Checks settings from outside, and interns them, so that connections with equal settings share one object. */
  readSettings(given: unknown, before: ConnectionSettings): ConnectionSettings {
    const settings = readConnectionSettings(given, before, this.tcp.controls)
    const key = Object.values(settings).join()
    const known = this.internedSettings.get(key)
    if (known !== undefined) return known
    if (this.internedSettings.size < SETTINGS_SHARED_MAX) this.internedSettings.set(key, settings)
    return settings
  }

  // ---- what the core asks

  transmit(mp: Mblk): void {
    if (this.lower === null) freemsg(mp)
    else putnext(this.lower, mp)
  }

  fastPathFor({ family, local3, remote3 }: Tcb, largestBytes: number): IpFastPath | null {
    const { fastPath: straight, lower } = this
    return family === 4 && lower !== null && straight?.takes(lower, local3, remote3, largestBytes) === true
      ? straight
      : null
  }

  hasRoom(): boolean {
    return this.lower === null || canputnext(this.lower)
  }

  wantsFlush(): void {
    if (this.flusher !== null) qenable(this.flusher)
  }

  timerMoved(): void {
    this.isTimerStale = true
    this.wantsFlush()
  }

  readable(tcb: Tcb): void {
    streamOf(tcb)?.pull()
  }

  writable(tcb: Tcb): void {
    const stream = streamOf(tcb)
    if (stream !== null) qenable(stream.q.other)
  }

  connected(tcb: Tcb): void {
    streamOf(tcb)?.connected()
  }

  closed(tcb: Tcb, reason: CloseReason): void {
    streamOf(tcb)?.closed(tcb, reason)
  }

  urgent(tcb: Tcb): void {
    streamOf(tcb)?.urgent()
  }

  onSoftError(tcb: Tcb, code: number): void {
    if (code === 0) this.logSoftError(tcb)
    // SHLD-20: unless the program has turned these reports off.
    if (tcb.settings.troubleReports) streamOf(tcb)?.onSoftError(code)
  }

  private logSoftError(tcb: Tcb): void {
    const { clockMs } = this.tcp
    // Do not log an orphan whose local address was removed: there is nothing to fix.
    if (tcb.user === null && tcb.softError === ERROR_SOURCE_NOT_OURS) return
    if (this.softErrorLoggedAt !== null && clockMs - this.softErrorLoggedAt < TROUBLE_EVENT_MS) return
    this.softErrorLoggedAt = clockMs
    const name = `${formatSocketName(localName(tcb))}-${formatSocketName(remoteName(tcb))}`
    this.event('warn', 'tcp.trouble', `${name}: ${softErrorText(tcb.softError)}`)
  }

  acceptable({ user }: Listener): void {
    const stream = user as ListeningStream | null
    stream?.notify()
  }

  unread(tcb: Tcb): number {
    return streamOf(tcb)?.unread() ?? 0
  }

  unreadHeld(tcb: Tcb): number {
    return streamOf(tcb)?.unreadHeld() ?? 0
  }

  /** Adds the zone to a link-local address. @throws StackError `ERR_BAD_ADDRESS` for an unknown link */
  withZone(address: IpAddress): IpAddress {
    return this.paths.withZone?.(address) ?? address
  }

  event(level: 'info' | 'warn', name: string, text: string): void {
    this.runtime.event(level, name, text)
  }
}
