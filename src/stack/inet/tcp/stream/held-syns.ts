/**
 * A gateway's listener for every port. Each SYN waits in its half-open record, unanswered, until the program decides.
 * Only `accept` lets segments reach that record, and there are no cookies, so nothing else leads to a connection.
 *
 * A SYN waits for at most 130 s, and its retransmissions cause no second decision. While 256 or more wait, one that its
 * client has stopped retransmitting is removed. `syn-gone` counts both kinds of removal.
 */

import { type CountersOf, declareCounters, limit, REQUESTED, TALLY } from '../../../base/counters.ts'
import { StackError } from '../../../base/errors.ts'
import { ACK, FIN, RST, SYN } from '../../../base/wire.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import { getq } from '../../../streams/queue.ts'
import { Stream } from '../../../streams/stream.ts'
import { type SocketName, socketNameOf } from '../../../transport/names.ts'
import type { ConnectionSettings } from '../../../transport/settings.ts'
import { LOCAL, REMOTE, UNITDATA_WORDS } from '../../../transport/unitdata.ts'
import { HO_IRS, HO_RETRIES, HO_SENT_US } from '../open/half-open.ts'
import { answerSyn, listenIn } from '../open/handshake.ts'
import { BACKLOG_MAX, type SynHolder } from '../open/listener.ts'
import { Segment } from '../segment.ts'
import { emitReset } from '../send/emit-bare.ts'
import type { Tcp } from '../tcp.ts'
import type { Listening } from './listening.ts'
import type { TcpTransport } from './transport.ts'

const COUNTERS = declareCounters({
  'syn-held': TALLY,
  'syn-accepted': TALLY,
  'syn-refused': REQUESTED,
  'syn-unreachable': REQUESTED,
  'syn-dropped': REQUESTED,
  'syn-gone': TALLY,
  'syn-held-full': limit(
    'cap',
    'refused, because too many waited for an answer',
    "raise the gateway's limits (--limit), or heldMax of the listener",
    'connection',
  ),
})

export type UnreachableKind = 'net' | 'host' | 'port' | 'prohibited'

/** A connection attempt. Only the first answer counts, and none once the attempt is gone. */
export interface HeldSyn {
  /** The destination that the client asked for. */
  readonly local: SocketName
  readonly remote: SocketName
  /** Called if an undecided or accepted attempt ends without a connection. */
  onAbort: (() => void) | null
  /** Sends the SYN-ACK. `onOpen` gets the connection's stream after the handshake. */
  accept(onOpen: (stream: Stream) => void): void
  refuse(): void
  unreachable(kind: UnreachableKind): void
  /** Ignores the SYN and its repetitions. */
  drop(): void
}

export interface HeldSynOptions {
  /** Maximum number of attempts whose handshake is not complete. Further ones are reset. */
  readonly heldMax?: number | undefined
  /** Longest wait for a decision, in ms. The default outlasts Linux's connect(2). */
  readonly holdMs?: number | undefined
  /** Called after `heldMax` has refused attempts. */
  readonly onFull?: (() => void) | undefined
  readonly settings?: Partial<ConnectionSettings> | undefined
}

interface SynHandlers {
  onSyn(syn: HeldSyn): void
  sendError(syn: HeldSyn, kind: UnreachableKind, sequence: number): void
}

interface SynAttempt extends HeldSyn {
  state: 'held' | 'accepted' | 'refused' | 'unreachable' | 'dropped' | 'gone'
  onOpen: ((stream: Stream) => void) | null
  /** Time of the first SYN, and the time by which a client that still waits has repeated its latest, in ms. */
  readonly firstMs: number
  dueMs: number
}

/** Retransmission count at which a record's deadline removes it, without a SYN-ACK. */
const NO_RETRIES_LEFT = 0xffff

/** Number of attempts from which on abandoned ones are removed. Each may hold a descriptor of the host. */
const PRUNE_THRESHOLD = 256
/** A client's first pause between SYNs with a margin, in ms. Later pauses are longer by at most the attempt's age. */
const REPEAT_MS = 2_500
/** Shortest time between two searches for abandoned attempts, in ms. */
const SEARCH_MS = 100

