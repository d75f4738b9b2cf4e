/** A caller of rpcbind, and the transport it used. */
import { type IpAddress, isLoopback, sameAddress } from '../../../stack/base/address/address.ts'
import type { SysCredentials } from '../auth.ts'
import type { Netid } from './netid.ts'

export interface RpcbindCaller {
  /** The transport that the call arrived on. */
  readonly netid: Netid
  /** Whether the call came from one of this machine's own addresses. IP rejects such sources from outside. */
  readonly isLocal: boolean
  /** Destination address of the call; null if it is unknown or cannot be replied from. */
  readonly local: IpAddress | null
  /** The identity that the caller claims. */
  readonly credentials: SysCredentials | null
}

/**
 * Whether a call comes from this machine: from loopback, or from the address it was sent to.
 * @param local - the destination address; null if unknown
 */
export function isLocalCall(remote: IpAddress, local: IpAddress | null): boolean {
  return isLoopback(remote) || (local !== null && sameAddress(remote, local))
}
