/**
 * Orphans: connections whose program is gone. They continue only as a courtesy to the peer. They are ended first when
 * other connections run short of resources (like Linux's tcp_max_orphans and tcp_check_oom). Otherwise a peer could
 * fill the connection table, or fill memory with unacknowledged data, just by staying silent after our FIN.
 */

import { FIN_WAIT_2 } from '../../../transport/states.ts'
import { memoryInUse, PRESSURE_PERCENT } from '../memory.ts'
import { emitTcbReset } from '../send/emit.ts'
import { F_ORPHAN, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { finish } from './close.ts'

/** Buckets scanned when searching for an orphan. They hold one connection each on average. */
const SCAN_MAX = 64

/** Whether one more connection may begin. If the table is full, that requires an orphan that can be evicted. */
export function canAddConnection(tcp: Tcp): boolean {
  return tcp.connections.size < tcp.settings.connectionsMax || tcp.orphans > 0
}

/**
 * Makes room for a connection whose peer has proved its address. Among a few random orphans, ends the one that loses
 * least. An orphan in FIN-WAIT-2 loses nothing: all its data is delivered, and further input would not be read.
 * @returns false if there is no room, and none was made
 */
export function makeRoomForConnection(tcp: Tcp): boolean {
  if (tcp.connections.size < tcp.settings.connectionsMax) return true
  if (tcp.orphans === 0) return false
  const start = tcp.random.int32()
  let victim: Tcb | null = null
  for (let i = 0; i < SCAN_MAX && victim?.state !== FIN_WAIT_2; i++) {
    for (let tcb = tcp.connections.chainAt(start + i); tcb !== null; tcb = tcb.hashNext) {
      if ((tcb.flags & F_ORPHAN) === 0) continue
      if (victim === null || tcb.state === FIN_WAIT_2 || tcb.backoff > victim.backoff) victim = tcb
    }
  }
  if (victim === null) return false
  tcp.counters['orphans-ended']++
  emitTcbReset(tcp, victim)
  finish(tcp, victim, 'aborted')
  return true
}

/** Whether to abort an orphan with an unresponsive or stalled peer now, because memory is short. */
export function shouldAbortOrphan(tcp: Tcp, tcb: Tcb): boolean {
  if ((tcb.flags & F_ORPHAN) === 0 || memoryInUse(tcp) < PRESSURE_PERCENT) return false
  tcp.counters['orphans-ended']++
  return true
}
