/** Copies the keys and users of a store into a backup, and back. The backup is itself a store. */

import { setTimeout as delay } from 'node:timers/promises'
import { StoreClient } from '../../../distributed/store/client/client.ts'
import { changePeople, readAuthRecords } from '../../../distributed/store/client/users.ts'
import { keyOf } from '../../../distributed/store/protocol/bytes.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import {
  AuthChangeKind,
  CompareTarget,
  Comparison,
  type KeyValue,
  type Operation,
  OperationKind,
  type PeopleRecords,
  type StoreV1Client,
} from '../../../distributed/store/protocol/store-types.ts'
import { weightOf } from '../../../distributed/store/protocol/weight.ts'
import { CENTRE_MARK } from '../../../distributed/store/users/centre-keys.ts'
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { ACTIVE_KEY, CANDIDATES, LOADING_KEY, STORE_IS_LOADING } from '../../centre/service/server/keys.ts'
import type { Backup, BackupSource } from './backup.ts'
import { restoreLeasedKeys, suspendGrants } from './former-holders.ts'
import { allKeys, committedKeys, leaseTtl, refuseIfUnsettled, type SavedKey } from './keys.ts'
import { type LeasedKey, withTtls } from './leased-keys.ts'
import {
  cannotSucceed,
  identityOf,
  predecessorsFor,
  unseenRevision,
  unsupportedReason,
} from './succession.ts'

/** Show progress once a copy takes longer than this many ms. */
const PROGRESS_DELAY_MS = 1_000
/** Limits per transaction, small enough for an etcd backend too. A larger value gets its own transaction. */
const TXN_KEYS = 100
const TXN_BYTES = 1024 * 1024
/** Longest wait for a centre to become active again after a load, and the polling interval, in ms. */
const CENTRE_MS = 10_000
const POLL_MS = 100

/** Reports a copy's progress to the user. */
interface CopyLog {
  note(text: string): void
  warn(text: string): void
  progress(text: string): void
  progressDone(): void
  waitFor<T>(text: string, work: Promise<T>): Promise<T>
}

export interface LoadOptions {
  /** Removes what the store has; without it, a store with keys is refused. */
  readonly replaces: boolean
  /** Ids of lost stores that the store succeeds, besides those that the backup names; `none`: not even those. */
  readonly succeeds: readonly bigint[] | 'none'
  /** Longest TTL of the leases that the lost store granted after the backup, in ms. A load from another store needs it. */
  readonly leaseTtlMs?: number | undefined
}

export async function sourceOf(api: StoreV1Client, out: CopyLog): Promise<BackupSource> {
  const store = new StoreClient(api)
  const { id, predecessors } = await identityOf(api)
  const keys = committedKeys(store, api)
  return {
    stores: [id, ...predecessors],
    keys,
    auth: () => visibleAuth(store, out),
    ttlOf: lease => leaseTtl(api, lease),
  }
}

/** @returns the number of keys without a lease, and the others, which are not written */
export async function copyStore(
  source: BackupSource,
  copy: StoreClient,
  out: CopyLog,
  signal: AbortSignal,
): Promise<{ keys: number; leased: LeasedKey[] }> {
  const others: SavedKey[] = []
  const keys = await copyKeys(source.keys, copy, out, signal, key => others.push(key))
  const leased = await withTtls(others, source.ttlOf)
  const auth = await source.auth()
  if (hasAuthRecords(auth)) await copyAuth(auth, copy, out)
  return { keys, leased }
}

