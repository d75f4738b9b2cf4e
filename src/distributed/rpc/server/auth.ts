/** Authenticates callers: credentials and verifiers (RFC 5531 §8, §9) are checked before any argument is decoded. */
import { StackError } from '../../../stack/base/errors.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import { AUTH_NONE, AUTH_SHORT, AUTH_SYS, NO_AUTH, type OpaqueAuth, readSysAuth, shortAuth } from '../auth.ts'
import type { CallHeader } from '../message.ts'
import { ANONYMOUS_PRINCIPAL, ownerKey, type RpcPrincipal } from '../principal.ts'
import { AUTH_SESSION, readSessionRequest, SessionCall } from '../session-wire.ts'
import {
  AUTH_BADCRED,
  AUTH_BADVERF,
  AUTH_FAILED,
  AUTH_OK,
  AUTH_REJECTEDCRED,
  isAuthStatus,
} from '../status.ts'
import type { RpcProcedure } from '../stub-types.ts'
import type { RpcSession } from './session.ts'
import type { OpenSession, SessionTable } from './session-table.ts'

/**
 * A server's custom check, called for each call after the built-in checks (AUTH_NONE, AUTH_SYS, AUTH_SHORT).
 *
 * @param known - the principal that the built-in checks found; null for an unknown flavor
 * @param procedure - null if there is no such procedure
 * @returns the principal of the call, or the `auth_stat` to deny it with. Throwing, or returning anything else (a
 * promise), gives AUTH_FAILED
 */
export type Authenticate = (
  credentials: OpaqueAuth,
  verifier: OpaqueAuth,
  procedure: RpcProcedure<unknown, unknown> | null,
  known: RpcPrincipal | null,
) => RpcPrincipal | number

/** Caches a connection's last credentials, since it usually sends the same ones again. */
export class LastCredentials {
  body = NO_AUTH.body
  principal: RpcPrincipal | null = null
  /** The caller that TLS has verified, and its key (`ownerOf`). */
  identity: PeerIdentity | null = null
  owner = ''
  private claimed: RpcPrincipal | null = null
  private verified: RpcPrincipal = ANONYMOUS_PRINCIPAL

  identify(identity: PeerIdentity | null): void {
    if (identity === this.identity) return
    this.identity = identity
    this.owner = ownerKey(identity)
    this.claimed = null
  }

  /** Adds {@link identity} to a principal. */
  withIdentity(principal: RpcPrincipal): RpcPrincipal {
    const { identity } = this
    if (identity === null || principal.identity === identity) return principal
    if (principal !== this.claimed) this.verified = { ...principal, identity }
    this.claimed = principal
    return this.verified
  }
}

/** A server's authenticator. The result of {@link check} stays in its fields until the next check. */
export class ServerAuth {
  principal: RpcPrincipal = ANONYMOUS_PRINCIPAL
  /** The session of the call, if it has one; set together with {@link call}. */
  session: RpcSession | null = null
  readonly call = new SessionCall()
  /** The verifier to send with the reply. */
  verifier: OpaqueAuth = NO_AUTH
  sessionsOpened = 0
  sessionsRefused = 0
  private readonly sessions: SessionTable
  private readonly hook: Authenticate | null
  private readonly onError: (error: unknown) => void

  constructor(sessions: SessionTable, hook: Authenticate | null, onError: (error: unknown) => void) {
    this.sessions = sessions
    this.hook = hook
    this.onError = onError
  }

  /**
   * @param now - microseconds
   * @returns AUTH_OK, or the `auth_stat` to deny the call with
   */
  check(
    last: LastCredentials,
    call: CallHeader,
    procedure: RpcProcedure<unknown, unknown> | null,
    now: number,
  ): number {
    const { credentials, verifier } = call
    this.session = null
    this.verifier = NO_AUTH
    let known: RpcPrincipal | null = null
    if (credentials.flavor === AUTH_NONE) known = ANONYMOUS_PRINCIPAL
    else if (credentials.flavor === AUTH_SYS) {
      known = this.readSys(last, credentials.body)
      if (known === null) return AUTH_BADCRED
    } else if (credentials.flavor === AUTH_SHORT) {
      const open = this.sessions.find(credentials.body, now, last.owner)
      if (open === null) return AUTH_REJECTEDCRED
      if (!this.readVerifier(open, verifier)) return AUTH_BADVERF
      known = open.principal
    }
    if (this.hook !== null) {
      const found = this.callHook(
        this.hook,
        call,
        procedure,
        known === null ? null : last.withIdentity(known),
      )
      if (typeof found === 'number') return found
      known = found
    }
    // An unknown flavor. For AUTH_TLS (RFC 9289 §4.1) this answer means that the stack has no `trust`.
    if (known === null) return AUTH_BADCRED
    this.principal = last.withIdentity(known)
    if (call.procedure === 0 && credentials.flavor === AUTH_SYS) this.grantSession(known, now, last.owner)
    return AUTH_OK
  }

  private readSys(last: LastCredentials, body: Uint8Array): RpcPrincipal | null {
    if (last.principal !== null && bytesEqual(last.body, body)) return last.principal
    const sys = readSysAuth(body)
    if (sys === null) return null
    last.body = body
    last.principal = { flavor: AUTH_SYS, sys }
    return last.principal
  }

  /**
   * Reads a session call's verifier. AUTH_SHORT may be used without one: the handle then only stands for the
   * credentials.
   */
  private readVerifier(open: OpenSession, verifier: OpaqueAuth): boolean {
    if (verifier.flavor !== AUTH_SESSION) return true
    if (!this.call.read(verifier.body)) return false
    this.session = open.session
    return true
  }

  private callHook(
    hook: Authenticate,
    { credentials, verifier }: CallHeader,
    procedure: RpcProcedure<unknown, unknown> | null,
    known: RpcPrincipal | null,
  ): RpcPrincipal | number | null {
    try {
      const found = hook(credentials, verifier, procedure, known)
      if (typeof found === 'number') return isAuthStatus(found) && found !== AUTH_OK ? found : AUTH_FAILED
      // A promise or `undefined` is not a principal, and a caller that cannot be identified is denied.
      if (found === null || typeof found?.flavor === 'number') return found
      throw new StackError('ERR_BAD_ARGUMENT', 'authenticate answers a principal or an auth_stat, at once')
    } catch (error) {
      this.onError(error)
      return AUTH_FAILED
    }
  }

  private grantSession(principal: RpcPrincipal, now: number, owner: string): void {
    if (principal.sys === null) return
    const request = readSessionRequest(principal.sys)
    if (request === null) return
    let open: OpenSession | null = null
    try {
      open = this.sessions.request(request, now, owner)
    } catch (error) {
      // The table calls the program's `secretWord`.
      this.onError(error)
    }
    if (open === null) {
      this.sessionsRefused++
      return
    }
    this.sessionsOpened++
    this.verifier = shortAuth(open.handle)
  }
}

function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
