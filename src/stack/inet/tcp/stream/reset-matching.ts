/** Resets connections from outside their programs, as a fault. */
import type { SocketName } from '../../../transport/names.ts'
import { ESTABLISHED } from '../../../transport/states.ts'
import { finish } from '../close/close.ts'
import { localName, remoteName } from '../names.ts'
import { emitTcbReset } from '../send/emit.ts'
import type { Tcb } from '../tcb.ts'
import type { TcpTransport } from './transport.ts'

/** Ends connections as a reset from their peer would, and sends that peer one. @returns their number */
export function resetMatching(
  transport: TcpTransport,
  matches: (local: SocketName, remote: SocketName) => boolean,
): number {
  const { tcp } = transport
  const matching: Tcb[] = []
  tcp.connections.each(tcb => {
    if (tcb.state >= ESTABLISHED && matches(localName(tcb), remoteName(tcb))) matching.push(tcb)
  })
  transport.updateClock()
  for (const tcb of matching) {
    // The end of one connection may end another.
    if (tcb.state < ESTABLISHED) continue
    emitTcbReset(tcp, tcb)
    finish(tcp, tcb, 'reset')
  }
  return matching.length
}
