/** A MAC address that is stable across node restarts, so that neighbours need not relearn it. */
import { readFileSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { formatMac, localMac } from '../base/address/mac.ts'

/**
 * A unique MAC address, derived from this machine, the network namespace, the device and the node.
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
