/** Sets size, owner, mode and times of a file (`sattr3`) as the caller. */
import { type FileTime, fileCalls, TIME_NOW, TIME_UNCHANGED } from '../../../../stack/host/file/calls.ts'
import { NfsFailure } from '../failure.ts'
import { WRITE_FLAGS, withFile } from '../file/host-files.ts'
import { Nfsstat3, type Nfstime3, type Sattr3, TimeHow } from '../protocol/nfs3-types.ts'
import type { CallTarget } from '../site.ts'

export const NOTHING_SET: Sattr3 = {
  mode: { setIt: false },
  uid: { setIt: false },
  gid: { setIt: false },
  size: { setIt: false },
  atime: { setIt: TimeHow.DONT_CHANGE },
  mtime: { setIt: TimeHow.DONT_CHANGE },
}

/** The order matters: a new size or owner clears mode bits, and a new size changes the times. */
export async function setAttributes(target: CallTarget, wanted: Sattr3): Promise<void> {
  const { caller, fd, file } = target
  const { mode, uid, gid, size, atime, mtime } = wanted
  const accessed = 'atime' in atime ? timeOf(atime.atime) : serverTime(atime.setIt)
  let modified = 'mtime' in mtime ? timeOf(mtime.mtime) : serverTime(mtime.setIt)
  if (size.setIt) {
    await withFile(target.openContent(WRITE_FLAGS), writer =>
      fileCalls.truncate(caller, writer, size.size).runAsync(),
    )
    // Setting the size has already updated the time. Setting the time alone again would require owning the file.
    if (modified === TIME_NOW && accessed === TIME_UNCHANGED) modified = TIME_UNCHANGED
  }
  if (uid.setIt || gid.setIt)
    await fileCalls.chown(caller, fd, uid.setIt ? uid.uid : -1, gid.setIt ? gid.gid : -1).runAsync()
  // Symbolic links have no mode on Linux.
  if (mode.setIt && !file.stats.isSymbolicLink())
    await fileCalls.chmod(caller, fd, mode.mode & 0o7777).runAsync()
  if (accessed !== TIME_UNCHANGED || modified !== TIME_UNCHANGED)
    await fileCalls.setTimes(caller, fd, accessed, modified).runAsync()
}

const serverTime = (how: TimeHow): FileTime => (how === TimeHow.DONT_CHANGE ? TIME_UNCHANGED : TIME_NOW)

function timeOf({ seconds, nseconds }: Nfstime3): FileTime {
  if (nseconds >= 1_000_000_000) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
  return [seconds, nseconds]
}
