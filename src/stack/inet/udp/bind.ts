/** Binding and connecting UDP endpoints. */

import {
  formatAddress,
  type IpAddress,
  isMulticast,
  isUnspecified,
  resolveDestination,
  UNSPECIFIED_V4,
  UNSPECIFIED_V6,
  withZoneOf,
} from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { IPPROTO_UDP } from '../../base/wire.ts'
import { chooseEphemeral } from '../../transport/ephemeral-ports.ts'
import { type PortBinding, takeFromKernel } from '../../transport/kernel-ports.ts'
import { isInShare } from '../../transport/port-share.ts'
import { ACCEPT_NONE } from '../../transport/reuse-port.ts'
import { claim, claimEphemeral, kernelPortsOf, unclaim } from './claims.ts'
import { ENDPOINTS_MAX } from './demux.ts'
import type { UdpState } from './endpoint.ts'
import type { Udp } from './state.ts'

/** The wildcard address of an endpoint's family. */
const anyAddress = (e: UdpState): IpAddress => (e.family === 4 ? UNSPECIFIED_V4 : UNSPECIFIED_V6)

/**
 * Binds an endpoint to an address and port. On failure it stays as it was.
 * @param address - null for any
 * @param port - 0 picks a free port
 * @throws StackError `ERR_BAD_ARGUMENT` if it is already bound, `ERR_BAD_ADDRESS`, `ERR_ADDR_NOT_AVAILABLE`,
 * `ERR_ADDR_IN_USE`, `ERR_NO_BUFFERS` at the endpoint limit
 */
export function bind(udp: Udp, e: UdpState, address: IpAddress | null, port: number): void {
  if (e.port !== 0) throw new StackError('ERR_BAD_ARGUMENT', 'bind: the endpoint is bound already')
  const local = address ?? anyAddress(e)
  if (local.family === 6 && e.family === 4)
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `bind: ${formatAddress(local)} is not an address of an IPv4 endpoint`,
    )
  if (local.family === 4 && e.family === 6 && e.ipv6Only)
    throw new StackError('ERR_BAD_ADDRESS', `bind: ${formatAddress(local)} at an endpoint of IPv6 alone`)
  // An endpoint may bind to a group or a broadcast address, and then receives only that address's datagrams.
  const isToMany = isMulticast(local) || udp.sources?.isBroadcast?.(local) === true
  const isFree = isUnspecified(local) || isToMany
  if (!isFree && udp.sources !== null && !udp.sources.isLocal(local))
    throw new StackError(
      'ERR_ADDR_NOT_AVAILABLE',
      `bind: ${formatAddress(local)} is not an address of this stack`,
    )
  if (udp.demux.bound.size >= ENDPOINTS_MAX)
    throw new StackError('ERR_NO_BUFFERS', `bind: ${ENDPOINTS_MAX} endpoints are bound`)
  // Drop a group's zone: the membership, not the binding, selects the link.
  e.setLocal(isMulticast(local) ? withZoneOf(local, null) : local)
  const conflict = port === 0 ? null : udp.demux.findConflict(e, port)
  if (conflict !== null) {
    clearLocal(e)
    const subject = `${e.q.stream.name} wants it, and ${conflict.holder?.() ?? conflict.q.stream.name} has it`
    throw new StackError(
      'ERR_ADDR_IN_USE',
      `bind: another endpoint has ${formatAddress(local)} port ${port}: ${subject}`,
    )
  }
  const kernel = kernelPortsOf(udp)
  try {
    if (port !== 0) claim(udp, e, local, port)
    if (port !== 0 && kernel !== null) takeFromKernel(kernel, 'bind', e, bindingOfEndpoint(e, port, false))
  } catch (error) {
    unclaim(udp, e)
    clearLocal(e)
    throw error
  }
  // Sharing a port by chance would take datagrams from an unrelated endpoint.
  const isInUse = (candidate: number): boolean =>
    !isInShare(udp.portShare, candidate) ||
    (e.reusePort ? udp.demux.has(candidate) : udp.demux.conflicts(e, candidate)) ||
    !claimEphemeral(udp, e, candidate) ||
    kernel?.take(e, bindingOfEndpoint(e, candidate, true)) === false
  e.port = port === 0 ? chooseEphemeral(udp.runtime.identity, udp.ports, isInUse) : port
  if (e.port === 0) {
    clearLocal(e)
    throw new StackError('ERR_ADDR_IN_USE', 'bind: every ephemeral port is in use')
  }
  e.isBoundNonUnicast = isToMany
  e.rebindsOnDisconnect = udp.mimicsLinux && port === 0
  udp.demux.add(e)
}

