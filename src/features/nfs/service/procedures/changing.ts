/**
 * Procedures that change files and names: SETATTR, REMOVE, RMDIR, RENAME (RFC 1813 §3.3.2, §3.3.12 to §3.3.14). Each
 * change is on stable storage before the reply is sent.
 */

import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { fileCalls, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'
import { nfsTimeOf } from '../attributes.ts'
import { afterChange, type FailedStatus, NfsFailure } from '../failure.ts'
import { syncPathDescriptor } from '../file/host-files.ts'
import type * as nfs from '../protocol/nfs3-types.ts'
import { Nfsstat3, type NfsV3Service } from '../protocol/nfs3-types.ts'
import { type CallTarget, type NfsSite, wccOf } from '../site.ts'
import { setAttributes } from './set-attributes.ts'

export function changingProcedures(
  site: NfsSite,
): Pick<NfsV3Service, 'setattr' | 'remove' | 'rmdir' | 'rename'> {
  const unlink = (
    { dir, name }: nfs.Diropargs3,
    context: RpcContext,
    onDots: FailedStatus,
    isDir: boolean,
  ) => {
    const action = async (directory: CallTarget): Promise<{ dirWcc: nfs.WccData }> => {
      directory.requireValidName(name, onDots, true)
      directory.begin()
      await fileCalls.unlink(directory.caller, directory.fd, name, isDir).runAsync()
      await afterChange(syncPathDescriptor(directory.fd))
      return { dirWcc: directory.wcc }
    }
    return site.result(dir, context, action, directory => ({ dirWcc: wccOf(directory) }))
  }
  return {
    setattr: (args, context) =>
      site.result(
        args.object,
        context,
        file => setattr(file, args),
        file => ({ objWcc: wccOf(file) }),
      ),
    remove: ({ object }, context) => unlink(object, context, Nfsstat3.NFS3ERR_ISDIR, false),
    // RFC 1813 §3.3.13 gives "." and ".." different errors.
    rmdir: ({ object }, context) =>
      unlink(object, context, object.name === '.' ? Nfsstat3.NFS3ERR_INVAL : Nfsstat3.NFS3ERR_EXIST, true),
    rename: ({ from, to }, context) => {
      const renameWcc = (source: CallTarget | null, target: CallTarget | null) => ({
        fromdirWcc: wccOf(source),
        todirWcc: wccOf(target),
      })
      const action = (source: CallTarget): Promise<nfs.RENAME3res> =>
        site.result(
          to.dir,
          context,
          target => move(source, from.name, target, to.name).then(() => renameWcc(source, target)),
          target => renameWcc(source, target),
        )
      return site.answer(from.dir, context, action, (status, source) => ({
        status,
        resfail: renameWcc(source, null),
      }))
    },
  }
}

async function setattr(
  file: CallTarget,
  { newAttributes, guard }: nfs.SETATTR3args,
): Promise<nfs.SETATTR3resok> {
  await file.locate()
  const { seconds, nseconds } = nfsTimeOf(file.stats().ctimeNs)
  if (guard.check && (guard.objCtime.seconds !== seconds || guard.objCtime.nseconds !== nseconds))
    throw new NfsFailure(Nfsstat3.NFS3ERR_NOT_SYNC)
  file.requireChangeable()
  file.begin()
  await setAttributes(file, newAttributes)
  await afterChange(syncPathDescriptor(file.fd))
  return { objWcc: file.wcc }
}

async function move(source: CallTarget, from: string, target: CallTarget, to: string): Promise<void> {
  if (source.exported !== target.exported) throw new NfsFailure(Nfsstat3.NFS3ERR_XDEV)
  const isSameDirectory = source.id === target.id
  source.requireValidName(from, Nfsstat3.NFS3ERR_INVAL, true)
  target.requireValidName(to, Nfsstat3.NFS3ERR_INVAL, true)
  source.begin()
  if (!isSameDirectory) target.begin()
  await fileCalls.rename(source.caller, source.fd, from, target.fd, to).runAsync()
  // Look up the new name so that the tree remembers it, which saves a search. Another call may have removed it already.
  const moved = await target.lookUp(to, OWN_IDENTITY).catch(() => null)
  moved?.release()
  await afterChange(syncPathDescriptor(target.fd))
  if (!isSameDirectory) await afterChange(syncPathDescriptor(source.fd))
}
