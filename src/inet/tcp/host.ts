/**
 * The interface that the core needs from its driver: the module of a stack, the script door, a test. No method may call
 * back into the core, except where stated.
 */

import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { CloseReason } from '../../transport/close-reason.ts'
import type { Listener } from './open/listener.ts'
import type { Paths } from './paths.ts'
import type { Tcb } from './tcb.ts'

export interface TcpHost {
  /**
   * Sends a segment: an UNITDATA_REQ of `transport/unitdata.ts` (addresses, traffic class) with TCP header and payload
   * behind it, checksum left to IP, a super-segment marked with `OFFLOAD_GSO_TCP4/6` and `gsoSize`.
   * @param mp - consumed
   */
  transmit(mp: Mblk): void
  /** Whether the way down has room. If not, {@link Tcp.resume} is to be called when it has. */
  hasRoom(): boolean
  /** The core has work for {@link Tcp.flush}: call it once, after the programs had their turn. */
  wantsFlush(): void
  /** The earliest deadline may have moved forward: see {@link Tcp.pollAt}. */
  timerMoved(): void

  /** In-order data, or the end of it, waits: take it with `takeData`. May call `takeData`. */
  readable(tcb: Tcb): void
  /** After `F_WANTS_ROOM`: there is room to send more. */
  writable(tcb: Tcb): void
  /** An active opening succeeded. */
  connected(tcb: Tcb): void
  /**
   * The connection has ended: no event follows, and the core forgets it. Not called for orphans or for connections that
   * were never accepted.
   */
  closed(tcb: Tcb, reason: CloseReason): void
  /**
   * A problem that does not end the connection (RFC 9293 §3.9.1.8), reported once until the peer acknowledges
   * something.
   * @param code - code of an ICMP error (`transport/path-errors.ts`); 0: repeated retransmissions (R1)
   */
  trouble(tcb: Tcb, code: number): void
  /** The peer announced urgent data (RFC 6093); for programs that ask. */
  urgent(tcb: Tcb): void
  /** A connection waits in `listener`'s accept queue. */
  acceptable(listener: Listener): void
  /** Bytes that were taken with `takeData` and that the program has not had yet: they still count against the window. */
  unread(tcb: Tcb): number
  /** Memory that these bytes hold, of what was taken with `takeUp`: it counts against the budget. */
  unreadHeld(tcb: Tcb): number

  readonly paths: Paths
  /** Something worth telling a person, once. Not for the data path. */
  event(level: 'info' | 'warn', name: string, text: string): void
}