export async function loadBackup(
  backup: Backup,
  api: StoreV1Client,
  options: LoadOptions,
  out: CopyLog,
  signal: AbortSignal,
): Promise<{ keys: number; revision: bigint }> {
  const store = new StoreClient(api)
  const { replaces } = options
  if (!replaces) await refuseIfUsed(store)
  await refuseIfUnsettled(store, api)
  const succeed = await beginSuccession(api, backup, options, out)
  // A store knows the holders of its own leases, and a copy for testing has no clients to wait for.
  const hasHolders = options.succeeds !== 'none' && backup.stores[0] !== (await identityOf(api)).id
  if (hasHolders) await waitForHolders(api, backup, options.leaseTtlMs ?? refuseUnknownTtl(backup), out)
  const written = hasHolders ? backup : { ...backup, leased: [] }
  const { hadCentre, ...loaded } = await writeBackup(written, api, replaces, out, signal).catch(cause => {
    const error = partialLoadError(cause)
    if (!signal.aborted) throw error
    // An interrupted command prints no error.
    out.warn(`${error.message}: ${error.hint}`)
    throw signal.reason
  })
  await succeed()
  if (hadCentre)
    await out
      .waitFor('waiting for the centre to read the store', waitForActiveCentre(store))
      .catch(error => out.warn(`the backup is loaded, but the centre's state is unknown: ${error.message}`))
  return loaded
}

/** No backup records the leases that were granted after it, and a guess that is too short gives one two holders. */
function refuseUnknownTtl({ leased }: Backup): never {
  const longestMs = leased.reduce((longest, { ttlMs }) => Math.max(longest, ttlMs), 0)
  const known = longestMs === 0 ? '' : ` (${Math.ceil(longestMs / 1_000)}s in the backup)`
  throw new StackError('ERR_BAD_ARGUMENT', 'programs may still hold leases of the store that was saved', {
    hint: `add --lease-ttl with the longest TTL that your programs use${known}, as in "--lease-ttl 60s"; or "--lease-ttl 0" if they have all stopped`,
  })
}

async function waitForHolders(
  api: StoreV1Client,
  backup: Backup,
  ttlMs: number,
  out: CopyLog,
): Promise<void> {
  const heldMs = await suspendGrants(api, backup.leased, ttlMs)
  if (heldMs > 0)
    out.note(`new leases wait for ${Math.ceil(heldMs / 1_000)} s, until former holders have stopped`)
  else if (ttlMs > 0)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      'this store cannot hold leases back, because it is kept in etcd or runs Putnext 0.7.0 or older',
      {
        hint: 'stop the programs that hold leases, or wait until their TTL has passed, and load with "--lease-ttl 0"',
      },
    )
}

const codeOf = (error: Error): ErrorCode => (error instanceof StackError ? error.code : 'ERR_HOST')

/** Leaves out the hint of the cause, which is about one call and may say that nothing was done. */
const partialLoadError = (cause: Error): StackError =>
  new StackError(codeOf(cause), `the store is half loaded: ${cause.message}`, {
    cause,
    mayHaveRun: true,
    hint: 'keep programs away from its keys, remove the cause, and run "putnext kv load" again with --replace',
  })

async function writeBackup(
  backup: Backup,
  api: StoreV1Client,
  replaces: boolean,
  out: CopyLog,
  signal: AbortSignal,
): Promise<{ keys: number; revision: bigint; hadCentre: boolean }> {
  const store = new StoreClient(api)
  const start = await bumpRevision(store, backup, out)
  // A centre keeps its keys in memory. Without its lease it drops them, and reads them again once this key is gone.
  await store.put(LOADING_KEY, '{"format":1}')
  const hadCentre = await endCentres(api)
  await restoreLeasedKeys(api, backup.leased)
  const keys = await copyKeys(backup.keys(), store, out, signal)
  if (replaces) await removeOlder(store, start)
  // The key of the ended centre lasts as long as its lease, and must not pass for that of the next.
  if (hadCentre) await store.remove(ACTIVE_KEY)
  await store.remove(LOADING_KEY)
  // Compact, so that clients cannot read revisions of the half-loaded store.
  const revision = await revisionOf(store)
  const refusal = await store.api.compact(revision)
  if (refusal !== '' && new StoreRefusal(refusal).reason !== 'compacted') throw new StoreRefusal(refusal)
  if (backup.hasEtcdUsers)
    out.warn('the users and roles of etcd were left out: add them again, and run "etcdctl auth enable"')
  if (hasAuthRecords(backup.people)) {
    if (replaces || !hasAuthRecords(await visibleAuth(store, out))) await copyAuth(backup.people, store, out)
    else out.warn("the store has users or groups already, so the copy's were left out: --replace loads them")
  }
  return { keys, revision, hadCentre }
}

