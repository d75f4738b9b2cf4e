/** Socket names (address and port) of connections and listeners. */
import { type SocketName, socketNameOf } from '../../transport/names.ts'
import { ACCEPT_ANY, ACCEPT_NONE } from '../../transport/reuse-port.ts'
import type { Listener } from './open/listener.ts'
import type { Tcb } from './tcb.ts'

export function localName(tcb: Tcb): SocketName {
  return socketNameOf(tcb.family, tcb.local0, tcb.local1, tcb.local2, tcb.local3, tcb.localPort)
}

export function remoteName(tcb: Tcb): SocketName {
  return socketNameOf(tcb.family, tcb.remote0, tcb.remote1, tcb.remote2, tcb.remote3, tcb.remotePort)
}

/** A listener's name. A dual-stack listener is shown with the IPv6 wildcard address. */
export function listenerName(l: Listener): SocketName {
  const exact = l.accept4 !== ACCEPT_ANY && l.accept6 !== ACCEPT_ANY
  const family = exact ? (l.accept4 === ACCEPT_NONE ? 6 : 4) : l.accept6 === ACCEPT_ANY ? 6 : 4
  return socketNameOf(family, l.local0, l.local1, l.local2, l.local3, l.port)
}
