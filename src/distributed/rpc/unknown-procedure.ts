/** Putnext's own services have had all their procedures since the previous release, so a missing one shows an older. */
import { hasCause } from '../../stack/base/errors.ts'
import { PeerTooOldError } from '../../stack/base/too-old.ts'

/** The status is that of an `RpcError`, or of a call that a node has made for a command. */
export const asOldPeerError = (error: unknown, peer: string): unknown =>
  hasCause(error, cause => 'status' in cause && cause.status === 'PROC_UNAVAIL')
    ? new PeerTooOldError(peer)
    : error

/** For `catch`. */
export const refuseIfOld =
  (peer: string) =>
  (error: unknown): never => {
    throw asOldPeerError(error, peer)
  }