/**
 * Ends the leases of the centres. Removing a lease's entry does that, and makes the next
 * centre wait until this one has stopped. etcd forgets such an entry, so there the lease is revoked.
 * @returns whether there were any
 */
async function endCentres(api: StoreV1Client): Promise<boolean> {
  const store = new StoreClient(api)
  const { values } = await store.list(CANDIDATES, { keysOnly: true })
  if (values.length === 0) return false
  const leases = new Set(values.map(({ lease }) => lease))
  for (const { key } of values) await store.remove(key)
  for (const { lease, keys } of (await api.leases()).leases)
    if (keys.some(key => key.startsWith(CANDIDATES))) leases.delete(lease)
  for (const lease of leases) {
    const refusal = await api.revoke(lease)
    if (refusal !== '' && refusal !== 'lease-missing') throw new StoreRefusal(refusal)
  }
  return true
}

async function waitForActiveCentre(store: StoreClient): Promise<void> {
  for (let ms = 0; ms < CENTRE_MS && (await store.get(ACTIVE_KEY)) === null; ms += POLL_MS)
    await delay(POLL_MS)
}

const hasAuthRecords = (auth: PeopleRecords | null): auth is PeopleRecords =>
  auth !== null && auth.users.length + auth.roles.length > 0

/** @returns null if the store keeps no users, or does not show them to this caller */
async function visibleAuth(store: StoreClient, out: CopyLog): Promise<PeopleRecords | null> {
  try {
    return await readAuthRecords(store.api)
  } catch (error) {
    if (!(error instanceof StoreRefusal)) throw error
    if (error.reason === 'not-administrator') out.warn(`users and groups are left out: ${error.message}`)
    else if (error.code !== 'ERR_NOT_SUPPORTED') throw error
    return null
  }
}

async function copyAuth(records: PeopleRecords, to: StoreClient, out: CopyLog): Promise<void> {
  await changePeople(to.api, { kind: AuthChangeKind.REPLACE_RECORDS, records })
  out.note(`with ${counted(records.users.length, 'user')} and ${counted(records.roles.length, 'group')}`)
}

const revisionOf = async (store: StoreClient): Promise<bigint> =>
  (await store.look({ key: '\0', keysOnly: true })).revision

async function refuseIfUsed(store: StoreClient): Promise<void> {
  for await (const { lease } of allKeys(store, { keysOnly: true }))
    if (lease === 0n)
      throw new StackError('ERR_ALREADY', 'the store has keys already, and nothing was loaded', {
        hint: 'load the copy into a new store, or discard the existing keys with --replace',
      })
}

/** Advances the store past every revision that a client may have seen. @returns the revision before the first key */
async function bumpRevision(store: StoreClient, backup: Backup, out: CopyLog): Promise<bigint> {
  const own = await revisionOf(store)
  const revision = unseenRevision(own, backup.revision)
  const reason = await unsupportedReason(Promise.resolve(store.api.jump!(revision)))
  if (reason === null) return revision
  out.warn(
    `revisions may be lower than those that clients know, so restart programs that watch this store: ${reason}`,
  )
  return own
}

/**
 * Clears the store's predecessors, since their keys are about to be replaced.
 * @returns a function that records the new ones, once the load is complete
 * @throws StackError `ERR_NOT_SUPPORTED` if the operator named stores, and this one cannot record them
 */
