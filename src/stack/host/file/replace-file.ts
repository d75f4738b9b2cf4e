/** Replaces files of this host durably, for code that cannot wait. On a node's `Disk`, use `whole-file.ts`. */
import * as fs from 'node:fs'
import { dirname, isAbsolute } from 'node:path'
import { writeError } from './write-error.ts'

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
