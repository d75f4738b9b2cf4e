/** Connections whose congestion control needs ECN: they request it themselves, and report when they run without it. */
import { withoutOptions } from '../../../base/named-options.ts'
import { findControl, needsEcn } from '../../../transport/congestion/controls.ts'
import type { Flight } from '../send/flight.ts'
import type { Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'

export const wantsEcn = (tcp: Tcp, tcb: Tcb): boolean =>
  needsEcn(findControl(tcb.settings.congestion, tcp.controls))

/** Reports a connection once, when it sends data. The control of a mere receiver decides nothing. */
export function reportMissingEcn(tcp: Tcp, tcb: Tcb, flight: Flight): void {
  flight.needsEcn = false
  if (tcp.withoutEcn.has(tcb)) return
  tcp.withoutEcn.add(tcb)
  const hasGivenUp = tcp.ecnFallbacks.has(tcb) || tcp.ecnPeers.has(tcb)
  tcp.host.ecnMissing?.(withoutOptions(tcb.settings.congestion), hasGivenUp)
}
