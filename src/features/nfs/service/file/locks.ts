/**
 * The server's check of file locks. NFS calls have no field for a client's lease. So a client that locks a file records
 * its address or machine name in the store, and the server refuses all other clients.
 */

import { Mirror, type MirroredState } from '../../../../distributed/cluster/mirror.ts'
import { doIf, put, unchanged } from '../../../../distributed/cluster/steps.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { LeaseTime } from '../../../../distributed/store/lease/lease.ts'
import { keyOf } from '../../../../distributed/store/protocol/bytes.ts'
import { keyAsText } from '../../../../distributed/store/protocol/key-text.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type { ChangesOfRevision, KeyValue } from '../../../../distributed/store/protocol/store-types.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { NfsFailure } from '../failure.ts'
import { clientAddress } from '../former-clients.ts'
import { CALLERS, type FileLock, storedCallersXdr, storedLockXdr } from '../locks-types.ts'
import type { NfsExport } from '../nfs-export.ts'
import { toWireName } from '../protocol/names.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import type { ExportPath, PendingChange } from '../site.ts'

export const LOCKS = 'nfs-lock/'
export const LOCK_CALLERS = 'nfs-callers/'
/** Polling interval while waiting for other clients' changes to finish, in ms. */
const POLL_MS = 5
/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 200

type StoredLock = Omit<KeyValue, 'changes'>
const REMOVED = { value: new Uint8Array(0), createRevision: 0n, modRevision: 0n, lease: 0n } as const

interface LockEntry {
  readonly lock: FileLock
  readonly revision: bigint
  readonly lease: bigint
}

export class FileLocks implements MirroredState {
  readonly keys = { prefix: LOCKS }
  revision = 0n
  /** Changes in progress. */
  readonly changing = new Set<PendingChange>()
  /** Addresses from which clients have called; null if that is not known yet. */
  callers: () => readonly string[] | null = () => null
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly mirror: Mirror
  private readonly xdr = new XdrBytes()
  /** Locks by `EXPORT/PATH`, in wire form. */
  private readonly locks = new Map<string, LockEntry>()
  /** Export names in wire form, as clients mount them. */
  private readonly exports: readonly string[]
  private readonly loaded = Promise.withResolvers<void>()
  private isClosed = false

  /** @param exports - this server's exports; it handles locks only for these */
  constructor(store: StoreClient, time: LeaseTime, exports: readonly string[]) {
    this.exports = exports.map(toWireName)
    this.store = store
    this.time = time
    this.mirror = new Mirror(store, time, this)
    void this.mirror.run()
  }

  /** Resolves once the locks are loaded from the store. No lock is known before that. */
  ready(): Promise<void> {
    return this.loaded.promise
  }

  close(): void {
    this.isClosed = true
    this.mirror.end()
  }

  get isUsed(): boolean {
    return this.locks.size > 0
  }

  /**
   * Checks that no other client has locked a path.
   * @param names - the path's segments; null if unknown, so that every lock in the export applies
   * @param isComplete - whether everything below the path must be unlocked too
   * @throws NfsFailure NFS3ERR_JUKEBOX if another client holds a lock; clients retry later
   */
  admit(exported: NfsExport, names: ExportPath, isComplete: boolean, context: RpcContext): void {
    if (this.locks.size === 0) return
    let path = toWireName(exported.name)
    this.admitPath(path, context)
    for (const name of names ?? []) {
      path += `/${name}`
      this.admitPath(path, context)
    }
    if (!isComplete && names !== null) return
    for (const locked of this.locks.keys()) if (locked.startsWith(`${path}/`)) this.admitPath(locked, context)
  }

  private admitPath(path: string, context: RpcContext): void {
    const known = this.locks.get(path)
    if (known !== undefined && !isFrom(known.lock, context)) throw new NfsFailure(Nfsstat3.NFS3ERR_JUKEBOX)
  }

