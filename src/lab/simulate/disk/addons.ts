/** Finds the native addons that write files, which no mirror sees. */
import { readFileSync } from 'node:fs'
import { currentIncarnation, outsideIncarnations } from '../incarnation.ts'

/** Imports with which an addon changes or syncs a file. A plain `write` usually goes to the standard streams. */
const FILE_CALLS = /\0_?(?:fsync|fdatasync|msync|pwrite(?:64)?|ftruncate(?:64)?|uv_fs_write)\0/

const writesFiles = new Map<string, boolean>()

/** Node loads an addon once, but each host that asks for it may write through it. */
export function loadAddon(path: string, load: (path: string) => unknown): unknown {
  const exports = load(path)
  const incarnation = currentIncarnation()
  const inspect = (): boolean => FILE_CALLS.test(outsideIncarnations(() => readFileSync(path, 'latin1')))
  if (incarnation && writesFiles.getOrInsertComputed(path, inspect))
    incarnation.owner.disks?.noteUntracked(
      incarnation.name,
      `the addon ${path} writes files. Use node:fs or node:sqlite`,
    )
  return exports
}
