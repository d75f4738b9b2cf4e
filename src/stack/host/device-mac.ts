/** The MAC address that a node uses on a device of this host. */

import { readFileSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { isReachable } from '../base/address/address.ts'
import { formatMac, localMac } from '../base/address/mac.ts'
import { LinkControl } from './netlink/links.ts'
import { loadShim } from './shim.ts'

/**
 * A unique MAC address, derived from this machine, the network namespace, the device and the node. It is stable across
 * the node's restarts, so that neighbours need not relearn it.
 * @param namespace - path of the namespace, or '' for the current one
 */
export function stableMac(namespace: string, device: string, node: string): string {
  // A missing namespace is reported by the code that opens it.
  const stats = statSync(namespace === '' ? '/proc/self/ns/net' : namespace, { throwIfNoEntry: false })
  const identity = JSON.stringify([hostname(), machineId(), stats?.ino, device, node])
  const digest = process.getBuiltinModule('node:crypto').createHash('sha256').update(identity).digest()
  const { high, low } = localMac(digest.readUInt16BE(0), digest.readInt32BE(2))
  return formatMac(high, low)
}

/** See machine-id(5). */
function machineId(): string {
  try {
    return readFileSync('/etc/machine-id', 'utf8')
  } catch {
    return ''
  }
}

/** @returns the card's own hardware address, unless the kernel uses the card too */
export function nicMac(device: string | undefined): string | null {
  if (device === undefined) return null
  using control = new LinkControl(loadShim())
  const { hardwareAddress } = control.get(device)
  if (control.addresses(device).some(isReachable) || hardwareAddress.length !== 6) return null
  return Buffer.from(hardwareAddress).toString('hex').match(/../g)!.join(':')
}
