/**
 * Defends against peers that hold connections open with zero or tiny windows (Sockstress; RFC 6429). A single zero
 * window may last forever (MUST-37), but many from one address are an attack on memory.
 */

import { EXHAUSTED_PERCENT, memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { F_ZERO_WINDOW, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { Flight } from './flight.ts'

/**
 * A window below both this size in bytes and one segment counts as zero, since it lets the peer pin our data
 * indefinitely.
 */
const TINY_BYTES = 512
/** Time in ms for which a zero or tiny window is always tolerated, to cover a round trip or a briefly busy program. */
const HONEST_MS = 1_000
/** Time in ms for which such a window is tolerated while memory is exhausted. */
const SPENT_MS = 10_000
/** Time in ms for which such a window is tolerated while memory is short, if the peer's address has many of them. */
const SHORT_MS = 60_000
const MANY_PER_PEER = 16
/** Purpose number for `SequenceKeys.hash3`. */
const FOR_ZERO_WINDOW = 24

/**
 * Whether the peer's window is zero or tiny. A well-behaved receiver does not keep it so for long (RFC 9293
 * §3.8.6.2.2).
 */
export function isWindowTiny(tcb: Tcb): boolean {
  return tcb.sndWnd < Math.min(TINY_BYTES, tcb.sndMss)
}

/**
 * Records that a connection with data to send is blocked by a zero or tiny window. Only the first call has an effect.
 */
export function enterZeroWindow(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  if ((tcb.flags & F_ZERO_WINDOW) !== 0) return
  tcb.flags |= F_ZERO_WINDOW
  flight.heldSinceMs = tcp.clockMs
  tcp.zeroWindows.add(hashPeer(tcp, tcb), 1)
}

/**
 * Whether a connection blocked by a zero or tiny window may continue. It ends only after the peer has had time to read,
 * and only if the peer's address has too many such connections or memory is short. Being the newest does not count
 * against it.
 * @returns false if the caller must end the connection
 */
export function mayStayInZeroWindow(tcp: Tcp, tcb: Tcb, flight: Flight): boolean {
  if ((tcb.flags & F_ZERO_WINDOW) === 0) return true
  const heldMs = tcp.clockMs - flight.heldSinceMs
  if (heldMs < HONEST_MS) return true
  const count = tcp.zeroWindows.count(hashPeer(tcp, tcb))
  if (count <= tcp.settings.zeroWindowPerSource && !isTooLong(memoryInUse(tcp), heldMs, count)) return true
  tcp.counters['zero-window-killed']++
  return false
}

function isTooLong(inUse: number, heldMs: number, count: number): boolean {
  if (inUse >= EXHAUSTED_PERCENT) return heldMs >= SPENT_MS
  return inUse >= PRESSURE_PERCENT && heldMs >= SHORT_MS && count >= MANY_PER_PEER
}

/** Stops counting a connection as zero-window: its window opened, it has no data waiting, or it ended. Idempotent. */
export function leaveZeroWindow(tcp: Tcp, tcb: Tcb): void {
  if ((tcb.flags & F_ZERO_WINDOW) === 0) return
  tcb.flags &= ~F_ZERO_WINDOW
  tcp.zeroWindows.add(hashPeer(tcp, tcb), -1)
}

/** Hash of the peer's address; for IPv6 of its /64, which one host may have all to itself. */
function hashPeer(tcp: Tcp, tcb: Tcb): number {
  const v4 = tcb.family === 4
  return tcp.keys.hash3(
    FOR_ZERO_WINDOW,
    v4 ? 0 : tcb.remote0,
    v4 ? 0 : tcb.remote1,
    0,
    v4 ? tcb.remote3 : 0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
  )
}
