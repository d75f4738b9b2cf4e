/** Decides which submitters may run programs on a node. */

import { isLoopback, parseAddress } from '../../../../stack/base/address/address.ts'
import { isListed } from '../../../../stack/socket/caller-gate.ts'

/**
 * @param submitters - allowed addresses and prefixes; if empty, only the cluster's members
 * @param submitter - an address; empty for a member of the cluster
 */
export function mayRun(submitters: readonly string[], submitter: string): boolean {
  return submitter === '' || isListed(submitters, submitter)
}

export const isOwnHost = (address: string): boolean => {
  const parsed = parseAddress(address)
  return parsed !== null && isLoopback(parsed)
}
