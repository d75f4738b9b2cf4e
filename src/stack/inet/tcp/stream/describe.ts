/** Describes TCP's state as JSON for display, like `ss -ti`. */

import { formatSocketName } from '../../../transport/names.ts'
import { FIN_WAIT_2, stateName } from '../../../transport/states.ts'
import { tcpInfo } from '../info.ts'
import { listenerName, localName, remoteName } from '../names.ts'
import { F_ORPHAN, type Tcb } from '../tcb.ts'
import { ConnectionStream } from './connection.ts'
import type { Listening } from './listening.ts'
import type { ListeningStream, TcpTransport } from './transport.ts'

/** Maximum connections listed individually. The totals include all of them. */
const SHOWN_MAX = 256

/** The name of a connection's stream, or a listener's. */
export function streamName(state: ConnectionStream | Listening): string {
  if (!(state instanceof ConnectionStream)) return `tcp:${formatSocketName(listenerName(state.listener))}`
  const { tcb } = state
  return tcb === null
    ? 'tcp:closed'
    : `tcp:${formatSocketName(localName(tcb))}-${formatSocketName(remoteName(tcb))}`
}

export function describeConnection(c: ConnectionStream): object {
  const { tcb, transport, stream } = c
  if (tcb === null) return { state: 'CLOSED' }
  return {
    local: formatSocketName(localName(tcb)),
    remote: formatSocketName(remoteName(tcb)),
    over: c.reason,
    unreadBytes: stream.isResting ? 0 : (c.q.next?.forward.count ?? 0),
    waitingToSendBytes: stream.isResting ? 0 : c.q.other.count,
    ...(c.isClosed ? { state: 'CLOSED' } : tcpInfo(transport.tcp, tcb)),
    settings: tcb.settings,
  }
}

export function describeListening({ listener: l }: ListeningStream): object {
  return {
    local: formatSocketName(listenerName(l)),
    ipv6Only: l.ipv6Only,
    backlog: l.backlog,
    waiting: l.waiting,
    accepted: l.accepted,
    overflowed: l.overflowed,
    settings: l.settings,
  }
}

export function describeTcp(transport: TcpTransport): object {
  const { tcp } = transport
  const states: Record<string, number> = {}
  const connections: object[] = []
  let delivering = 0
  tcp.connections.each(tcb => {
    if ((tcb.flags & F_ORPHAN) !== 0 && tcb.state !== FIN_WAIT_2) delivering++
    const state = stateName(tcb.state)
    states[state] = (states[state] ?? 0) + 1
    if (connections.length < SHOWN_MAX) connections.push(describeTcb(transport, tcb))
  })
  if (tcp.halfOpen.size > 0) states['SYN-RECEIVED'] = (states['SYN-RECEIVED'] ?? 0) + tcp.halfOpen.size
  if (tcp.timeWait.size > 0) states['TIME-WAIT'] = tcp.timeWait.size
  return {
    linked: transport.lower !== null,
    memoryUsed: tcp.memoryUsed,
    states,
    listeners: [...transport.listening].map(describeListening),
    connections,
    // Connections closed by their programs that still have unacknowledged data.
    delivering,
    connectionsNotShown: Math.max(0, tcp.connections.size - SHOWN_MAX),
    settings: tcp.settings,
  }
}

function describeTcb(transport: TcpTransport, tcb: Tcb): object {
  if (tcb.user instanceof ConnectionStream) return describeConnection(tcb.user)
  return {
    local: formatSocketName(localName(tcb)),
    remote: formatSocketName(remoteName(tcb)),
    // Not accepted yet, or closed by its program.
    program: false,
    ...tcpInfo(transport.tcp, tcb),
  }
}
