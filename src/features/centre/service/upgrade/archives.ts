/** The archives of packages: in memory while they arrive, and in the store once their signature is verified. */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { ARCHIVE_BYTES_MAX } from '../package/archive.ts'
import type { Release } from '../protocol/messages.ts'
import { ARCHIVE_CHUNK_BYTES } from './answers.ts'

/** The digit is the format: a key is `DIGEST/NUMBER`, and its value a chunk as it is. */
const PREFIX = 'centre/archive/1/'
/** Most bytes of all archives. Each member of the store has them in memory. */
const STORED_BYTES_MAX = 512 * 1024 * 1024
/** Most chunks in memory, so that a batch of nodes reads an archive from the store only once. */
const CACHED_MAX = ARCHIVE_BYTES_MAX / ARCHIVE_CHUNK_BYTES
/** Most unfinished uploads. A further one displaces the oldest. */
const UPLOADS_MAX = 2

const keyOf = (digest: string, offset: number): string =>
  `${PREFIX}${digest}/${Math.floor(offset / ARCHIVE_CHUNK_BYTES)}`

export class Archives {
  private readonly store: StoreClient
  private readonly cached = new BoundedMap<string, Promise<Uint8Array>>(CACHED_MAX)
  private readonly uploads = new BoundedMap<string, Uint8Array[]>(UPLOADS_MAX)

  constructor(store: StoreClient) {
    this.store = store
  }

  /** Accepts a chunk of an upload. Sending one twice does no harm. @throws StackError */
  receive(upload: string, index: number, chunk: Uint8Array): void {
    if (chunk.length > ARCHIVE_CHUNK_BYTES || index >= CACHED_MAX)
      throw new StackError('ERR_MSG_TOO_LONG', `a package has at most ${ARCHIVE_BYTES_MAX >> 20} MiB`)
    const chunks = this.uploads.get(upload) ?? []
    if (index > chunks.length) throw incompleteError()
    chunks[index] = chunk
    this.uploads.set(upload, chunks)
  }

  /** Ends an upload. @throws StackError `ERR_CONFLICT` if chunks are missing */
  take(upload: string, bytes: number): Uint8Array {
    const archive = Buffer.concat(this.uploads.get(upload) ?? [])
    this.uploads.delete(upload)
    if (archive.length !== bytes) throw incompleteError()
    return archive
  }

  /** Stores an archive, and deletes all but those of `retained`. @throws StackError `ERR_DISK_FULL` */
  async add(release: Release, archive: Uint8Array, retained: readonly Release[]): Promise<void> {
    const sizes = new Map([...retained, release].map(({ digest, bytes }) => [digest, bytes]))
    if ([...sizes.values()].reduce((sum, bytes) => sum + bytes) > STORED_BYTES_MAX)
      throw new StackError(
        'ERR_DISK_FULL',
        `the packages would take more than ${STORED_BYTES_MAX >> 20} MiB`,
        {
          hint: 'remove a package that no node uses: "putnext upgrade remove NAME"',
        },
      )
    await this.prune(retained)
    for (let offset = 0; offset < archive.length; offset += ARCHIVE_CHUNK_BYTES)
      await this.store.put(
        keyOf(release.digest, offset),
        archive.subarray(offset, offset + ARCHIVE_CHUNK_BYTES),
      )
  }

  /** Deletes all other archives, also the chunks that a centre left when it died. */
  async prune(retained: readonly Release[]): Promise<void> {
    const digests = new Set(retained.map(({ digest }) => digest))
    for (const { key } of (await this.store.list(PREFIX, { keysOnly: true })).values) {
      if (digests.has(key.slice(PREFIX.length, key.lastIndexOf('/')))) continue
      this.cached.delete(key)
      await this.store.remove(key)
    }
  }

  /** Returns the bytes from `offset` to the end of their chunk. @throws StackError `ERR_NOT_FOUND` */
  async readChunk(digest: string, offset: number): Promise<Uint8Array> {
    const key = keyOf(digest, offset)
    let chunk = this.cached.get(key)
    if (chunk === undefined) {
      chunk = this.store.get(key).then(found => {
        if (found !== null) return found.value
        throw new StackError(
          'ERR_NOT_FOUND',
          `the centre has no archive ${digest.slice(0, 12)} with byte ${offset}`,
        )
      })
      chunk.catch(() => this.cached.delete(key))
      this.cached.set(key, chunk)
    }
    return (await chunk).subarray(offset % ARCHIVE_CHUNK_BYTES)
  }

  async read({ digest, bytes }: Release): Promise<Uint8Array> {
    const chunks: Uint8Array[] = []
    for (let offset = 0; offset < bytes; offset += ARCHIVE_CHUNK_BYTES)
      chunks.push(await this.readChunk(digest, offset))
    return Buffer.concat(chunks)
  }
}

const incompleteError = (): StackError =>
  new StackError(
    'ERR_CONFLICT',
    'the centre lacks a part of the package: another centre or another upload came between',
    {
      hint: 'run the command again',
    },
  )
