/** Claims the ports of UDP endpoints, on a node with several processors or a kernel above it. */
import { formatAddress, type IpAddress } from '../../base/address/address.ts'
import { type KernelPorts, kernelPorts } from '../../transport/kernel-ports.ts'
import { type PortOwner, portClaimsOf } from '../../transport/port-claims.ts'
import type { UdpState } from './endpoint.ts'
import type { Udp } from './state.ts'

const claimed = new WeakMap<UdpState, { readonly owner: PortOwner; end: (() => void) | null }>()

/** Remembers whose endpoint is being opened, since it may bind later. */
export function recordOwner(udp: Udp, e: UdpState): void {
  const claims = portClaimsOf(udp.runtime)
  if (claims !== null) claimed.set(e, { owner: claims.opener, end: null })
}

/** Replaces the endpoint's claim. @throws StackError `ERR_ADDR_IN_USE` if a program on another processor has the port */
export function claim(udp: Udp, e: UdpState, local: IpAddress | null, port: number): void {
  const known = claimed.get(e)
  if (known === undefined) return
  const address = local === null ? undefined : formatAddress(local)
  const wanted = {
    protocol: 'udp',
    address,
    port,
    owner: known.owner,
    reuses: e.reuseAddress,
    reusePort: e.reusePort,
  } as const
  const end = portClaimsOf(udp.runtime)!.take(wanted, () => port)
  known.end?.()
  known.end = end
}

/** @returns false if a program has asked for this port by its number; otherwise the endpoint now has it */
export function claimEphemeral(udp: Udp, e: UdpState, port: number): boolean {
  const known = claimed.get(e)
  if (known === undefined) return true
  const end = portClaimsOf(udp.runtime)!.takeEphemeral(port)
  if (end === null) return false
  known.end?.()
  known.end = end
  return true
}

export const kernelPortsOf = (udp: Udp): KernelPorts | null =>
  (udp.sharesUdpPorts && kernelPorts.get(udp.runtime)) || null

export function unclaim(udp: Udp, e: UdpState): void {
  kernelPortsOf(udp)?.release(e)
  claimed.get(e)?.end?.()
}