export class HeldSyns implements SynHolder {
  readonly counters: CountersOf<typeof COUNTERS>
  private readonly tcp: Tcp
  private readonly stream: Stream
  private readonly listening: Listening
  private readonly handlers: SynHandlers
  private readonly heldMax: number
  private readonly holdMs: number
  private readonly onFull: (() => void) | undefined
  private prunedAtMs = 0
  private wasFull = false
  /** Attempts by the index of their half-open record. */
  private readonly attempts = new Map<number, SynAttempt>()
  /** Records of dropped attempts, oldest first. They give way to new attempts. */
  private readonly dropped = new Set<number>()
  /** Attempts in the order of the accept queue. */
  private readonly established: SynAttempt[] = []
  /** New and gone attempts. The run queue reports them, since the program must not run within the core. */
  private readonly unreported = new Set<SynAttempt>()

  constructor({ tcp, runtime }: TcpTransport, handlers: SynHandlers, options: HeldSynOptions) {
    if (tcp.listeners.catchAll !== null)
      throw new StackError('ERR_ADDR_IN_USE', 'listen: another listener has every port')
    this.tcp = tcp
    this.handlers = handlers
    this.heldMax = options.heldMax ?? 16_384
    this.holdMs = options.holdMs ?? 130_000
    this.onFull = options.onFull
    const listen = { port: 0, backlog: BACKLOG_MAX, settings: options.settings ?? {} }
    this.stream = Stream.open(runtime, 'tcp', { options: { listen } })
    this.counters = runtime.drops.counters(COUNTERS, 'tcp', this.stream.top)
    this.stream.onReadable = () => this.report()
    this.listening = this.stream.bottom.state as Listening
    const { listener } = this.listening
    tcp.listeners.remove(listener)
    listener.port = 0
    listener.holder = this
    tcp.listeners.catchAll = listener
    tcp.halfOpen.onRemove = index => this.onRemoved(index)
  }

  hold(index: number, seg: Segment): void {
    const { tcp, attempts, heldMax } = this
    const { halfOpen } = tcp
    // Set each time, since a change of TCP's settings resets the limit.
    halfOpen.limit = tcp.settings.synBacklog + heldMax
    if (attempts.size >= Math.min(PRUNE_THRESHOLD, heldMax)) this.removeAbandoned()
    if (attempts.size >= heldMax) {
      const [oldest] = this.dropped
      halfOpen.remove(oldest ?? index)
      if (oldest === undefined) {
        this.counters['syn-held-full']++
        this.wasFull = true
        this.listening.notify()
        return emitReset(tcp, seg, this.listening.listener.settings)
      }
    }
    halfOpen.words[index + HO_RETRIES] = NO_RETRIES_LEFT
    halfOpen.schedule(index, (tcp.nowMs + this.holdMs) | 0, tcp.nowMs)
    tcp.host.timerMoved()
    const attempt = this.makeAttempt(index, seg)
    attempts.set(index, attempt)
    this.reportLater(attempt, 'held')
  }

  /** A client gives up without a segment. If only its SYN was lost, the next one begins a new attempt. */
  private removeAbandoned(): void {
    const { nowMs, halfOpen } = this.tcp
    if ((nowMs - this.prunedAtMs) >>> 0 < SEARCH_MS) return
    this.prunedAtMs = nowMs
    for (const [index, { state, dueMs }] of this.attempts)
      if (state === 'held' && ((nowMs - dueMs) | 0) > 0) halfOpen.remove(index)
  }

