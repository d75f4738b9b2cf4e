/** Replaces files of this host durably, for code that cannot wait. On a node's `Disk`, use `machine/whole-file.ts`. */
import * as fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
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
 * so a full disk does not leave a new key beside an old certificate.
 * @throws StackError; see {@link writeError}
 */
export function replaceFiles(files: readonly FileReplacement[]): void {
  const drafts: [draft: string, target: string][] = []
  let current = ''
  try {
    for (const [path, content, mode] of files) {
      current = path
      const old = mode === undefined ? fs.statSync(path, { throwIfNoEntry: false }) : undefined
      if (old?.isFile() === false) {
        fs.writeFileSync(path, content)
        continue
      }
      const target = old === undefined ? path : fs.realpathSync(path)
      const draft = join(dirname(target), `.${basename(target)}.${process.pid}.tmp`)
      if (mode !== undefined) fs.mkdirSync(dirname(target), { recursive: true })
      fs.rmSync(draft, { force: true })
      drafts.push([draft, target])
      fs.writeFileSync(draft, content, { mode: mode ?? old?.mode ?? 0o666, flag: 'wx', flush: true })
      if (old !== undefined) fs.chmodSync(draft, old.mode)
      if (old !== undefined && process.geteuid?.() === 0) fs.chownSync(draft, old.uid, old.gid)
    }
    for (const [draft, target] of drafts) {
      current = target
      fs.renameSync(draft, target)
      syncFolder(dirname(target))
    }
  } catch (error) {
    for (const [draft] of drafts) fs.rmSync(draft, { force: true })
    throw writeError(current, error)
  }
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
