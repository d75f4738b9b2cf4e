/** Decides what one caller may do in a store. The store's RPC interface and etcd's interface both ask here. */
import { RESTORE_LEASE } from '../protocol/queue.ts'
import { type Operation, OperationKind, type Txn, type TxnResult } from '../protocol/store-types.ts'
import type { AuthTable } from './auth-table.ts'
import { hasCentreKeys } from './centre-keys.ts'
import { ROOT } from './records.ts'
import type { KeyRights, KeySpan } from './rights.ts'

/** A caller whose identity was verified, by a certificate or a token. */
export interface StoreCaller {
  readonly kind: 'node' | 'person' | 'host' | 'balancer'
  readonly name: string
  /** The groups in its certificate. */
  readonly groups?: readonly string[]
}

export interface PermitContext {
  /** Whether the store's node has `trust`. Permissions then apply from the start. */
  readonly hasTrust?: boolean
  /** Whether a centre's keys are closed to the caller. */
  readonly isBarred?: boolean
}

/** Returns the keys that are attached to a lease. */
export type LeaseKeys = (lease: bigint) => Iterable<string>

export class Permit {
  /** The caller's user; null if it is none of the store's. */
  readonly user: string | null
  /** True if the caller is a node or a user with the role root. Until there is such a user, a certificate's group counts. */
  readonly isAdministrator: boolean
  /** True if the permissions of users do not limit the caller: it may use all keys and do maintenance. */
  readonly isUnrestricted: boolean
  /** True if a centre's keys are closed to the caller, whatever its permissions. */
  readonly isBarred: boolean
  /** Number of decisions so far that read the keys of a lease. Those are only as recent as the store's copy. */
  leaseReads = 0
  private readonly rights: KeyRights
  private readonly keysOf: LeaseKeys

  /** @param caller - null if it is anonymous */
  constructor(auth: AuthTable, caller: StoreCaller | null, keysOf: LeaseKeys, context: PermitContext = {}) {
    const { hasTrust = false, isBarred = false } = context
    const found =
      caller?.kind === 'person' || caller?.kind === 'host' ? auth.users.get(caller.name) : undefined
    // A host proves only a DNS name, which must not be enough to become a person who has a password.
    const user = caller?.kind === 'host' && found?.password !== null ? undefined : found
    this.user = user?.name ?? null
    const isFounder = !auth.hasAdministrator && caller?.kind === 'person' && caller.groups?.includes(ROOT)
    this.isAdministrator =
      caller?.kind === 'node' || user?.roles.includes(ROOT) === true || isFounder === true
    // Under `trust`, an anonymous caller gets here only by a rule that says `anyone`.
    const isOpen = !auth.isEnforced && (!hasTrust || (caller === null && auth.users.size === 0))
    this.isUnrestricted = this.isAdministrator || isOpen
    this.isBarred = isBarred && user?.roles.includes(ROOT) !== true
    this.rights = auth.rightsOf(this.user ?? '')
    this.keysOf = keysOf
  }

  /** True if no key is closed to the caller. */
  get hasAllKeys(): boolean {
    return this.isUnrestricted && !this.isBarred
  }

  /** True if the caller may make calls that name no key, such as granting a lease. */
  get mayCall(): boolean {
    return this.isUnrestricted || this.user !== null
  }

  /** A user's password gets a ticket, and groups open other services, so a caller that may add users may do all. */
  get mayChangeUsers(): boolean {
    return this.isAdministrator && !this.isBarred
  }

  mayRead(span: KeySpan): boolean {
    if (this.isBarred && hasCentreKeys(span)) return false
    return this.isUnrestricted || this.rights.mayRead(span)
  }

  /** @param previous - whether the answer contains the earlier values */
  mayWrite(span: KeySpan, previous = false): boolean {
    if (this.isBarred && hasCentreKeys(span)) return false
    return this.isUnrestricted || (this.rights.mayWrite(span) && (!previous || this.rights.mayRead(span)))
  }

  /** True if the caller may end or prolong a lease, or attach a key to it: that affects all of its keys. */
  mayUseLease(lease: bigint): boolean {
    return this.everyLeaseKey(lease, key => this.mayWrite({ key, end: '' }))
  }

  /** @param lease - the id that the caller chose */
  mayGrant(lease: bigint): boolean {
    return lease === RESTORE_LEASE ? this.isUnrestricted : this.mayCall
  }

  mayListLease(lease: bigint): boolean {
    return this.everyLeaseKey(lease, key => this.mayRead({ key, end: '' }))
  }

  private everyLeaseKey(lease: bigint, isPermitted: (key: string) => boolean): boolean {
    if (this.hasAllKeys) return true
    if (lease === 0n) return this.mayCall
    if (lease === RESTORE_LEASE) return this.isUnrestricted
    this.leaseReads++
    for (const key of this.keysOf(lease)) if (!isPermitted(key)) return false
    return this.mayCall
  }

  /** Checks both branches, so that a refusal reveals nothing about the comparisons. */
  mayRun(txn: Txn): boolean {
    if (this.hasAllKeys) return true
    const leases = new Set<bigint>()
    return this.mayCall && this.mayRunAll(txn, leases) && [...leases].every(lease => this.mayUseLease(lease))
  }

  /** @param leases - collects the leases of puts, so that each is checked once */
  private mayRunAll({ compares, success, failure }: Txn, leases: Set<bigint>): boolean {
    const mayDo = (operation: Operation): boolean => {
      if (operation.kind === OperationKind.RANGE) return this.mayRead(operation.range)
      if (operation.kind === OperationKind.TXN) return this.mayRunAll(operation.txn, leases)
      if (operation.kind === OperationKind.REMOVE)
        return this.mayWrite(operation.remove, operation.remove.previous)
      leases.add(operation.put.lease)
      return this.mayWrite({ key: operation.put.key, end: '' }, operation.put.previous)
    }
    return compares.every(compare => this.mayRead(compare)) && success.every(mayDo) && failure.every(mayDo)
  }

  /** True if the caller may read all values in a result. */
  maySee({ results }: TxnResult): boolean {
    const mayRead = ({ key }: { readonly key: string }): boolean => this.mayRead({ key, end: '' })
    return results.every(result => {
      if (result.kind === OperationKind.RANGE) return result.range.values.every(mayRead)
      if (result.kind === OperationKind.REMOVE) return result.remove.previous.every(mayRead)
      if (result.kind === OperationKind.TXN) return this.maySee(result.txn)
      return result.put.previous === null || mayRead(result.put.previous)
    })
  }
}
