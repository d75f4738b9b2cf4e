/** The identity on whose behalf a call is made. */
import type { SysCredentials } from './auth.ts'

/**
 * The identity that a call's credentials name. It is verified only if a hook of the server established it: AUTH_SYS is
 * just the caller's claim.
 */
export interface RpcPrincipal {
  /** Flavor of the call's credentials. In a session, the flavor of the credentials that requested the session. */
  readonly flavor: number
  /** The AUTH_SYS credentials; null for other flavors. */
  readonly sys: SysCredentials | null
  /** A name assigned by a hook of the server. */
  readonly name?: string
}

/** The anonymous principal: AUTH_NONE. */
export const NOBODY: RpcPrincipal = { flavor: 0, sys: null }
