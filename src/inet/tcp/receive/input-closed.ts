/** A segment for a connection that does not exist (RFC 9293 §3.10.7.1). */

import { ACK, RST } from '../../../base/wire.ts'
import type { ConnectionSettings } from '../../../transport/settings.ts'
import type { Segment } from '../segment.ts'
import { emitReset } from '../send/emit-bare.ts'
import type { Tcp } from '../tcp.ts'

/**
 * RFC 9293 §3.10.7.1: everything for a connection that does not exist is answered by a reset, save resets.
 * @param settings - of the listener that the segment was for, or the stack's own
 */
export function closedIn(tcp: Tcp, seg: Segment, settings: ConnectionSettings): void {
  tcp.counters[(seg.control & ACK) !== 0 ? 'no-connection' : 'no-listener']++
  if ((seg.control & RST) === 0) emitReset(tcp, seg, settings)
}