export function bindingOfEndpoint(e: UdpState, port: number, isEphemeral: boolean): PortBinding {
  const address = e.localAddress ?? (e.accept6 === ACCEPT_NONE ? UNSPECIFIED_V4 : UNSPECIFIED_V6)
  return {
    protocol: 'udp',
    address,
    ipv6Only: e.ipv6Only,
    port,
    reuses: e.reuseAddress && !isEphemeral,
    isEphemeral,
  }
}

function clearLocal(e: UdpState): void {
  e.port = 0
  e.setLocal(anyAddress(e))
}

/** Binds to a free port, as the first request on an unbound endpoint does. @returns false if no port is free */
export function bindEphemeral(udp: Udp, e: UdpState): boolean {
  try {
    bind(udp, e, null, 0)
    return true
  } catch (error) {
    if (error instanceof StackError) return false
    throw error
  }
}

/**
 * Connects the endpoint: it accepts datagrams and errors only from this peer, and sends there by default. Connecting
 * again changes the peer.
 * @param given - 0.0.0.0 and :: mean this host
 * @throws StackError `ERR_BAD_ADDRESS`, `ERR_NETWORK_UNREACHABLE`, `ERR_ACCESS`, and the errors of {@link bind}
 */
export function connect(udp: Udp, e: UdpState, given: IpAddress, port: number): void {
  const own = e.localByConnect || e.isBoundNonUnicast ? null : e.localAddress
  const remote = resolveDestination(given, own)
  const v4 = remote.family === 4
  if (!v4 && e.family === 4)
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `connect: ${formatAddress(remote)} is not an address to connect to`,
    )
  if (v4 && e.family === 6 && e.ipv6Only)
    throw new StackError('ERR_NETWORK_UNREACHABLE', `connect: ${formatAddress(remote)} is not IPv6`)
  const source = udp.sources === null ? null : udp.sources.sourceFor(remote)
  const isBroadcast = udp.sources?.isBroadcast?.(remote) === true
  // A broadcast needs no route if it can leave by the link of the endpoint's address.
  if (udp.sources !== null && source === null && !(isBroadcast && own !== null))
    throw new StackError('ERR_NETWORK_UNREACHABLE', `connect: no route to ${formatAddress(remote)}`)
  if (isBroadcast && !e.broadcast)
    throw new StackError('ERR_ACCESS', `connect: ${formatAddress(remote)} is a broadcast address`, {
      hint: 'allow broadcasts first, with setBroadcast(true) or the setting broadcast',
    })
  if (e.port === 0) bind(udp, e, null, 0)
  udp.demux.remove(e)
  // The source is chosen once, so that the peer sees one address and the endpoint knows its own (connect(2)).
  if (source !== null && (!e.hasLocalAddress || e.localByConnect)) {
    e.setLocal(
      udp.sources!.sourceFor(remote, { protocol: IPPROTO_UDP, localPort: e.port, remotePort: port })!,
    )
    e.localByConnect = true
  }
  e.setRemote(remote, port)
  udp.demux.add(e)
}

/** @throws StackError `ERR_NOT_CONNECTED` */
export function disconnect(udp: Udp, e: UdpState): void {
  if (!e.connected) throw new StackError('ERR_NOT_CONNECTED', 'disconnect: the endpoint is not connected')
  udp.demux.remove(e)
  e.clearRemote()
  if (e.localByConnect) {
    e.setLocal(anyAddress(e))
    e.localByConnect = false
  }
  if (!e.rebindsOnDisconnect) return udp.demux.add(e)
  e.port = 0
  bind(udp, e, e.localAddress, 0)
}
