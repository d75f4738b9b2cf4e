/**
 * READ, WRITE and COMMIT (RFC 1813 §3.3.6, §3.3.7, §3.3.21). Unstable writes are lost if the machine fails before
 * COMMIT. The verifier changes with each server start and after each disk failure, which makes clients resend them.
 */
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { XdrOpaque } from '../../../../distributed/rpc/xdr/index.ts'
import { NfsFailure } from '../failure.ts'
import { writeChunks } from '../file/blocks.ts'
import { READ_FLAGS, reopen, sync, syncData, WRITE_FLAGS, withFile } from '../file/host-files.ts'
import { ReadAhead } from '../file/read-ahead.ts'
import type * as nfs from '../protocol/nfs3-types.ts'
import { Nfsstat3, StableHow } from '../protocol/nfs3-types.ts'
import { attributesIn, type NfsSite, wccOf } from '../site.ts'
import { transferBytesOf } from './queries.ts'

export class NfsTransfer {
  /** The read-ahead cache. Clear it periodically, and on close. */
  readonly readAhead: ReadAhead
  private readonly site: NfsSite
  private verifier: Uint8Array

  constructor(site: NfsSite) {
    this.site = site
    this.readAhead = new ReadAhead(site.runtime)
    this.verifier = this.newVerifier()
    site.onChange = id => this.readAhead.forget(id)
  }

  read({ file, offset, count }: nfs.READ3args, context: RpcContext): Promise<nfs.READ3res> {
    return this.site.result(
      file,
      context,
      async target => {
        const { mp, length } = await this.readAhead.read(
          target,
          offset,
          Math.min(count, transferBytesOf(context)),
        )
        const data = XdrOpaque.fromMessage(mp, length)
        context.freeWithAnswer(data)
        const stats = target.stats()
        const eof = offset + length >= Number(stats.size)
        return { fileAttributes: target.attributes(stats), count: length, eof, data }
      },
      target => ({ fileAttributes: attributesIn(target) }),
    )
  }

  write(args: nfs.WRITE3args, context: RpcContext): Promise<nfs.WRITE3res> {
    const { file, offset, count, stable, data } = args
    return this.site.result(
      file,
      context,
      async target => {
        if (count !== data.length) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
        await target.locate()
        target.requireChangeable()
        const { verifier } = this
        // Open the file for writing only during this call: while it is open, it cannot be executed (ETXTBSY).
        const written = await withFile(target.openContent(WRITE_FLAGS), async fd => {
          target.begin()
          const bytes = await writeChunks(
            target.exported.writes,
            target.caller,
            fd,
            [...data.chunks()],
            offset,
          )
          if (stable !== StableHow.UNSTABLE)
            await this.stabilize(stable === StableHow.DATA_SYNC ? syncData(fd) : sync(fd))
          return bytes
        })
        return { fileWcc: target.wcc, count: written, committed: stable, verf: verifier }
      },
      target => ({ fileWcc: wccOf(target) }),
    )
  }

  commit({ file }: nfs.COMMIT3args, context: RpcContext): Promise<nfs.COMMIT3res> {
    return this.site.result(
      file,
      context,
      async target => {
        if (!target.stats().isFile()) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
        const { verifier } = this
        await withFile(reopen(target.fd, READ_FLAGS), fd => this.stabilize(sync(fd)))
        return { fileWcc: target.wcc, verf: verifier }
      },
      target => ({ fileWcc: wccOf(target) }),
    )
  }

  /**
   * Waits for a sync, and changes the verifier if it fails. The kernel marks pages that it failed to write as clean, so
   * the next sync would wrongly succeed.
   */
  private async stabilize(syncing: Promise<void>): Promise<void> {
    try {
      await syncing
    } catch (error) {
      this.verifier = this.newVerifier()
      throw error
    }
  }

  private newVerifier(): Uint8Array {
    const { identity } = this.site.runtime
    const bytes = new Uint8Array(8)
    const view = new DataView(bytes.buffer)
    view.setInt32(0, identity.int32())
    view.setInt32(4, identity.int32())
    return bytes
  }
}
