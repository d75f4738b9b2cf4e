/**
 * Writes files of this host, for code that cannot wait: replaced durably, or private to the user who asked for them. Its
 * errors say why a file could not be written. On a node's `Disk`, use `whole-file.ts`.
 */

import * as fs from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { StackError } from '../../base/errors.ts'

/** Uses `ERR_ACCESS` only for permission errors, because commands map it to a different exit code. */
export function writeError(path: string, error: unknown): StackError {
  const cause = error as NodeJS.ErrnoException
  const { code = cause.message } = cause
  if (code === 'ENOENT' || code === 'ENOTDIR')
    return new StackError('ERR_NOT_FOUND', `cannot write ${path}: there is no folder ${dirname(path)}`, {
      cause,
    })
  if (code === 'EISDIR')
    return new StackError('ERR_ALREADY', `cannot write ${path}: it is a folder`, { cause })
  if (code === 'ENOSPC' || code === 'EDQUOT')
    return new StackError('ERR_DISK_FULL', `cannot write ${path}: the disk is full (${code})`, { cause })
  const kind = code === 'EACCES' || code === 'EPERM' || code === 'EROFS' ? 'ERR_ACCESS' : 'ERR_HOST'
  return new StackError(kind, `cannot write ${path} (${code})`, { cause })
}

/** Checks an output file before long work starts, and creates nothing. @throws StackError */
export function checkWritable(file: string): void {
  if (fs.existsSync(`${file}/`)) throw writeError(file, Object.assign(new Error(), { code: 'EISDIR' }))
  try {
    fs.accessSync(fs.existsSync(file) ? file : `${dirname(file)}/`, fs.constants.W_OK)
  } catch (error) {
    throw writeError(file, error)
  }
}

/**
 * @param mode - of the new file, whose folder is then created if necessary. Without it, the path is a user's: a file
 * there keeps its mode and owner, a symbolic link is followed, and a device or pipe is written directly
 */
export type FileReplacement = readonly [path: string, content: string | Uint8Array, mode?: number]

/** Creates or replaces one file. @throws StackError; see {@link writeError} */
export const replaceFile = (...file: FileReplacement): void => replaceFiles([file])

/**
 * A reader, also after a crash, finds each file's old or new content. All are written before the first is replaced,
 * so a full disk does not leave a new key beside an old certificate. A file that cannot be replaced is overwritten,
 * which a crash can interrupt: one that is mounted by itself, or a user's in a folder that is not writable.
 * @throws StackError; see {@link writeError}
 */
export function replaceFiles(files: readonly FileReplacement[]): void {
  // Not named after the file, whose name may already have the greatest length.
  const tempPath = (target: string): string => `${dirname(target)}/.putnext-${crypto.randomUUID()}.tmp`
  const drafts: [
    draft: string | null,
    target: string,
    content: string | Uint8Array,
    mode: number | undefined,
  ][] = []
  let current = ''
  try {
    for (const [path, content, mode] of files) {
      current = path
      const old = mode === undefined ? fs.statSync(path, { throwIfNoEntry: false }) : undefined
      if (old?.isFile() === false) {
        fs.writeFileSync(path, content)
        continue
      }
      if (old !== undefined) fs.accessSync(path, fs.constants.W_OK)
      if (mode !== undefined) fs.mkdirSync(dirname(path), { recursive: true })
      const target = mode === undefined ? followLinks(path) : path
      const draft = old === undefined || isWritable(dirname(target)) ? tempPath(target) : null
      drafts.push([draft, target, content, mode])
      if (draft === null) continue
      fs.writeFileSync(draft, content, { mode: mode ?? old?.mode ?? 0o666, flag: 'wx', flush: true })
      if (old !== undefined) fs.chmodSync(draft, old.mode)
      if (old !== undefined && process.geteuid?.() === 0) fs.chownSync(draft, old.uid, old.gid)
    }
    for (const [draft, target, content, mode] of drafts) {
      current = target
      if (draft !== null && tryRename(draft, target)) syncFolder(dirname(target))
      else overwrite(target, Buffer.from(content), mode)
    }
  } catch (error) {
    for (const [draft] of drafts) if (draft !== null && fs.existsSync(draft)) fs.rmSync(draft)
    throw writeError(current, error)
  }
}

/** Also follows a link whose file does not exist yet. The caller's `stat` has refused a loop. */
function followLinks(path: string): string {
  if (fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return path
  const next = fs.readlinkSync(path)
  // `join` would resolve a `..` without regard to links.
  return followLinks(isAbsolute(next) ? next : `${dirname(path)}/${next}`)
}

function isWritable(folder: string): boolean {
  try {
    fs.accessSync(folder, fs.constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** @returns false if the target is a mount point; the draft is removed then */
function tryRename(tempPath: string, target: string): boolean {
  try {
    fs.renameSync(tempPath, target)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EBUSY') throw error
    fs.rmSync(tempPath)
    return false
  }
}

/** Appends the bytes beyond the old length first, so that a full disk leaves the old content. */
function overwrite(path: string, content: Buffer, mode: number | undefined): void {
  const old = fs.statSync(path)
  if (mode !== undefined && (old.mode & 0o777) !== mode) fs.chmodSync(path, mode)
  try {
    fs.appendFileSync(path, content.subarray(old.size), { flush: true })
  } catch (error) {
    fs.truncateSync(path, old.size)
    throw error
  }
  fs.truncateSync(path, content.length)
  fs.writeFileSync(path, content, { flag: 'r+', flush: true })
}

function syncFolder(path: string): void {
  // Windows cannot sync a folder.
  if (process.platform === 'win32') return
  const fd = fs.openSync(path, 'r')
  try {
    fs.fsyncSync(fd)
  } finally {
    fs.closeSync(fd)
  }
}

const PRIVATE = 0o600

/**
 * Creates or empties a file that can hold payload or secrets, such as a capture. Only the user who asked for it can read
 * it. A pipe or device is opened as it is.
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