  private makeAttempt(index: number, seg: Segment): SynAttempt {
    const { tcp } = this
    const { listener, transport } = this.listening
    const { family, ports, seq } = seg
    // A typed array of this size would live outside the heap, and cost ten times as much.
    const words: number[] = []
    for (let at = 0; at < UNITDATA_WORDS; at++) words.push(seg.words[seg.at + at]!)
    const nameAt = (at: number, port: number): SocketName =>
      socketNameOf(family as 4 | 6, words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, port)
    const decides = (state: SynAttempt['state']): boolean => {
      if (attempt.state !== 'held') return false
      attempt.state = state
      this.counters[`syn-${state}`]++
      transport.updateClock()
      return true
    }
    const attempt: SynAttempt = {
      local: nameAt(LOCAL, ports >>> 16),
      remote: nameAt(REMOTE, ports & 0xffff),
      state: 'held',
      onAbort: null,
      onOpen: null,
      firstMs: tcp.nowMs,
      dueMs: (tcp.nowMs + REPEAT_MS) | 0,
      accept: onOpen => {
        if (!decides('accepted')) return
        attempt.onOpen = onOpen
        tcp.halfOpen.words[index + HO_RETRIES] = 0
        tcp.halfOpen.words[index + HO_SENT_US] = tcp.nowUs
        answerSyn(tcp, index, listener)
      },
      refuse: () => {
        if (!decides('refused')) return
        tcp.halfOpen.remove(index)
        emitReset(
          tcp,
          Object.assign(new Segment(), { words: Int32Array.from(words), family, ports, seq, control: SYN }),
          listener.settings,
        )
      },
      unreachable: kind => {
        if (!decides('unreachable')) return
        tcp.halfOpen.remove(index)
        this.handlers.sendError(attempt, kind, seq)
      },
      drop: () => {
        if (decides('dropped')) this.dropped.add(index)
      },
    }
    return attempt
  }

  intercepts(index: number, seg: Segment): boolean {
    const { tcp } = this
    const attempt = this.attempts.get(index)!
    if (attempt.state === 'accepted') return false
    attempt.dueMs = (2 * tcp.nowMs - attempt.firstMs + REPEAT_MS) | 0
    const ahead = (seg.seq - tcp.halfOpen.words[index + HO_IRS]!) | 0
    if ((seg.control & RST) !== 0 && ahead === 1) tcp.halfOpen.remove(index)
    else if ((seg.control & (SYN | ACK | RST | FIN)) === SYN && ahead !== 0) {
      // A client gives up without a segment. This one uses its port again.
      tcp.halfOpen.remove(index)
      listenIn(tcp, this.listening.listener, seg)
    }
    return true
  }

  completed(index: number): void {
    this.established.push(this.attempts.get(index)!)
    this.attempts.delete(index)
  }

  private onRemoved(index: number): void {
    const attempt = this.attempts.get(index)
    this.attempts.delete(index)
    this.dropped.delete(index)
    if (attempt?.state === 'held' || attempt?.state === 'accepted') this.reportLater(attempt, 'gone')
  }

  private reportLater(attempt: SynAttempt, state: 'held' | 'gone'): void {
    attempt.state = state
    this.counters[`syn-${state}`]++
    this.unreported.add(attempt)
    if (!this.listening.listener.closed) this.listening.notify()
  }

  private report(): void {
    const { stream, listening, unreported } = this
    for (let mp = getq(stream.top); mp !== null; mp = getq(stream.top)) freemsg(mp)
    if (this.wasFull) this.onFull?.()
    this.wasFull = false
    while (listening.hasNext) this.open(this.established.shift()!)
    for (const attempt of unreported) {
      unreported.delete(attempt)
      if (attempt.state === 'held') this.handlers.onSyn(attempt)
      else attempt.onAbort?.()
    }
  }

  private open(attempt: SynAttempt): void {
    let stream: Stream
    try {
      stream = Stream.open(this.stream.runtime, 'tcp', { options: { accept: this.listening } })
    } catch {
      // An autopushed module refused the connection, which is closed.
      return this.reportLater(attempt, 'gone')
    }
    attempt.onOpen!(stream)
  }

  /** Ends all attempts. Connections that were handed over stay. */
  close(): void {
    if (this.tcp.listeners.catchAll !== this.listening.listener) return
    this.stream.close()
    this.tcp.listeners.catchAll = this.tcp.halfOpen.onRemove = null
    const ended = [...this.established.splice(0), ...this.unreported]
    this.unreported.clear()
    for (const attempt of ended) attempt.onAbort?.()
  }
}
