/** Decides which submitters may run programs on a node. */
import { isLoopback, parseAddress, parsePrefix, prefixContains } from '../../base/address.ts'

/**
 * @param submitters - allowed addresses and prefixes; if empty, only the cluster's members
 * @param submitter - an address; empty for a member of the cluster
 */
export function mayRun(submitters: readonly string[], submitter: string): boolean {
  if (submitter === '') return true
  const address = parseAddress(submitter)
  if (address === null) return false
  return submitters.some(one => {
    const prefix = parsePrefix(one.includes('/') ? one : `${one}/${one.includes(':') ? 128 : 32}`)
    return prefix !== null && prefixContains(prefix, address)
  })
}

/** @param peer - address and port, as `10.0.0.1:700` or `[::1]:700` @returns the address */
export function peerAddress(peer: string): string {
  const host = peer.slice(0, peer.lastIndexOf(':')).replace(/^\[|\]$/g, '')
  return host.replace(/^::ffff:(?=\d+\.)/, '')
}

export const isOwnHost = (address: string): boolean => {
  const parsed = parseAddress(address)
  return parsed !== null && isLoopback(parsed)
}
