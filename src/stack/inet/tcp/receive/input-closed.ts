/** A segment for a connection that does not exist (RFC 9293 §3.10.7.1). */

import { ACK, FIN, RST } from '../../../base/wire.ts'
import { type ConnectionSettings, TCP_SETTINGS } from '../../../transport/settings.ts'
import type { Segment } from '../segment.ts'
import { emitReset } from '../send/emit-bare.ts'
import type { Tcp } from '../tcp.ts'

/**
 * Answers a segment for a nonexistent connection with a reset, unless it is itself a reset (RFC 9293 §3.10.7.1).
 * @param settings - those of the segment's listener, or the stack's defaults
 */
export function closedIn(tcp: Tcp, seg: Segment, settings: ConnectionSettings): void {
  tcp.counters[(seg.control & ACK) !== 0 ? 'no-connection' : 'no-listener']++
  // Leaving TIME-WAIT early is harmless unless the last ACK was lost.
  if ((seg.control & FIN) !== 0 && tcp.counters['time-wait-evicted'] > 0)
    if (tcp.settings.timeWaitMax === TCP_SETTINGS.timeWaitMax) tcp.shortages['time-wait-missed']++
  if ((seg.control & RST) === 0) emitReset(tcp, seg, settings)
}
