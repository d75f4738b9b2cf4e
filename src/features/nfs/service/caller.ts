/**
 * The user on whose behalf a call is made. The server assumes that identity for the call, and the kernel checks
 * permissions.
 */
import { constants } from 'node:fs'
import type { RpcPrincipal } from '../../../distributed/rpc/index.ts'
import { fileCalls, hasCode, type Identity } from '../../../stack/host/file/calls.ts'

/** Which users are mapped to the user `nobody`: root, all, or none. */
export type Squash = 'root' | 'all' | 'none'

const NOBODY_ID = 65_534
const NOBODY: Identity = Uint32Array.of(NOBODY_ID, NOBODY_ID)

/** A call without AUTH_SYS runs as the user `nobody`. */
export function callerIdentity({ sys }: RpcPrincipal, squash: Squash): Identity {
  if (sys === null || squash === 'all') return NOBODY
  const ids = Uint32Array.of(sys.uid, sys.gid, ...sys.gids)
  return squash === 'none' ? ids : ids.map(id => (id === 0 ? NOBODY_ID : id))
}

/** @param mode - `R_OK`, `W_OK`, `X_OK` */
export function mayAccess(user: Identity, fd: number, mode: number): boolean {
  try {
    fileCalls.access(user, fd, mode).runSync()
    return true
  } catch (error) {
    if (hasCode(error, 'EACCES', 'EPERM', 'EROFS', 'ETXTBSY')) return false
    throw error
  }
}

/**
 * Whether the process can assume other users' identities. False without root, and in a user namespace with only one
 * user.
 * @param fd - any open file
 */
export const canActAsOthers = (fd: number): boolean => mayAccess(NOBODY, fd, constants.F_OK)
