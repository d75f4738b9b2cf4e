/** The identity on whose behalf a call is made. */
import type { PeerIdentity } from '../../stack/transport/trust.ts'
import type { SysCredentials } from './auth.ts'

/**
 * The identity that a call's credentials name. Only {@link identity}, and a name that a hook of the server
 * established, are verified: AUTH_SYS is just the caller's claim.
 */
export interface RpcPrincipal {
  /** Flavor of the call's credentials. In a session, the flavor of the credentials that requested the session. */
  readonly flavor: number
  /** The AUTH_SYS credentials; null for other flavors. */
  readonly sys: SysCredentials | null
  /** A name assigned by a hook of the server. */
  readonly name?: string
  /** The node, user or host that TLS has verified; absent without TLS, or if the caller has no certificate. */
  readonly identity?: PeerIdentity
}

/** The key that keeps the sessions and cached replies of callers apart. It stays the same across renewals. */
export const ownerKey = (identity: PeerIdentity | null | undefined): string =>
  identity === null || identity === undefined ? '' : `${identity.kind}:${identity.name}`

/** The anonymous principal: AUTH_NONE. */
export const ANONYMOUS_PRINCIPAL: RpcPrincipal = { flavor: 0, sys: null }