async function beginSuccession(
  api: StoreV1Client,
  { stores }: Backup,
  { succeeds }: LoadOptions,
  out: CopyLog,
): Promise<() => Promise<void>> {
  const { id } = await identityOf(api)
  const named = succeeds === 'none' ? [] : [...succeeds, ...stores]
  const ids = predecessorsFor(id, named)
  const reason = await unsupportedReason(api.succeed([]))
  if (reason !== null && succeeds !== 'none' && succeeds.some(one => one !== id)) throw cannotSucceed(reason)
  const refused = 'running programs and nodes that used another store refuse this one'
  const remedy = (ids: string): string => `"putnext kv id NODE --succeeds ${ids}"`
  return async () => {
    if (named.length === 0 && succeeds !== 'none')
      out.warn(
        `the backup does not name its store, so ${refused}: restart them${reason === null ? `, or run ${remedy('ID')} with the id in their error` : ''}`,
      )
    if (ids.length === 0) return
    if (reason !== null) return out.warn(`${refused}, so restart them: ${reason}`)
    try {
      const refusal = await api.succeed(ids)
      // The loaded users may have replaced this caller's permissions.
      if (refusal !== '') throw new StoreRefusal(refusal)
    } catch (error) {
      const cause = error as Error
      throw new StackError(codeOf(cause), `the backup is loaded, but ${refused}: ${cause.message}`, {
        cause,
        mayHaveRun: true,
        hint: `as an administrator, run ${remedy(ids.join(','))}`,
      })
    }
    out.note(`clients of store ${ids[0]} continue with this one`)
  }
}

/** Removes the keys that have no lease and were not written after `revision`. A centre's keys stay reserved. */
async function removeOlder(store: StoreClient, revision: bigint): Promise<void> {
  const removal = ({ key, modRevision }: KeyValue) => ({
    compares: [
      {
        key,
        end: '',
        result: Comparison.EQUAL,
        target: CompareTarget.COMPARE_MOD,
        number: modRevision,
        value: new Uint8Array(0),
      },
    ],
    success: [{ kind: OperationKind.REMOVE, remove: { key, end: '', previous: false } } as const],
    failure: [],
  })
  const older: KeyValue[] = []
  for await (const found of allKeys(store, { keysOnly: true }))
    if (found.lease === 0n && found.modRevision <= revision && found.key !== CENTRE_MARK) older.push(found)
  for (let at = 0; at < older.length; at += TXN_KEYS)
    await change(
      store,
      older.slice(at, at + TXN_KEYS).map(found => ({ kind: OperationKind.TXN, txn: removal(found) })),
    )
}

const change = (store: StoreClient, success: readonly Operation[]): Promise<unknown> =>
  store.txn({ compares: [], success, failure: [] })

/** Copies the keys that have no lease. @returns their number */
async function copyKeys(
  from: AsyncIterable<SavedKey> | Iterable<SavedKey>,
  to: StoreClient,
  out: CopyLog,
  signal: AbortSignal,
  onLeased: (key: SavedKey) => void = () => {},
): Promise<number> {
  const start = performance.now()
  const waiting: Operation[] = []
  let [count, bytes] = [0, 0]
  const write = async (): Promise<void> => {
    signal.throwIfAborted()
    count += waiting.length
    bytes = 0
    await change(to, waiting.splice(0))
    if (performance.now() - start > PROGRESS_DELAY_MS) out.progress(counted(count, 'key'))
  }
  for await (const { key, value, lease } of from) {
    if (key === LOADING_KEY) throw STORE_IS_LOADING
    if (lease !== 0n) {
      onLeased({ key, value, lease })
      continue
    }
    const weight = weightOf({ key: keyOf(key), value })
    if (waiting.length === TXN_KEYS || (waiting.length > 0 && bytes + weight > TXN_BYTES)) await write()
    waiting.push({
      kind: OperationKind.PUT,
      put: { key, value, lease, previous: false, keepValue: false, keepLease: false },
    })
    bytes += weight
  }
  if (waiting.length > 0) await write()
  out.progressDone()
  return count
}
