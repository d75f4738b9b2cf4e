/** Passive open (RFC 9293 §3.10.1): listening, accepting connections and closing a listener. */
import {
  formatAddress,
  fromWords,
  type IpAddress,
  isMulticast,
  isUnspecified,
  LIMITED_BROADCAST,
  UNSPECIFIED_V4,
} from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import { type PortBinding, takeFromKernel } from '../../../transport/kernel-ports.ts'
import { isInShare } from '../../../transport/port-share.ts'
import { ACCEPT_ANY, ACCEPT_EXACT, ACCEPT_NONE } from '../../../transport/reuse-port.ts'
import { CLOSED } from '../../../transport/states.ts'
import { abort, release } from '../close/close.ts'
import { REC_PORTS } from '../tables/tuple-table.ts'
import { F_UNACCEPTED, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import { dropHalfOpen } from './handshake.ts'
import { Listener, type ListenRequest } from './listener.ts'

/**
 * Starts listening (RFC 9293 §3.10.1, passive OPEN). Does not affect any existing connection (MUST-41).
 * @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_ADDR_IN_USE`
 */
export function listen(tcp: Tcp, request: ListenRequest): Listener {
  const address = request.address ?? null
  const family = request.family ?? address?.family ?? 6
  checkRequest(tcp, request, family)
  const listener = new Listener(
    tcp.nextListenerId++ | 0,
    family,
    request,
    request.settings ?? tcp.connectionDefaults,
  )
  setLocal(listener, address)
  listener.port = request.port
  if (request.port === 0) {
    listener.port = chooseListenPort(tcp, listener)
    if (listener.port === 0) throw new StackError('ERR_ADDR_IN_USE', 'listen: every port is in use')
  } else if (tcp.listeners.conflicts(listener)) {
    const where = address === null ? 'any address' : formatAddress(address)
    throw new StackError('ERR_ADDR_IN_USE', `listen: another listener has ${where} port ${request.port}`, {
      hint: 'choose another port, or close that listener first',
    })
  } else if (tcp.clientPorts?.holds(listener))
    throw new StackError('ERR_ADDR_IN_USE', `listen: an outgoing connection has port ${request.port}`)
  else if (tcp.kernelPorts !== null)
    takeFromKernel(tcp.kernelPorts, 'listen', listener, bindingOfListener(listener))
  tcp.listeners.add(listener)
  return listener
}

export function bindingOfListener(listener: Listener): PortBinding {
  const { accept4, accept6, local0, local1, local2, local3, port, ipv6Only, onlyBinds } = listener
  const address =
    accept4 === ACCEPT_ANY && accept6 === ACCEPT_NONE
      ? UNSPECIFIED_V4
      : fromWords(accept4 === ACCEPT_EXACT ? 4 : 6, local0, local1, local2, local3)
  return { protocol: 'tcp', address, ipv6Only, port, reuses: onlyBinds }
}

/** What has this address and port, so that no connection can begin there (bind(2), EADDRINUSE); null if nothing. */
export function holderOf(tcp: Tcp, address: IpAddress, port: number): string | null {
  const bound = new Listener(0, address.family, { port }, tcp.connectionDefaults)
  setLocal(bound, address)
  bound.port = port
  if (tcp.listeners.conflicts(bound)) return 'a listener'
  return tcp.clientPorts?.holds(bound) ? 'an outgoing connection' : null
}

function checkRequest(tcp: Tcp, request: ListenRequest, family: 4 | 6): void {
  const { port } = request
  const address = request.address ?? null
  if (!Number.isInteger(port) || port < 0 || port > 0xffff)
    throw new StackError('ERR_BAD_ARGUMENT', `listen: ${port} is not a port`)
  if (address === null || isUnspecified(address)) return
  const text = formatAddress(address)
  if (address.family === 6 && family === 4)
    throw new StackError('ERR_BAD_ADDRESS', `listen: ${text} is not an IPv4 address`)
  if (address.family === 4 && family === 6 && request.ipv6Only === true)
    throw new StackError('ERR_BAD_ADDRESS', `listen: ${text} at a listener of IPv6 alone`)
  if (isMulticast(address) || (address.family === 4 && address.words[3] === LIMITED_BROADCAST))
    throw new StackError('ERR_BAD_ADDRESS', `listen: ${text} is not an address of one host`)
  if (!tcp.host.paths.isLocal(address))
    throw new StackError('ERR_ADDR_NOT_AVAILABLE', `listen: ${text} is not an address of this stack`)
}

function setLocal(listener: Listener, address: IpAddress | null): void {
  if (address === null || isUnspecified(address)) {
    // RFC 3493 §3.7: the IPv6 wildcard also accepts IPv4, but the IPv4 wildcard accepts only IPv4.
    const only4 = listener.family === 4 || address?.family === 4
    listener.accept4 = listener.ipv6Only ? ACCEPT_NONE : ACCEPT_ANY
    listener.accept6 = only4 ? ACCEPT_NONE : ACCEPT_ANY
    return
  }
  if (address.family === 4) listener.accept4 = ACCEPT_EXACT
  else listener.accept6 = ACCEPT_EXACT
  const [w0, w1, w2, w3] = address.words
  listener.local0 = w0
  listener.local1 = w1
  listener.local2 = w2
  listener.local3 = w3
}

/** Finds a free port, starting at a random one. Returns 0 if none is free. */
function chooseListenPort(tcp: Tcp, listener: Listener): number {
  const { portFirst, portLast } = tcp.settings
  const count = portLast - portFirst + 1
  const from = tcp.random.below(count)
  // A socket that only binds may connect next, which a connection from the same port could prevent.
  const connected = listener.onlyBinds ? portsOfConnections(tcp) : null
  for (let i = 0; i < count; i++) {
    listener.port = portFirst + ((from + i) % count)
    if (!isInShare(tcp.portShare, listener.port) || tcp.portShare.isClaimed?.(listener.port)) continue
    if (connected?.has(listener.port) || tcp.clientPorts?.holds(listener)) continue
    // Sharing a port by chance would take clients from an unrelated server.
    if (listener.reusePort && tcp.listeners.has(listener.port)) continue
    if (tcp.listeners.conflicts(listener, true)) continue
    if (tcp.kernelPorts?.take(listener, bindingOfListener(listener)) !== false) return listener.port
  }
  return 0
}

function portsOfConnections({ connections, timeWait }: Tcp): Set<number> {
  const ports = new Set<number>()
  connections.each(tcb => ports.add(tcb.ports >>> 16))
  timeWait.each(at => ports.add(timeWait.words[at + REC_PORTS]! >>> 16))
  return ports
}

/**
 * Dequeues the next connection, which the caller then owns. Set its `user`, then call `takeData`, since data may
 * already have arrived. The peer may have reset it, leaving it CLOSED; {@link Listener.closeReasonOf} gives the reason.
 */
export function acceptNext(tcp: Tcp, listener: Listener): Tcb | null {
  const tcb = listener.shift()
  if (tcb === null) return null
  tcb.flags &= ~F_UNACCEPTED
  tcb.user = null
  listener.accepted++
  tcp.counters.accepted++
  return tcb
}

/** Stops listening. Connections that were not accepted are reset, half-open ones are forgotten; accepted ones stay. */
export function closeListener(tcp: Tcp, listener: Listener): void {
  if (listener.closed) return
  listener.closed = true
  tcp.listeners.remove(listener)
  tcp.kernelPorts?.release(listener)
  dropHalfOpen(tcp, listener)
  for (let tcb = listener.shift(); tcb !== null; tcb = listener.shift()) {
    tcb.user = null
    if (tcb.state === CLOSED) release(tcp, tcb)
    else abort(tcp, tcb)
  }
}
