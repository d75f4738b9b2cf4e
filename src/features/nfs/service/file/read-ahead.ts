/**
 * Reads the next chunk of a file while the client processes the current one. Most clients read sequentially, one chunk
 * at a time.
 */

import type { BigIntStats } from 'node:fs'
import { delay } from '../../../../stack/base/delay.ts'
import { freemsg } from '../../../../stack/streams/mblk/alloc.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import type { CallTarget } from '../site.ts'
import { type ReadBytes, readBlocks } from './blocks.ts'
import { READ_FLAGS, withFile } from './host-files.ts'

/** Maximum files with a read-ahead chunk, one each. The most recently read files are kept. */
const FILES_MAX = 8

interface Prefetch {
  readonly offset: number
  readonly count: number
  /** The file's mtime, ctime and size when the chunk was read. */
  readonly mark: string
  readonly bytes: Promise<ReadBytes | null>
}

export class ReadAhead {
  private readonly runtime: Runtime
  /** By {@link CallTarget.id}. */
  private readonly chunks = new Map<string, Prefetch>()

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** @returns owned blocks, as `readBlocks` */
  read(target: CallTarget, offset: number, count: number): Promise<ReadBytes> {
    const { id, use, exported } = target
    return withFile(target.openContent(READ_FLAGS), async fd => {
      const ahead = this.chunks.get(id)
      const isNext = ahead === undefined ? offset === 0 : ahead.offset === offset
      this.chunks.delete(id)
      const { changes } = use
      let result = (await ahead?.bytes) ?? null
      if (
        result === null ||
        !isNext ||
        ahead?.count !== count ||
        ahead.mark !== versionStamp(target.stats()) ||
        use.changes !== changes
      ) {
        free(result)
        result = await readBlocks(this.runtime, exported.reads, fd, offset, count)
      }
      const next = offset + result.length
      const now = target.stats()
      // Read ahead only for a lone call on an unchanging file. A client that requests several chunks at once gains
      // nothing.
      const isUncontended = use.calls === 1 && use.changing === 0 && !this.runtime.arena.isLow
      if (isNext && isUncontended && result.length === count && next < Number(now.size))
        this.begin(target, next, count, versionStamp(now))
      return result
    })
  }

  /** Drops a file's read-ahead chunk. */
  forget(id: string): void {
    void this.chunks.get(id)?.bytes.then(free)
    this.chunks.delete(id)
  }

  /** Frees the chunks that were never requested. */
  async clear(): Promise<void> {
    const chunks = [...this.chunks.values()]
    this.chunks.clear()
    for (const { bytes } of chunks) free(await bytes)
  }

  private begin(target: CallTarget, offset: number, count: number, mark: string): void {
    const read = async (): Promise<ReadBytes> =>
      withFile(target.openContent(READ_FLAGS), async fd => {
        await this.afterReplySent()
        return readBlocks(this.runtime, target.exported.reads, fd, offset, count)
      })
    this.forget(target.id)
    this.chunks.set(target.id, { offset, count, mark, bytes: read().catch(() => null) })
    if (this.chunks.size > FILES_MAX) this.forget(this.chunks.keys().next().value!)
  }

  /** Resolves once the stack has sent its pending output, so that the client gets its reply first. */
  private afterReplySent(): Promise<void> {
    return delay(this.runtime, 0)
  }
}

function versionStamp({ mtimeNs, ctimeNs, size }: BigIntStats): string {
  return `${mtimeNs} ${ctimeNs} ${size}`
}

function free(bytes: ReadBytes | null): void {
  if (bytes !== null && bytes.mp !== null) freemsg(bytes.mp)
}
