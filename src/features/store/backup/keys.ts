/** Reads all keys of a store, with or without the uncommitted changes of its savepoints. */

import type { StoreApi, StoreClient } from '../../../distributed/store/client/client.ts'
import { endOfPrefix } from '../../../distributed/store/client/text-keys.ts'
import { keyAfter, keyOf } from '../../../distributed/store/protocol/bytes.ts'
import { keyAsText } from '../../../distributed/store/protocol/key-text.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import type {
  KeyValue,
  Range,
  SavepointsSeen,
  Undo,
  UndoCounts,
} from '../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../stack/base/errors.ts'

export type SavedKey = Pick<KeyValue, 'key' | 'value' | 'lease'>

type Reader = Pick<StoreClient, 'look'>
type SavepointApi = Pick<StoreApi, 'savepoints'>

/** The TTL that is assumed of a lease that a backup does not describe, in ms. */
const UNKNOWN_TTL_MS = 60_000

/** Page size of reads, in bytes. Limiting by key count would make the store count all remaining keys for each page. */
const PAGE_BYTES = 512 * 1024
/** Most pages of undo lists that one backup reads, and keeps in memory. */
const UNDO_PAGES_MAX = 2_000

/** Yields all keys as of one revision. */
export async function* allKeys(store: Reader, more: Partial<Range> = {}): AsyncGenerator<KeyValue> {
  const end = endOfPrefix('')
  let revision = more.revision ?? 0n
  for (let key = ''; ;) {
    const found = await store.look({ ...more, key, end, revision, bytes: PAGE_BYTES })
    revision ||= found.revision
    const { values } = found.range
    yield* values
    if (!found.range.more || values.length === 0) return
    key = keyAsText(keyAfter(keyOf(values.at(-1)!.key)))
  }
}

/** Yields all keys as of one revision, as they would be if the savepoints that were open then had been rolled back. */
export async function* committedKeys(store: Reader, api: SavepointApi): AsyncGenerator<SavedKey> {
  await untilDecided(store)
  const { revision, undo } = await undoLists(api)
  const earlier = new Map(undo.map(({ key, before }) => [keyAsText(key), before]))
  for await (const found of allKeys(store, { revision })) if (!earlier.has(found.key)) yield found
  for (const [key, before] of earlier) if (before !== null) yield { ...before, key }
}

/** @returns the TTL of a lease in ms; 0 if it has ended */
export async function leaseTtl(api: Pick<StoreApi, 'lease'>, lease: bigint): Promise<number> {
  const { refusal, ttlMs } = await api.lease!({ lease, renews: false })
  // A store that is kept in etcd does not say.
  if (refusal === 'etcd-members') return UNKNOWN_TTL_MS
  if (refusal !== '') throw new StoreRefusal(refusal, false)
  return ttlMs
}

/** Refuses a load that would fail halfway, or that a rollback would partly undo. @throws StackError `ERR_BUSY` */
export async function refuseIfUnsettled(store: Reader, api: SavepointApi): Promise<void> {
  await untilDecided(store)
  const open = (await undoPage(api, [])).savepoints[0]
  if (open === undefined) return
  const id = open.lease.toString(16).padStart(16, '0')
  throw new StackError(
    'ERR_BUSY',
    `the lease ${id} has changed ${JSON.stringify(keyAsText(open.undo[0]!.key))} under a savepoint, and nothing was loaded`,
    { hint: `stop its holder, or roll it back with "putnext lease revoke NODE ${id}"` },
  )
}

/**
 * Waits for transactions in doubt, which other stores may have committed. A read of all keys does that.
 * @throws StoreRefusal `locked`
 */
const untilDecided = (store: Reader): Promise<unknown> =>
  store.look({ key: '', end: endOfPrefix(''), keysOnly: true, bytes: 1 })

/** @returns the undo entries of all savepoints that were open at one revision */
async function undoLists(api: SavepointApi): Promise<{ revision: bigint; undo: Undo[] }> {
  let lists = new Map<bigint, readonly Undo[]>()
  for (let pages = 0; pages < UNDO_PAGES_MAX; pages++) {
    const known = Array.from(lists, ([lease, { length }]) => ({ lease, count: length }))
    const page = await undoPage(api, known)
    // This drops the savepoints that have ended since the last page.
    lists = new Map(page.savepoints.map(({ lease, undo }) => [lease, (lists.get(lease) ?? []).concat(undo)]))
    if (!page.more) return { revision: page.revision, undo: [...lists.values()].flat() }
  }
  throw new StackError('ERR_BUSY', 'open savepoints have changed too much data to read it', {
    hint: 'try again when their leases have ended: "putnext lease list NODE" shows them',
  })
}

async function undoPage(api: SavepointApi, known: UndoCounts): Promise<SavepointsSeen> {
  const page = await api.savepoints!(known)
  if (page.refusal !== '') throw new StoreRefusal(page.refusal, false)
  return page
}
