/** Reads the keys from an `etcdctl snapshot save` file, or from the database file of a stopped etcd. */
import { createHash } from 'node:crypto'
import { decode } from '../../../../distributed/protobuf/decode.ts'
import { int64, messageType } from '../../../../distributed/protobuf/fields.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { XdrError } from '../../../../distributed/rpc/xdr/index.ts'
import { type PeopleRecords, peopleRecordsXdr } from '../../../../distributed/store/protocol/store-types.ts'
import { BoltFault, BoltReader, type ReadableFile } from './bolt-reader.ts'
import { type KeyValueMessage, keyValue } from './messages/kv.ts'

/** Size of the hash that follows a snapshot's pages. A database file has no hash. */
const HASH_BYTES = 32
const SECTOR_BYTES = 512
const READ_BYTES = 1024 * 1024
/** Bytes of an entry's key: see `revisionKey`. The key of a deletion has one more. */
const REVISION_KEY_BYTES = 17

/** The bucket and key of our users and roles. A new format needs a new key. */
export const AUTH_BUCKET = 'putnext'
export const AUTH_KEY = 'people-1'

export const storedLease = messageType('leasepb.Lease', { id: int64(1, 'ID'), ttl: int64(2, 'TTL') })

export class SnapshotReader {
  /** Revision of the last change in the file. */
  readonly revision: bigint = 0n
  private readonly bolt: BoltReader
  /** For each key that exists, the number of its last entry. */
  private readonly latest = new Map<string, number>()

  /** Reads the whole file, so that damage is found before any key is used. @throws BoltFault */
  constructor(file: ReadableFile) {
    this.bolt = new BoltReader(file)
    checkHash(file)
    for (const { number, revision, isDeletion, value } of this.changes()) {
      this.revision = revision
      if (isDeletion) this.latest.delete(value.key)
      else this.latest.set(value.key, number)
    }
  }

  /** Users and roles, if a store of ours wrote the file. @throws BoltFault */
  auth(): PeopleRecords | null {
    for (const { key, value } of this.bolt.bucket(AUTH_BUCKET, true))
      try {
        if (Buffer.from(AUTH_KEY).equals(key)) return new XdrBytes().decode(peopleRecordsXdr, value)
      } catch (error) {
        throw error instanceof XdrError ? new BoltFault('its users are damaged') : error
      }
    return null
  }

  /** The TTL of each lease, in ms. @throws BoltFault */
  ttlsMs(): Map<bigint, number> {
    const ttlsMs = new Map<bigint, number>()
    for (const { value } of this.bolt.bucket('lease', true)) {
      const lease = decode(storedLease, value)
      if (typeof lease === 'string') throw new BoltFault('a lease is damaged')
      ttlsMs.set(lease.id, Number(lease.ttl) * 1_000)
    }
    return ttlsMs
  }

  /** Whether the file has users of etcd itself. */
  get hasEtcdUsers(): boolean {
    return this.bolt.bucket('authUsers', true).next().done !== true
  }

  /** Yields the keys that exist at the file's last revision. */
  *values(): Generator<KeyValueMessage> {
    for (const { number, value } of this.changes()) if (this.latest.get(value.key) === number) yield value
  }

  private *changes(): Generator<{
    number: number
    revision: bigint
    isDeletion: boolean
    value: KeyValueMessage
  }> {
    let number = 0
    for (const entry of this.bolt.bucket('key')) {
      const value = decode(keyValue, entry.value)
      if (typeof value === 'string' || entry.key.length < REVISION_KEY_BYTES)
        throw new BoltFault('an entry is damaged')
      const revision = Buffer.from(entry.key).readBigInt64BE(0)
      yield { number: number++, revision, isDeletion: entry.key.length > REVISION_KEY_BYTES, value }
    }
  }
}

function checkHash(file: ReadableFile): void {
  const rest = file.size % SECTOR_BYTES
  if (rest === 0) return
  if (rest !== HASH_BYTES) throw new BoltFault('it is cut off')
  const end = file.size - HASH_BYTES
  const hash = createHash('sha256')
  for (let at = 0; at < end; at += READ_BYTES) hash.update(file.read(at, Math.min(READ_BYTES, end - at)))
  if (!hash.digest().equals(file.read(end, HASH_BYTES))) throw new BoltFault('its checksum is wrong')
}
