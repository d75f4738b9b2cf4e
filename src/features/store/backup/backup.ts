/** Backups on disk: the folder that `putnext kv save` makes, and the inputs of `kv save --survivor` and `kv load`. */

import { closeSync, existsSync, fstatSync, openSync, readdirSync, readSync, rmSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { readAuthRecords } from '../../../distributed/store/client/users.ts'
import { INCOMPLETE, isJournalFile, refuseIncomplete } from '../../../distributed/store/journal/files.ts'
import { survivorRisk } from '../../../distributed/store/journal/survivor.ts'
import { keyOf } from '../../../distributed/store/protocol/bytes.ts'
import { keyAsText } from '../../../distributed/store/protocol/key-text.ts'
import {
  KEY_BYTES,
  type PeopleRecords,
  VALUE_BYTES,
} from '../../../distributed/store/protocol/store-types.ts'
import { openStore } from '../../../distributed/store/server/open.ts'
import { readSurvivor } from '../../../distributed/store/server/restored.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { chownToSudoUser } from '../../../stack/host/file/write-file.ts'
import { HostDisk } from '../../../stack/machine/disk.ts'
import { BoltFault } from '../service/etcd/bolt-reader.ts'
import { SnapshotReader } from '../service/etcd/snapshot-reader.ts'
import { committedKeys, leaseTtl, type SavedKey } from './keys.ts'
import { type LeasedKey, readLeasedKeys, withTtls, writeLeasedKeys } from './leased-keys.ts'
import { readOrigin, writeOrigin } from './origin.ts'

export interface Backup {
  /** Ids of the saved store, then of its predecessors. Empty if the backup does not name them. */
  readonly stores: readonly bigint[]
  readonly revision: bigint
  readonly people: PeopleRecords | null
  /** Whether it has users of etcd itself, whose password hashes cannot be used here. */
  readonly hasEtcdUsers: boolean
  keys(): AsyncIterable<SavedKey> | Iterable<SavedKey>
  readonly leased: readonly LeasedKey[]
  close(): Promise<void> | void
}

export interface BackupSource {
  /** Ids of the store, then of its predecessors. */
  readonly stores: readonly bigint[]
  readonly keys: AsyncIterable<SavedKey>
  auth(): Promise<PeopleRecords | null>
  /** @returns the TTL in ms; 0 if the lease has ended */
  ttlOf(lease: bigint): number | Promise<number>
}

const MACHINE_HINT = 'for a state machine, add --machine NAME'
const HINT = `name a folder of "putnext kv save", or a file of "etcdctl snapshot save"; ${MACHINE_HINT}`
const DISK = new HostDisk(null)

/**
 * Makes a backup, which gets its name only when it is complete. A killed process leaves FOLDER.partial, which no
 * command or node accepts, and which the next attempt replaces.
 * @param fill - returns the ids of the saved store and of its predecessors as `stores`, and its keys with a lease
 * @throws StackError `ERR_ALREADY`; `ERR_BUSY` if another process is making it
 */
export async function makeBackup<T extends Pick<Backup, 'stores' | 'leased'>>(
  folder: string,
  fill: (copy: StoreClient) => Promise<T>,
): Promise<T> {
  const finalPath = resolve(folder)
  const draft = `${finalPath}.partial`
  const left = existsSync(draft) ? await DISK.list(draft) : []
  if (existsSync(finalPath) || (left.length > 0 && !left.includes(INCOMPLETE)))
    throw new StackError('ERR_ALREADY', `${existsSync(finalPath) ? folder : draft} already exists`, {
      hint: 'name a new folder for each copy',
    })
  let firstNew = finalPath
  while (!existsSync(dirname(firstNew))) firstNew = dirname(firstNew)
  // Only its owner can read this folder, which will hold password hashes.
  await DISK.makeFolder(draft)
  const lock = await DISK.lock(join(draft, INCOMPLETE))
  const empty = (): void => {
    for (const name of readdirSync(draft)) if (name !== INCOMPLETE) rmSync(join(draft, name))
  }
  try {
    empty()
    await DISK.syncFolder(draft)
    const copy = await openStore(draft)
    const result = await fill(copy).finally(() => copy.close())
    writeOrigin(draft, result.stores)
    writeLeasedKeys(draft, result.leased)
    await DISK.remove(join(draft, INCOMPLETE))
    await DISK.syncFolder(draft)
    await DISK.rename(draft, finalPath)
    await DISK.syncFolder(dirname(finalPath))
    chownToSudoUser(firstNew)
    return result
  } catch (error) {
    // The marker goes last, in case this process is killed meanwhile.
    if (existsSync(draft)) empty()
    rmSync(draft, { recursive: true, force: true })
    if (firstNew !== finalPath) chownToSudoUser(firstNew)
    throw error
  } finally {
    await lock.release()
  }
}

/** Reads the directory of one member, without changing it. @param warn - gets the risk */
export async function openMemberDirectory(
  directory: string,
  warn: (text: string) => void,
): Promise<BackupSource> {
  const {
    stores,
    look: readRange,
    savepoints,
    people,
    term,
    index,
    inDoubt,
    ttlOf,
  } = await readSurvivor(DISK, directory).catch(cause => {
    const isOther = cause instanceof StackError && cause.code === 'ERR_CONFLICT'
    throw isOther ? new StackError(cause.code, cause.message, { cause, hint: MACHINE_HINT }) : cause
  })
  warn(survivorRisk({ term, index }))
  if (inDoubt > 0)
    warn(
      `left out: this store's part of ${counted(inDoubt, 'transaction')} in doubt. Other stores may have committed theirs: compare their keys after the restore`,
    )
  return {
    stores,
    keys: committedKeys({ look: readRange }, { savepoints }),
    auth: async () => people,
    ttlOf,
  }
}

/** @throws StackError if the path is not a backup, is damaged, or contains a key that a store would reject */
export async function openBackup(path: string): Promise<Backup> {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new StackError('ERR_NOT_FOUND', `there is no ${path}`)
  if (found.isFile()) return openSnapshot(path)
  if (found.isDirectory()) refuseIncomplete(path, await DISK.list(path))
  // Opening any other folder would create a new store there, which would look like an empty backup.
  if (!found.isDirectory() || !readdirSync(path).some(isJournalFile))
    throw new StackError('ERR_NOT_FOUND', `${path} is not a copy of a store`, { hint: HINT })
  const stores = readOrigin(path)
  const saved = readLeasedKeys(path)
  const copy = await openStore(path)
  const { revision, leases } = await copy.api.status()
  // The directory of a stopped store has its leases in the journal.
  const own =
    leases === 0n ? [] : await withTtls(committedKeys(copy, copy.api), lease => leaseTtl(copy.api, lease))
  const auth = await readAuthRecords(copy.api)
  return {
    stores,
    revision,
    people: auth,
    hasEtcdUsers: false,
    leased: [...saved, ...own],
    keys: () => committedKeys(copy, copy.api),
    close: () => copy.close(),
  }
}

async function openSnapshot(path: string): Promise<Backup> {
  const fd = openSync(path, 'r')
  const read = (position: number, length: number): Buffer => {
    const bytes = Buffer.allocUnsafe(length)
    if (readSync(fd, bytes, 0, length, position) < length) throw new BoltFault('it is cut off')
    return bytes
  }
  try {
    const snapshot = new SnapshotReader({ size: fstatSync(fd).size, read })
    for (const { key, value, lease } of snapshot.values())
      if (lease === 0n && (key.length > KEY_BYTES || value.length > VALUE_BYTES))
        throw new StackError(
          'ERR_MSG_TOO_LONG',
          `${path} has a key or value that is too long: ${JSON.stringify(key.slice(0, 200))}`,
          {
            hint: `keys have ${KEY_BYTES} bytes at most, and values ${VALUE_BYTES}: remove it in etcd, and save again`,
          },
        )
    const { revision, hasEtcdUsers } = snapshot
    const keys = function* (): Generator<SavedKey> {
      for (const found of snapshot.values()) yield { ...found, key: keyAsText(found.key) }
    }
    const ttlsMs = snapshot.ttlsMs()
    const leased = ttlsMs.size === 0 ? [] : await withTtls(keys(), lease => ttlsMs.get(lease) ?? 0)
    return {
      stores: [],
      revision,
      hasEtcdUsers,
      people: snapshot.auth(),
      keys,
      leased: leased.filter(
        ({ key, value }) => keyOf(key).length <= KEY_BYTES && value.length <= VALUE_BYTES,
      ),
      close: () => closeSync(fd),
    }
  } catch (error) {
    closeSync(fd)
    if (!(error instanceof BoltFault)) throw error
    throw new StackError('ERR_DAMAGED', `${path} is not a complete etcd snapshot: ${error.message}`, {
      hint: HINT,
    })
  }
}
