/** Files that can hold payload or secrets, such as captures. Only the user who asked for one can read it. */
import * as fs from 'node:fs'
import { join } from 'node:path'

const PRIVATE = 0o600

/**
 * Creates a file, or empties it. A pipe or device is opened as it is.
 * @param flag - `wx` fails if the file exists
 * @returns its descriptor
 */
export function openPrivateFile(path: string, flag: 'w' | 'wx' = 'w'): number {
  // Another user may own the old file, or still have it open, so a new mode is not enough.
  if (flag === 'w') tryRemove(path)
  const isNew = flag === 'wx' || fs.lstatSync(path, { throwIfNoEntry: false }) === undefined
  const fd = fs.openSync(path, isNew ? 'wx' : 'w', PRIVATE)
  try {
    if (isNew) asSudoUser((uid, gid) => fs.fchownSync(fd, uid, gid))
    else if (fs.fstatSync(fd).isFile()) fs.fchmodSync(fd, PRIVATE)
    return fd
  } catch (error) {
    fs.closeSync(fd)
    throw error
  }
}

export function writePrivateFile(path: string, content: Uint8Array, flag?: 'w' | 'wx'): void {
  const fd = openPrivateFile(path, flag)
  try {
    fs.writeFileSync(fd, content)
  } finally {
    fs.closeSync(fd)
  }
}

/** Under sudo, gives a folder that this process has made, with all in it, to the user who typed sudo. */
export function chownToSudoUser(folder: string): void {
  asSudoUser((uid, gid) => {
    // The folder comes last, so that its new owner cannot change what lies in it meanwhile.
    const inside = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort().reverse()
    for (const name of [...inside, '']) fs.lchownSync(join(folder, name), uid, gid)
  })
}

function asSudoUser(chown: (uid: number, gid: number) => void): void {
  const { SUDO_UID: uid = '', SUDO_GID: gid = '' } = process.env
  if (process.geteuid?.() !== 0 || !/^\d+$/.test(uid)) return
  try {
    chown(Number(uid), /^\d+$/.test(gid) ? Number(gid) : -1)
  } catch {
    // The file system or the user namespace does not know that user. The file stays private.
  }
}

function tryRemove(path: string): void {
  try {
    fs.accessSync(path, fs.constants.W_OK)
    if (fs.lstatSync(path).isFile()) fs.unlinkSync(path)
  } catch {
    // It is missing, write-protected or mounted by itself, or its folder is not writable. Opening it decides.
  }
}