  load(values: readonly KeyValue[], revision: bigint): void {
    const found = new Set(values.map(({ key }) => key))
    for (const path of [...this.locks.keys()]) {
      const key = LOCKS + keyAsText(path)
      if (!found.has(key)) this.applyStored({ ...REMOVED, key })
    }
    for (const value of values) this.applyStored(value)
    this.revision = revision
    this.loaded.resolve()
  }

  apply({ revision, changes }: ChangesOfRevision): void {
    for (const { now } of changes) this.applyStored(now)
    this.revision = revision
  }

  /** @param stored - has `createRevision` 0 if the lock was deleted */
  private applyStored(stored: StoredLock): void {
    const path = keyOf(stored.key.slice(LOCKS.length))
    const known = this.locks.get(path)
    const isRevoked = known !== undefined && known.lease !== 0n && known.lease !== stored.lease
    if (isRevoked && this.isExported(path)) void this.restore(path, { ...known }, stored)
    else this.accept(path, stored)
  }

  /** A lock ends only with its lease. So it stays in force until the store refuses to put it back for that reason. */
  private async restore(path: string, known: LockEntry, stored: StoredLock): Promise<void> {
    const { key, createRevision, modRevision } = stored
    const isSame = unchanged(key, createRevision === 0n ? 0n : modRevision)
    const value = this.xdr.encode(storedLockXdr, { format: 1, lock: known.lock })
    this.locks.set(path, known)
    while (this.locks.get(path) === known && !this.isClosed)
      try {
        return void (await doIf(this.store, [isSame], [put(key, value, known.lease)]))
      } catch (error) {
        const hasEnded = error instanceof StoreRefusal && error.reason === 'lease-missing'
        if (!hasEnded) await delay(this.time, RETRY_MS)
        else if (this.locks.get(path) === known) this.accept(path, stored)
      }
  }

  private isExported(path: string): boolean {
    return this.exports.some(name => `${path}/`.startsWith(`${name}/`))
  }

  private accept(path: string, { value, createRevision, modRevision, lease }: StoredLock): void {
    this.locks.delete(path)
    if (createRevision === 0n) return
    let lock: FileLock
    try {
      lock = this.xdr.decode(storedLockXdr, value).lock
    } catch {
      // A lock in an unknown format keeps all clients out.
      lock = { address: '-', machine: '-', isGranted: true }
    }
    const known = { lock, revision: modRevision, lease }
    this.locks.set(path, known)
    if (!lock.isGranted && this.isExported(path)) void this.grant(path, known)
  }

  /**
   * Grants a lock. Other clients are refused from now on; the lock takes effect once their changes in progress have
   * finished.
   */
  private async grant(path: string, { lock, revision, lease }: LockEntry): Promise<void> {
    const before = this.changesOf(path, lock)
    while (before.some(change => this.changing.has(change))) await delay(this.time, POLL_MS)
    if (this.locks.get(path)?.revision !== revision) return
    const value = this.xdr.encode(storedLockXdr, { format: 1, lock: { ...lock, isGranted: true } })
    const key = LOCKS + keyAsText(path)
    const steps = [put(key, value, lease)]
    const callers = this.callers()
    if (lock.address !== '' && callers?.includes(lock.address) === false) {
      const known = this.xdr.encode(storedCallersXdr, { format: 1, callers: callers.slice(0, CALLERS) })
      steps.push(put(LOCK_CALLERS + keyAsText(path), known, lease))
    }
    // If the store is unreachable, the lock's client asks again.
    await doIf(this.store, [unchanged(key, revision)], steps).catch(() => {})
  }

  /** Other clients' changes that may affect a path: a change of a directory may move or remove the files below it. */
  private changesOf(path: string, lock: FileLock): PendingChange[] {
    return [...this.changing].filter(({ exported, path: names, context }) => {
      const own = `${[toWireName(exported.name), ...(names ?? [])].join('/')}/`
      return (own.startsWith(`${path}/`) || `${path}/`.startsWith(own)) && !isFrom(lock, context)
    })
  }
}

function isFrom({ address, machine }: FileLock, { peer, principal }: RpcContext): boolean {
  return (
    (address === '' || address === clientAddress(peer)) &&
    (machine === '' || machine === principal.sys?.machineName)
  )
}
