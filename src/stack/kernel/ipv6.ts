/** Finds out whether the kernel has IPv6. It may have been built without it, or booted with `ipv6.disable=1`. */
import { createSocket } from 'node:dgram'
import { onKernel } from '../base/on-kernel.ts'
import { errnoOf } from './errors.ts'

/** A synchronous lookup that returns the address unchanged, so that binding completes before the call returns. */
export function lookupLiteral(
  address: string,
  family: number,
  callback: (error: null, address: string, family: number) => void,
): void {
  callback(null, address, family)
}

let hasSockets: boolean | undefined

/** Whether a socket for both families can be opened. If not, the wildcard `::` stands for all IPv4 addresses. */
export function hasIpv6Sockets(): boolean {
  if (hasSockets !== undefined) return hasSockets
  hasSockets = true
  const socket = onKernel(() => createSocket({ type: 'udp6', lookup: lookupLiteral as never }))
  socket.on('error', error => {
    hasSockets = errnoOf(error) !== 'EAFNOSUPPORT'
  })
  socket.bind({ address: '::1', port: 0, exclusive: true }).close()
  return hasSockets
}
