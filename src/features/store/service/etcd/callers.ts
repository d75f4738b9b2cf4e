/** Identifies the caller of an etcd call, by its token or else by its certificate. */

import type { CallHeaders } from '../../../../distributed/grpc/exchange.ts'
import type { AuthTable } from '../../../../distributed/store/users/auth-table.ts'
import { Permit, type StoreCaller } from '../../../../distributed/store/users/permit.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { type AuditAsker, networkRequester } from '../../../../stack/transport/audit.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { isDeniedCentreKeys } from '../store/centre-access.ts'
import { etcdError, failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import { userOfToken } from './tokens.ts'

export class EtcdCallers {
  private readonly store: EtcdStore
  private readonly runtime: Runtime

  constructor(store: EtcdStore, runtime: Runtime) {
    this.store = store
    this.runtime = runtime
  }

  get hasTrust(): boolean {
    return trustOf(this.runtime) !== null
  }

  /**
   * @param atMs - time at which the token must be valid
   * @throws GrpcError if permissions are enforced, and the call has no valid credentials
   */
  permitOf(call: CallHeaders, atMs = this.runtime.wallMs()): Permit {
    const { store } = this
    const { auth } = store
    const caller = this.callerOf(auth, call, atMs)
    failIf(caller === null && auth.isEnforced, 'user-empty')
    const context = { hasTrust: this.hasTrust, isBarred: this.isRestricted(call) }
    return new Permit(auth, caller, lease => store.logged(lease)?.keys ?? [], context)
  }

  /** True while every caller may do everything, so that no call needs a permit. */
  get areUnchecked(): boolean {
    return !this.store.auth.isEnforced && !this.hasTrust
  }

  /** Whether a centre's keys are closed to the certificate of a call. */
  private isRestricted({ peer }: CallHeaders): boolean {
    if (!this.hasTrust) return false
    const { history, membership } = this.store
    return isDeniedCentreKeys(trustOf(this.runtime), { history, isReplicated: membership !== null }, peer)
  }

  /** Returns the current permit of a stream's caller. The stream outlives its token, but not a change of its user. */
  follow(call: CallHeaders): () => Permit {
    const startedMs = this.runtime.wallMs()
    let last: { readonly auth: AuthTable; readonly isBarred: boolean; readonly permit: Permit } | null = null
    return () => {
      const { auth } = this.store
      const isRestricted = this.isRestricted(call)
      if (last?.auth !== auth || last.isBarred !== isRestricted)
        last = { auth, isBarred: isRestricted, permit: this.permitOf(call, startedMs) }
      return last.permit
    }
  }

  /** The caller for an audit entry, with the evidence for its name. */
  requesterOf(call: CallHeaders): AuditAsker {
    const token = this.tokenOf(this.store.auth, call)
    const name = token === '' ? null : userOfToken(this.store.auth, token, this.runtime.wallMs())
    return name === null
      ? networkRequester(call.peer, 'anonymous')
      : { by: `person:${name}`, proof: 'password' }
  }

  private tokenOf(auth: AuthTable, call: CallHeaders): string {
    return auth.isEnforced
      ? (call.header('token') || call.header('authorization')).replace(/^Bearer (?=.)/, '')
      : ''
  }

  private callerOf(auth: AuthTable, call: CallHeaders, atMs: number): StoreCaller | null {
    const token = this.tokenOf(auth, call)
    if (token === '') return call.peer
    const name = userOfToken(auth, token, atMs)
    if (name === null) throw etcdError('invalid-token')
    return { kind: 'person', name }
  }
}
