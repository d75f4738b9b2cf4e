/**
 * The interface that the TCP core needs from its driver: a stack's module, `putnext tcp script`, or a test. No method
 * may call back into the core, except where stated.
 */

import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { CloseReason } from '../../transport/close-reason.ts'
import type { IpFastPath } from '../ip/fast-path.ts'
import type { Listener } from './open/listener.ts'
import type { Paths } from './paths.ts'
import type { Tcb } from './tcb.ts'

/** Confines an exception to one connection, so that the others are still served. A host without `faulted` gets it thrown. */
export function failConnection(host: TcpHost, tcb: Tcb, error: unknown): void {
  if (host.faulted === undefined) throw error
  host.faulted(tcb, error)
}

export interface TcpHost {
  /**
   * Sends a segment. The message is an UNITDATA_REQ of `transport/unitdata.ts` (addresses, traffic class), followed by
   * the TCP header and payload. The checksum is left to IP. A super-segment is marked with `OFFLOAD_GSO_TCP4/6` and
   * `gsoSize`.
   * @param mp - consumed
   */
  transmit(mp: Mblk): void
  /** The path for a connection's next segment, if it needs no {@link transmit}. See {@link IpFastPath.takes}. */
  fastPathFor?(tcb: Tcb, largestBytes: number): IpFastPath | null
  /** Whether the link can accept more segments. If not, the host must call {@link Tcp.resume} when it can. */
  hasRoom(): boolean
  /** Requests one call to {@link Tcp.flush}, after the programs have run. */
  wantsFlush(): void
  /** The next deadline may now be earlier; see {@link Tcp.pollAt}. */
  timerMoved(): void

  /** In-order data or EOF is available from `takeData`, which this callback may call. */
  readable(tcb: Tcb): void
  /** There is room to send again, after `F_WANTS_ROOM` was set. */
  writable(tcb: Tcb): void
  /** An active open succeeded. */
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
  onSoftError(tcb: Tcb, code: number): void
  /** The peer announced urgent data (RFC 6093). Meant for programs that asked to be notified. */
  urgent(tcb: Tcb): void
  /** A connection waits in `listener`'s accept queue. */
  acceptable(listener: Listener): void
  /** Bytes taken with `takeData` that the program has not read yet. They still count against the window. */
  unread(tcb: Tcb): number
  /** Memory held by unread data that was taken with `takeDataCharged`. It counts against the budget. */
  unreadHeld(tcb: Tcb): number

  readonly paths: Paths
  /** A congestion control has failed on one connection. @param location - its file and line, if they are known */
  controlFailed?(name: string, reason: string, location: string | null): void
  /**
   * A connection sends data without ECN, although its congestion control needs it.
   * @param hasGivenUp - its SYN with ECN timed out, or its client requested ECN in another SYN
   */
  ecnMissing?(control: string, hasGivenUp: boolean): void
  /** The core has thrown while it worked for this connection. The host must end it, and may call back for that. */
  faulted?(tcb: Tcb, error: unknown): void
  /** Logs an event for the operator. Not for use on the data path. */
  event(level: 'info' | 'warn', name: string, text: string): void
}
