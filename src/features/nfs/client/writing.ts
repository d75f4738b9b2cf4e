/**
 * Writes data to stable storage (RFC 1813 §3.3.7, §3.3.21, §4.8): several unstable WRITEs at a time, then a COMMIT. If
 * the verifier shows that the server restarted in between, data that it may have lost is resent.
 */

import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { type NfsFh3, StableHow } from '../service/protocol/nfs3-types.ts'
import { FilesError, isStatus, withChange } from './failure.ts'
import type { Volume } from './volume.ts'

/** Maximum WRITEs in flight per file. */
const WRITES = 4
/** Maximum uncommitted bytes. They stay in memory until the COMMIT. */
const UNCOMMITTED_BYTES = 32 * 1024 * 1024
/** Maximum COMMIT attempts, in case the server restarts before each one. */
const COMMITS_MAX = 16

interface Chunk {
  readonly offset: number
  readonly bytes: Uint8Array
  /** The verifier from the server's reply. */
  verifier: string
}

/** Writes into a file that other clients can see, so that a failure may leave a part of the bytes there. */
export async function writeInPlace(
  volume: Volume,
  file: NfsFh3,
  path: string,
  offset: number,
  bytes: Uint8Array,
): Promise<void> {
  const { connectionLosses: losses } = volume
  const writer = new FileWriter(volume, file, path)
  try {
    await writer.write(offset, bytes)
    await writer.commit()
  } catch (error) {
    await writer.idle()
    throw withChange(error, writer.mayHaveWritten || volume.connectionLosses > losses)
  }
}

export class FileWriter {
  /** False as long as the server has refused every WRITE. */
  mayHaveWritten = false
  private readonly volume: Volume
  private readonly file: NfsFh3
  private readonly path: string
  private readonly sending = new Set<Promise<void>>()
  private written: Chunk[] = []
  private bytes = 0
  private failure: unknown = null

  constructor(volume: Volume, file: NfsFh3, path: string) {
    this.volume = volume
    this.file = file
    this.path = path
  }

  /**
   * @param bytes - lent until {@link commit}: do not change them before then
   * @returns when there is room for more
   * @throws the error of an earlier write
   */
  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const { writeBytes } = this.volume
    for (let at = 0; at < bytes.length; at += writeBytes) {
      await this.waitForSlot()
      this.send({ offset: offset + at, bytes: bytes.subarray(at, at + writeBytes), verifier: '' })
    }
    if (this.bytes >= UNCOMMITTED_BYTES) await this.commit()
  }

  private async waitForSlot(): Promise<void> {
    while (this.sending.size >= WRITES) await Promise.race(this.sending)
    if (this.failure !== null) throw this.failure
  }

  private send(chunk: Chunk): void {
    this.bytes += chunk.bytes.length
    const sent = this.put(chunk).catch(error => {
      this.failure ??= error
      this.mayHaveWritten ||= !(error instanceof FilesError) || isStatus(error, 'NFS3ERR_IO')
    })
    this.sending.add(sent)
    void sent.then(() => this.sending.delete(sent))
  }

  private async put({ offset, bytes }: Chunk): Promise<void> {
    const { volume, file, path } = this
    for (let at = 0; at < bytes.length;) {
      const rest = bytes.subarray(at)
      const args = { file, offset: offset + at, count: rest.length, stable: StableHow.UNSTABLE }
      const { resok } = await volume.call(path, () => volume.nfs.write({ ...args, data: XdrOpaque.of(rest) }))
      this.mayHaveWritten = true
      const count = Math.min(resok.count, rest.length)
      if (count === 0)
        throw new StackError('ERR_PROTOCOL', `${path}: the server writes no bytes, but reports success`)
      if (resok.committed === StableHow.UNSTABLE)
        this.written.push({
          offset: offset + at,
          bytes: rest.subarray(0, count),
          verifier: verifierKey(resok.verf),
        })
      at += count
    }
  }

  /** @returns once no WRITE is in flight */
  async idle(): Promise<void> {
    await Promise.all(this.sending)
  }

  /** @returns once all data is on stable storage @throws the error of a failed WRITE */
  async commit(): Promise<void> {
    const { volume, file, path } = this
    for (let times = 0; times < COMMITS_MAX; times++) {
      await this.idle()
      if (this.failure !== null) throw this.failure
      const { written } = this
      this.written = []
      this.bytes = 0
      if (written.length === 0) return
      const { resok } = await volume.call(path, () => volume.nfs.commit({ file, offset: 0, count: 0 }))
      const verifier = verifierKey(resok.verf)
      for (const chunk of written) {
        if (chunk.verifier === verifier) continue
        await this.waitForSlot()
        this.send(chunk)
      }
    }
    throw new StackError(
      'ERR_HOST',
      `${path}: the server restarts again and again before it has written the file`,
    )
  }
}

const verifierKey = (verifier: Uint8Array): string => Buffer.from(verifier).toString('latin1')
