/** Procedures that change files and names: SETATTR, REMOVE, RMDIR, RENAME (RFC 1813 §3.3.2, §3.3.12 to §3.3.14), on stable storage before they answer. */
import { fileCalls, OWN_IDENTITY } from '../../host/file-calls.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { timeOf } from './attributes.ts'
import { type FailedStatus, NfsFailure } from './failure.ts'
import { syncPlace } from './host-files.ts'
import type * as nfs from './protocol/nfs3-types.ts'
import { Nfsstat3 } from './protocol/nfs3-types.ts'
import { setAttributes } from './set-attributes.ts'
import { NO_WCC, type Site, type Target } from './site.ts'

const OK = Nfsstat3.NFS3_OK

export class Changing {
  private readonly site: Site

  constructor(site: Site) {
    this.site = site
  }

  setattr({ object, newAttributes, guard }: nfs.SETATTR3args, context: RpcContext): Promise<nfs.SETATTR3res> {
    return this.site.answer<nfs.SETATTR3res>(
      object,
      context,
      async target => {
        await target.locate()
        if (guard.check) {
          const { seconds, nseconds } = timeOf(target.stats().ctimeNs)
          const { objCtime } = guard
          if (objCtime.seconds !== seconds || objCtime.nseconds !== nseconds)
            throw new NfsFailure(Nfsstat3.NFS3ERR_NOT_SYNC)
        }
        target.needChangeable()
        target.begin()
        await setAttributes(target, newAttributes)
        await syncPlace(target.fd)
        return { status: OK, resok: { objWcc: target.wcc } }
      },
      (status, target) => ({ status, resfail: { objWcc: target?.wcc ?? NO_WCC } }),
    )
  }

  remove({ object }: nfs.REMOVE3args, context: RpcContext): Promise<nfs.REMOVE3res> {
    return this.unlink(object, context, Nfsstat3.NFS3ERR_ISDIR, false)
  }

  rmdir({ object }: nfs.RMDIR3args, context: RpcContext): Promise<nfs.RMDIR3res> {
    // RFC 1813 §3.3.13 tells the two apart.
    const onDots = object.name === '.' ? Nfsstat3.NFS3ERR_INVAL : Nfsstat3.NFS3ERR_EXIST
    return this.unlink(object, context, onDots, true)
  }

  private unlink(
    { dir, name }: nfs.Diropargs3,
    context: RpcContext,
    onDots: FailedStatus,
    isDirectory: boolean,
  ): Promise<nfs.REMOVE3res> {
    return this.site.answer<nfs.REMOVE3res>(
      dir,
      context,
      async target => {
        target.needName(name, onDots, true)
        target.begin()
        await fileCalls.unlink(target.caller, target.fd, name, isDirectory).later()
        await syncPlace(target.fd)
        return { status: OK, resok: { dirWcc: target.wcc } }
      },
      (status, target) => ({ status, resfail: { dirWcc: target?.wcc ?? NO_WCC } }),
    )
  }

  rename({ from, to }: nfs.RENAME3args, context: RpcContext): Promise<nfs.RENAME3res> {
    return this.site.answer<nfs.RENAME3res>(
      from.dir,
      context,
      source =>
        this.site.answer<nfs.RENAME3res>(
          to.dir,
          context,
          async target => {
            await this.move(source, from.name, target, to.name)
            return { status: OK, resok: { fromdirWcc: source.wcc, todirWcc: target.wcc } }
          },
          (status, target) => ({
            status,
            resfail: { fromdirWcc: source.wcc, todirWcc: target?.wcc ?? NO_WCC },
          }),
        ),
      (status, source) => ({ status, resfail: { fromdirWcc: source?.wcc ?? NO_WCC, todirWcc: NO_WCC } }),
    )
  }

  private async move(source: Target, from: string, target: Target, to: string): Promise<void> {
    if (source.exported !== target.exported) throw new NfsFailure(Nfsstat3.NFS3ERR_XDEV)
    const isWithin = source.id === target.id
    source.needName(from, Nfsstat3.NFS3ERR_INVAL, true)
    target.needName(to, Nfsstat3.NFS3ERR_INVAL, true)
    source.begin()
    if (!isWithin) target.begin()
    await fileCalls.rename(source.caller, source.fd, from, target.fd, to).later()
    // The tree remembers the new name, which saves a search. Another call may have removed it already.
    const moved = await target.lookUp(to, OWN_IDENTITY).catch(() => null)
    moved?.release()
    await syncPlace(target.fd)
    if (!isWithin) await syncPlace(source.fd)
  }
}
