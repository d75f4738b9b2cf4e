/** Listeners and their accept queues (RFC 9293 §3.10.1). */

import type { IpAddress } from '../../../base/address/address.ts'
import { assert } from '../../../base/errors.ts'
import type { CloseReason } from '../../../transport/close-reason.ts'
import { ACCEPT_NONE } from '../../../transport/reuse-port.ts'
import type { ConnectionSettings } from '../../../transport/settings.ts'
import type { Segment } from '../segment.ts'
import type { ConnectionUser, Tcb } from '../tcb.ts'

/** Largest `backlog` (Linux's `somaxconn`), and its default (Node's). */
export const BACKLOG_MAX = 4_096
export const BACKLOG_DEFAULT = 511
const RING_MIN = 16

export interface ListenRequest {
  /** Local address. Null for any. */
  readonly address?: IpAddress | null
  /** Address family. 6 also accepts IPv4 unless `ipv6Only` is set. Default: the family of `address`, or 6. */
  readonly family?: 4 | 6
  /** Local port. 0 picks a free one. */
  readonly port: number
  /** Size of the accept queue, 1 to {@link BACKLOG_MAX}. */
  readonly backlog?: number
  readonly ipv6Only?: boolean
  /** Lets two listeners share an address and port if both set it. The newer one gets the connections. */
  readonly reuseAddress?: boolean
  /** Lets listeners share an address and port if all set it. A hash of the flow picks one for each connection. */
  readonly reusePort?: boolean
  /**
   * Accepts nothing, and only keeps the port from being chosen as a free one. As after bind(2) with SO_REUSEADDR, a
   * listener or connection that asks for the port by its number gets it.
   */
  readonly onlyBinds?: boolean
  /** Settings of the connections that come from this listener. */
  readonly settings?: ConnectionSettings
  /** Opaque object owned by the module. Only its identity matters. */
  readonly user?: object | null
}

/** The hooks of `held-syns.ts`. Each takes the index of a half-open record. */
export interface SynHolder {
  hold(index: number, seg: Segment): void
  intercepts(index: number, seg: Segment): boolean
  completed(index: number): void
}

/** A listener is also the {@link Tcb.user} of the connections in its accept queue, so it is notified when they end. */
export class Listener implements ConnectionUser {
  readonly tcb = null
  /** Id by which half-open connections refer to this listener. */
  readonly id: number
  readonly family: 4 | 6
  readonly ipv6Only: boolean
  readonly reuseAddress: boolean
  readonly reusePort: boolean
  readonly onlyBinds: boolean
  readonly backlog: number
  /** Settings for its replies, and for connections that arrive from now on. */
  settings: ConnectionSettings
  readonly user: object | null
  accept4 = ACCEPT_NONE
  accept6 = ACCEPT_NONE
  port = 0
  /** Local address as four int32 words, v4-mapped for IPv4. */
  local0 = 0
  local1 = 0
  local2 = 0
  local3 = 0
  /** The next listener on the same port, in the demultiplexer's list. */
  nextOnPort: Listener | null = null
  closed = false
  /** Set if each SYN waits for a decision. Such a listener neither sends nor accepts cookies. */
  holder: SynHolder | null = null
  /**
   * Number of connections in the accept queue, including those that ended while queued. As on Linux, `accept` returns
   * those too, and the next call on the connection reports the error.
   */
  waiting = 0
  accepted = 0
  /** Connection attempts that found the queue full. */
  overflowed = 0
  /** The accept queue: a ring buffer with `waiting` connections starting at `first`. Its size is a power of two. */
  private ring: (Tcb | null)[] = []
  private first = 0
  /** Close reasons of connections that ended while in the accept queue. */
  private readonly closeReasons = new WeakMap<Tcb, CloseReason>()

  constructor(id: number, family: 4 | 6, request: ListenRequest, settings: ConnectionSettings) {
    this.id = id
    this.family = family
    this.ipv6Only = request.ipv6Only ?? false
    this.reuseAddress = request.reuseAddress ?? false
    this.reusePort = request.reusePort ?? false
    this.onlyBinds = request.onlyBinds ?? false
    this.backlog = Math.min(BACKLOG_MAX, Math.max(1, request.backlog ?? BACKLOG_DEFAULT))
    this.settings = settings
    this.user = request.user ?? null
  }

  get hasRoom(): boolean {
    return this.waiting < this.backlog
  }

  /** Queues an established connection. @param tcb - its `user` becomes this listener until it is accepted */
  push(tcb: Tcb): void {
    assert(this.hasRoom && !this.closed, 'a connection for a full or closed listener')
    if (this.waiting === this.ring.length) this.grow()
    this.ring[(this.first + this.waiting) & (this.ring.length - 1)] = tcb
    this.waiting++
    tcb.user = this
  }

  /** Dequeues the next connection. */
  shift(): Tcb | null {
    if (this.waiting === 0) return null
    const tcb = this.ring[this.first]!
    this.ring[this.first] = null
    this.first = (this.first + 1) & (this.ring.length - 1)
    this.waiting--
    return tcb
  }

  /** Records that a queued connection has ended. It stays in the queue with the data it received. */
  recordClose(tcb: Tcb, reason: CloseReason): void {
    assert(tcb.user === this, 'a connection of another listener')
    this.closeReasons.set(tcb, reason)
  }

  /** The close reason of a connection that had already ended when {@link acceptNext} returned it. Otherwise null. */
  closeReasonOf(tcb: Tcb): CloseReason | null {
    return this.closeReasons.get(tcb) ?? null
  }

  /** Doubles the ring. It never exceeds twice the backlog. */
  private grow(): void {
    const old = this.ring
    this.ring = new Array<Tcb | null>(Math.max(RING_MIN, 2 * old.length)).fill(null)
    for (let i = 0; i < this.waiting; i++) this.ring[i] = old[(this.first + i) & (old.length - 1)]!
    this.first = 0
  }
}
